"""Every error of the engine and of the file system has a name of ours."""

import errno

import apsw
import pytest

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
)
from factorywager.stores.vault.translate import translate

ENGINE_ERRORS = [kind for kind in vars(apsw).values() if isinstance(kind, type) and issubclass(kind, apsw.Error)]

MEANINGS = {
    apsw.NotADBError: CorruptError,
    apsw.CorruptError: CorruptError,
    apsw.FormatError: CorruptError,
    apsw.FullError: StorageFullError,
    apsw.BusyError: DeadlineError,
    apsw.LockedError: DeadlineError,
    apsw.ReadOnlyError: AccessDeniedError,
    apsw.PermissionsError: AccessDeniedError,
    apsw.AuthError: AccessDeniedError,
    apsw.CantOpenError: UnavailableError,
    apsw.TooBigError: TooLongError,
    apsw.IOError: PlatformError,
    apsw.SQLError: PlatformError,
}


@pytest.mark.parametrize("kind", ENGINE_ERRORS)
def test_every_sqlite_error_becomes_a_store_error_without_the_original_message(kind: type[apsw.Error]) -> None:
    error = translate(kind("near 'made-up-value'"), "/somewhere/vault.db")
    assert isinstance(error, StoreError)
    assert error.store == "vault"
    assert "made-up-value" not in f"{error} {error.hint}"


@pytest.mark.parametrize(("kind", "meaning"), MEANINGS.items())
def test_each_engine_error_maps_to_its_error_class(kind: type[apsw.Error], meaning: type[StoreError]) -> None:
    assert type(translate(kind("x"), "/somewhere/vault.db")) is meaning


@pytest.mark.parametrize(
    ("number", "meaning"),
    [
        (errno.ENOSPC, StorageFullError),
        (errno.EDQUOT, StorageFullError),
        (errno.EFBIG, StorageFullError),
        (errno.EACCES, AccessDeniedError),
        (errno.EROFS, AccessDeniedError),
        (errno.EPERM, AccessDeniedError),
        (errno.ENOENT, NotFoundError),
        (errno.EIO, PlatformError),
        (errno.ENOTDIR, PlatformError),
    ],
)
def test_errno_maps_to_the_same_error_from_sqlite_and_from_the_os(number: int, meaning: type[StoreError]) -> None:
    assert type(translate(OSError(number, "x"), "/somewhere")) is meaning
    if meaning is not NotFoundError:  # the engine opens no file that was not there a moment before
        assert type(translate(apsw.IOError("x"), "/somewhere", number)) is meaning
