"""Find the processes that a command has started, even after they closed their descriptors or lost their parent."""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from typing import Final

# Linux has not enforced RLIMIT_LOCKS since 2.4.25, but every child inherits it. Unlike a variable or a descriptor, it
# survives `env -i`, closefrom(3), a changed process title and PR_SET_DUMPABLE.
_RLIMIT_LOCKS: Final = 10
_PS_TIMEOUT: Final = 10.0  # seconds
_PS_OUTPUT: Final = 1 << 27  # bytes


def create_mark() -> int:
    """Return a random number for `set_mark`."""
    return (1 << 30) + int.from_bytes(os.urandom(4)) % (1 << 30)


def set_mark(mark: int) -> int | None:
    """Mark this process and its future descendants, on Linux. Returns the previous mark, or None if that failed."""
    if sys.platform == "linux":
        import resource

        with suppress(OSError, ValueError):
            previous, hard = resource.getrlimit(_RLIMIT_LOCKS)
            resource.setrlimit(_RLIMIT_LOCKS, (mark, hard))
            return previous
    return None


def find_descendant(mark: int, text: str) -> int | None:
    """Return a running process that has the mark (Linux), or that has the text in its environment (macOS)."""
    if sys.platform != "linux":
        return _search_environments(text)
    checked: set[str] = set()
    # A process may fork and exit between the listing and its turn, so list until nothing is new.
    while new := {name for name in os.listdir("/proc") if name.isdigit()} - checked:
        for pid in sorted(map(int, new)):
            if _has_mark(pid, mark):
                return pid
        checked |= new
    return None


def _has_mark(pid: int, mark: int) -> bool:
    if sys.platform == "linux":
        import resource

        with suppress(OSError):  # it has ended, or is another user's
            if resource.prlimit(pid, _RLIMIT_LOCKS)[0] == mark:
                with open(f"/proc/{pid}/stat", "rb") as file:
                    is_zombie = file.read().rpartition(b") ")[2].startswith(b"Z")
                return not is_zombie or len(os.listdir(f"/proc/{pid}/task")) > 1
    return False


def _search_environments(text: str) -> int | None:
    from ..errors import FactoryWagerError
    from ..flow import Deadline
    from .processes import Command, Run

    command = Command(["/bin/ps", "-xEww", "-o", "pid=,command="], {})
    try:
        listed = Run(command, Deadline(_PS_TIMEOUT), longest=_PS_OUTPUT).perform().output
    except FactoryWagerError:
        return None
    found = (line.split()[0] for line in listed.splitlines() if text.encode() in line)
    return next((int(word) for word in found if word.isdigit()), None)
