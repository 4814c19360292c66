"""Names of entries in a cluster: a service is a Secret object, and its names are the object's keys.

Objects have names as hosts have (RFC 1123), and keys are letters, digits and ``-._``.  What cannot be such a name is
written in base 32 behind ``fw-``.
"""

from __future__ import annotations

import base64
import re
from typing import Final

from ...errors import ArgumentValueError

_LONGEST: Final = 253  # characters, of both
_LABEL: Final = "[a-z0-9](?:[-a-z0-9]*[a-z0-9])?"
_OBJECT: Final = re.compile(rf"{_LABEL}(?:\.{_LABEL})*")
_KEY: Final = re.compile(r"(?!\.\.?$|\.\.)[-._a-zA-Z0-9]+")
_CODED: Final = "fw-"


def object_of(service: str) -> str:
    """The object's name; no two services have the same.

    Raises:
        ArgumentValueError: it would be too long.
    """
    return _named(service, _OBJECT)


def key_of(name: str) -> str:
    """The key in the object; no two names have the same.

    Raises:
        ArgumentValueError: it would be too long.
    """
    return _named(name, _KEY)


def read(text: str) -> str | None:
    """The service of an object, or the name of a key; ``None`` if no entry has it."""
    if not text.startswith(_CODED):
        return text
    code = text.removeprefix(_CODED).upper()
    try:
        found = base64.b32hexdecode(code + "=" * (-len(code) % 8)).decode()
    except ValueError:
        return None
    return found if found and "\0" not in found and _coded(found) == text else None


def _named(text: str, usable: re.Pattern[str]) -> str:
    name = text if usable.fullmatch(text) and not text.startswith(_CODED) else _coded(text)
    if len(name) > _LONGEST:
        raise ArgumentValueError(
            f"name too long: Kubernetes allows {_LONGEST} characters, or fewer if the name has special characters "
            f"that must be encoded"
        )
    return name


def _coded(text: str) -> str:
    return _CODED + base64.b32hexencode(text.encode()).decode().rstrip("=").lower()
