"""Map entries to Kubernetes names: a service is a Secret object, and an entry's name is one of its keys.

Object names follow the rules for host names (RFC 1123), and keys may contain letters, digits and ``-._``. Any other
name is encoded in base32 with the prefix ``fw-``.
"""

import base64
import re
from typing import Final

from factorywager.errors import ArgumentValueError

_MAX_NAME_LENGTH: Final = 253  # characters, of both
_LABEL: Final = "[a-z0-9](?:[-a-z0-9]*[a-z0-9])?"
_OBJECT: Final = re.compile(rf"{_LABEL}(?:\.{_LABEL})*")
_KEY: Final = re.compile(r"(?!\.\.?$|\.\.)[-._a-zA-Z0-9]+")
_ENCODED_PREFIX: Final = "fw-"


def encode_object_name(service: str) -> str:
    """The object's name; no two services have the same.

    Raises:
        ArgumentValueError: it would be too long.
    """
    return _encode_name(service, _OBJECT)


def encode_key(name: str) -> str:
    """The key in the object; no two names have the same.

    Raises:
        ArgumentValueError: it would be too long.
    """
    return _encode_name(name, _KEY)


def decode_name(text: str) -> str | None:
    """The service of an object, or the name of a key; ``None`` if no entry has it."""
    if not text.startswith(_ENCODED_PREFIX):
        return text
    code = text.removeprefix(_ENCODED_PREFIX).upper()
    try:
        name = base64.b32hexdecode(code + "=" * (-len(code) % 8)).decode()
    except ValueError:
        return None
    return name if name and "\0" not in name and _encode_base32(name) == text else None


def _encode_name(text: str, valid_pattern: re.Pattern[str]) -> str:
    name = text if valid_pattern.fullmatch(text) and not text.startswith(_ENCODED_PREFIX) else _encode_base32(text)
    if len(name) > _MAX_NAME_LENGTH:
        raise ArgumentValueError(
            f"name too long: Kubernetes allows {_MAX_NAME_LENGTH} characters, "
            "or fewer if the name has special characters that must be encoded"
        )
    return name


def _encode_base32(text: str) -> str:
    return _ENCODED_PREFIX + base64.b32hexencode(text.encode()).decode().rstrip("=").lower()
