"""MySQL and MariaDB option files (``~/.my.cnf``), parsed as their clients do (`my_default.c` in both projects).

The clients work on bytes, so Latin-1's no-break space is whitespace even when it is part of a multibyte character.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from factorywager.formats.document import (
    REMOVE_BOM_HINT,
    Document,
    describe_duplicates,
    drop_unsafe_slots,
    group_by_key,
    join_key_path,
)
from factorywager.formats.found import FoundValue, Slot, path_ends_with

name = "mysql"

_SPACE: Final = " \t\n\v\f\r\xa0"  # my_isspace of latin1
_MAX_LINE: Final = 4094  # bytes of a line; a longer one is read as two lines
# A quote within a value hides a # until the same quote, or the line's end; a backslash counts only there.
_BEFORE_COMMENT: Final = re.compile(r"""(?:[^'"#]|'(?:\\.|[^'\\])*(?:'|\\?\Z)|"(?:\\.|[^"\\])*(?:"|\\?\Z))*""")
_ESCAPE: Final = re.compile(r"\\(.)")
_ESCAPED: Final = {"n": "\n", "t": "\t", "r": "\r", "b": "\b", "s": " ", '"': '"', "'": "'", "\\": "\\"}
_WRITE_ESCAPES: Final = {"\n": "\\n", "\t": "\\t", "\r": "\\r", "\b": "\\b", '"': '\\"', "\\": "\\\\"}
_BARE: Final = re.compile(r"[A-Za-z0-9_./:@%+,=~-]*")


def recognizes(file: str) -> bool:
    """``.my.cnf``, ``my.cnf``, ``my.ini`` on Windows, and Debian's own."""
    return path_ends_with(file, ".my.cnf", "my.cnf", "my.ini", "mysql/debian.cnf")


class _Option(NamedTuple):
    """One option and its value, with byte offsets into the file."""

    key: str
    value: str
    begin: int
    end: int


def read(raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
    """Every option that has a value, as ``group.option``.  Files that it includes are not read.

    Raises:
        CorruptError: the clients refuse a line, or read it as two.
    """
    document = Document(raw, file)
    found_values = [
        _make_found(raw, options)
        for options in group_by_key(_options(document, raw), lambda option: option.key).values()
    ]
    return drop_unsafe_slots(raw, found_values, lambda changed: read_values(changed, file, environment))


def read_values(raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
    """See `Format.read_values`."""
    return {option.key: option.value for option in _options(Document(raw, file), raw)}


def _make_found(raw: bytes, options: list[_Option]) -> FoundValue:
    last = options[-1]
    same = [option for option in options if option.value == last.value]
    places = tuple(Slot(option.begin, option.end, _write) for option in same)
    lines = [raw.count(b"\n", 0, option.begin) + 1 for option in options]
    remarks = describe_duplicates(lines, "the last one is used", same_value=len(same) == len(options))
    others = tuple(option.value for option in options if option.value != last.value)

    return FoundValue(
        last.key,
        last.value,
        lines[-1],
        places,
        remarks,
        secret=_is_password(last.key) or None,
        overridden_values=others,
    )


def _is_password(key: str) -> bool:
    """Whether this is a password option. Clients accept abbreviated names, and the prefix ``loose-``."""
    option = key.rpartition(".")[2].replace("_", "-").removeprefix("loose-")
    return option.rstrip("123") in (
        "pass",
        "passw",
        "passwo",
        "passwor",
        "password",
        "ssl-passphrase",
        "tls-passphrase",
    )


def _options(document: Document, raw: bytes) -> Iterator[_Option]:
    if document.has_bom:
        document.reject(0, "the file starts with a byte-order mark, which MySQL rejects", REMOVE_BOM_HINT)
    document.reject_cr_line_endings()

    group: str | None = None
    begin = 0
    for number, line in enumerate(raw.decode("latin-1").split("\n"), 1):  # a character for each byte
        content = line.strip(_SPACE)
        if content and content[0] not in "#;!":
            if len(line) > _MAX_LINE:
                document.reject_line(number, f"line is too long: MySQL splits lines after {_MAX_LINE:,} bytes")
            if content[0] == "[":
                group = _text(document, number, content[1:].partition("]")[0].rstrip(_SPACE))
            elif group is None:
                document.reject_line(number, "expected a [group] header before this line")
            else:
                yield from _option(document, number, group, line, begin)
        begin += len(line) + 1


def _option(document: Document, number: int, group: str, line: str, begin: int) -> Iterator[_Option]:
    """The option of a line, if it has a value."""
    uncommented = _BEFORE_COMMENT.match(line)
    assert uncommented is not None  # it can be empty
    option, equals, value = uncommented[0].partition("=")
    option = option.strip(_SPACE)
    if not equals:
        if any(space in option for space in _SPACE):
            document.reject_line(number, "missing = between the option and its value")
        return
    value_begin = begin + uncommented[0].index("=") + 1 + len(value) - len(value.lstrip(_SPACE))
    value = value.strip(_SPACE)
    unquoted = value[1:-1] if len(value) > 1 and value[0] in "'\"" and value[0] == value[-1] else value
    text = _ESCAPE.sub(lambda escape: _ESCAPED.get(escape[1], escape[0]), unquoted)
    key = join_key_path((group, _text(document, number, option)))
    yield _Option(key, _text(document, number, text), value_begin, value_begin + len(value))


def _text(document: Document, number: int, text: str) -> str:
    """The text of these bytes."""
    try:
        return text.encode("latin-1").decode()
    except UnicodeDecodeError:
        document.reject_line(number, "MySQL would truncate the last character of this value", "put the value in quotes")


def _write(text: str) -> bytes:
    if _BARE.fullmatch(text):
        return text.encode()
    return b'"%s"' % "".join(_WRITE_ESCAPES.get(character, character) for character in text).encode()
