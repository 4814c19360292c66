"""Read a passphrase from a file, and list the other Unicode forms in which a system may have encoded it."""

import errno
lazy from unicodedata import normalize

from factorywager.errors import ArgumentValueError
from factorywager.model import Secret
from factorywager.system.files.descriptor import find_value_span
from factorywager.system.files.key_files import read_key_file

from .translate import VAULT_FILE_ERRORS, translate

_MAX_PASSPHRASE_SIZE = 4096  # bytes


def read_passphrase_file(path: str) -> Secret:
    """The passphrase in a private file or a pipe, without a byte-order mark and one final newline.

    Raises:
        NotFoundError, AccessDeniedError, PlatformError: it is not there, others may use it, or it is not a file.
        ArgumentValueError: it is longer than a passphrase.
    """
    passphrase, with_bom = _read(path)
    if with_bom is not None:
        with_bom.wipe()
    return passphrase


def read_passphrase_with_bom(path: str) -> Secret | None:
    """Read a passphrase including its byte order mark, as version 1.3.8 did; ``None`` if the file has none."""
    passphrase, with_bom = _read(path)
    passphrase.wipe()
    return with_bom


def list_other_unicode_forms(passphrase: Secret) -> list[Secret]:
    """The same text in other bytes: keyboards and programs write an ``é`` as one character or as two (UAX #15).

    Only a passphrase that is not ASCII has any.
    """
    with passphrase.bytes as view:
        raw = bytes(view)
    if raw.isascii():
        return []
    text = raw.decode(errors="surrogateescape")
    forms = {normalize(form, text).encode(errors="surrogateescape") for form in ("NFC", "NFD")}
    return [Secret(form) for form in sorted(forms - {raw})]


def reveal_unicode_variants(passphrase: Secret) -> list[bytes]:
    """The passphrase and its `list_other_unicode_forms`, for libraries that take bytes.  The passphrase is wiped."""
    forms = []
    for form in (passphrase, *list_other_unicode_forms(passphrase)):
        with form.lease() as view:
            forms.append(bytes(view))
    return forms


def _read(path: str) -> tuple[Secret, Secret | None]:
    text = bytearray(_MAX_PASSPHRASE_SIZE + 1)
    try:
        size = read_key_file(path, memoryview(text), VAULT_FILE_ERRORS)
        if size is None:
            raise translate(FileNotFoundError(errno.ENOENT, ""), path)
        if size > _MAX_PASSPHRASE_SIZE:
            raise ArgumentValueError(f"the passphrase in {path} is longer than {_MAX_PASSPHRASE_SIZE} bytes")
        begin, end = find_value_span(text, size)
        view = memoryview(text)
        return Secret(view[begin:end]), Secret(view[:end]) if begin else None
    finally:
        text[:] = bytes(len(text))
