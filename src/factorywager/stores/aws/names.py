"""Map entries to secret names in AWS Secrets Manager: ``SERVICE/NAME``.

Names may contain ASCII letters, digits and ``/_+=.@-`` (API reference, CreateSecret). Every other UTF-8 byte, and a
slash in an entry's name, is escaped as ``=XX``. A ``=`` is escaped only before two such digits, so secrets created by
other tools keep their names. AWS's own services also use ``!``, as in ``rds!db-…``.
"""

import re
from typing import Final

from factorywager.model import Ref

ROOT_SERVICE: Final = "/"
"""The service of secrets whose name has no slash."""

MAX_NAME_LENGTH: Final = 512
"""Characters of a secret's name."""

_ESCAPED_BANG: Final = "=21"  # how `!` is written
_ESCAPE: Final = re.compile("=([0-9A-F]{2})")
_UNSAFE_IN_SERVICE: Final = re.compile(r"[^A-Za-z0-9/_+=.@-]|=(?=[0-9A-F]{2})")
_UNSAFE_IN_NAME: Final = re.compile(r"[^A-Za-z0-9_+=.@-]|=(?=[0-9A-F]{2})")


def encode_folder(service: str) -> str:
    """Return the name prefix of a service's secrets, which nested services share."""
    return "" if service == ROOT_SERVICE else f"{_UNSAFE_IN_SERVICE.sub(_escape, service)}/"


def encode_secret_name(ref: Ref) -> str:
    """The secret's name; no two entries have the same."""
    return encode_folder(ref.service) + _UNSAFE_IN_NAME.sub(_escape, ref.name)


def list_name_spellings(ref: Ref) -> tuple[str, ...]:
    """Return the names that the secret may have: with a literal ``!`` if AWS created it, and fully escaped."""
    encoded = encode_secret_name(ref)
    return (encoded.replace(_ESCAPED_BANG, "!"), encoded) if "!" in ref.service + ref.name else (encoded,)


def list_prefix_spellings(service: str) -> tuple[str, ...]:
    """The result of `encode_folder`, in each spelling."""
    encoded = encode_folder(service)
    return (encoded.replace(_ESCAPED_BANG, "!"), encoded) if "!" in service else (encoded,)


def decode_ref(secret: str) -> Ref | None:
    """Return the `Ref` for a secret's name, or ``None`` if `list_name_spellings` never produces that name."""
    folder, slash, name = secret.rpartition("/")
    try:
        ref = Ref(_unescape(folder) if slash else ROOT_SERVICE, _unescape(name))
    except UnicodeDecodeError:
        return None
    return ref if Ref.possible(*ref) and secret in list_name_spellings(ref) else None


def _escape(match: re.Match[str]) -> str:
    return "".join(f"={byte:02X}" for byte in match[0].encode())


def _unescape(text: str) -> str:
    return _ESCAPE.sub(lambda match: chr(int(match[1], 16)), text).encode("latin-1").decode()
