"""Extract a field from a value that is a JSON or INI document."""

from __future__ import annotations

from typing import Any

_MISSING = object()


class InvalidError(ValueError):
    """A value is not of its type.  The text is a clause about the value: ``is not a number``."""


def field_of(stored: bytes, pointer: str) -> bytes:
    """Return the field that a JSON pointer (RFC 6901) selects: a string as it is, anything else as JSON.

    An INI document is treated as an object of sections, each of which is an object of strings.

    Raises:
        InvalidValueError: the value is neither JSON nor INI, or has no such field.
    """
    import json

    try:
        # numbers as they are written: 1.10 would become 1.1, and a long account number a power of ten
        found: Any = json.loads(stored, parse_int=_Number, parse_float=_Number, parse_constant=_Number)
    except (ValueError, RecursionError):
        found = _sections(stored)
    for step in pointer.split("/")[1:]:
        found = _step(found, step.replace("~1", "/").replace("~0", "~"))
        if found is _MISSING:
            raise InvalidError(f"has no field {pointer}")
    if found is None:
        raise InvalidError(f"has null in the field {pointer}")
    if isinstance(found, str):
        text: str = found
    else:
        text = json.dumps(_plain(found), ensure_ascii=False, separators=(",", ":"))
    try:
        return text.encode()
    except UnicodeEncodeError:
        raise InvalidError(f"has invalid Unicode (an unpaired surrogate) in the field {pointer}") from None


def _sections(stored: bytes) -> Any:
    from configparser import Error, RawConfigParser

    parser = RawConfigParser(strict=False)
    parser.optionxform = str  # type: ignore[assignment,method-assign]
    try:
        parser.read_string(stored.decode())
    except (Error, ValueError):
        raise InvalidError("is not JSON or INI, so a field cannot be selected") from None
    return {name: dict(section) for name, section in parser.items()}


class _Number(str):
    """A number as its document has it."""

    __slots__ = ()


def _step(found: Any, name: str) -> Any:
    if isinstance(found, dict):
        return found.get(name, _MISSING)
    if isinstance(found, list) and name.isascii() and name.isdecimal() and (name == "0" or name[0] != "0"):
        return found[int(name)] if int(name) < len(found) else _MISSING
    return _MISSING


def _plain(found: Any) -> Any:
    """The same with Python's numbers, for a part that is written as JSON again."""
    if isinstance(found, dict):
        return {key: _plain(value) for key, value in found.items()}
    if isinstance(found, list):
        return [_plain(value) for value in found]
    if isinstance(found, _Number):
        import json

        return json.loads(found)
    return found
