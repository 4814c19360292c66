"""Stop a running `ChildProcess` and its descendants."""

import os
import signal
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING

from .descendants import list_processes
from .libc import kill_pidfd, open_pidfd

if TYPE_CHECKING:
    from .child import ChildProcess


@contextmanager
def stop_tree(child: ChildProcess) -> Iterator[None]:
    """Send SIGTERM to the child's process group, and kill whatever is left when the block ends.

    On Linux, this includes descendants that have their own process group.  On Windows, all are killed at once.
    """
    descendants = _open_descendants(child.pid)
    try:
        if sys.platform == "win32":
            child.kill()
        else:
            with suppress(ProcessLookupError, PermissionError):
                os.killpg(child.pid, signal.SIGTERM)
        yield
    finally:
        child.kill()
        for descriptor in descendants:
            kill_pidfd(descriptor)
            os.close(descriptor)


def _open_descendants(pid: int) -> list[int]:
    """A pidfd for each descendant, so that a signal cannot reach another process that reuses its ID."""
    descriptors: list[int] = []
    if sys.platform == "linux":
        children: dict[int, list[int]] = {}
        for process in list_processes():
            children.setdefault(process.parent, []).append(process.pid)
        pending = children.pop(pid, [])
        while pending:
            descendant = pending.pop()
            pending += children.pop(descendant, [])
            if (descriptor := open_pidfd(descendant)) is not None:
                descriptors.append(descriptor)
    return descriptors
