"""Filters for values within a text: ``${NAME|percent}``, ``{{ NAME|json }}``, ``fw://s/n|percent``."""

from collections.abc import Callable, Iterable, Mapping
from typing import Final
lazy import json
lazy import shlex
lazy from base64 import b64encode
lazy from urllib.parse import quote

from factorywager.errors import TooLongError

_MAX_LENGTH: Final = 1 << 24  # characters; a variable has at most 128 KiB (execve(2)), and files are made of values too


def _percent(value: str) -> str:
    return quote(value, safe="")


def _base64(value: str) -> str:
    return b64encode(value.encode()).decode()


def _json(value: str) -> str:
    return json.dumps(value)


def _shell(value: str) -> str:
    return shlex.quote(value)


FILTERS: Final[Mapping[str, Callable[[str], str]]] = {
    "percent": _percent,  # RFC 3986, 2.1: everything but unreserved characters
    "base64": _base64,
    "json": _json,  # with its quotes
    "shell": _shell,  # POSIX.1, 2.2: in quotes where they are needed
}

FILTER_NAMES: Final = ", ".join(FILTERS)  # as errors list them


def find_unknown_filter(names: Iterable[str]) -> str | None:
    """The first of these names that is not a filter's; ``None`` if all are."""
    return next((name for name in names if name not in FILTERS), None)


def apply_filters(value: str, names: Iterable[str]) -> str:
    """The value after these filters, in order.

    Raises:
        TooLongError: the text becomes too long; each `json` may double it.
    """
    for name in names:
        value = FILTERS[name](value)
        check_length(len(value))
    return value


def check_length(characters: int) -> None:
    """Check the length of a text after values were substituted into it.

    Raises:
        TooLongError: it exceeds the limit.
    """
    if characters > _MAX_LENGTH:
        raise TooLongError(f"the text would exceed {_MAX_LENGTH:,} characters after substituting values")
