"""Templates: ``{{ NAME }}`` stands for a declared variable, ``{{ fw://SERVICE/NAME }}`` for an entry.

``{{ NAME|percent }}`` puts the value through one of the `filters` first.  ``{{{{`` is a literal ``{{``.
All other text is unchanged, and inserted values are not expanded again.
"""

import re
from collections.abc import Mapping
from typing import Final

from factorywager.model.filters import FILTER_NAMES, FILTERS, apply_filters, find_unknown_filter
from factorywager.model.named_tuple import NamedTuple
from factorywager.model.suggestions import suggest_name

_SLOT: Final = re.compile(r"\{\{\{\{|\{\{(.*?)\}\}|\{\{", re.DOTALL)
_INNER: Final = re.compile(r"\s*(fw://[^\s|{}]+|[A-Za-z_][A-Za-z0-9_]*)\s*((?:\|\s*[a-z0-9]*\s*)*)")


class TemplateSlot(NamedTuple):
    """One ``{{ … }}`` expression in a template.

    Attributes:
        target: a variable's name, or a reference.
        filters: what the value passes, in order.
        line, column: its position, counted from 1.
    """

    target: str
    filters: tuple[str, ...]
    line: int
    column: int


class TemplateError(ValueError):
    """An invalid expression in a template.

    Attributes:
        line, column: the expression's position, counted from 1.
    """

    def __init__(self, message: str, line: int, column: int) -> None:
        super().__init__(message)
        self.line = line
        self.column = column


def parse_template(text: str) -> list[str | TemplateSlot]:
    """The parts of a template.

    Raises:
        TemplateError: an expression is neither a name nor a reference, has an unknown filter, or is not closed.
    """
    parts: list[str | TemplateSlot] = []
    offset = 0
    for match in _SLOT.finditer(text):
        parts.append(text[offset : match.start()])
        offset = match.end()
        if match[0] == "{{{{":
            parts.append("{{")
            continue

        line = text.count("\n", 0, match.start()) + 1
        column = match.start() - text.rfind("\n", 0, match.start())
        if match[1] is None:
            raise TemplateError("unclosed {{; write {{{{ for a literal {{", line, column)
        inner = _INNER.fullmatch(match[1])
        if inner is None:
            raise TemplateError("invalid expression: expected {{ NAME }} or {{ fw://SERVICE/NAME }}", line, column)

        filters = tuple(name.strip() for name in inner[2].split("|")[1:])
        unknown = find_unknown_filter(filters)
        if unknown is not None:
            suggestion = suggest_name(unknown, FILTERS)
            advice = f"did you mean {suggestion}?" if suggestion else f"available filters: {FILTER_NAMES}"
            raise TemplateError(f"unknown filter {unknown!r}; {advice}", line, column)
        parts.append(TemplateSlot(inner[1], filters, line, column))

    parts.append(text[offset:])
    return [part for part in parts if part]


def render_template(parts: list[str | TemplateSlot], values: Mapping[str, str]) -> str:
    """Return the template with each slot replaced by the value of its name or reference."""
    return "".join(
        part if isinstance(part, str) else apply_filters(values[part.target], part.filters) for part in parts
    )
