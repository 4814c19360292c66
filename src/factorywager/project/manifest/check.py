"""Compare one manifest with the grammar: report each unknown key and each value of a wrong form, with its place."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final

from ...formats.toml_text import Path
from ...model.fields import InvalidError
from ..kinds.registry import SpecificationError, read
from .grammar import LINK, ROOT, ManifestKey
from .problem import Problem, nearest
from .requests import parse, parse_host
from .tree import ValueTree

_VARIABLE: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")  # POSIX.1, 8.1; every shell can set these
_NAME: Final = re.compile(r"[A-Za-z0-9_.-]{1,100}")  # of profiles, sources, groups, scopes, commands
SPAN: Final = re.compile(r"[1-9][0-9]{0,5}(s|m|h|d|w)")
_MODE: Final = re.compile(r"0?[0-7]{3}")


def problems(tree: ValueTree) -> Iterator[Problem]:
    """The problems that one file has by itself."""
    project = tree.values.get("project")
    lax = isinstance(project, Mapping) and project.get("strict") is False
    for problem in _table(tree, (), tree.values, ROOT):
        unknown = "unknown" in problem.message.partition(" ")[0]
        yield problem._replace(is_warning=True) if lax and unknown else problem


def _table(
    tree: ValueTree, path: Path, values: Mapping[str, Any], keys: Mapping[str, ManifestKey], *, is_open: bool = False
) -> Iterator[Problem]:
    for name, value in values.items():
        key = keys.get(name)
        here = (*path, name)
        if key is not None:
            yield from _value(tree, here, value, key)
        elif not is_open:
            where = f" in [{'.'.join(map(str, path))}]" if path else ""
            yield Problem(tree.place(here), f"unknown key {name!r}{where}", nearest(name, keys))


def _value(tree: ValueTree, path: Path, value: object, key: ManifestKey) -> Iterator[Problem]:
    if key.shape == "table":
        yield from _tables(tree, path, value, key)
        return
    complaint = _COMPLAINTS[key.shape](value)
    if complaint is not None:
        yield Problem(tree.place(path), f"{path[-1]} {complaint}")
    elif key.choices and value not in key.choices:
        yield Problem(
            tree.place(path), f"{path[-1]} must be one of: {', '.join(key.choices)}", nearest(str(value), key.choices)
        )
    elif key.shape == "type":
        yield from _type(tree, path, value)
    elif key.shape == "chain":
        yield from _chain(tree, path, value)
    elif key.shape in _READERS:
        yield from _requests(tree, path, value, _READERS[key.shape])


def _tables(tree: ValueTree, path: Path, value: object, key: ManifestKey) -> Iterator[Problem]:
    table = key.table or {}
    if not isinstance(value, Mapping):
        yield Problem(tree.place(path), f"{path[-1]} must be a table")
    elif not key.each:
        yield from _table(tree, path, value, table, is_open=key.is_open)
    else:
        for name, inner in value.items():
            here = (*path, name)
            if not (_VARIABLE if path == ("secrets",) else _NAME).fullmatch(name):
                what = "variable name" if path == ("secrets",) else "name"
                yield Problem(tree.place(here), f"invalid {what}: use letters, digits and underscores")
            elif path == ("scopes",) and isinstance(inner, list):
                yield from _value(tree, here, inner, ManifestKey("texts", ""))
            elif not isinstance(inner, Mapping):
                # the error does not repeat the text: it may be a value
                yield Problem(tree.place(here), "expected a table", "never put secret values in the manifest")
            else:
                yield from _table(tree, here, inner, table, is_open=key.is_open)


def _type(tree: ValueTree, path: Path, value: object) -> Iterator[Problem]:
    try:
        read(value)
    except SpecificationError as error:
        hint = f"did you mean {error.near}?" if error.near else None
        yield Problem(tree.place((*path, *error.path)), str(error), hint)


def _chain(tree: ValueTree, path: Path, value: Any) -> Iterator[Problem]:
    for at, link in enumerate(value):
        if isinstance(link, Mapping):
            yield from _table(tree, (*path, at), link, LINK)
            if "source" not in link:
                yield Problem(tree.place((*path, at)), "this item in chain is missing the key 'source'")


def _requests(tree: ValueTree, path: Path, value: Any, reader: Callable[[str], object]) -> Iterator[Problem]:
    for at, text in enumerate(value):
        try:
            reader(text)
        except InvalidError as error:
            yield Problem(tree.place((*path, at)), f"this item {error}")


_READERS: Final[Mapping[str, Callable[[str], object]]] = {"requests": parse, "hosts": parse_host}


def _complaint(expected: str, *types: type) -> Any:
    return lambda value: (
        None if isinstance(value, types) and not (isinstance(value, bool) and bool not in types) else expected
    )


def _fits(expression: re.Pattern[str], expected: str) -> Any:
    return lambda value: None if isinstance(value, str) and expression.fullmatch(value) else expected


def _texts(value: object) -> str | None:
    fits = isinstance(value, list) and all(isinstance(each, str) for each in value)
    return None if fits else "must be an array of strings"


def _links(value: object) -> str | None:
    fits = isinstance(value, list) and value and all(isinstance(each, str | Mapping) for each in value)
    return None if fits else 'must be an array of sources, such as ["store", "env"]'


def _required(value: object) -> str | None:
    return (
        None if isinstance(value, bool) or _texts(value) is None else "must be true, false or an array of profile names"
    )


def _date(value: object) -> str | None:
    from datetime import date

    try:
        date.fromisoformat(value)  # type: ignore[arg-type]
    except (TypeError, ValueError):
        return "must be a date such as 2027-01-31"
    return None


def _pattern(value: object) -> str | None:
    if not isinstance(value, str):
        return "must be a string"
    try:
        re.compile(value)
    except (re.error, RecursionError, OverflowError):
        return "must be a valid Python regular expression"
    return None


_COMPLAINTS: Final[Mapping[str, Any]] = {
    "text": _complaint("must be a string", str),
    "texts": _texts,
    "integer": _complaint("must be an integer", int),
    "boolean": _complaint("must be true or false", bool),
    "name": _fits(_VARIABLE, "must be a valid environment variable name"),
    "span": _fits(SPAN, "must be a duration such as 12h, 90d or 6w"),
    "date": _date,
    "mode": _fits(_MODE, 'must be a file mode in quotes, such as "0400"'),
    "pattern": _pattern,
    "type": _complaint("must be a type name or a table", str, dict),
    "chain": _links,
    "required": _required,
    "requests": _texts,
    "hosts": _texts,
    "any": lambda value: None,
}
