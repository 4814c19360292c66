"""`list_fields`: the strings in a value that is itself JSON, such as exported cookies, each with its name."""

import json
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, Final

_NAME_FIELDS: Final = ("name", "key")
_COOKIE_FIELDS: Final = frozenset({"httponly", "samesite", "hostonly"})


def list_fields(variable: str, text: str) -> Iterator[tuple[str, str]]:
    """Each string with the name that says what it is; nothing if the text is not JSON.

    Args:
        variable: the name of the whole value, which the items of a list share.
    """
    pending: list[tuple[str, Any]] = [(variable, _parse(text))]
    while pending:
        name, item = pending.pop()
        if isinstance(item, str):
            yield name, item
        elif isinstance(item, list):
            pending += [(name, element) for element in item]
        elif isinstance(item, dict):
            pending += _label_members(name, item)


def _parse(text: str) -> Any:
    """Parse JSON, allowing Python's quotes, or the backslashes that dotenv loaders leave before quotes."""
    for spelling in (text, text.replace('\\"', '"'), text.replace("'", '"')):
        with suppress(ValueError, RecursionError):
            return json.loads(spelling)
    return None


def _label_members(name: str, members: dict[str, Any]) -> list[tuple[str, Any]]:
    """The members of an object.  In ``{"name": "auth_token", "value": …}`` the value's name stands beside it."""
    fields = {key.lower(): value for key, value in members.items()}
    label = next((fields[key] for key in _NAME_FIELDS if isinstance(fields.get(key), str)), None)
    if label is not None and "value" in fields:
        is_cookie = "cookies" in name.lower() or not _COOKIE_FIELDS.isdisjoint(fields)
        others = [(key, value) for key, value in fields.items() if key not in ("value", *_NAME_FIELDS)]
        return [(label, fields["value"]), *([("cookie", fields["value"])] if is_cookie else []), *others]
    if "kty" in fields:  # a JSON Web Key: `detection.tokens` knows private ones, and public ones only look random
        return []
    return list(members.items())
