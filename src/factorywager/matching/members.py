"""Split a structured value into its members, secret or not, each with its position.

Documents are parsed by `formats`, which verifies each position. `connections` parses single-line values.
"""

import re
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from html import escape, unescape
from typing import Final, NamedTuple

from factorywager.detection.names import classify_name
from factorywager.errors import ArgumentValueError, CorruptError, UnavailableError
from factorywager.formats import registry
from factorywager.formats.document import Document
from factorywager.formats.found import FoundValue, Slot, rewrite_values
from factorywager.formats.names import make_display_key
from factorywager.formats.recognition import detect_format
from factorywager.formats.structured import json, kube_manifests
from factorywager.formats.structured.kube_manifests import decode_base64_text, make_base64_writer

from . import connections
from .tls_names import is_tls_option

_BASE64: Final = re.compile(r"[A-Za-z0-9+/]{16,}+(?:\r?\n[A-Za-z0-9+/]+)*+={0,2}")
_URL: Final = r"[A-Za-z][A-Za-z0-9+.-]{1,40}://"
_STRUCTURED_START: Final = re.compile(rf"\s*[{{\[]|-----BEGIN |{_URL}")

# The content of PEM (RFC 7468), PGP's armour and PuTTY's files between first and last line, without headers.
_KEY: Final = re.compile(
    r"-----BEGIN (?P<what>(?:[A-Z0-9]{1,20} ){0,4}PRIVATE KEY(?: BLOCK)?)-----\s+(?:(?:[A-Za-z-]+: .*\r?\n)+\s*)?"
    r"(?P<body>[A-Za-z0-9+/=\s]*[A-Za-z0-9+/=])|Private-Lines: [0-9]+\r?\n(?P<lines>(?:[A-Za-z0-9+/=]+\r?\n)+)"
)
_INDENT: Final = re.compile(r"\r?\n[ \t]*")
# Any other notation: HCL, .properties, JavaScript, PHP, XML, a line of a program.
_ASSIGNMENT: Final = re.compile(
    r"(?P<name>[A-Za-z_][A-Za-z0-9_.-]{0,80}+)[\"'\])]{0,3}\s{0,8}(?:=>|:=|[:=,])\s{0,8}"
    r"(?P<value>\"(?:[^\"\\\n]|\\.){1,8192}+\"|'(?:[^'\\\n]|\\.){1,8192}+'|[^\s\"'`,;<>(){}\[\]]{1,8192}+)"
    r"|<(?P<element>[A-Za-z_][A-Za-z0-9_.:-]{0,80}+)>(?P<content>[^<>\n]{1,8192}+)</"
)
# An entry of `pass`: the password, then lines such as `login: bob` (passwordstore.org, "Data Organization").
_PASS_ENTRY: Final = re.compile(
    r"(?P<password>[^\s:]{4,8192}|(?![A-Za-z][A-Za-z0-9_-]{0,60}:)\S{4,8192})[ \t]*\r?\n"
    r"(?:[ \t]*\r?\n|[A-Za-z][A-Za-z0-9_ .-]{0,60}:[^\r\n]*(?:\r?\n|\Z))+"
)
_FIELD: Final = re.compile(r"(?m)^(?P<name>[A-Za-z][A-Za-z0-9_ .-]{0,60}):[ \t]*(?P<value>[^\r\n]*[^\s])")
# A user and a password, as in the file that OpenVPN's `--auth-user-pass` names.
_TWO_LINES: Final = re.compile(r"(?P<user>[^\s=]{1,128})\r?\n(?P<password>[^\s=]{6,8192})")
_QUOTES: Final = (b"'", b'"')
# Never matches a number, a date or a word with a special meaning.
_SAFE_UNQUOTED: Final = re.compile(rb"[A-Za-z][A-Za-z0-9_./+-]{6,}={0,2}")
_CONTROLS: Final = {"n": "\n", "r": "\r", "t": "\t"}

type MemberReader = Callable[[Document], list[FoundValue]]

_ORDER: Final = ("toml", "ini", "dotenv")  # of formats, for a text that several can read
# A document of one line: an assignment, or a line of netrc, .npmrc or pgpass.
_LINE: Final = re.compile(r"(?:export )?(?P<name>[A-Za-z_][A-Za-z0-9_.-]{0,80})(?:=|: +)|machine\s|//|(?:[^:\s]+:){4}")
_FIELD_NAME: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_ .:-]*")
_BEFORE_FIELD: Final = r"""[\s;,&?|{(<\["'`$-]"""
# Many random keys have the letters `pw`. Real names, such as `db_pw`, end with them.
_PW_BY_CHANCE: Final = re.compile(r"(?i)[0-9][a-z]*pw|pw(?!d|\Z)")
_URL_START: Final = re.compile(rf"[\"']?{_URL}")
_JSON_ASSIGNMENT: Final = re.compile(r"""(?s)(?:export )?[A-Za-z_][A-Za-z0-9_]{0,80}=['"]?\{\s*\\?".*\}['"]?""")


class ValueMembers(NamedTuple):
    """The fields that a structured value was parsed into.

    Attributes:
        values: its values.
        is_certain: whether the parse is unambiguous; ``a:b`` could be a login or just a password.
        replace: returns the text with a different value in the place of one of these.
    """

    values: list[FoundValue]
    is_certain: bool
    replace: Callable[[FoundValue, str], str]


def parse_members(text: str) -> ValueMembers | None:
    """The values that a text is made of; ``None`` if it is one value."""
    body = text.rstrip()
    try:
        document = Document(body.encode(), "the value")
    except CorruptError, UnicodeEncodeError:
        return None
    for read, certainty in _list_readers(document):
        with suppress(CorruptError, ArgumentValueError, UnavailableError):
            if found_values := read(document):
                is_certain = certainty
                if is_certain is None:
                    is_certain = any(_is_known_field(found_value, body) for found_value in found_values)
                return ValueMembers(found_values, is_certain, partial(_replace_member, body, text[len(body) :], read))
    return None


def _is_known_field(member: FoundValue, text: str) -> bool:
    """Whether somebody wrote this pair on purpose. A random key with ``=``, ``:`` or ``,`` has pairs by chance."""
    if _URL_START.match(member.value):
        return True
    if not _FIELD_NAME.fullmatch(member.key) or _PW_BY_CHANCE.search(member.key):
        return False
    if not re.search(rf"(?:\A|{_BEFORE_FIELD}){re.escape(member.key)}", text):
        return False
    return (
        connections.is_connection_field(member.key)
        or is_tls_option(member.key)
        or classify_name(member.key, member.value) is True
    )


def _replace_member(text: str, tail: str, read: MemberReader, member: FoundValue, value: str) -> str:
    """The text with a new value for one member, read again to prove that nothing else has changed.

    Raises:
        ArgumentValueError: the place cannot hold the value.
    """
    raw = text.encode()
    expected = {**_values(read, raw), member.key: value}
    same_quotes = member._replace(
        slots=tuple(place._replace(write=partial(_quote_like_original, raw, place)) for place in member.slots)
    )
    for candidate in (same_quotes, member):
        changed = rewrite_values(raw, [(candidate, value)])
        with suppress(CorruptError):
            if _values(read, changed) == expected:
                return changed.decode() + tail
    raise ArgumentValueError(f"the new value cannot be written into the field {make_display_key(member.key)}")


def _values(read: MemberReader, raw: bytes) -> dict[str, str]:
    return {found_value.key: found_value.value for found_value in read(Document(raw, "the value"))}


def _quote_like_original(raw: bytes, place: Slot, value: str) -> bytes:
    """A value with the quotes of the one that is there, or with none, if it needs none anywhere."""
    before, written = raw[place.begin : place.end], place.write(value)
    plain = written[1:-1] if written[:1] in _QUOTES and written[:1] == written[-1:] else written
    mark = before[:1] if before[:1] in _QUOTES and before[:1] == before[-1:] else b""
    return mark + plain + mark if _SAFE_UNQUOTED.fullmatch(plain) or (mark and plain.isalnum()) else written


def _list_readers(document: Document) -> Iterator[tuple[MemberReader, bool | None]]:
    """Yield the readers to try, the most certain first, each with whether its result is certain.

    With ``None``, it is certain only if it has a known field.
    """
    text = document.text
    if text.lstrip()[:1] in ("{", "[", '"'):
        yield _make_format_reader("json"), True

    # A random key may be base64 too, so only encoded JSON, PEM or a URL is certain.
    if _BASE64.fullmatch(text):
        encodes_structure = _STRUCTURED_START.match(decode_base64_text(text) or "") is not None
        yield _make_numbering_reader(_read_base64), encodes_structure
        return

    # PEM and XML have several lines too, but `_keys` and `_read_assignments` read them.
    is_document = "\n" in text and not text.startswith(("-----BEGIN ", "<"))
    if is_document:
        yield _make_format_reader(_detect_format_name(text)), True
    if "-----BEGIN " in text or "Private-Lines: " in text:
        yield _make_numbering_reader(_keys), True
    if _JSON_ASSIGNMENT.fullmatch(text):
        yield _make_format_reader("dotenv"), True

    # A random key may have `=` or `,` by chance, so pairs on a single line need a known field.
    pair_certainty = True if "\n" in text else None
    may_be_connection_string = len(text) <= connections.MAX_LENGTH
    if may_be_connection_string:
        for parser in connections.CERTAIN_PARSERS:
            yield _make_numbering_reader(parser), True
        for parser in connections.PAIR_PARSERS:
            yield _make_numbering_reader(parser), pair_certainty

    if not is_document:
        yield from _list_line_readers(text)

    # `a:b` may be a login, or just a password with a colon.
    if may_be_connection_string:
        for parser in connections.LIKELY_PARSERS:
            yield _make_numbering_reader(parser), False

    if is_document:
        yield _make_numbering_reader(_read_pass_entry), True
        yield _make_numbering_reader(_two_lines), False
    yield _make_numbering_reader(_read_assignments), pair_certainty


def _list_line_readers(text: str) -> Iterator[tuple[MemberReader, bool | None]]:
    """Yield a file format's reader, as `_list_readers` does, if the text looks like one line of such a file."""
    line = _LINE.match(text)
    if line is None:
        return
    if line["name"] is None:
        # A line of netrc, .npmrc or pgpass is recognized by its shape.
        yield _make_format_reader(_detect_format_name(text)), True
    elif classify_name(line["name"], text[line.end() :]) or _URL_START.match(text, line.end()):
        # An assignment needs a secret's name or a URL: API_TOKEN=… or DATABASE_URL=postgres://…
        yield _make_format_reader(_detect_format_name(text)), None


def _make_format_reader(name: str | None) -> MemberReader:
    """Reads a document of this format."""

    def read(document: Document) -> list[FoundValue]:
        if name is None:
            return []
        if name == "json":  # one text is JSON, too; and `_replace_member` proves the places
            return kube_manifests.read(list(json.read_leaves(document)))
        return registry.by_name(name).read(document.text.encode(), document.file, {})

    return read


def _make_numbering_reader(parser: Callable[[Document], Iterator[FoundValue]]) -> MemberReader:
    """Wrap a parser so that repeated keys get a number and stay unique."""

    def read(document: Document) -> list[FoundValue]:
        seen: Counter[str] = Counter()
        members = []
        for member in parser(document):
            seen[member.key] += 1
            number = seen[member.key]
            members.append(member if number == 1 else member._replace(key=f"{member.key}-{number}"))
        return members

    return read


def _detect_format_name(text: str) -> str | None:
    """The format of a document; where it may have several, one that reads it."""
    raw = text.encode()
    try:
        name = detect_format(raw, "the value").name
    except CorruptError:
        return None
    except ArgumentValueError:
        for name in _ORDER:
            with suppress(CorruptError, UnavailableError):
                if registry.by_name(name).read_values(raw, "the value", {}):
                    return name
        return None
    if name == "authenticator":  # its values are converted, and these must be as they are written
        return "json" if text.lstrip().startswith(("{", "[")) else None
    return name


def _read_base64(document: Document) -> Iterator[FoundValue]:
    """The text that a text in base64 encodes, if it encodes one."""
    value = decode_base64_text(document.text)
    if value is not None and all(character.isprintable() or character.isspace() for character in value):
        place = document.make_slot(0, len(document.text), make_base64_writer(str.encode))
        yield FoundValue("", value, slots=(place,), secret=True)


def _keys(document: Document) -> Iterator[FoundValue]:
    for match in _KEY.finditer(document.text):
        group = "body" if match["body"] else "lines"
        indent = _INDENT.search(match[group])
        space = indent[0] if indent else "\n"
        place = document.make_slot(*match.span(group), lambda new, space=space: new.replace("\n", space).encode())  # type: ignore[misc]
        value = match[group].replace(space, "\n")
        yield FoundValue((match["what"] or "private key").lower(), value, slots=(place,), secret=True)


def _read_pass_entry(document: Document) -> Iterator[FoundValue]:
    match = _PASS_ENTRY.fullmatch(document.text)
    if match is not None:
        yield FoundValue("password", match["password"], slots=(_line(document, match, "password"),), secret=True)
        for field in _FIELD.finditer(document.text, match.end("password")):
            yield FoundValue(field["name"], field["value"], slots=(_line(document, field, "value"),))


def _two_lines(document: Document) -> Iterator[FoundValue]:
    match = _TWO_LINES.fullmatch(document.text)
    if match is not None:
        yield FoundValue("user", match["user"], slots=(_line(document, match, "user"),), secret=False)
        yield FoundValue("password", match["password"], slots=(_line(document, match, "password"),), secret=True)


def _line(document: Document, match: re.Match[str], group: str) -> Slot:
    """The place of a text that ends with its line."""
    return document.make_slot(*match.span(group), str.encode)


def _read_assignments(document: Document) -> Iterator[FoundValue]:
    for match in _ASSIGNMENT.finditer(document.text):
        name, group = (match["name"], "value") if match["name"] else (match["element"], "content")
        written = match[group]
        mark = written[0] if written[0] in "\"'" else ""
        value = _unquote(written, mark) if group == "value" else unescape(written)
        write = partial(_quote, mark) if group == "value" else escape
        place = document.make_slot(*match.span(group), lambda new, write=write: write(new).encode())  # type: ignore[misc]
        yield FoundValue(name, value, slots=(place,), secret=None if classify_name(name, value) else False)


def _unquote(written: str, mark: str) -> str:
    """A value without its quotes and backslashes."""
    return re.sub(r"\\(.)", lambda match: _CONTROLS.get(match[1], match[1]), written[1:-1]) if mark else written


def _quote(mark: str, value: str) -> str:
    if not mark:
        return value
    escaped = re.sub(rf"[\\{mark}]", r"\\\g<0>", value)
    return mark + escaped.replace("\n", "\\n").replace("\r", "\\r").replace("\t", "\\t") + mark
