"""Map entries to secret IDs in Google Cloud Secret Manager, which has no folders.

IDs may contain letters, digits, ``-`` and ``_`` (API reference, ``projects.secrets.create``). Other UTF-8 bytes are
escaped as ``-_XX…_``, and ``--`` separates the service from the name. Secrets created by other tools appear in the
service ``/`` under their own names.
"""

import re
from typing import Final

from factorywager.model import Ref

ROOT_SERVICE: Final = "/"
"""The service of secrets that have no other one."""

MAX_NAME_LENGTH: Final = 255
"""Characters of an identifier."""

_SEPARATOR: Final = "--"
_UNSAFE: Final = re.compile("(?:[^A-Za-z0-9_-]|^-|-(?![A-Za-z0-9]))+")
_ESCAPE: Final = re.compile("-_((?:[0-9A-F]{2})+)_")


def encode_prefix(service: str) -> str:
    """The beginning of the identifiers of a service's secrets."""
    return "" if service == ROOT_SERVICE else _escape(service) + _SEPARATOR


def encode_secret_name(ref: Ref) -> str:
    """The secret's identifier; no two entries have the same."""
    return encode_prefix(ref.service) + _escape(ref.name)


def decode_ref(secret: str) -> Ref | None:
    """Return the `Ref` for a secret's identifier, or ``None`` if `encode_secret_name` never produces it."""
    service, slash, name = secret.partition(_SEPARATOR)
    try:
        ref = Ref(_unescape(service), _unescape(name)) if slash else Ref(ROOT_SERVICE, _unescape(secret))
    except UnicodeDecodeError:
        return None
    return ref if Ref.possible(*ref) and encode_secret_name(ref) == secret else None


def _escape(text: str) -> str:
    return _UNSAFE.sub(lambda match: f"-_{match[0].encode().hex().upper()}_", text)


def _unescape(text: str) -> str:
    return _ESCAPE.sub(lambda match: bytes.fromhex(match[1]).decode(), text)
