"""Map entries to Doppler secret names, which allow only uppercase letters, digits and ``_``.

Doppler users name secrets like environment variables; these appear in the service ``/`` under their own names. Entries
of other services are stored as ``SERVICE___NAME``, with the service in uppercase. Other bytes are escaped in
hexadecimal, between ``__`` and ``X``.
"""

import re
from typing import Final

from factorywager.model import Ref

ROOT_SERVICE: Final = "/"
"""The service of secrets that have no other one."""

# Doppler adds these to each config.
_MANAGED: Final = frozenset({"DOPPLER_PROJECT", "DOPPLER_CONFIG", "DOPPLER_ENVIRONMENT"})
_NATIVE_NAME: Final = re.compile("[A-Z_][A-Z0-9_]*")
_SEPARATOR: Final = "___"
_UNSAFE: Final = re.compile("(?:[^A-Z0-9_]|^[0-9_]|_(?![A-Z0-9]))+")
_ESCAPE: Final = re.compile("__((?:[0-9A-F]{2})+)X")

_LOWERCASE: Final = "abcdefghijklmnopqrstuvwxyz"
# Unlike `str.swapcase`, this translation can be undone.
_SWAP_CASE: Final = str.maketrans(_LOWERCASE + _LOWERCASE.upper(), _LOWERCASE.upper() + _LOWERCASE)


def encode_secret_name(ref: Ref) -> str:
    """The secret's name; no two entries have the same."""
    if ref.service != ROOT_SERVICE:
        return _escape(ref.service.translate(_SWAP_CASE)) + _SEPARATOR + _escape(ref.name)
    return ref.name if _is_native_name(ref.name) else _SEPARATOR + _escape(ref.name)


def decode_ref(secret: str) -> Ref | None:
    """Return the `Ref` for a secret's name; ``None`` for Doppler's own, or if no `Ref` encodes to that name."""
    if _is_native_name(secret):
        return Ref(ROOT_SERVICE, secret)
    service, _, name = secret.partition(_SEPARATOR)
    try:
        ref = Ref(_unescape(service).translate(_SWAP_CASE) or ROOT_SERVICE, _unescape(name))
    except UnicodeDecodeError:
        return None
    return ref if Ref.possible(*ref) and encode_secret_name(ref) == secret else None


def _is_native_name(name: str) -> bool:
    return _NATIVE_NAME.fullmatch(name) is not None and _SEPARATOR not in name and name not in _MANAGED


def _escape(text: str) -> str:
    return _UNSAFE.sub(lambda match: f"__{match[0].encode().hex().upper()}X", text)


def _unescape(text: str) -> str:
    return _ESCAPE.sub(lambda match: bytes.fromhex(match[1]).decode(), text)
