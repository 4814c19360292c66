"""`read`: parse an internal JSON document without importing `json`, which would add 4 % to a `run`."""

from __future__ import annotations

from typing import Any


def read(text: str) -> Any:
    """The same as `json.loads`, for a text without white space at its beginning.

    Raises:
        ValueError: it is not a JSON document.
    """
    try:
        from _json import make_scanner  # `json` reads with it too, but compiles six regular expressions first

        scan: Any = make_scanner(_ScannerOptions)  # type: ignore[arg-type]
    except (ImportError, AttributeError):  # another Python, or one whose scanner wants to know more
        import json

        return json.loads(text)
    try:
        document, end = scan(text, 0)
    except StopIteration:
        raise ValueError("invalid JSON") from None
    if text[end:].strip(" \t\n\r"):
        raise ValueError("unexpected data after the JSON document")
    return document


class _ScannerOptions:
    """The options of the scanner, with the defaults of `json.JSONDecoder`."""

    strict = True
    object_hook = object_pairs_hook = array_hook = None  # the last from Python 3.15 on
    parse_int, parse_float, parse_constant = int, float, float  # constants are Infinity, -Infinity and NaN
