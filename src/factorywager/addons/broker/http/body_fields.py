"""Finds the fields of a form or JSON request body, with their offsets."""

import json
import re
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Final, NamedTuple
from urllib.parse import quote, unquote_to_bytes

if TYPE_CHECKING:
    from .exchange import Headers

_MAX_BODY_BYTES: Final = 1 << 20  # bytes; a request for a token has some hundred
_FORM: Final = b"application/x-www-form-urlencoded"
_JSON: Final = re.compile(rb"application/(?:[\w.-]+\+)?json")
_PAIR: Final = re.compile(rb"([^&=]*)=([^&]*)")
_SPACE: Final = re.compile(r"[ \t\r\n]*")
_DECODER: Final = json.JSONDecoder()


class BodyField(NamedTuple):
    """A field of a request body.

    Attributes:
        name: URL-encoded, as in a rule.
        begin, end: the offsets of its value in the body.
        value: decoded.
        written: encodes a replacement value for this kind of body.
    """

    name: str
    begin: int
    end: int
    value: bytes
    written: Callable[[bytes], bytes]


def has_fields(headers: Headers) -> bool:
    """Whether a request with these headers has a body that is short enough to be read for its fields."""
    by_name = {name.lower(): value for name, value in headers}
    length = by_name.get(b"content-length", b"")
    return (
        length.isdigit()
        and 0 < int(length) <= _MAX_BODY_BYTES
        and b"content-encoding" not in by_name
        and (_get_content_type(headers) == _FORM or _JSON.fullmatch(_get_content_type(headers)) is not None)
    )


def parse_body_fields(headers: Headers, body: bytes) -> Iterator[BodyField]:
    """Return the fields of a form, or the strings in a JSON object; none for any other body."""
    if _get_content_type(headers) != _FORM:
        yield from _parse_json_members(body)
        return
    for pair in _PAIR.finditer(body):
        value = unquote_to_bytes(pair[2].replace(b"+", b" "))
        yield BodyField(pair[1].decode("latin-1"), *pair.span(2), value, _encode_form_value)


def _get_content_type(headers: Headers) -> bytes:
    kinds = (value.partition(b";")[0].strip().lower() for name, value in headers if name.lower() == b"content-type")
    return next(kinds, b"")


def _parse_json_members(body: bytes) -> Iterator[BodyField]:
    """The members of the outermost object; not those within, whose names say less about their use."""
    text = body.decode("latin-1")  # keeps the offsets of the body
    offset = _skip_space(text, 0)

    try:
        while text[offset] in "{,":
            name, offset = _DECODER.raw_decode(text, _skip_space(text, offset + 1))
            begin = _skip_space(text, _skip_space(text, offset) + 1)  # after the colon
            value, end = _DECODER.raw_decode(text, begin)
            if isinstance(name, str) and isinstance(value, str):
                yield BodyField(
                    quote(name, safe="", encoding="latin-1"),
                    begin,
                    end,
                    value.encode(errors="replace"),
                    _encode_json_value,
                )
            offset = _skip_space(text, end)
    except ValueError, IndexError, RecursionError:
        return


def _skip_space(text: str, offset: int) -> int:
    space = _SPACE.match(text, offset)
    assert space is not None
    return space.end()


def _encode_form_value(value: bytes) -> bytes:
    return quote(value, safe="").encode()


def _encode_json_value(value: bytes) -> bytes:
    return json.dumps(value.decode(errors="surrogateescape"), ensure_ascii=False).encode(errors="surrogateescape")
