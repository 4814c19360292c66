"""The parts of a password manager's item that are more than a text: attachments and seeds of one-time codes."""

from __future__ import annotations

from typing import Final

from ..errors import CorruptError
from .found import Found, ValueOrigin
from .one_time import OneTimeCodes

LONGEST_ATTACHMENT: Final = 32 << 10  # bytes: any key or certificate chain, but no documents
MISSING_ATTACHMENT: Final = ValueOrigin("an attachment whose content is not in this file", outside=True)

_LARGE: Final = ValueOrigin(
    f"an attachment larger than {LONGEST_ATTACHMENT >> 10} KiB; save it from your password manager", outside=True
)
_BINARY: Final = ValueOrigin("a binary attachment; save it from your password manager", outside=True)
_UNREAD: Final = "(attachment)"  # in the place of its content, because empty values are not reported


def read_attachment(key: str, content: bytes | None, origin: ValueOrigin | None = None) -> Found:
    """An attached file: a secret if it is a short text, and else a value that is skipped and reported.

    Args:
        content: ``None`` if the export does not have it.
        origin: the reason why its whole item is skipped.
    """
    if content is None or len(content) > LONGEST_ATTACHMENT:
        return Found(key, _UNREAD, origin=origin or (MISSING_ATTACHMENT if content is None else _LARGE))
    text = content.decode(errors="replace")
    if "\0" in text or text.encode() != content:
        return Found(key, _UNREAD, origin=origin or _BINARY)
    return Found(key, text, secret=True, origin=origin)


def mark_seed(found: Found) -> Found:
    """The value of an item's TOTP field as a secret, with a remark if `fw otp` cannot use it."""
    try:
        if found.value and not found.value.startswith("fw://"):
            OneTimeCodes.read(found.value)
    except CorruptError as error:
        return flag_unusable(found, error)
    return found._replace(secret=True)


def flag_unusable(found: Found, error: CorruptError) -> Found:
    """A seed that is stored as it is written, with the reason why it gives no codes."""
    return found._replace(secret=True, remarks=(*found.remarks, f"`fw otp` cannot use this seed: {error.message}"))
