"""ctypes bindings for advapi32's credential functions (wincred.h). Each credential is wiped before it is freed.

They cover only the wide-character functions and generic credentials, and pass blobs as raw bytes. The wrappers in
pywin32 and pywin32-ctypes take text and write UTF-16, which Bun cannot read.
"""

import ctypes
import functools
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final
lazy from hashlib import blake2b

from factorywager.errors import UnavailableError
from factorywager.model.locked import LockedBuffer

from .translate import NOT_FOUND, STORE, translate

GENERIC: Final = 1  # CRED_TYPE_GENERIC
LOCAL_MACHINE, ENTERPRISE = 2, 3  # CRED_PERSIST_*

# From wincred.h of the Windows SDK, by Microsoft's metadata (windows-rs).  Older headers, such as MinGW's, have 512
# bytes and five types.  Windows checks some limits late and reports none by name, so callers check first.
MAX_BLOB_SIZE: Final = 5 * 512  # CRED_MAX_CREDENTIAL_BLOB_SIZE, bytes
MAX_TARGET_LENGTH: Final = 32_767  # CRED_MAX_GENERIC_TARGET_NAME_LENGTH, UTF-16 units
MAX_USER_LENGTH: Final = 513  # CRED_MAX_USERNAME_LENGTH, UTF-16 units

_TYPES: Final = 7  # CRED_TYPE_MAXIMUM


class Credential(ctypes.Structure):
    """CREDENTIALW.  Reading a string copies it; reading the blob does not."""

    _fields_ = (
        ("flags", ctypes.c_uint32),
        ("type", ctypes.c_uint32),
        ("target", ctypes.c_wchar_p),
        ("comment", ctypes.c_wchar_p),
        ("written_low", ctypes.c_uint32),  # FILETIME: two halves, not aligned to 8 bytes
        ("written_high", ctypes.c_uint32),
        ("blob_size", ctypes.c_uint32),
        ("blob", ctypes.c_void_p),
        ("persist", ctypes.c_uint32),
        ("attribute_count", ctypes.c_uint32),
        ("attributes", ctypes.c_void_p),
        ("alias", ctypes.c_wchar_p),
        ("user", ctypes.c_wchar_p),
    )

    @property
    def written(self) -> int:
        """The time of the last write, in units of 100 ns since 1601, UTC."""
        return int(self.written_high) << 32 | int(self.written_low)

    def take_blob(self) -> LockedBuffer:
        """The blob, moved to locked memory; it is zeroed here."""
        buffer = LockedBuffer(self.blob_size)
        if self.blob_size:
            first = ctypes.c_char.from_buffer(buffer.view)
            ctypes.memmove(ctypes.addressof(first), self.blob, self.blob_size)
            del first  # otherwise the buffer could not be wiped
        self.wipe()
        return buffer

    def fingerprint(self, key: bytes) -> int:
        """A number that changes with every write; the time alone may be the same for two."""
        blob = (ctypes.c_char * self.blob_size).from_address(self.blob) if self.blob else b""
        return hash((self.written, blake2b(blob, key=key, digest_size=16).digest()))

    def wipe(self) -> None:
        if self.blob:
            ctypes.memset(self.blob, 0, self.blob_size)


_Pointer = ctypes.POINTER(Credential)


@contextmanager
def read(target: str) -> Iterator[Credential | None]:
    """The credential with this target, for the length of a ``with`` block; ``None`` if there is none."""
    pointer = _Pointer()
    if not _call("CredReadW", target, GENERIC, 0, ctypes.byref(pointer)):
        yield None
        return
    try:
        yield pointer.contents
    finally:
        pointer.contents.wipe()
        _advapi().CredFree(pointer)


@contextmanager
def enumerate_credentials(pattern: str | None) -> Iterator[list[Credential]]:
    """The credentials whose targets match, of every type, for the length of a ``with`` block.

    Args:
        pattern: a target, or a prefix followed by ``*``; ``None`` for all of the user's.
    """
    count = ctypes.c_uint32()
    pointers = ctypes.POINTER(_Pointer)()
    if not _call("CredEnumerateW", pattern, 0, ctypes.byref(count), ctypes.byref(pointers)):
        yield []
        return
    credentials = [pointers[index].contents for index in range(count.value)]
    try:
        yield credentials
    finally:
        for credential in credentials:
            credential.wipe()
        _advapi().CredFree(pointers)


def write(target: str, user: str, value: memoryview, persist: int, comment: str | None = None) -> None:
    """Write a generic credential; replaces the one with this target, if there is one.

    Args:
        comment: ``None``, as Bun writes it, leaves an existing comment (seen under Wine); ``""`` removes it.
    """
    blob = LockedBuffer(len(value))
    try:
        blob.view[:] = value
        first = ctypes.c_char.from_buffer(blob.view)
        credential = Credential(
            type=GENERIC,
            target=target,
            comment=comment,
            user=user,
            blob=ctypes.addressof(first),
            blob_size=len(value),
            persist=persist,
        )

        try:
            if not _call("CredWriteW", ctypes.byref(credential), 0):
                raise translate(NOT_FOUND)  # Wine returns this for a target of more than 246 characters
        finally:
            del first
    finally:
        blob.wipe()


def delete(target: str) -> bool:
    """Delete a credential; returns whether there was one."""
    return _call("CredDeleteW", target, GENERIC, 0)


def get_max_persistence() -> int:
    """The longest persistence of a generic credential in this logon session: 0 (none) or a CRED_PERSIST_*."""
    longest = (ctypes.c_uint32 * _TYPES)()
    _call("CredGetSessionTypes", _TYPES, longest)
    return longest[GENERIC]


def _call(function: str, *arguments: Any) -> bool:
    """Call a function; returns ``False`` if there is no such credential.

    Raises:
        StoreError: the call failed for another reason.
    """
    if getattr(_advapi(), function)(*arguments):
        return True
    code = ctypes.get_last_error() & 0xFFFFFFFF  # type: ignore[attr-defined, unused-ignore]
    if code == NOT_FOUND:
        return False
    raise translate(code)


@functools.cache
def _advapi() -> Any:
    """Load advapi32 and declare the signatures of its functions.

    Raises:
        UnavailableError: this is not Windows, or a Windows without these functions.
    """
    if sys.platform != "win32":
        raise UnavailableError(
            "Credential Manager is only available on Windows",
            hint="choose another store (FACTORYWAGER_STORE)",
            store=STORE,
        )

    try:
        advapi = ctypes.WinDLL("advapi32", use_last_error=True)  # type: ignore[attr-defined, unused-ignore]
        for name, arguments in _SIGNATURES.items():
            getattr(advapi, name).argtypes = arguments
            getattr(advapi, name).restype = ctypes.c_int32
        advapi.CredFree.argtypes = (ctypes.c_void_p,)
        advapi.CredFree.restype = None
    except OSError, AttributeError:
        raise translate(127) from None
    return advapi


_SIGNATURES: Final[dict[str, tuple[Any, ...]]] = {
    "CredReadW": (ctypes.c_wchar_p, ctypes.c_uint32, ctypes.c_uint32, ctypes.POINTER(_Pointer)),
    "CredEnumerateW": (
        ctypes.c_wchar_p,
        ctypes.c_uint32,
        ctypes.POINTER(ctypes.c_uint32),
        ctypes.POINTER(ctypes.POINTER(_Pointer)),
    ),
    "CredWriteW": (_Pointer, ctypes.c_uint32),
    "CredDeleteW": (ctypes.c_wchar_p, ctypes.c_uint32, ctypes.c_uint32),
    "CredGetSessionTypes": (ctypes.c_uint32, ctypes.POINTER(ctypes.c_uint32)),
}
