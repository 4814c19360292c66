"""Read a passphrase from a file, and list the other Unicode forms in which a system may have encoded it."""

from __future__ import annotations

import errno
import os

from ...errors import ArgumentValueError
from ...model import Secret
from ...transports.files.descriptor import written
from ...transports.files.private import read_private
from .translate import FAILURES, translate

_LONGEST_PASSPHRASE = 4096  # bytes


def passphrase_in(path: str) -> Secret:
    """The passphrase in a private file.  One line end at the file's end is not part of it, nor is a byte-order mark.

    Raises:
        NotFoundError, AccessDeniedError, PlatformError: it is not there, others may use it, or it is not a file.
        ArgumentValueError: it is longer than a passphrase.
    """
    passphrase, marked = _read(path)
    if marked is not None:
        marked.wipe()
    return passphrase


def marked_passphrase_in(path: str) -> Secret | None:
    """The same with the byte-order mark, which version 1.3.8 took for a part of it; ``None`` if the file has none."""
    passphrase, marked = _read(path)
    passphrase.wipe()
    return marked


def other_forms(passphrase: Secret) -> list[Secret]:
    """The same text in other bytes: keyboards and programs write an ``é`` as one character or as two (UAX #15).

    Only a passphrase that is not ASCII has any.
    """
    with passphrase.bytes as view:
        raw = bytes(view)
    if raw.isascii():
        return []
    from unicodedata import normalize

    text = raw.decode(errors="surrogateescape")
    forms = {normalize(form, text).encode(errors="surrogateescape") for form in ("NFC", "NFD")}
    return [Secret(form) for form in sorted(forms - {raw})]


def reveal_forms(passphrase: Secret) -> list[bytes]:
    """The passphrase and its `other_forms`, for libraries that take bytes.  The passphrase is wiped."""
    forms = []
    for each in (passphrase, *other_forms(passphrase)):
        with each.lease() as view:
            forms.append(bytes(view))
    return forms


def _read(path: str) -> tuple[Secret, Secret | None]:
    text = bytearray(_LONGEST_PASSPHRASE + 1)
    try:
        found = read_private(os.path.realpath(path), memoryview(text), FAILURES)
        if found is None:
            raise translate(FileNotFoundError(errno.ENOENT, ""), path)
        if found.st_size > _LONGEST_PASSPHRASE:
            raise ArgumentValueError(f"the passphrase in {path} is longer than {_LONGEST_PASSPHRASE} bytes")
        begin, end = written(text, found.st_size)
        view = memoryview(text)
        return Secret(view[begin:end]), Secret(view[:end]) if begin else None
    finally:
        text[:] = bytes(len(text))
