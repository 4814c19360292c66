"""Start programs that outlive this process: clipboard servers and cleaners, and the broker."""

import os
import socket
import subprocess
import threading
from collections.abc import Sequence
from contextlib import suppress
from typing import IO, Final

from factorywager.errors import PlatformError
from factorywager.flow.request import Deadline

from .processes import Command
from .start import start_process

STDERR: Final = 2

# CreateProcess: no console that could be closed under it, and no Ctrl-C of ours
_DETACH_FLAGS: Final = getattr(subprocess, "DETACHED_PROCESS", 0) | getattr(subprocess, "CREATE_NEW_PROCESS_GROUP", 0)


def run_with_input(command: Command, stdin_data: memoryview, deadline: Deadline) -> int:
    """Give a program its standard input, and wait for its end; what it leaves running goes on.

    Returns:
        Its exit status.

    Raises:
        PlatformError: it cannot be started.
        DeadlineError: it did not end in time, and was killed.
    """
    process = _start(command, subprocess.DEVNULL, subprocess.DEVNULL)
    try:
        process.communicate(stdin_data, deadline.remaining())  # type: ignore[arg-type]  # any buffer will do
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()
        raise deadline.error(f"{os.path.basename(command.argv[0])} did not exit") from None
    return process.returncode


def start_detached(
    command: Command, stdin_data: Sequence[bytes | memoryview], timeout: float, errors: int | None = None
) -> bytes:
    """Start a program, give it its standard input, and wait until it closes its standard output.

    Args:
        stdin_data: its standard input, in pieces.
        timeout: seconds for that, in which it must read all of it, too.
        errors: the descriptor that becomes its standard error.

    Returns:
        What it printed.

    Raises:
        PlatformError: it cannot be started.
        DeadlineError: it did not close its output in time, and was killed.
    """
    process = _start(command, subprocess.PIPE, subprocess.DEVNULL if errors is None else errors)
    assert process.stdin is not None
    assert process.stdout is not None
    timed_out = threading.Event()

    def kill_on_timeout() -> None:
        timed_out.set()
        process.kill()

    # it may neither read nor answer, and on Windows nothing but its end interrupts a pipe
    timer = threading.Timer(timeout, kill_on_timeout)
    timer.start()
    try:
        with process.stdout as output:
            _feed_stdin(process.stdin, stdin_data)
            answer = output.read()
    except BaseException:
        process.kill()
        process.wait()
        raise
    finally:
        timer.cancel()
        timer.join()
    if timed_out.is_set():
        process.wait()
        raise Deadline(timeout).error("the background process did not respond")
    process.returncode = 0  # it is not waited for, and Python would warn of that
    return answer


def start_tied_to_parent(command: Command) -> IO[bytes]:
    """Start a program on Windows whose standard input ends when this process does, or closes the returned stream.

    Raises:
        PlatformError: it cannot be started.
    """
    hidden, breakaway = (getattr(subprocess, name, 0) for name in ("CREATE_NO_WINDOW", "CREATE_BREAKAWAY_FROM_JOB"))
    try:
        process = start_process(
            command, subprocess.PIPE, subprocess.DEVNULL, subprocess.DEVNULL, flags=hidden | breakaway
        )
    except PlatformError:  # our caller's job object lets nothing leave
        process = start_process(command, subprocess.PIPE, subprocess.DEVNULL, subprocess.DEVNULL, flags=hidden)
    process.returncode = 0  # it is not waited for, and Python would warn of that
    assert process.stdin is not None
    return process.stdin


def _feed_stdin(stream: IO[bytes], stdin_data: Sequence[bytes | memoryview]) -> None:
    with suppress(OSError), stream:  # it may have ended; what it printed shows why
        for piece in stdin_data:
            written = 0
            while written < len(piece):
                written += stream.write(piece[written:]) or 0


def _start(command: Command, output: int, errors: int) -> subprocess.Popen[bytes]:
    return start_process(command, subprocess.PIPE, output, errors, flags=_DETACH_FLAGS)


class CompanionProcess:
    """A program that keeps running after this process exits or calls exec.

    It talks to this process over a socket, which is its standard input and output. The launched program forks and
    exits, so that a program which this process later execs has no unexpected child.

    Args:
        inherit_stderr: whether it inherits standard error, for debugging.

    Attributes:
        socket: this process's end.

    Raises:
        PlatformError: it cannot be started.
    """

    def __init__(self, command: Command, *, inherit_stderr: bool = False) -> None:
        self.socket, child_socket = socket.socketpair()
        with child_socket:
            try:
                errors = STDERR if inherit_stderr else subprocess.DEVNULL
                self._process = start_process(command, child_socket.fileno(), child_socket.fileno(), errors)
            except BaseException:
                self.socket.close()
                raise

    def reap_launcher(self) -> None:
        """Wait for the process that was started, which ends at once."""
        self._process.wait()

    def close(self) -> None:
        """Close the socket, and wait for the process that was started."""
        self.socket.close()
        self._process.wait()
