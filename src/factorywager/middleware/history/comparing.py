"""`compare`: compare two values by fingerprint, as a whole or field by field for JSON and URLs."""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final, Literal, NamedTuple
lazy import json
lazy from urllib.parse import urlsplit

from factorywager.model import Secret

if TYPE_CHECKING:
    from factorywager.records.fingerprints import Fingerprints

WHOLE: Final = "value"  # the name of the only part of a value that has no parts

_URL_PARTS: Final = ("scheme", "username", "password", "hostname", "port", "path", "query", "fragment")


class ValuePart(NamedTuple):
    """One field of two compared values, which may be missing from either.

    Attributes:
        name: a JSON pointer (RFC 6901), or what a URL's part is called.
        left, right: its fingerprint in each value; ``None`` if it is not there.
    """

    name: str
    left: str | None
    right: str | None

    @property
    def outcome(self) -> Literal["same", "changed", "added", "removed"]:
        """The change from the one value to the other."""
        if self.left == self.right:
            return "same"
        if self.left is None:
            return "added"
        return "removed" if self.right is None else "changed"


def compare(one: Secret, other: Secret, fingerprints: Fingerprints) -> list[ValuePart]:
    """Compare two values field by field, and wipe them. If only their formatting differs, add the whole as a part."""
    with one.lease() as first, other.lease() as second:
        for split in (_split_json, _split_url):
            left, right = split(bytes(first)), split(bytes(second))
            if left and right:
                break
        else:
            left, right = {WHOLE: bytes(first)}, {WHOLE: bytes(second)}
        if left == right and first != second:  # a line break at the end, or another layout
            left, right = {WHOLE: bytes(first), **left}, {WHOLE: bytes(second), **right}

    def fingerprint(parts: Mapping[str, bytes], name: str) -> str | None:
        return fingerprints.compute("value", parts[name]) if name in parts else None

    return [
        ValuePart(name, fingerprint(left, name), fingerprint(right, name)) for name in dict.fromkeys([*left, *right])
    ]


def _split_json(value: bytes) -> dict[str, bytes]:
    """Each text, number or other leaf of a JSON document, by its pointer; nothing unless it is an object or array."""
    try:
        document: Any = json.loads(value, parse_int=str, parse_float=str)
    except ValueError, RecursionError:
        return {}
    leaves: dict[str, bytes] = {}
    pending = [("", document)] if isinstance(document, (dict, list)) else []
    while pending:
        pointer, part = pending.pop()
        if part and isinstance(part, (dict, list)):
            members = part.items() if isinstance(part, dict) else enumerate(part)
            steps = [(str(key).replace("~", "~0").replace("/", "~1"), member) for key, member in members]
            pending += [(f"{pointer}/{step}", member) for step, member in reversed(steps)]
        else:
            text = part if isinstance(part, str) else json.dumps(part)
            leaves[pointer or "/"] = text.encode("utf-8", "surrogatepass")
    return leaves


def _split_url(value: bytes) -> dict[str, bytes]:
    """The parts of a URL with a host; nothing if it is none."""
    try:
        url = urlsplit(value.decode())
        parts = {name: getattr(url, name) for name in _URL_PARTS}
    except ValueError:
        return {}
    if not (url.scheme and url.hostname):
        return {}
    return {name: str(part).encode() for name, part in parts.items() if part not in (None, "")}
