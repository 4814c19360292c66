"""Read a process's status from /proc/PID/stat on Linux; see proc_pid_stat(5)."""

import errno
from typing import Final

from factorywager.model.named_tuple import NamedTuple

from .files.reading import read_regular_file

_MAX_FILE_SIZE: Final = 4096  # bytes; 52 numbers and a short name need less than half of that


class ProcStat(NamedTuple):
    """The fields that we use.

    Attributes:
        state: one letter, such as ``Z`` for a zombie.
        started: in clock ticks since boot.
        terminal: the device number of the controlling terminal, or 0.
    """

    name: str
    state: str
    parent: int
    group: int
    session: int
    threads: int
    started: int
    terminal: int


def read_proc_stat(pid: int) -> ProcStat:
    """Return the status of a process.

    Raises:
        OSError: the process has ended or is hidden, or the system has no such file.
    """
    text = read_regular_file(f"/proc/{pid}/stat", _MAX_FILE_SIZE).decode(errors="replace")
    name, _, rest = text.partition(" (")[2].rpartition(") ")  # the name may contain parentheses and spaces
    fields = rest.split()  # from the third field on
    try:
        return ProcStat(name, fields[0], *(int(fields[index]) for index in (1, 2, 3, 17, 19, 4)))
    except IndexError, ValueError:
        raise OSError(errno.EINVAL, f"cannot parse /proc/{pid}/stat") from None
