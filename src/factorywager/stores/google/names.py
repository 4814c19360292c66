"""Names of entries in Google Cloud's Secret Manager, whose secrets have no folders.

A secret's identifier has letters, digits, ``-`` and ``_`` (API reference, ``projects.secrets.create``).  Everything
else is written as ``-_XX…_``, byte by byte in UTF-8, and the slash between service and name as ``--``.  Secrets that
others have named are in the service ``/``, by their own names.
"""

from __future__ import annotations

import re
from typing import Final

from ...model import Ref

ROOT_SERVICE: Final = "/"
"""The service of secrets that have no other one."""

MAX_NAME_LENGTH: Final = 255
"""Characters of an identifier."""

_SLASH: Final = "--"
_UNSAFE: Final = re.compile("(?:[^A-Za-z0-9_-]|^-|-(?![A-Za-z0-9]))+")
_ESCAPE: Final = re.compile("-_((?:[0-9A-F]{2})+)_")


def encode_prefix(service: str) -> str:
    """The beginning of the identifiers of a service's secrets."""
    return "" if service == ROOT_SERVICE else _escape(service) + _SLASH


def encode_secret_name(ref: Ref) -> str:
    """The secret's identifier; no two entries have the same."""
    return encode_prefix(ref.service) + _escape(ref.name)


def decode_ref(secret: str) -> Ref | None:
    """Return the `Ref` for a secret's identifier, or ``None`` if `encode_secret_name` never produces it."""
    service, slash, name = secret.partition(_SLASH)
    try:
        ref = Ref(_unescape(service), _unescape(name)) if slash else Ref(ROOT_SERVICE, _unescape(secret))
    except UnicodeDecodeError:
        return None
    return ref if Ref.possible(*ref) and encode_secret_name(ref) == secret else None


def _escape(text: str) -> str:
    return _UNSAFE.sub(lambda found: f"-_{found[0].encode().hex().upper()}_", text)


def _unescape(text: str) -> str:
    return _ESCAPE.sub(lambda found: bytes.fromhex(found[1]).decode(), text)
