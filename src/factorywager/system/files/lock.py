"""`FileLock`: an exclusive lock between processes. The system releases it if its holder dies."""

import errno
import os
import sys
from typing import TYPE_CHECKING, Final

from factorywager.flow import Deadline, Flow, Pause, Work, forks
from factorywager.flow.abandoned_calls import get_abandoned_calls
from factorywager.flow.fork_guard import fork_guard

from .descriptor import DEFAULT_FILE_ERRORS, LOCK_FILE_FLAGS, READ_NOFOLLOW_FLAGS, FileErrors

if TYPE_CHECKING:
    from collections.abc import Callable

_PAUSE: Final = 0.02  # seconds between two tries: flock(2) cannot wait with a limit


def acquire(
    path: str,
    deadline: Deadline,
    *,
    busy_message: str,
    hint: str,
    errors: FileErrors = DEFAULT_FILE_ERRORS,
    create: bool = True,
    on_wait: Callable[[], None] | None = None,
) -> Flow[FileLock]:
    """The lock, held until it is closed.

    Args:
        path: of the lock file.
        busy_message, hint: what to report, and to advise, if the lock is not free in time.
        create: whether it is made if there is none.
        on_wait: is called once if another process holds it.

    Raises:
        DeadlineError: another process held it until the deadline.
        NotFoundError: there is none.
        AccessDeniedError, StorageFullError, PlatformError: the file cannot be made or locked.
    """
    lock: FileLock = yield Work(lambda: FileLock(path, errors, create=create), deadline)
    try:
        while not lock.try_acquire():
            if deadline.passed:
                raise deadline.error(busy_message, hint=hint, unsent=True)
            if on_wait is not None:
                on_wait()
                on_wait = None
            yield Pause(_PAUSE)
    except BaseException:
        lock.close()
        raise
    get_abandoned_calls()  # create the list now, so that whoever closes the lock can use `run_after_abandoned_calls`
    return lock


class FileLock:
    """An open lock file, which this process may lock.

    flock(2) locks belong to the open file, which a forked child shares: the child closes its descriptor immediately, or
    the lock would last as long as the child.
    """

    def __init__(self, path: str, errors: FileErrors = DEFAULT_FILE_ERRORS, *, create: bool = True) -> None:
        self._path = path
        self._failures = errors
        with fork_guard:
            self._descriptor = _open(path, errors, LOCK_FILE_FLAGS if create else READ_NOFOLLOW_FLAGS)
            forks.reset_in_child(self)

    def try_acquire(self) -> bool:
        """Try once; ``False`` if another process holds it.

        Raises:
            AccessDeniedError, PlatformError: the file cannot be locked.
        """
        try:
            if sys.platform == "win32":
                import msvcrt  # noqa: PLC0415 - Windows only

                msvcrt.locking(self._descriptor, msvcrt.LK_NBLCK, 1)
            else:
                import fcntl  # noqa: PLC0415 - not on Windows

                fcntl.flock(self._descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError as error:
            if error.errno in (errno.EAGAIN, errno.EACCES, errno.EDEADLK):
                return False
            raise self._failures.translate(error, self._path, "use") from None
        return True

    def fileno(self) -> int:
        """The descriptor of the lock file."""
        return self._descriptor

    @property
    def is_current(self) -> bool:
        """Whether the file is still there under its name: else another one is locked by now."""
        try:
            return os.path.samestat(os.fstat(self._descriptor), os.stat(self._path))  # 5 ms at start-up
        except OSError:
            return False

    def release(self) -> None:
        """Let the next process have it; this one can obtain it again.

        Raises:
            PlatformError: the file cannot be unlocked.
        """
        try:
            if sys.platform == "win32":
                import msvcrt  # noqa: PLC0415 - Windows only

                msvcrt.locking(self._descriptor, msvcrt.LK_UNLCK, 1)
            else:
                import fcntl  # noqa: PLC0415 - not on Windows

                fcntl.flock(self._descriptor, fcntl.LOCK_UN)
        except OSError as error:
            raise self._failures.translate(error, self._path, "use") from None

    def close(self) -> None:
        """Release the lock.  Safe to call twice, and in a forked child, which does not hold it."""
        with fork_guard:
            descriptor, self._descriptor = self._descriptor, -1
            if descriptor >= 0:
                os.close(descriptor)

    def after_fork(self) -> None:
        self.close()  # of this copy of the descriptor; the parent's keeps the lock


def _open(path: str, errors: FileErrors, flags: int) -> int:
    try:
        return os.open(path, flags, 0o600)
    except OSError as error:
        raise errors.translate(error, path, "write to", follows_links=False) from None
