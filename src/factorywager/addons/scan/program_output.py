"""Read the output of git and other programs in short waits, so that a scan can be canceled meanwhile."""

from collections.abc import Iterator
from contextlib import contextmanager
from time import sleep
from typing import TYPE_CHECKING, Final

from factorywager.errors import PlatformError
from factorywager.flow import Deadline
from factorywager.flow.time_slices import Steps
from factorywager.system.child import ChildProcess
from factorywager.system.git import git_command
from factorywager.system.processes import Command

if TYPE_CHECKING:
    from .scanner import ReadInto


_POLL_INTERVAL: Final = 0.1  # seconds that a canceled scan may have to wait for a program that prints nothing
_TIMEOUT: Final = 60.0  # seconds without a byte from git
_PIPE: Final = 1 << 20  # bytes; Linux's default is 64 KiB (pipe(7))
# git writes 4 KiB at a time.  Reading each write at once would cost two context switches, more than searching it takes;
# a pause lets a large pipe fill meanwhile.
_PAUSE: Final = 0.001  # seconds


def cancelable_read(child: ChildProcess, timeout: float) -> ReadInto:
    """A function that reads a program's output, and returns ``None`` when there is nothing yet.

    Args:
        timeout: seconds that may pass without a byte; then reading raises `PlatformError`.
    """
    silence = Deadline(timeout)

    def read(into: memoryview) -> int | None:
        nonlocal silence
        count = child.read(into, Deadline(_POLL_INTERVAL))
        if count is not None:
            silence = Deadline(timeout)
        elif silence.passed:
            raise PlatformError(f"timed out: no output from {child.name} for {timeout:g} s")
        return count

    return read


@contextmanager
def start_git(command: Command, stdin: ChildProcess | bytes | None = None) -> Iterator[ChildProcess]:
    """Run git.

    Raises:
        PlatformError: at the end, if git failed.
    """
    with ChildProcess(command, input_source=stdin, capture_stderr=True) as child:
        yield child
        status = child.wait(Deadline(_TIMEOUT))
    if status:
        raise PlatformError(f"git: {child.error_line.removeprefix('fatal: ') or 'failed'}", native=status)


def read_git_output(*arguments: str, repository: str | None = None, stdin: bytes | None = None) -> Steps[bytes]:
    """The output of git.

    Raises:
        PlatformError: git failed.
    """
    printed = bytearray()
    with start_git(git_command(*arguments, repository=repository), stdin) as child:
        yield from collect_output(child, printed)
    return bytes(printed)


def collect_output(child: ChildProcess, into: bytearray) -> Steps[None]:
    read = make_pipe_reader(child)
    chunk = memoryview(bytearray(1 << 16))
    while (count := read(chunk)) != 0:
        into += chunk[: count or 0]
        yield


def make_pipe_reader(child: ChildProcess) -> ReadInto:
    read_some = cancelable_read(child, _TIMEOUT)
    capacity = child.enlarge_pipe(_PIPE)

    def read(into: memoryview) -> int | None:
        count = read_some(into)
        if count is not None and 0 < count < capacity // 2:
            sleep(_PAUSE)
        return count

    return read
