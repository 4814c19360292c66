"""Extract a field from a value that is a JSON or INI document."""

from typing import Any
lazy import json
lazy from configparser import Error, RawConfigParser

lazy from .plurals import format_count

_MISSING = sentinel("_MISSING")


class InvalidValueError(ValueError):
    """A value does not match its type. The message is a predicate: ``is not a number``."""


def make_count_error(template: str, count: int, noun: str) -> InvalidValueError:
    """Return the error whose message has ``1 byte`` or ``2 bytes`` in the place of ``{}``."""
    return InvalidValueError(template.format(format_count(count, noun)))


def extract_field(stored: bytes, pointer: str) -> bytes:
    """Return the field that a JSON pointer (RFC 6901) selects: a string as it is, anything else as JSON.

    An INI document is treated as an object of sections, each of which is an object of strings.

    Raises:
        InvalidValueError: the value is neither JSON nor INI, or has no such field.
    """
    try:
        # numbers as they are written: 1.10 would become 1.1, and a long account number a power of ten
        node: Any = json.loads(stored, parse_int=_Number, parse_float=_Number, parse_constant=_Number)
    except ValueError, RecursionError:
        node = _parse_ini(stored)
    for step in pointer.split("/")[1:]:
        node = _get_child(node, step.replace("~1", "/").replace("~0", "~"))
        if node is _MISSING:
            raise InvalidValueError(f"has no field {pointer}")
    if node is None:
        raise InvalidValueError(f"has null in the field {pointer}")
    if isinstance(node, str):
        text: str = node
    else:
        text = json.dumps(_convert_numbers(node), ensure_ascii=False, separators=(",", ":"))
    try:
        return text.encode()
    except UnicodeEncodeError:
        raise InvalidValueError(f"has invalid Unicode (an unpaired surrogate) in the field {pointer}") from None


def _parse_ini(stored: bytes) -> Any:
    parser = RawConfigParser(strict=False)
    parser.optionxform = str  # type: ignore[assignment,method-assign]
    try:
        parser.read_string(stored.decode())
    except Error, ValueError:
        raise InvalidValueError("is not JSON or INI, so a field cannot be selected") from None
    return {name: dict(section) for name, section in parser.items()}


class _Number(str):
    """A number, kept exactly as it is written in the document."""

    __slots__ = ()


def _get_child(node: Any, name: str) -> Any:
    if isinstance(node, dict):
        return node.get(name, _MISSING)
    if isinstance(node, list) and name.isascii() and name.isdecimal() and (name == "0" or name[0] != "0"):
        return node[int(name)] if int(name) < len(node) else _MISSING
    return _MISSING


def _convert_numbers(node: Any) -> Any:
    """The same with Python's numbers, for a part that is written as JSON again."""
    if isinstance(node, dict):
        return {key: _convert_numbers(value) for key, value in node.items()}
    if isinstance(node, list):
        return [_convert_numbers(value) for value in node]
    if isinstance(node, _Number):
        return json.loads(node)
    return node
