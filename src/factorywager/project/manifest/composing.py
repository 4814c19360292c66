"""Templates that use other declarations: ``postgresql://app:${DB_PASSWORD|percent}@${DB_HOST}/shop``.

``${NAME}`` is the value of a declaration, ``${NAME|FILTER}`` the value after a filter, ``$$`` a dollar sign.  Nothing
else is expanded: neither the environment nor a value's own text.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from factorywager.model.filters import FILTER_NAMES, apply_filters, check_length, find_unknown_filter
from factorywager.model.named_tuple import NamedTuple

_PART: Final = re.compile(r"\$\$|\$\{([A-Za-z_][A-Za-z0-9_]*)((?:\|[a-z0-9]*)*)\}|\$")


class TemplateInput(NamedTuple):
    """A ``${NAME|FILTER}`` in a template: the variable, and the filters to apply in order."""

    name: str
    filters: tuple[str, ...] = ()


class ComposeError(ValueError):
    """A syntax error in a ``compose`` template.

    Attributes:
        offset: the position of the error in the template, in characters from 0.
        unknown_filter: the filter name that was not recognized; ``None`` for any other error.
    """

    def __init__(self, message: str, offset: int, unknown_filter: str | None = None) -> None:
        super().__init__(message)
        self.offset = offset
        self.unknown_filter = unknown_filter


def parse_composition(text: str) -> list[str | TemplateInput]:
    """The parts of a composed text.

    Raises:
        ComposeError: a dollar sign that is neither of the two forms, or an unknown filter.
    """
    parts: list[str | TemplateInput] = []
    offset = 0
    for match in _PART.finditer(text):
        parts.append(text[offset : match.start()])
        offset = match.end()
        if match[1] is not None:
            filters = tuple(filter(None, match[2].split("|")))
            unknown = find_unknown_filter(filters)
            if unknown is not None:
                raise ComposeError(
                    f"unknown filter {unknown!r}; the filters are {FILTER_NAMES}", match.start(), unknown
                )
            parts.append(TemplateInput(match[1], filters))
        elif match[0] == "$$":
            parts.append("$")
        else:
            raise ComposeError(
                "expected ${NAME} or ${NAME|FILTER} after $; write $$ for a literal dollar sign", match.start()
            )

    parts.append(text[offset:])
    return [part for part in parts if part]


def list_inputs(text: str) -> Iterator[str]:
    """The names of the declarations that a composed text needs; see `parse_composition` for what it raises."""
    for part in parse_composition(text):
        if isinstance(part, TemplateInput):
            yield part.name


def sort_by_inputs(needs: Mapping[str, Iterable[str]]) -> list[str]:
    """The keys, each after the other keys that it needs.  Those in a cycle, or that depend on one, are omitted."""
    unmet_counts = dict.fromkeys(needs, 0)
    needed_by: dict[str, list[str]] = {}
    for name, needed in needs.items():
        for input_name in needed:
            if input_name in needs:
                unmet_counts[name] += 1
                needed_by.setdefault(input_name, []).append(name)
    order = [name for name, count in unmet_counts.items() if not count]
    for name in order:  # the list grows meanwhile
        for dependent in needed_by.get(name, ()):
            unmet_counts[dependent] -= 1
            if not unmet_counts[dependent]:
                order.append(dependent)
    return order


def compose_value(text: str, values: Mapping[str, str]) -> str:
    """The text with these values in it.

    Raises:
        TooLongError: the text is too long to be intended.
    """
    parts, size = [], 0
    for part in parse_composition(text):
        parts.append(part if isinstance(part, str) else apply_filters(values[part.name], part.filters))
        size += len(parts[-1])
        check_length(size)
    return "".join(parts)
