"""Make the prompts of several processes on one terminal take turns.

Otherwise the first to finish turns echo back on while another still reads a passphrase. Only the foreground process
group can prompt, so there is one lock for each group, and a job that was suspended at a prompt blocks no other job.
"""

import os
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from typing import Final

from factorywager.errors import CanceledError, StoreError
from factorywager.flow import Deadline
from factorywager.system.files.lock import FileLock
from factorywager.system.proc_stat import read_proc_stat

_PAUSE: Final = 0.05  # seconds between attempts: flock(2) has no timeout
_MAX_STOPPED_ATTEMPTS: Final = 40  # attempts; Ctrl-Z and `fg` do not reach the processes of a job at the same instant

_thread = threading.local()


@contextmanager
def lock_prompts(deadline: Deadline) -> Iterator[bool]:
    """Keep other prompts off the terminal, and yield whether there was one to wait for. Blocks can be nested.

    Raises:
        DeadlineError: the other prompt was not answered.
        CanceledError: its process is stopped. It would read from the terminal again when it is continued.
    """
    if sys.platform == "win32" or getattr(_thread, "has_turn", False):
        yield False
        return
    # Not in TMPDIR or the home directory: task runners give each of their commands a different environment.
    path = f"/tmp/factorywager-prompt-{os.geteuid()}-{_identify_job()}"  # noqa: S108 - its owner is checked
    lock, has_waited = _acquire_lock(path, deadline)
    _thread.has_turn = True
    try:
        yield has_waited
    finally:
        _thread.has_turn = False
        if lock is not None:
            with closing(lock), suppress(OSError):
                os.unlink(path)


def _identify_job() -> str:
    """Return the process group, or the terminal if the group has no ID here.

    Every group whose leader is outside the PID namespace has the ID 0, as after ``nsenter`` into a container.
    """
    if sys.platform == "win32":
        raise NotImplementedError
    group = os.getpgrp()
    if group == 0:
        with suppress(OSError):
            return f"tty{read_proc_stat(os.getpid()).terminal}"
    return str(group)


def _acquire_lock(path: str, deadline: Deadline) -> tuple[FileLock | None, bool]:
    """Return the lock, or ``None`` if no file of this user's can be there, and whether it was busy."""
    if sys.platform == "win32":
        raise NotImplementedError

    has_waited, stopped = False, 0
    while True:
        try:
            with ExitStack() as stack:
                lock = stack.enter_context(closing(FileLock(path)))
                status = os.fstat(lock.fileno())
                if status.st_uid != os.geteuid() or status.st_nlink > 1:
                    return None, has_waited
                if lock.try_acquire() and lock.is_current:  # else the previous holder may just have removed it
                    with suppress(OSError):  # a full disk
                        os.pwrite(lock.fileno(), b"%-10d" % os.getpid(), 0)
                    stack.pop_all()
                    return lock, has_waited
                holder = os.pread(lock.fileno(), 10, 0).decode(errors="replace").strip()
        except OSError, StoreError:
            return None, has_waited

        has_waited, stopped = True, stopped + 1 if _is_stopped(holder) else 0
        if stopped > _MAX_STOPPED_ATTEMPTS:
            raise CanceledError(
                f"cannot prompt, because process {holder} was stopped at its own prompt on this terminal",
                hint=f"run `kill -CONT {holder}` and answer it, or `kill -KILL {holder}`; then try again",
            )
        if deadline.passed:
            raise deadline.error("another prompt on this terminal was not answered")
        time.sleep(_PAUSE)


def _is_stopped(pid: str) -> bool:
    """Return whether Linux reports a process as stopped."""
    with suppress(OSError, ValueError):
        return read_proc_stat(int(pid)).state in ("T", "t")
    return False
