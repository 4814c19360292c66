"""Private files: no other user may read or write them, from the moment they exist."""

import errno
import os
import stat
import sys
from contextlib import suppress
from time import sleep

from .descriptor import (
    CREATE_FLAGS,
    DEFAULT_FILE_ERRORS,
    READ_NOFOLLOW_FLAGS,
    FileErrors,
    check_owner_and_mode,
    flush_file,
    read_blocking,
)

_TRIES, _PAUSE = 20, 0.01  # seconds


def make_private_directory(path: str, errors: FileErrors = DEFAULT_FILE_ERRORS) -> None:
    """Make a directory, and those above it, unless it is there; check that it is private.

    Raises:
        AccessDeniedError: it cannot be made, or others may use it.
        PlatformError, StorageFullError: it cannot be made.
    """
    _check_sudo_caller(path, errors)
    try:
        _make(path)
        status = os.stat(path)
    except OSError as error:
        raise errors.translate(error, path, "use") from None
    check_owner_and_mode(status, path, errors)


def _check_sudo_caller(path: str, errors: FileErrors) -> None:
    """Stop root from creating files in the home of sudo's caller: macOS and ``sudo -E`` keep HOME.

    Raises:
        AccessDeniedError: the first directory that is there is the caller's.
    """
    caller = os.environ.get("SUDO_UID", "0")
    if sys.platform == "win32" or caller == "0" or os.geteuid() != 0:
        return
    while not os.path.lexists(path) and path != os.path.dirname(path):
        path = os.path.dirname(path)
    with suppress(OSError):
        status = os.stat(path)
        if str(status.st_uid) == caller:
            check_owner_and_mode(status, path, errors)


def _make(path: str, *, is_retry: bool = False) -> None:
    """Make a directory as makedirs(3) does: those above the last get the usual mode, so that a group may write to them.

    Args:
        is_retry: the directory above is there; ``/proc`` reports even so that there is none.
    """
    try:
        if sys.platform != "win32":
            os.mkdir(path, 0o700)
        elif not os.path.isdir(path):
            from .windows_private import create_user_folder  # noqa: PLC0415 - Windows only

            create_user_folder(path)
    except FileNotFoundError:
        parent = os.path.dirname(path)
        if is_retry or parent in ("", path):
            raise
        _make(parent)
        _make(path, is_retry=True)
    except FileExistsError:
        if not os.path.isdir(path):
            raise


def check_can_make_directory(path: str, errors: FileErrors = DEFAULT_FILE_ERRORS, *, exists: bool = False) -> None:
    """Raise what `make_private_directory`, and making a file in it, would raise, as far as can be known beforehand.

    Args:
        exists: whether the directory must exist already, in which case it need not be private.
    """
    try:
        try:
            status = os.stat(path)
        except FileNotFoundError:
            if exists:
                raise
            parent = os.path.dirname(path)
            while not os.path.lexists(parent) and parent != os.path.dirname(parent):
                parent = os.path.dirname(parent)
            check_writable(parent, errors)
            return
        if not stat.S_ISDIR(status.st_mode):
            raise NotADirectoryError(errno.ENOTDIR, os.strerror(errno.ENOTDIR))
    except OSError as error:
        raise errors.translate(error, path, "use") from None

    if not exists:
        check_owner_and_mode(status, path, errors)
    check_writable(path, errors)


def check_writable(path: str, errors: FileErrors = DEFAULT_FILE_ERRORS) -> None:
    """Raise what writing to a file, or making one in a directory, would raise for want of permission.

    Raises:
        AccessDeniedError: this user lacks permission, or the file system is read-only.
        NotFoundError: there is no such file.
    """
    try:
        require_write_access(path)
    except OSError as error:
        raise errors.translate(error, path, "use") from None


def require_write_access(path: str) -> None:
    """Do as `check_writable`, with the system's own errors.

    Raises:
        OSError: what writing would raise.
    """
    needed = os.W_OK | os.X_OK if stat.S_ISDIR(os.stat(path).st_mode) else os.W_OK
    if os.name == "nt":
        return  # access(2) knows nothing of access lists there
    if not os.access(path, needed, effective_ids=os.access in os.supports_effective_ids):
        denied = get_denial_errno(path)
        raise OSError(denied, os.strerror(denied))


def get_denial_errno(path: str) -> int:
    """Why a path cannot be written: its file system (EROFS), or its permissions (EACCES)."""
    if sys.platform == "win32":
        return errno.EACCES
    try:
        return errno.EROFS if os.statvfs(path).f_flag & os.ST_RDONLY else errno.EACCES
    except OSError:
        return errno.EACCES


def make_public_directory(path: str, errors: FileErrors = DEFAULT_FILE_ERRORS) -> None:
    """Make a directory, and those above it, with the user's usual mode, unless it is there.

    Raises:
        AccessDeniedError, StorageFullError, PlatformError: it cannot be made.
    """
    _check_sudo_caller(path, errors)
    try:
        os.makedirs(path, exist_ok=True)
    except OSError as error:
        raise errors.translate(error, path, "write to") from None


def create_private(path: str, data: bytes | memoryview, errors: FileErrors = DEFAULT_FILE_ERRORS) -> None:
    """Write a new private file and sync it.

    Raises:
        FileExistsError: there is a file of this name.
        AccessDeniedError, StorageFullError, PlatformError: it cannot be written; none is left.
    """
    try:
        # The mode is set at creation: before a later chmod, others could open it.
        descriptor = os.open(path, CREATE_FLAGS, 0o600)
    except FileExistsError:
        raise
    except OSError as error:
        raise errors.translate(error, path, "use") from None

    try:
        write_all(descriptor, data)
        flush_file(descriptor)
    except BaseException as error:  # Ctrl-C too
        os.close(descriptor)  # before it is removed: Windows keeps a file that is open
        try_remove(path)
        if isinstance(error, OSError):
            raise errors.translate(error, path, "use") from None
        raise
    os.close(descriptor)


def _open_to_read(path: str) -> int:
    """Open a file for reading, with retries on Windows, which denies access while it is being renamed."""
    if os.name == "nt":
        for _ in range(_TRIES):
            try:
                return os.open(path, READ_NOFOLLOW_FLAGS)
            except PermissionError:
                sleep(_PAUSE)
    return os.open(path, READ_NOFOLLOW_FLAGS)


def read_private(path: str, into: memoryview, errors: FileErrors = DEFAULT_FILE_ERRORS) -> os.stat_result | None:
    """Read a private file's first bytes into memory of the caller's; ``None`` if there is no such file.

    Returns:
        Its status, whose ``st_size`` shows whether it fits.

    Raises:
        AccessDeniedError: others may use it, it is a symbolic link, or it cannot be read.
        PlatformError: it cannot be read, or is not a regular file.
    """
    try:
        descriptor = _open_to_read(path)
    except FileNotFoundError:
        return None
    except OSError as error:
        raise errors.translate(error, path, "use", follows_links=False) from None

    try:
        status = os.fstat(descriptor)
        _check_regular(status)  # first: no hint may be to change the mode of a device
        check_owner_and_mode(status, path, errors)

        size = 0
        while size < len(into) and (count := read_blocking(descriptor, into[size:])):
            size += count
        if size != min(status.st_size, len(into)):
            raise OSError(errno.EIO, "the file changed while it was being read")
        return status
    except OSError as error:
        raise errors.translate(error, path, "use", follows_links=False) from None
    finally:
        os.close(descriptor)


def check_private(path: str, errors: FileErrors = DEFAULT_FILE_ERRORS) -> None:
    """Reject a file that other users can access.

    Raises:
        FileNotFoundError: there is none.
        AccessDeniedError: another user owns it, others may read or write it, or it is a symbolic link.
        PlatformError: it is not a regular file.
    """
    try:
        status = os.lstat(path)
    except FileNotFoundError:
        raise
    except OSError as error:
        raise errors.translate(error, path, "use", follows_links=False) from None
    if stat.S_ISLNK(status.st_mode):
        raise errors.translate(OSError(errno.ELOOP, ""), path, "use", follows_links=False)
    try:
        _check_regular(status)
    except OSError as error:
        raise errors.translate(error, path, "use", follows_links=False) from None
    check_owner_and_mode(status, path, errors)


def _check_regular(status: os.stat_result) -> None:
    """Check that a file is a regular one.

    Raises:
        OSError: the file is a pipe, a device or a directory.
    """
    if not stat.S_ISREG(status.st_mode):
        raise OSError(errno.EINVAL, "not a regular file")


def try_remove(path: str) -> None:
    """Remove a file if it is there and can be removed."""
    with suppress(OSError):
        os.unlink(path)


def remove(path: str, errors: FileErrors = DEFAULT_FILE_ERRORS) -> None:
    """Remove a file unless it is gone already.

    Raises:
        AccessDeniedError, PlatformError: it cannot be removed.
    """
    try:
        os.unlink(path)
    except FileNotFoundError:
        return
    except OSError as error:
        raise errors.translate(error, path, "remove") from None


def write_all(descriptor: int, data: bytes | memoryview) -> None:
    """Write every byte; write(2) may take fewer.

    Raises:
        OSError: it cannot be written.
    """
    with memoryview(data) as rest:
        written = 0
        while written < len(rest):
            written += os.write(descriptor, rest[written:])
