"""Find the processes that a command has started, even after they closed their descriptors or lost their parent."""

import os
import sys
from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from factorywager.model.named_tuple import NamedTuple
lazy from factorywager.errors import FactoryWagerError
lazy from factorywager.flow import Deadline

from .proc_stat import read_proc_stat
lazy from .processes import Command, RunProcess

# Linux has not enforced RLIMIT_LOCKS since 2.4.25, but every child inherits it. Unlike a variable or a descriptor, it
# survives `env -i`, closefrom(3), a changed process title and PR_SET_DUMPABLE.
_RLIMIT_LOCKS: Final = 10
_PS_TIMEOUT: Final = 10.0  # seconds
_PS_OUTPUT: Final = 1 << 27  # bytes


class ProcessInfo(NamedTuple):
    """A running process. ``started`` distinguishes it from a later one with the same PID."""

    pid: int
    parent: int
    group: int
    session: int
    started: bytes


def create_mark() -> int:
    """Return a random number for `set_mark`."""
    return (1 << 30) + int.from_bytes(os.urandom(4)) % (1 << 30)


def set_mark(mark: int, limit: int = _RLIMIT_LOCKS) -> int | None:
    """Mark this process and its future descendants, on Linux. Returns the previous mark, or None if that failed."""
    if sys.platform == "linux":
        import resource  # noqa: PLC0415 - not on Windows

        with suppress(OSError, ValueError):
            previous, hard = resource.getrlimit(limit)
            resource.setrlimit(limit, (mark, hard))
            return previous
    return None


def find_descendant(mark: int, text: str) -> int | None:
    """Return a running process that has the mark (Linux), or that has the text in its environment (macOS)."""
    if sys.platform != "linux":
        return next(iter(search_environments(text)), None)
    checked: set[str] = set()
    # A process may fork and exit between the listing and its turn, so list until nothing is new.
    while new := {name for name in os.listdir("/proc") if name.isdigit()} - checked:
        for pid in sorted(map(int, new)):
            if has_mark(pid, mark) and _read_process(pid) is not None:
                return pid
        checked |= new
    return None


def has_mark(pid: int, mark: int, limit: int = _RLIMIT_LOCKS) -> bool:
    """Whether a process has a mark of `set_mark`."""
    if sys.platform == "linux":
        import resource  # noqa: PLC0415 - not on Windows

        with suppress(OSError):  # it has ended, or is another user's
            return resource.prlimit(pid, limit)[0] == mark
    return False


def search_environments(text: str) -> list[int]:
    """Return this user's processes that have the text in their environment, on macOS."""
    first_words = (line.split()[0] for line in _run_ps("-xEww", "-o", "pid=,command=") if text.encode() in line)
    return [int(word) for word in first_words if word.isdigit()]


def list_processes() -> Iterator[ProcessInfo]:
    """Yield the running processes, on Unix; none if the system does not show them."""
    if sys.platform == "linux":
        with suppress(OSError):
            yield from filter(None, (_read_process(int(name)) for name in os.listdir("/proc") if name.isdigit()))
    elif sys.platform == "win32":
        yield from ()
    else:
        for line in _run_ps("-A", "-o", "pid=,ppid=,pgid=,stat=,lstart="):
            with suppress(OSError, ValueError):  # it has ended
                pid, parent, group, state, started = line.split(None, 4)
                if not state.startswith(b"Z"):
                    yield ProcessInfo(int(pid), int(parent), int(group), os.getsid(int(pid)), started)


def _read_process(pid: int) -> ProcessInfo | None:
    with suppress(OSError):
        status = read_proc_stat(pid)
        if status.state != "Z" or status.threads > 1:  # other threads may outlive the first
            return ProcessInfo(pid, status.parent, status.group, status.session, b"%d" % status.started)
    return None


def _run_ps(*options: str) -> list[bytes]:
    with suppress(FactoryWagerError):
        listed = RunProcess(Command(["/bin/ps", *options], {}), Deadline(_PS_TIMEOUT), max_output=_PS_OUTPUT).perform()
        return listed.output.splitlines()
    return []
