"""Translate SQLite and file system errors to `StoreError`, so that the vault never raises them directly."""

import errno
import os

from factorywager.errors import (
    AccessDeniedError,
    CorruptError,
    DeadlineError,
    NotFoundError,
    PlatformError,
    StorageFullError,
    StoreError,
    TooLongError,
    UnavailableError,
    out_of_files,
)
from factorywager.system.files.descriptor import FileErrors
from factorywager.system.files.private import get_denial_errno

from .wire import STORE

REPAIR_HINT = "run `fw store repair` to recover what is readable and list what is lost"
_DOCTOR_HINT = "run `fw doctor`"
_BUSY_HINT = "another process is writing to the vault; try again, or increase the timeout (timeout=)"

VAULT_FILE_ERRORS = FileErrors(
    STORE,
    {
        AccessDeniedError: "check the permissions, or set FACTORYWAGER_HOME to a different directory",
        NotFoundError: "check the path for typos",
        PlatformError: _DOCTOR_HINT,
        StorageFullError: "free some space, or move the vault and set FACTORYWAGER_HOME",
    },
)

# What fcntl(2) fails with where locks are not supported, as on some network file systems.
_NO_LOCKS = (errno.ENOLCK, errno.ENOSYS, errno.EOPNOTSUPP)

# The engine's errors that can stand for one of the file system's, whose number the engine knows.
_FILE_SYSTEM_ERRORS = ("IOError", "CantOpenError", "FullError", "ReadOnlyError", "PermissionsError")


def translate(error: Exception, path: str, number: int = 0) -> StoreError:
    """The error to raise instead of ``error``.

    Args:
        error: an ``apsw.Error`` or an ``OSError``.
        path: the file concerned.
        number: the errno behind an engine's error, if the engine knows it.
    """
    if isinstance(error, OSError):
        return VAULT_FILE_ERRORS.translate(error, str(error.filename or path), "use", follows_links=False)

    kind = type(error).__name__  # apsw's classes are SQLite's result codes, by name
    if kind in _FILE_SYSTEM_ERRORS:
        file_error = _translate_errno(number, path)
        if out_of_files(number) or not isinstance(file_error, (PlatformError, NotFoundError)):
            return file_error

    match kind:
        case "NotADBError" | "CorruptError" | "FormatError" | "EmptyError" | "MismatchError":
            return CorruptError(f"{path} is damaged or belongs to a different vault", hint=REPAIR_HINT, store=STORE)
        case "FullError":
            return _translate_errno(errno.ENOSPC, path)
        case "BusyError" | "LockedError" if number in _NO_LOCKS:  # SQLite reports it as another process's lock
            return PlatformError(
                f"{path} is on a file system that does not support file locks",
                hint="move the vault to another file system and set FACTORYWAGER_HOME",
                store=STORE,
                native=number,
            )
        case "BusyError" | "LockedError":
            busy = DeadlineError(f"{path} is busy", hint=_BUSY_HINT, store=STORE)
            busy.unsent = True
            return busy
        case "ReadOnlyError" | "PermissionsError" | "AuthError":
            return _translate_errno(get_denial_errno(path), path)
        case "CantOpenError":
            return UnavailableError(f"cannot open {path}", hint="run `fw doctor` to diagnose the problem", store=STORE)
        case "TooBigError":
            return TooLongError(
                "the value is too large for the vault",
                hint="keep the data in an encrypted file, and store only that file's key",
                store=STORE,
            )

    # Only the class and SQLite's code: the engine's message may quote a value.
    result = getattr(error, "extendedresult", None)
    return PlatformError(f"database error {kind} in {path}", hint=_DOCTOR_HINT, store=STORE, native=result)


def _translate_errno(number: int, path: str) -> StoreError:
    return VAULT_FILE_ERRORS.translate(OSError(number, os.strerror(number)), path, "use", follows_links=False)
