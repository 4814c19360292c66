"""Compose files: ``${NAME}`` in values, and variables that services take by name (compose specification, 12 and 5)."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, Final

from ....formats.plain_yaml import YamlText, read, without_comments
from .quoting import LinePositions
from .use import NAME, Use

_READ: Final = re.compile(  # ``$$`` is a dollar sign
    r"\$\$|\$(?:(?P<bare>[A-Za-z_][A-Za-z0-9_]*)|\{(?P<name>[A-Za-z_][A-Za-z0-9_]*)(?P<how>:?[-?+])?)"
)
_BY_NAME: Final = ("environment", "args")  # of a service, and of its build


def uses(text: str) -> Iterator[Use]:
    """Every variable that compose takes from its own environment."""
    places = LinePositions(text)
    for found in _READ.finditer(without_comments(text)):
        group = "bare" if found["bare"] is not None else "name"
        if found[group] is not None:
            how = (found["how"] or "").removeprefix(":")
            yield Use(found[group], *places.place(found.start(group)), optional=how in ("-", "+"))
    taken = {name.at: name for key, value in _members(text) if key in _BY_NAME for name in _by_name(value)}
    for at, name in sorted(taken.items()):
        yield Use(str(name), *places.place(at))


def included(text: str) -> Iterator[str]:
    """The other compose files that this one names: to ``include``, and in ``extends`` of its services."""
    for key, value in _members(text):
        if key in ("include", "extends"):
            for each in value if isinstance(value, list) else [value]:
                named = [each.get("path"), each.get("file")] if isinstance(each, dict) else [each] * (key == "include")
                for path in named:
                    yield from (str(one) for one in (path if isinstance(path, list) else [path]) if one)


def _by_name(value: Any) -> Iterator[YamlText]:
    """The names without a value; of a secret or a config, ``environment`` is the name itself."""
    names = [name for name, said in value.items() if said is None] if isinstance(value, dict) else value
    for name in names if isinstance(names, list) else [names]:
        if isinstance(name, YamlText) and NAME.fullmatch(name):
            yield name


def _members(text: str) -> Iterator[tuple[str, Any]]:
    """Each member of each mapping; none in a file that `plain_yaml` cannot read."""
    with suppress(ValueError, RecursionError):
        waiting: list[Any] = read(text)
        seen: set[int] = set()  # an alias stands for the same object
        while waiting:
            node = waiting.pop()
            if id(node) in seen or not isinstance(node, (dict, list)):
                continue
            seen.add(id(node))
            if isinstance(node, dict):
                yield from node.items()
            waiting += node.values() if isinstance(node, dict) else node
