"""``~/.pgpass`` as libpq reads it: ``host:port:database:user:password``, with a backslash before ``:`` and ``\\\\``."""

import re
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from factorywager.formats.document import (
    REMOVE_BOM_HINT,
    Document,
    describe_duplicates,
    drop_unsafe_slots,
    group_by_key,
    make_unwritable_error,
)
from factorywager.formats.found import FoundValue, path_ends_with

name = "pgpass"

_LINE: Final = re.compile(r"[^\n]+")
_FIELD: Final = r"(?:\\.|[^\\:])*"
_ACCOUNT: Final = re.compile(rf"(?P<account>{_FIELD}:{_FIELD}:{_FIELD}:{_FIELD}):(?P<password>(?:\\.|[^\\:]|\\\Z)*)")
_ESCAPE: Final = re.compile(r"\\(.)")
_FIRST: Final = "the first one is used"


def recognizes(file: str) -> bool:
    """``.pgpass``, and ``pgpass.conf`` on Windows."""
    return path_ends_with(file, ".pgpass", "pgpass.conf")


class _Line(NamedTuple):
    account: str
    password: str
    begin: int
    end: int


def read(raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
    """Every password, as ``host:port:database:user``.

    Raises:
        CorruptError: a line does not have five fields; libpq ignores it, or reads only a part of its password.
    """
    document = Document(raw, file)
    found_values = [
        _make_found(document, lines) for lines in group_by_key(_lines(document), lambda line: line.account).values()
    ]
    return drop_unsafe_slots(raw, found_values, lambda changed: read_values(changed, file, environment))


def read_values(raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
    """See `Format.read_values`."""
    lines = group_by_key(_lines(Document(raw, file)), lambda line: line.account)
    return {account: occurrences[0].password for account, occurrences in lines.items()}


def _make_found(document: Document, lines: list[_Line]) -> FoundValue:
    first = lines[0]
    places = tuple(
        document.make_slot(line.begin, line.end, _write) for line in lines if line.password == first.password
    )
    numbers = (document.line_number_at(line.begin) for line in lines)
    remarks = describe_duplicates(numbers, _FIRST, same_value=len(places) == len(lines))
    others = tuple(line.password for line in lines if line.password != first.password)

    return FoundValue(
        first.account,
        first.password,
        document.line_number_at(first.begin),
        places,
        remarks,
        secret=True,
        overridden_values=others,
    )


def _lines(document: Document) -> Iterator[_Line]:
    if document.has_bom:
        document.reject(
            0,
            "the file starts with a byte-order mark, which libpq reads as part of the first host name",
            REMOVE_BOM_HINT,
        )
    document.reject_cr_line_endings()

    for line in _LINE.finditer(document.text):
        text = line[0].rstrip("\r")  # as libpq does
        if not text.strip() or text.startswith("#"):
            continue
        fields = _ACCOUNT.fullmatch(text)
        # To libpq, an indented comment is a line that matches no host.
        if fields is None and text.lstrip().startswith("#"):
            continue
        if fields is None:
            hint = "escape each colon or backslash inside a field with a backslash"
            if text.count(":") < 4:
                hint = "add the missing fields, or start the line with #"
            document.reject(line.start(), "expected host:port:database:user:password", hint)
        begin, end = (line.start() + offset for offset in fields.span("password"))
        yield _Line(fields["account"], _ESCAPE.sub(r"\1", fields["password"]), begin, end)


def _write(text: str) -> bytes:
    """Write a password; raise an `ArgumentValueError` for a line break."""
    if "\n" in text or text.endswith("\r"):
        raise make_unwritable_error("a .pgpass file", "containing a newline")
    return re.sub(r"([\\:])", r"\\\1", text).encode()
