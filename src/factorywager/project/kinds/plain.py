"""Basic types: strings, numbers, booleans, enums, regular expressions and durations."""

import re
import warnings
from collections.abc import Mapping
from typing import Any, Final

from factorywager.model.fields import InvalidValueError, make_count_error

from .kind import KindOption, ValueKind

_YES: Final = frozenset({"1", "true", "yes", "on"})
_NO: Final = frozenset({"0", "false", "no", "off"})

_DURATION_PART: Final = re.compile(r"([0-9]{1,9})(ms|s|m|h|d|w)")
_SECONDS: Final = {"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86_400, "w": 604_800}

_CHARACTERS: Final = {
    "digits": ("[0-9]*", "digits"),
    "letters": ("[A-Za-z]*", "letters"),
    "alphanumeric": ("[A-Za-z0-9]*", "letters and digits"),
    "hex": ("[0-9A-Fa-f]*", "hexadecimal digits"),
    "base64": ("[A-Za-z0-9+/]*={0,2}", "base64 characters"),
    "base64url": ("[A-Za-z0-9_-]*={0,2}", "base64url characters"),
    "printable": ("[ -~]*", "printable ASCII characters"),
}


def _parse_string(text: str, options: Mapping[str, Any]) -> str:
    size = len(text)
    if "length" in options and size != options["length"]:
        raise make_count_error(f"must be exactly {{}} long, not {size}", options["length"], "character")
    if size < options.get("min_length", 0):
        raise make_count_error(f"must be at least {{}} long, not {size}", options["min_length"], "character")
    if size > options.get("max_length", size):
        raise make_count_error(f"must be at most {{}} long, not {size}", options["max_length"], "character")
    name = "digits" if options.get("digits") else options.get("characters")
    if name is not None:
        expression, description = _CHARACTERS[name]
        if not re.fullmatch(expression, text):
            raise InvalidValueError(f"must contain only {description}")
    return text


def _parse_int(text: str, options: Mapping[str, Any]) -> int:
    if not re.fullmatch("[+-]?[0-9]{1,40}", text):
        raise InvalidValueError("must be an integer")
    return _check_bounds(int(text), options)


def _parse_float(text: str, options: Mapping[str, Any]) -> float:
    if not re.fullmatch(r"[+-]?(?:[0-9]{1,40}\.?[0-9]{0,40}|\.[0-9]{1,40})(?:[eE][+-]?[0-9]{1,3})?", text):
        raise InvalidValueError("must be a number")
    return _check_bounds(float(text), options)


def _check_bounds[N: (int, float)](number: N, options: Mapping[str, Any]) -> N:
    if number < options.get("min", number):
        raise InvalidValueError(f"must be at least {options['min']}")
    if number > options.get("max", number):
        raise InvalidValueError(f"must be at most {options['max']}")
    return number


def _parse_bool(text: str, options: Mapping[str, Any]) -> bool:
    word = text.lower()
    if word not in _YES and word not in _NO:
        raise InvalidValueError("must be a boolean (1/0, true/false, yes/no or on/off)")
    return word in _YES


def _parse_enum(text: str, options: Mapping[str, Any]) -> str:
    if text not in options.get("values", ()):
        raise InvalidValueError(f"must be one of: {', '.join(options.get('values', ()))}")
    return text


def _parse_regex(text: str, options: Mapping[str, Any]) -> re.Pattern[str]:
    # `re` warns about sets such as `[[a]`, and some warnings quote the value. `catch_warnings` is not thread-safe.
    warnings.filterwarnings("ignore", module=re.escape(__name__))
    try:
        return re.compile(text)
    except re.error, RecursionError, OverflowError:
        raise InvalidValueError("must be a valid Python regular expression") from None


def _parse_duration(text: str, options: Mapping[str, Any]) -> float:
    parts = _DURATION_PART.findall(text)
    if not parts or "".join(number + unit for number, unit in parts) != text:
        raise InvalidValueError("must be a duration such as 500ms, 30s, 1h30m or 90d")
    return _check_bounds(float(sum(int(number) * _SECONDS[unit] for number, unit in parts)), options)


_BOUNDS: Final = {
    "min": KindOption("number", "minimum value"),
    "max": KindOption("number", "maximum value"),
}

KINDS: Final = (
    ValueKind(
        "string",
        "a string",
        _parse_string,
        {
            "min_length": KindOption("integer", "minimum length"),
            "max_length": KindOption("integer", "maximum length"),
            "length": KindOption("integer", "exact length"),
            "characters": KindOption("text", "allowed character set", tuple(_CHARACTERS)),
            "digits": KindOption("boolean", "whether only digits are allowed"),
        },
    ),
    ValueKind("int", "an integer", _parse_int, _BOUNDS),
    ValueKind("float", "a number", _parse_float, _BOUNDS),
    ValueKind("bool", "a boolean: 1/0, true/false, yes/no or on/off", _parse_bool),
    ValueKind("enum", "one of a fixed set of strings", _parse_enum, {"values": KindOption("texts", "allowed values")}),
    ValueKind("regex", "a Python regular expression", _parse_regex),
    ValueKind("duration", "a duration such as 500ms, 30s, 1h30m or 90d", _parse_duration, _BOUNDS),
)
