"""Ruby: ``ENV["NAME"]``, ``ENV.fetch``, ``ENV.values_at``, …; and the same in Rails' templates (ERB)."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from .quoting import BLANK, RUBY, LinePositions, blanked
from .use import NAME, Use

_READ: Final = re.compile(
    rf"(?<![\w.:])(?:::)?ENV\s*(?P<how>\[|\.fetch\s*\(?|\.key\?\s*\(?|\.dig\s*\(?|\.include\?\s*\(?|\.has_key\?\s*\(?)\s*"
    rf"(?P<mark>[\"'])(?P<text>{BLANK}+)(?P=mark)\s*(?P<after>\]|\)\s*\{{|\)\s*do\b|\)|,|\{{)?"
)
_SEVERAL: Final = re.compile(
    rf"(?<![\w.:])(?:::)?ENV\s*\.(values_at|fetch_values|slice)\s*\(?((?:\s*([\"'])(?:{BLANK}+)\3\s*,?)+|\s*\*%w[\[(][^\])]*)"
)
_STRING: Final = re.compile(rf"[\"']({BLANK}+)[\"']")
_WORD: Final = re.compile(r"(?<=[\s\[(])([A-Za-z_]\w*)")
_WRITTEN: Final = re.compile(r"\s*=(?![=~])")
_ELSE: Final = re.compile(r"\s*(?:\|\||or\b|&\.|\?|\.present\?|\.presence|\.blank\?|\.nil\?|==|!=)")
_TEMPLATE: Final = re.compile(r"<%[=#-]?(.*?)-?%>", re.DOTALL)


def uses(text: str) -> Iterator[Use]:
    """Every read of a program."""
    return _uses(text, 0, LinePositions(text))


def in_template(text: str) -> Iterator[Use]:
    """Every read in the Ruby of a template."""
    lines = LinePositions(text)
    for part in _TEMPLATE.finditer(text):
        if not part[0].startswith("<%#"):
            yield from _uses(part[1], part.start(1), lines)


def _uses(text: str, begin: int, lines: LinePositions) -> Iterator[Use]:
    if "ENV" not in text:
        return
    code = blanked(text, RUBY)
    for found in _READ.finditer(code):
        name = text[found.start("text") : found.end("text")]
        how, after = found["how"], found["after"] or ""
        if not NAME.fullmatch(name) or (how == "[" and _WRITTEN.match(code, found.end())):
            continue
        if how == "[":
            optional = _ELSE.match(code, found.end()) is not None
        else:
            optional = not how.startswith(".fetch") or after not in ("", ")")
        yield Use(name, *lines.place(begin + found.start("text")), optional=optional)
    for found in _SEVERAL.finditer(code):
        for one in (_WORD if found[3] is None else _STRING).finditer(code, *found.span(2)):
            place = lines.place(begin + one.start(1))
            yield Use(text[one.start(1) : one.end(1)], *place, optional=found[1] != "fetch_values")
