"""Translates Security's OSStatus to our errors; no other exception leaves the Keychain's code.

Source: Apple's SecBase.h; Authorization.h for those near -60000; ``Bun.secrets`` for which of them have codes of their
own.  What macOS returns in each situation is from the documentation, not from tests: see docs/stores/keychain.md.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from ...errors import (
    AccessDeniedError,
    AuthenticationError,
    CanceledError,
    ConflictError,
    CorruptError,
    InteractionNotAllowedError,
    InteractionRequiredError,
    LockedError,
    NotFoundError,
    PlatformError,
    StorageFullError,
    StoreError,
    TooLongError,
    UnavailableError,
)

STORE: Final = "keychain"

# the statuses that the calls act on
SUCCESS: Final = 0
DUPLICATE_ITEM: Final = -25299
ITEM_NOT_FOUND: Final = -25300
NO_DEFAULT_KEYCHAIN: Final = -25307
READ_ONLY: Final = (-61, -25292)
_REFUSED: Final = -25293


class Meaning(NamedTuple):
    """The error for a status."""

    error: type[StoreError]
    message: str
    hint: str


_UNLOCK = "run `security unlock-keychain` first (over SSH it asks for the login password)"
_ALLOW = "choose Always Allow in the dialog, or allow this Python in Keychain Access, under the entry's Access Control"
_SEALED = "use the vault's sealed mode (`fw vault init --mode sealed`), which needs one entry only"
_DELETE = "delete it in Keychain Access, or with `security delete-generic-password -s SERVICE -a NAME`"
_REPORT = "please report it, with what `fw doctor` shows"
_REPAIR = "open the keychain in Keychain Access; restore a damaged one from a backup"
_CREATE = (
    "log in at the Mac's screen once, or choose one with `security default-keychain -s`; or use the vault "
    "(FACTORYWAGER_STORE=vault)"
)
_RESTART = "log out and in again, or restart; or use the vault (FACTORYWAGER_STORE=vault)"
_PRIVATE = "unlock or choose a keychain that you may write to; `security list-keychains` shows them"

_INTERACTION = "a dialog is required, and this program may not show one"

MEANINGS: Final[dict[int, Meaning]] = {
    # people
    -128: Meaning(CanceledError, "the dialog was dismissed", "try again, and answer the dialog"),
    -60006: Meaning(CanceledError, "the authorization dialog was dismissed", "try again, and answer the dialog"),
    -25293: Meaning(AuthenticationError, "the password was wrong, or access was refused", f"{_ALLOW}; or {_UNLOCK}"),
    -25308: Meaning(InteractionNotAllowedError, _INTERACTION, f"{_UNLOCK}; or {_ALLOW}"),
    -25320: Meaning(InteractionNotAllowedError, "the Mac is asleep and cannot show a dialog", "wake it, and try again"),
    -60007: Meaning(InteractionNotAllowedError, _INTERACTION, _UNLOCK),
    -25315: Meaning(
        InteractionRequiredError, "the Keychain requires the user's presence", f"run this at the screen; or {_UNLOCK}"
    ),
    -67869: Meaning(LockedError, "the keychain is locked", _UNLOCK),
    # rights
    -61: Meaning(AccessDeniedError, "this program may not write to the keychain", _PRIVATE),
    -54: Meaning(AccessDeniedError, "this program may not use the keychain's file", _PRIVATE),
    -25292: Meaning(AccessDeniedError, "the keychain is read-only", _PRIVATE),
    -25243: Meaning(AccessDeniedError, "this program has no access to the entry", _ALLOW),
    # SecItemDelete; nothing else here changes who owns an entry
    -25244: Meaning(
        AccessDeniedError, "another program made the entry, and macOS lets only that one delete it", _DELETE
    ),
    -25317: Meaning(AccessDeniedError, "the entry may not be changed", _ALLOW),
    -34018: Meaning(
        AccessDeniedError, "this Python lacks an entitlement that macOS requires", f"use a signed Python, or {_SEALED}"
    ),
    -60005: Meaning(AccessDeniedError, "macOS refused the authorization", _ALLOW),
    # the keychain itself
    -25291: Meaning(UnavailableError, "no keychain is available", _RESTART),
    -25294: Meaning(UnavailableError, "the keychain does not exist", _CREATE),
    -25307: Meaning(UnavailableError, "this user has no default keychain", _CREATE),
    -67585: Meaning(UnavailableError, "the Keychain's service is not available", _RESTART),
    -25312: Meaning(UnavailableError, "a part of the Keychain could not be loaded", _RESTART),
    -25295: Meaning(CorruptError, "the keychain's file is damaged", _REPAIR),
    -25310: Meaning(CorruptError, "the keychain was made by another version of macOS", _REPAIR),
    -26275: Meaning(CorruptError, "the keychain's contents cannot be decoded", _REPAIR),
    -25316: Meaning(CorruptError, "the entry's value cannot be retrieved", _REPAIR),
    -34: Meaning(StorageFullError, "the disk is full", "free some space; nothing was changed"),
    # entries
    ITEM_NOT_FOUND: Meaning(NotFoundError, "the Keychain has no such entry", "`fw list` shows the entries"),
    -25304: Meaning(NotFoundError, "the entry is gone", "another program is deleting it; try again"),
    DUPLICATE_ITEM: Meaning(
        ConflictError, "the Keychain already has this entry", "another program is writing it; try again"
    ),
    -25296: Meaning(ConflictError, "this keychain already exists", _REPORT),
    -25301: Meaning(TooLongError, "the value is longer than macOS has room for", _SEALED),
    -25302: Meaning(TooLongError, "the value is longer than the Keychain can hold", _SEALED),
    # statuses that point to a mistake of ours or of macOS
    -4: Meaning(PlatformError, "this macOS does not know the call", _REPORT),
    -36: Meaning(PlatformError, "the keychain's file could not be read or written", _REPAIR),
    -50: Meaning(PlatformError, "macOS found a parameter invalid", _REPORT),
    -108: Meaning(PlatformError, "macOS is out of memory", "close some programs, and try again"),
    -909: Meaning(PlatformError, "macOS could not do this in its present state", _RESTART),
    -2070: Meaning(PlatformError, "a part of macOS failed, which happens when a keychain is locked", _UNLOCK),
    -4960: Meaning(PlatformError, "Core Foundation failed", _REPORT),
    -25240: Meaning(PlatformError, "the entry's access list has a form that cannot be read", _ALLOW),
    -25303: Meaning(PlatformError, "the Keychain does not know an attribute", _REPORT),
    -25305: Meaning(PlatformError, "the keychain could not be searched", _REPORT),
    -25306: Meaning(PlatformError, "the Keychain does not know the kind of entry", _REPORT),
    -25309: Meaning(PlatformError, "an attribute may not be changed", _REPORT),
}


# What `_REFUSED` means where no dialog may appear: no password was asked for.  macOS asks before a program reads what
# another one has stored, and answers this, not -25308, if it may not ask (Globals.cpp, `itemCredentials`).
_WITHOUT_DIALOG: Final = Meaning(
    InteractionNotAllowedError,
    "macOS wants to ask whether this program may read the entry, and this program may not show a dialog",
    f"read the entry at the Mac's screen once, and choose Always Allow; or {_SEALED}",
)

# The Keychain is there and does not serve now: a reason to wait, not to write elsewhere.
_FOR_NOW: Final = (-67585, -25312)


def translate(status: int, text: str = "", *, silent: bool = False) -> StoreError:
    """The error for a status.

    Args:
        text: the system's own description, for a status that is not in the table.
        silent: no dialog was allowed.
    """
    meaning = _WITHOUT_DIALOG if silent and status == _REFUSED else MEANINGS.get(status)
    if meaning is None:
        words = text.rstrip(".")
        message = (words[:1].lower() + words[1:]) or "the Keychain reported an error"
        return PlatformError(message, hint="`fw doctor` examines the store", store=STORE, native=status)
    error = meaning.error(meaning.message, hint=meaning.hint, store=STORE, native=status)
    if status in _FOR_NOW and isinstance(error, UnavailableError):
        error.absent = False
    return error


def check(status: int) -> None:
    """Raise the error for a status other than success."""
    if status != SUCCESS:
        raise translate(status)
