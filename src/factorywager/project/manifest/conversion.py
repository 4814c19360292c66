"""Convert a value from its stored form to the form in which it is delivered, and check it.

In this order: ``line``, ``field`` (a part of a JSON or INI document), ``encoding`` (base64, hex), ``type``, lengths,
``pattern``.
"""

from typing import Any
lazy import binascii
lazy from base64 import b64decode

from factorywager.model.fields import InvalidValueError, extract_field, make_count_error
lazy from factorywager.project.kinds.registry import parse_type
lazy from factorywager.project.patterns import match_pattern

from .compiled import Declaration


def accepts_any_text(declaration: Declaration) -> bool:
    """Whether any text is valid."""
    return declaration.table.keys().isdisjoint(("pattern", "min_length", "max_length")) and (
        declaration.type == "string"
    )


def is_delivered_as_stored(declaration: Declaration) -> bool:
    """Whether the value is delivered as it is stored."""
    return declaration.table.keys().isdisjoint(("line", "field", "encoding"))


def extract_value(declaration: Declaration, stored: bytes) -> bytes:
    """Extract the declared line and field from a stored value, and decode it.

    Raises:
        InvalidValueError: it has no such part, or is not encoded so.
    """
    if declaration.line is not None:
        lines = stored.splitlines()
        if len(lines) < declaration.line:
            raise make_count_error(f"must have at least {{}} (line = {declaration.line})", declaration.line, "line")
        stored = lines[declaration.line - 1]
    if declaration.field is not None:
        stored = extract_field(stored, declaration.field)
    if declaration.encoding is not None:
        stored = _decode(stored, declaration.encoding)
    return stored


def get_required_newline(value: bytes | memoryview) -> bytes:
    """Return the newline that must follow a PEM key in a file; empty for any other value.

    OpenSSH demands it ("error in libcrypto"), and shells and prompts remove it.
    """
    is_key = bytes(value[:11]) == b"-----BEGIN " and bytes(value[-5:]) == b"-----"
    return b"\n" if is_key else b""


def validate_value(declaration: Declaration, value: bytes) -> None:
    """Check a value in the form in which it is delivered.

    Raises:
        InvalidValueError: a declaration's rule does not hold.  The error names the rule, and never a part of the value.
    """
    try:
        text = value.decode()
    except UnicodeDecodeError:
        if declaration.file is not None and accepts_any_text(declaration):
            return  # a file holds any bytes
        raise InvalidValueError("must be valid UTF-8") from None
    if "\0" in text and declaration.file is None:
        raise InvalidValueError("contains a NUL byte, which is not allowed in an environment variable")
    convert_to_python(declaration, text)


def convert_to_python(declaration: Declaration, text: str) -> Any:
    """Convert a delivered value to Python, by the declaration's type.

    Raises:
        InvalidValueError: as `validate_value`.
    """
    size = len(text)
    if declaration.min_length and size < declaration.min_length:
        raise make_count_error(f"must be at least {{}} long, not {size}", declaration.min_length, "character")
    if declaration.max_length is not None and size > declaration.max_length:
        raise make_count_error(f"must be at most {{}} long, not {size}", declaration.max_length, "character")
    value: Any = text
    if declaration.type != "string":
        value = parse_type(declaration.type).convert(text)
    if declaration.pattern is not None:
        if not match_pattern(declaration.pattern, text):
            raise InvalidValueError("does not match the `pattern` in the manifest")
    return value


def _decode(stored: bytes, encoding: str) -> bytes:
    compact = b"".join(stored.split())
    try:
        if encoding == "hex":
            return binascii.unhexlify(compact)
        compact = compact.rstrip(b"=")
        compact += b"=" * (-len(compact) % 4)
        return b64decode(compact, altchars=b"-_" if encoding == "base64url" else b"+/", validate=True)
    except binascii.Error, ValueError:
        raise InvalidValueError(f"must be valid {encoding} (set by `encoding` in the manifest)") from None
