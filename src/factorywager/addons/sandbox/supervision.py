"""`run_sandboxed`: run a command in a bubblewrap sandbox, with normal signals, job control and exit status.

bubblewrap does not forward signals: Ctrl-C kills it, and the command with it, before the command's handler runs. So it
only sets up the sandbox and keeps it open. The command is a child of this process and joins the sandbox's namespaces,
as with nsenter(1). It has its own process group, so that it cannot signal the caller's.
"""

import os
import signal
import sys
from collections.abc import Collection, Sequence
from contextlib import suppress
from typing import Final, NoReturn
lazy import _socket  # `socket` takes 5 ms to import

from factorywager.system.launch import NOT_EXECUTABLE, NotStartedError, Program
from factorywager.system.supervision.child import (
    FORWARDED_SIGNALS,
    ExecStatusPipe,
    exit_like_child,
    fork_child,
    signal_own_group,
)

from .privileges import block_terminal_injection, drop_privileges

if sys.platform != "linux":
    raise ImportError("this module is for Linux")

# Reports that the sandbox is ready, and keeps it open until its standard input ends. `pkill sh` must not end it.
_KEEPER: Final = ("/bin/sh", "-c", 'trap "" HUP INT QUIT TERM; echo >&0; read -r line')
# The user namespace comes last, because joining it gives up the right to join the others.
_NAMESPACES: Final = ("mnt", "ipc", "uts", "cgroup", "user")
_TERMINAL_STOPS: Final = frozenset({signal.SIGTTIN, signal.SIGTTOU})


def run_sandboxed(bubblewrap: Sequence[str], program: Program, supervisor: int) -> int:
    """Run a program in a new sandbox, and end as it does. Every process in the sandbox has ended by then.

    This process must have no other thread, and must own the user namespace in which bubblewrap starts.

    Args:
        bubblewrap: its path and options.
        supervisor: the process whose signals are meant for the program alone. Others reach its whole process group.

    Raises:
        NotStartedError: the sandbox or the program cannot be started.
    """
    signals = {number for number in FORWARDED_SIGNALS if signal.getsignal(number) is not signal.SIG_IGN} | {
        signal.SIGCHLD
    }
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)

    sandbox, job = _Sandbox(bubblewrap), _Job()
    try:
        mask = signal.pthread_sigmask(signal.SIG_BLOCK, signals | _TERMINAL_STOPS)
        job.start(sandbox, program, mask)
        status = job.wait(signals, supervisor)
    finally:
        sandbox.close()
        had_terminal = job.restore_terminal()

    if had_terminal and os.WIFSIGNALED(status) and os.WTERMSIG(status) == signal.SIGINT:
        signal_own_group(signal.SIGINT)  # Ctrl-C is meant for the rest of the caller's job too
    return exit_like_child(status)


class _Sandbox:
    """The namespaces that bubblewrap has set up."""

    def __init__(self, bubblewrap: Sequence[str]) -> None:
        self._keeper, theirs = (end.detach() for end in _socket.socketpair())
        info, their_info = os.pipe()
        os.set_inheritable(their_info, True)
        self._bubblewrap = os.posix_spawn(
            bubblewrap[0],
            # The command can trace bubblewrap's processes inside, so they must not have the terminal.
            [*bubblewrap, "--new-session", "--info-fd", str(their_info), "--", *_KEEPER],
            {},
            file_actions=[(os.POSIX_SPAWN_DUP2, theirs, 0)],
            setpgroup=0,
        )
        os.close(theirs)
        os.close(their_info)
        if not os.read(self._keeper, 1):  # bubblewrap has printed why
            raise NotStartedError("cannot create the sandbox", NOT_EXECUTABLE)
        self._init = int(os.read(info, 1 << 12).partition(b'"child-pid":')[2].split()[0].rstrip(b","))
        os.close(info)

    def open_namespaces(self, names: Sequence[str]) -> list[int]:
        """Open those of the sandbox's namespaces that this process is not in."""
        paths = [(f"/proc/{self._init}/ns/{name}", f"/proc/self/ns/{name}") for name in names]
        return [
            os.open(theirs, os.O_RDONLY) for theirs, ours in paths if os.path.exists(ours) and _differ(theirs, ours)
        ]

    def close(self) -> None:
        """Kill every process in the sandbox, and wait until they are gone (pid_namespaces(7))."""
        if os.waitpid(self._bubblewrap, os.WNOHANG)[0] == 0:
            with suppress(ProcessLookupError):
                os.kill(self._init, signal.SIGKILL)
            os.waitpid(self._bubblewrap, 0)


class _Job:
    """The program's process group.

    It gets the terminal at once if it has both input and output there. In a pipeline it gets the terminal only when it
    tries to use it, so that a pager next to it keeps working.
    """

    _pid: int

    def __init__(self) -> None:
        self._group = os.getpgrp()
        self._terminal = -1
        with suppress(OSError):
            self._terminal = os.open("/dev/tty", os.O_RDWR)
        self._wants_terminal = os.isatty(0) and os.isatty(1)

    def start(self, sandbox: _Sandbox, program: Program, mask: Collection[int]) -> None:
        """Start the program in the sandbox, with this signal mask."""
        takes_terminal = self._wants_terminal and self._has_terminal(self._group)
        directory = os.getcwd()
        namespaces = sandbox.open_namespaces(_NAMESPACES)
        _join(sandbox.open_namespaces(["pid"]))  # applies to children only
        started = ExecStatusPipe()

        def exec_child() -> NoReturn:
            try:
                _join(namespaces)
                os.chdir(directory)
                drop_privileges()
                if block_terminal_injection():
                    os.setpgid(0, 0)
                    if takes_terminal:
                        os.tcsetpgrp(self._terminal, os.getpid())
                else:
                    os.setsid()
            except OSError as error:
                started.fail(f"cannot enter the sandbox: {error.strerror}")
            started.exec_program(program, {}, mask)

        self._pid = fork_child(exec_child, dies_with_parent=False)  # the sandbox ends with this process
        try:
            started.wait(program)
        except NotStartedError:
            os.waitpid(self._pid, 0)  # until then the sandbox cannot end
            raise

    def wait(self, signals: Collection[int], supervisor: int) -> int:
        """Forward signals until the program ends, and return its status as waitpid(2) does."""
        while True:
            info = signal.sigwaitinfo(signals)
            if info.si_signo == signal.SIGCONT:
                self._resume()
            elif info.si_signo != signal.SIGCHLD:
                with suppress(ProcessLookupError):
                    (os.kill if info.si_pid == supervisor else os.killpg)(self._pid, info.si_signo)
            pid, status = os.waitpid(self._pid, os.WNOHANG | os.WUNTRACED)
            if pid and os.WIFSTOPPED(status):
                self._follow_stop(os.WSTOPSIG(status))
            elif pid:
                return status

    def restore_terminal(self) -> bool:
        """Take the terminal back from a process group in the sandbox, which has ended; returns whether one had it."""
        with suppress(OSError):
            try:
                os.killpg(os.tcgetpgrp(self._terminal), 0)
            except ProcessLookupError:
                os.tcsetpgrp(self._terminal, self._group)
                return True
        return False

    def _follow_stop(self, number: int) -> None:
        """Stop as the program has, so that the caller's shell sees it, unless it only lacks the terminal."""
        if number in _TERMINAL_STOPS:
            self._wants_terminal = True
            if self._has_terminal(self._group):
                self._resume()
                return
        if self._move_terminal(self._pid, self._group):
            os.killpg(self._group, signal.SIGTSTP)  # Ctrl-Z is meant for the rest of the caller's job too
        os.kill(os.getpid(), signal.SIGSTOP)

    def _resume(self) -> None:
        if self._wants_terminal:
            self._move_terminal(self._group, self._pid)
        with suppress(ProcessLookupError):
            os.killpg(self._pid, signal.SIGCONT)

    def _has_terminal(self, group: int) -> bool:
        try:
            return os.tcgetpgrp(self._terminal) == group
        except OSError:
            return False

    def _move_terminal(self, source: int, target: int) -> bool:
        """Make `target` the foreground process group if `source` is; returns whether it was."""
        if has_it := self._has_terminal(source):
            with suppress(OSError):
                os.tcsetpgrp(self._terminal, target)
        return has_it


def _differ(first: str, second: str) -> bool:
    return os.readlink(first) != os.readlink(second)


def _join(namespaces: Sequence[int]) -> None:
    try:
        for descriptor in namespaces:
            os.setns(descriptor)
    except OSError as error:
        raise OSError(error.errno, "the kernel did not allow joining its namespaces") from None
