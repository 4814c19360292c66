"""Ruby: ``ENV["NAME"]``, ``ENV.fetch``, ``ENV.values_at``, …; and the same in Rails' templates (ERB)."""

import re
from collections.abc import Iterator
from typing import Final

from .env_read import VARIABLE_NAME, EnvRead
from .quoting import BLANK, RUBY, LinePositions, blank_non_code

_READ: Final = re.compile(
    rf"(?<![\w.:])(?:::)?ENV\s*(?P<how>\[|\.(?:fetch|key\?|dig|include\?|has_key\?)\s*+\(?)\s*"
    rf"(?P<mark>[\"'])(?P<text>{BLANK}+)(?P=mark)\s*(?P<after>\]|\)\s*\{{|\)\s*do\b|\)|,|\{{)?"
)
_SEVERAL: Final = re.compile(
    rf"(?<![\w.:])(?:::)?ENV\s*\.(values_at|fetch_values|slice)\s*+\(?((?:\s*([\"'])(?:{BLANK}+)\3\s*,?)+|\s*\*%w[\[(][^\])]*)"
)
_STRING: Final = re.compile(rf"[\"']({BLANK}+)[\"']")
_WORD: Final = re.compile(r"(?<=[\s\[(])([A-Za-z_]\w*)")
_ASSIGNMENT: Final = re.compile(r"\s*=(?![=~])")
_FALLBACK: Final = re.compile(r"\s*(?:\|\||or\b|&\.|\?|\.present\?|\.presence|\.blank\?|\.nil\?|==|!=)")
_TEMPLATE: Final = re.compile(r"<%[=#-]?(.*?)-?%>", re.DOTALL)


def find_reads(text: str) -> Iterator[EnvRead]:
    """Every read of a program."""
    return _find_reads(text, 0, LinePositions(text))


def find_template_reads(text: str) -> Iterator[EnvRead]:
    """Every read in the Ruby of a template."""
    lines = LinePositions(text)
    for part in _TEMPLATE.finditer(text):
        if not part[0].startswith("<%#"):
            yield from _find_reads(part[1], part.start(1), lines)


def _find_reads(text: str, begin: int, lines: LinePositions) -> Iterator[EnvRead]:
    if "ENV" not in text:
        return

    code = blank_non_code(text, RUBY)
    for read in _READ.finditer(code):
        name = text[read.start("text") : read.end("text")]
        how, after = read["how"], read["after"] or ""
        if not VARIABLE_NAME.fullmatch(name) or (how == "[" and _ASSIGNMENT.match(code, read.end())):
            continue
        if how == "[":
            optional = _FALLBACK.match(code, read.end()) is not None
        else:
            optional = not how.startswith(".fetch") or after not in ("", ")")
        yield EnvRead(name, *lines.line_and_column(begin + read.start("text")), optional=optional)

    for read in _SEVERAL.finditer(code):
        name_pattern = _WORD if read[3] is None else _STRING
        for match in name_pattern.finditer(code, *read.span(2)):
            place = lines.line_and_column(begin + match.start(1))
            yield EnvRead(text[match.start(1) : match.end(1)], *place, optional=read[1] != "fetch_values")
