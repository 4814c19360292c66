"""Open the pipes that carry a program's output to a relay, or pseudo-terminals if our output is a terminal."""

import fcntl
import os
import sys
import termios
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, Final

from factorywager.model.named_tuple import NamedTuple
from factorywager.system.files.descriptor import is_open_for_writing

if sys.platform == "win32":
    raise ImportError("this module is for Unix")

_PIPE_SIZE: Final = 1 << 20  # bytes; the limit for unprivileged users (/proc/sys/fs/pipe-max-size)
_SIZE_BYTES: Final = 8  # struct winsize


class ProgramStream(NamedTuple):
    """The pipe or terminal between a program and one or two of its standard descriptors.

    Attributes:
        descriptors: the program's descriptor numbers; two if our stdout and stderr are the same file.
        target: our descriptor that the output is relayed to.
        program_end: the program's side.
        supervisor_end: our side.
        terminal: whether it is a pseudo-terminal.
    """

    descriptors: tuple[int, ...]
    target: int
    program_end: int
    supervisor_end: int
    terminal: bool


def open_program_streams(excluded_device: int | None = None) -> list[ProgramStream]:
    """The streams for standard output and standard error as they are now; a closed one stays closed.

    Args:
        excluded_device: the device number of a terminal that is carried already.
    """
    return [_stream(numbers) for numbers in _group_descriptors(excluded_device)]


def _group_descriptors(excluded_device: int | None) -> Iterator[tuple[int, ...]]:
    numbers_by_file: dict[tuple[int, int], list[int]] = {}
    for number in (1, 2):
        with suppress(OSError):
            if not is_open_for_writing(number):
                continue  # closed by our caller, and filled by us
            status = os.fstat(number)
            if excluded_device is not None and status.st_rdev == excluded_device:
                continue
            numbers_by_file.setdefault((status.st_dev, status.st_ino), []).append(number)
    yield from map(tuple, numbers_by_file.values())


def _stream(numbers: tuple[int, ...]) -> ProgramStream:
    target = numbers[0]
    if not os.isatty(target):
        outer, inner = os.pipe()
        _enlarge_pipe(inner)
        _enlarge_pipe(target)
        return ProgramStream(numbers, target, inner, outer, False)
    outer, inner = os.openpty()
    modes = termios.tcgetattr(target)
    modes[1] &= ~termios.OPOST  # the outer terminal does that; `TerminalSession` has its own way
    termios.tcsetattr(inner, termios.TCSANOW, modes)
    copy_window_size(target, outer)
    return ProgramStream(numbers, target, inner, outer, True)


def _enlarge_pipe(pipe: int) -> None:
    """Have a pipe hold more than 64 KiB, so that its two sides wait for each other less often (fcntl(2))."""
    if sys.platform != "linux":
        return
    with suppress(OSError):  # it is no pipe
        if fcntl.fcntl(pipe, fcntl.F_GETPIPE_SZ) < _PIPE_SIZE:
            fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, _PIPE_SIZE)


def copy_window_size(source: int, target: int) -> None:
    """Give a pseudo-terminal the size of a terminal."""
    with suppress(OSError):
        fcntl.ioctl(target, termios.TIOCSWINSZ, fcntl.ioctl(source, termios.TIOCGWINSZ, bytes(_SIZE_BYTES)))


def is_interactive() -> bool:
    """Whether the program has our terminal to itself. In a pipeline, a pager may set the terminal's modes."""
    return is_foreground(0) and os.isatty(1)


def read_terminal_modes() -> list[Any] | None:
    """The modes of our terminal, if the program has it to itself."""
    with suppress(termios.error):  # the terminal is gone
        if is_interactive():
            return termios.tcgetattr(0)
    return None


def restore_terminal_modes(modes: list[Any] | None) -> None:
    """Go back to what `read_terminal_modes` has returned, unless the shell has taken the terminal."""
    if modes is not None and is_foreground(0):
        with suppress(termios.error):  # the terminal is gone
            termios.tcsetattr(0, termios.TCSADRAIN, modes)


def is_foreground(terminal: int) -> bool:
    """Whether a terminal is ours to read and to change: else the kernel would stop us (SIGTTIN, SIGTTOU)."""
    try:
        return os.tcgetpgrp(terminal) == os.getpgrp()
    except OSError:  # no terminal, or not that of our session
        return False
