"""Find and replace references inside a string: ``postgresql://app:fw://shop/db-password|percent@db/shop``.

A string that is exactly one reference is parsed by `model.reference.parse`. An embedded reference may contain only
unreserved characters and ``%XX`` (RFC 3986, 2.3), so that its end is unambiguous. Filters may follow it: ``|percent``,
which a URL needs, and the others in `model.filters`. Replacement is not recursive.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Final

from factorywager.errors import CorruptError

from .filters import FILTER_NAMES, apply_filters, find_unknown_filter
from .named_tuple import NamedTuple
from .reference import SCHEME, Reference, parse

_WORD: Final = r"(?:[A-Za-z0-9._~-]|%[0-9A-Fa-f]{2})+"
_PARAMETER: Final = rf"(?:version=[0-9]+|field=(?:/|{_WORD})+)"
_EMBEDDED_REFERENCE: Final = re.compile(
    rf"({SCHEME}(?:[a-z0-9-]+@)?{_WORD}/{_WORD}(?:\?{_PARAMETER}(?:&{_PARAMETER})*)?)((?:\|[a-z0-9]+)*)"
)
_BEGIN: Final = re.compile(rf"(?<![A-Za-z0-9+.-]){SCHEME}")  # RFC 3986, 3.1: else it is the end of another scheme


class EmbeddedReference(NamedTuple):
    """A reference inside a string, and the filters to apply to its value, in order."""

    reference: Reference
    filters: tuple[str, ...] = ()


def split_references(text: str) -> Sequence[str | EmbeddedReference]:
    """Split a string into literal text and references, in order.

    Raises:
        CorruptError: something begins like a reference and is none, or its end is not known.  The text is not repeated.
    """
    if SCHEME not in text:
        return [text]
    if text.startswith(SCHEME) and _EMBEDDED_REFERENCE.fullmatch(text) is None:
        try:
            return [EmbeddedReference(parse(text))]
        except CorruptError:
            if len(_BEGIN.findall(text)) == 1 and "|" not in text:
                raise

    parts: list[str | EmbeddedReference] = []
    offset = 0
    for begin in _BEGIN.finditer(text):
        if begin.start() < offset:
            continue
        match = _EMBEDDED_REFERENCE.match(text, begin.start())
        if match is None:
            raise CorruptError(
                f"invalid secret reference at character {begin.start() + 1}",
                hint=f"use the form {SCHEME}SERVICE/NAME, with both parts percent-encoded",
            )

        filters = tuple(filter(None, match[2].split("|")))
        if find_unknown_filter(filters) is not None:
            raise CorruptError(
                f"unknown filter in the reference at character {begin.start() + 1}",
                hint=f"use one of these filters: {FILTER_NAMES}",
            )
        if not filters and text[match.end() : match.end() + 1] in ("?", "#", "@", "/"):
            raise CorruptError(
                f"cannot tell where the reference at character {begin.start() + 1} ends",
                hint="inside a URL, add |percent after the reference",
            )

        parts += [text[offset : begin.start()], EmbeddedReference(parse(match[1]), filters)]
        offset = match.end()
    parts.append(text[offset:])
    return [part for part in parts if part]


def find_references(text: str) -> list[Reference]:
    """The references in a text; see `split_references` for what it raises."""
    return [part.reference for part in split_references(text) if isinstance(part, EmbeddedReference)]


def replace_references(text: str, values: Mapping[Reference, str]) -> str:
    """The text with values in the place of its references."""
    return "".join(
        part if isinstance(part, str) else apply_filters(values[part.reference], part.filters)
        for part in split_references(text)
    )
