"""Helpers for forked children: exec the supervised program, or clean up after this process exits.

The program keeps our caller's descriptors, signal mask and process group.
"""

import ctypes
import errno
import os
import signal
import sys
import threading
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Final, NoReturn

from factorywager.system import keyctl, launch  # noqa: F401 - a child must import nothing: a thread that it lost may hold the lock
from factorywager.system.files.descriptor import redirect_to_null
from factorywager.system.launch import NotStartedError, Program
lazy from factorywager.system.start import block_signals

_PR_SET_PDEATHSIG: Final = 1  # prctl(2)

# The signals that a supervisor passes on to its program.
FORWARDED_SIGNALS: Final = frozenset(
    getattr(signal, name)
    for name in (
        "SIGHUP", "SIGINT", "SIGQUIT", "SIGTERM", "SIGUSR1", "SIGUSR2", "SIGALRM", "SIGCONT", "SIGTSTP", "SIGWINCH",
        "SIGIO", "SIGPWR", "SIGINFO",
    )
    if hasattr(signal, name)
) | frozenset(range(getattr(signal, "SIGRTMIN", 1), getattr(signal, "SIGRTMAX", 0) + 1))  # fmt: skip


class ExecStatusPipe:
    """A pipe through which a forked child reports whether its exec succeeded.

    The child holds the write end, which a successful execve closes.
    """

    def __init__(self) -> None:
        self._read, self._write = os.pipe()

    def wait(self, program: Program) -> None:
        """Wait until the child has executed the program, or reported why it could not.

        Raises:
            NotStartedError: the program cannot be started.
        """
        os.close(self._write)
        report = b""
        while chunk := os.read(self._read, 1 << 16):
            report += chunk
        os.close(self._read)
        if not report:
            return
        kind, _, rest = report.partition(b" ")
        if kind == b"x":
            number, _, path = rest.partition(b" ")
            raise launch.make_start_error(program, OSError(int(number), os.strerror(int(number)), path or None))
        raise NotStartedError(rest.decode(errors="replace"), launch.NOT_EXECUTABLE)

    def release(self) -> None:
        """Close both ends, in a process between us and the program."""
        os.close(self._read)
        os.close(self._write)

    def fail(self, reason: str) -> NoReturn:
        """Report, in the child, that the program cannot be started."""
        os.write(self._write, b"k " + reason.encode())
        os._exit(launch.NOT_EXECUTABLE)

    def exec_program(self, program: Program, streams: Mapping[int, int], mask: Iterable[int]) -> NoReturn:
        """In the child, replace this process with the program.

        Args:
            streams: for a standard descriptor, the descriptor that it becomes.
            mask: the signals that were blocked before we blocked any.
        """
        if sys.platform == "win32":
            raise NotImplementedError

        try:
            for number, descriptor in streams.items():
                os.dup2(descriptor, number)
            launch.drop_inherited_state()
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)
            exec_error = launch.execute(program)
            os.write(self._write, b"x %d %s" % (exec_error.errno or errno.EIO, exec_error.filename or b""))
        except NotStartedError as error:
            self.fail(str(error))
        except BaseException as error:  # noqa: BLE001 - the parent reports it
            os.write(self._write, b"k it failed before it began: " + type(error).__name__.encode())
        finally:
            os._exit(launch.NOT_FOUND)


def fork_child(child: Callable[[], NoReturn], *, dies_with_parent: bool = True) -> int:
    """Fork, and return the child's PID.

    Args:
        child: what the child does.
        dies_with_parent: whether the child dies when this process does, whatever ends it.  Without us its output would
            be lost; and `kill -9` of a command, which we stand for, ends the command.
    """
    if sys.platform == "win32":
        raise NotImplementedError
    parent = os.getpid()
    pid = os.fork()
    if pid == 0:
        try:
            if dies_with_parent:
                die_with_parent(parent)
            child()
        finally:
            os._exit(launch.NOT_FOUND)
    return pid


def die_with_parent(parent: int) -> None:
    """Have the kernel kill this process when the thread that forked it ends, which is our main one (prctl(2))."""
    if sys.platform == "linux":
        with suppress(AttributeError, OSError):
            ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, ctypes.c_ulong(signal.SIGKILL), 0, 0, 0)
            if os.getppid() != parent:  # it ended meanwhile
                os._exit(launch.NOT_EXECUTABLE)


def exit_like_child(status: int) -> int:
    """End as a child has ended, by the same signal if it was one; returns the exit status for all other cases.

    Args:
        status: as waitpid(2) has it.
    """
    if sys.platform == "win32":
        raise NotImplementedError
    if not os.WIFSIGNALED(status):
        return os.waitstatus_to_exitcode(status)
    import resource  # noqa: PLC0415 - not on Windows

    number = os.WTERMSIG(status)
    with suppress(OSError, ValueError):
        resource.setrlimit(resource.RLIMIT_CORE, (0, resource.getrlimit(resource.RLIMIT_CORE)[1]))  # of a wrapper
    with suppress(OSError, ValueError):  # SIGKILL has no other action
        signal.signal(number, signal.SIG_DFL)
    os.kill(os.getpid(), number)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, {number})
    return 128 + number  # as a shell reports it


def signal_own_group(number: int) -> None:
    """Send a signal to the other processes in this process group."""
    if sys.platform == "win32":
        raise NotImplementedError
    handler = signal.signal(number, signal.SIG_IGN)
    with suppress(PermissionError):
        os.killpg(os.getpgrp(), number)
    signal.signal(number, handler)


def run_after_exit(cleanup: Callable[[], None]) -> int:
    """Start a process that calls a function after this process exits, for whatever reason.

    Returns:
        A descriptor. Closing it also triggers the call.
    """
    read_end, write_end = os.pipe()
    fork_child(lambda: _watch(read_end, cleanup), dies_with_parent=False)
    os.close(read_end)
    return write_end


def _watch(read_end: int, cleanup: Callable[[], None]) -> NoReturn:
    """In the helper process, wait until the pipe is closed, and then clean up."""
    if sys.platform == "win32":
        raise NotImplementedError
    try:
        os.setsid()
        for number in range(1, signal.NSIG):
            with suppress(OSError, ValueError):
                signal.signal(number, signal.SIG_IGN)
        close_other_descriptors(read_end)
        os.read(read_end, 1)
        cleanup()
    finally:
        os._exit(0)


def close_other_descriptors(*kept: int) -> None:
    """In a forked child, close all other inherited descriptors: a reader may be waiting for them to close."""
    if sys.platform == "win32":
        raise NotImplementedError
    redirect_to_null(*{0, 1, 2}.difference(kept))
    try:
        numbers: Iterable[int] = map(int, os.listdir("/dev/fd"))
    except OSError:  # there is no /proc
        numbers = range(3, os.sysconf("SC_OPEN_MAX"))
    for number in numbers:
        if number > 2 and number not in kept:
            with suppress(OSError):  # it is none, or that of the directory
                os.close(number)


def run_silently(argv: Sequence[str]) -> None:
    """Run a program to its end, also in a process that may import nothing."""

    def exec_program() -> NoReturn:
        redirect_to_null(0, 1, 2)
        os.execv(argv[0], [*argv])  # noqa: S606 - a path of ours

    with suppress(ChildProcessError):  # nobody has to wait for children where SIGCHLD is ignored
        os.waitpid(fork_child(exec_program, dies_with_parent=False), 0)


def start_background_thread(function: Callable[[], None], name: str) -> threading.Thread:
    """Start a thread that gets no signal: they are for the main one, which waits for them."""
    thread = threading.Thread(target=function, name=f"factorywager-{name}", daemon=True)
    if sys.platform == "win32":  # only the main thread gets any there
        thread.start()
        return thread

    mask = block_signals(signal.valid_signals())
    try:
        thread.start()
        return thread
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)
