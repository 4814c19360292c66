"""Validate one manifest against the grammar: report unknown keys and malformed values, with their positions."""

import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final
lazy import datetime

from factorywager.formats.structured.toml_text import TomlPath
from factorywager.model.fields import InvalidValueError
from factorywager.project.kinds.registry import TypeSpecificationError, parse_type

from .grammar import CHAIN_ITEM, ROOT, ManifestKey
from .problem import ManifestProblem, suggest_similar
from .requests import parse_host, parse_request_rule
from .tree import ManifestTree

_VARIABLE: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")  # POSIX.1, 8.1; every shell can set these
_NAME: Final = re.compile(r"[A-Za-z0-9_.-]{1,100}")  # of profiles, sources, groups, scopes, commands
DURATION_PATTERN: Final = re.compile(r"[1-9][0-9]{0,5}(s|m|h|d|w)")
_MODE: Final = re.compile(r"0?[0-7]{3}")


def is_valid_name(name: str) -> bool:
    """Whether a profile or a source may have this name."""
    return _NAME.fullmatch(name) is not None


def check_grammar(tree: ManifestTree) -> Iterator[ManifestProblem]:
    """The problems that one file has by itself."""
    return _check_table(tree, (), tree.values, ROOT)


def _is_lax(tree: ManifestTree) -> bool:
    """Whether an unknown key or type is only a warning."""
    project = tree.values.get("project")
    return isinstance(project, Mapping) and project.get("strict") is False


def _check_table(
    tree: ManifestTree,
    path: TomlPath,
    values: Mapping[str, Any],
    keys: Mapping[str, ManifestKey],
    *,
    allows_extra_keys: bool = False,
) -> Iterator[ManifestProblem]:
    for name, value in values.items():
        key = keys.get(name)
        key_path = (*path, name)
        if key is not None:
            yield from _check_value(tree, key_path, value, key)
        elif not allows_extra_keys:
            where = f" in [{'.'.join(map(str, path))}]" if path else ""
            hint = suggest_similar(name, keys)
            yield ManifestProblem(tree.place(key_path), f"unknown key {name!r}{where}", hint, is_warning=_is_lax(tree))


def _check_value(tree: ManifestTree, path: TomlPath, value: object, key: ManifestKey) -> Iterator[ManifestProblem]:
    if key.shape == "table":
        yield from _check_tables(tree, path, value, key)
        return

    message = _SHAPE_CHECKS[key.shape](value)
    if message is not None:
        yield ManifestProblem(tree.place(path), f"{path[-1]} {message}")
    elif key.choices and value not in key.choices:
        yield ManifestProblem(
            tree.place(path),
            f"{path[-1]} must be one of: {', '.join(key.choices)}",
            suggest_similar(str(value), key.choices),
        )
    elif key.shape == "type":
        yield from _check_type(tree, path, value)
    elif key.shape == "chain":
        yield from _check_chain(tree, path, value)
    elif key.shape in _READERS:
        yield from _check_requests(tree, path, value, _READERS[key.shape])


def _check_tables(tree: ManifestTree, path: TomlPath, value: object, key: ManifestKey) -> Iterator[ManifestProblem]:
    table = key.table or {}
    if not isinstance(value, Mapping):
        yield ManifestProblem(tree.place(path), f"{path[-1]} must be a table")
    elif not key.has_named_tables:
        yield from _check_table(tree, path, value, table, allows_extra_keys=key.allows_extra_keys)
    else:
        for name, inner in value.items():
            key_path = (*path, name)
            if not (_VARIABLE if path == ("secrets",) else _NAME).fullmatch(name):
                label = "variable name" if path == ("secrets",) else "name"
                yield ManifestProblem(tree.place(key_path), f"invalid {label}: use letters, digits and underscores")
            elif path == ("scopes",) and isinstance(inner, list):
                yield from _check_value(tree, key_path, inner, ManifestKey("texts", ""))
            elif not isinstance(inner, Mapping):
                # the error does not repeat the text: it may be a value
                yield ManifestProblem(
                    tree.place(key_path), "expected a table", "never put secret values in the manifest"
                )
            else:
                yield from _check_table(tree, key_path, inner, table, allows_extra_keys=key.allows_extra_keys)


def _check_type(tree: ManifestTree, path: TomlPath, value: object) -> Iterator[ManifestProblem]:
    try:
        parse_type(value)
    except TypeSpecificationError as error:
        hint = f"did you mean {error.suggestion}?" if error.suggestion else None
        is_warning = error.is_unknown and _is_lax(tree)
        yield ManifestProblem(tree.place((*path, *error.path)), str(error), hint, is_warning=is_warning)


def _check_chain(tree: ManifestTree, path: TomlPath, value: Any) -> Iterator[ManifestProblem]:
    for index, item in enumerate(value):
        if isinstance(item, Mapping):
            yield from _check_table(tree, (*path, index), item, CHAIN_ITEM)
            if "source" not in item:
                yield ManifestProblem(tree.place((*path, index)), "this item in chain is missing the key 'source'")


def _check_requests(
    tree: ManifestTree, path: TomlPath, value: Any, reader: Callable[[str], object]
) -> Iterator[ManifestProblem]:
    for index, text in enumerate(value):
        try:
            reader(text)
        except InvalidValueError as error:
            yield ManifestProblem(tree.place((*path, index)), f"this item {error}")


_READERS: Final[Mapping[str, Callable[[str], object]]] = {"requests": parse_request_rule, "hosts": parse_host}


def _make_type_check(expected: str, *types: type) -> Any:
    return lambda value: (
        None if isinstance(value, types) and not (isinstance(value, bool) and bool not in types) else expected
    )


def _make_pattern_check(expression: re.Pattern[str], expected: str) -> Any:
    return lambda value: None if isinstance(value, str) and expression.fullmatch(value) else expected


def _check_strings(value: object) -> str | None:
    is_valid = isinstance(value, list) and all(isinstance(element, str) for element in value)
    return None if is_valid else "must be an array of strings"


def _check_source_list(value: object) -> str | None:
    is_valid = isinstance(value, list) and value and all(isinstance(source, str | Mapping) for source in value)
    return None if is_valid else 'must be an array of sources, such as ["store", "env"]'


def _check_required(value: object) -> str | None:
    return (
        None
        if isinstance(value, bool) or _check_strings(value) is None
        else "must be true, false or an array of profile names"
    )


def _check_date(value: object) -> str | None:
    try:
        datetime.date.fromisoformat(value)  # type: ignore[arg-type]
    except TypeError, ValueError:
        return "must be a date such as 2027-01-31"
    return None


def _check_pattern(value: object) -> str | None:
    if not isinstance(value, str):
        return "must be a string"
    try:
        re.compile(value)
    except re.error, RecursionError, OverflowError:
        return "must be a valid Python regular expression"
    return None


_SHAPE_CHECKS: Final[Mapping[str, Any]] = {
    "text": _make_type_check("must be a string", str),
    "texts": _check_strings,
    "integer": _make_type_check("must be an integer", int),
    "boolean": _make_type_check("must be true or false", bool),
    "name": _make_pattern_check(_VARIABLE, "must be a valid environment variable name"),
    "span": _make_pattern_check(DURATION_PATTERN, "must be a duration such as 12h, 90d or 6w"),
    "date": _check_date,
    "mode": _make_pattern_check(_MODE, 'must be a file mode in quotes, such as "0400"'),
    "pattern": _check_pattern,
    "type": _make_type_check("must be a type name or a table", str, dict),
    "chain": _check_source_list,
    "required": _check_required,
    "requests": _check_strings,
    "hosts": _check_strings,
    "any": lambda value: None,
}
