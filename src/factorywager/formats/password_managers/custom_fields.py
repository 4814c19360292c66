"""The custom fields that NordPass and RoboForm write into the cells of a CSV export."""

import json
import re
from typing import Final, NamedTuple

from factorywager.formats.document import has_surrogate

_NORDPASS_MEMBERS: Final = frozenset({"type", "label", "value"})
_NORDPASS_VALUE: Final = re.compile(r'"value"\s*:\s*"((?:[^"\\]|\\.)*)"')
# LABEL,ID,ID,TYPE,VALUE, which is a row of CSV in turn.
_ROBOFORM_FIELD: Final = re.compile(
    r'(?P<label>[^",]*),[^",]*,[^",]*,[a-z]{3},(?:"(?P<quoted>(?:[^"]|"")*)"|(?P<bare>[^"]*))'
)
# RoboForm writes `'` before `@` and `'` (Proton Pass's importer). Since it doubles a value's own `'`, a single one
# before the other characters that begin a spreadsheet's formula is an escape too.
_ROBOFORM_ESCAPE: Final = re.compile(r"\A'(?=['@=+-])")
_ROBOFORM_ESCAPED: Final = re.compile(r"\A(?=['@])")


class CustomField(NamedTuple):
    """A field, and the span of its value in the cell's text."""

    label: str
    value: str
    begin: int
    end: int
    is_hidden: bool = False


def parse_nordpass_fields(text: str) -> list[CustomField]:
    """The fields of ``[{"type": "hidden", "label": "Code", "value": "…"}]``; none if the text has anything else."""
    try:
        members = json.loads(text)
    except ValueError, RecursionError:
        return []
    places = list(_NORDPASS_VALUE.finditer(text))
    if not isinstance(members, list) or len(members) != len(places) or not all(map(_is_nordpass_field, members)):
        return []
    return [
        CustomField(field["label"], field["value"], *place.span(1), is_hidden=field["type"] == "hidden")
        for field, place in zip(members, places, strict=True)
    ]


def _is_nordpass_field(field: object) -> bool:
    if not isinstance(field, dict) or field.keys() != _NORDPASS_MEMBERS:
        return False
    return all(isinstance(text, str) and not has_surrogate(text) for text in field.values())


def escape_nordpass(value: str) -> str:
    """A value as it stands between the quotes of a field."""
    return json.dumps(value, ensure_ascii=False)[1:-1]


def parse_roboform_field(text: str) -> CustomField | None:
    """The field of a cell such as ``TOTP KEY$,,,txt,SEED``, with its value still escaped."""
    match = _ROBOFORM_FIELD.fullmatch(text)
    if match is None:
        return None
    label = match["label"].removesuffix("$")
    if match["quoted"] is None:
        return CustomField(label, match["bare"], *match.span("bare"))
    return CustomField(label, match["quoted"].replace('""', '"'), match.start("quoted") - 1, len(text))


def unescape_roboform(text: str) -> str:
    """A user name, password or field without the quote that RoboForm has put before it."""
    return _ROBOFORM_ESCAPE.sub("", text)


def escape_roboform(value: str) -> str:
    """The inverse of `unescape_roboform`."""
    return _ROBOFORM_ESCAPED.sub("'", value)
