"""Map entries to the titles of 1Password items, which have no folders.

The title is ``SERVICE/NAME``, with both parts percent-encoded so that the separating slash is unambiguous. Items with
other titles appear in the service ``/`` under their titles.
"""

from typing import Final
from urllib.parse import quote, unquote

from factorywager.model import Ref

ROOT_SERVICE: Final = "/"
"""The service of items that others have named."""

_SAFE_CHARS: Final = "@:+"  # besides letters, digits and ``_.-~``


def encode_title(ref: Ref) -> str:
    """The item's title; no two entries have the same."""
    if ref.service == ROOT_SERVICE and _parse_encoded_title(ref.name) is None:
        return ref.name
    return f"{_escape(ref.service)}/{_escape(ref.name)}"


def decode_ref(title: str) -> Ref | None:
    """The entry that an item is; ``None`` if no entry can have that name."""
    return (_parse_encoded_title(title) or Ref(ROOT_SERVICE, title)) if Ref.possible(ROOT_SERVICE, title) else None


def _parse_encoded_title(title: str) -> Ref | None:
    """Return the `Ref` for a ``SERVICE/NAME`` title in our exact encoding, or ``None`` for any other title."""
    service, _, name = title.partition("/")
    ref = Ref(unquote(service), unquote(name))
    return ref if Ref.possible(*ref) and f"{_escape(ref.service)}/{_escape(ref.name)}" == title else None


def _escape(text: str) -> str:
    return quote(text, safe=_SAFE_CHARS)
