"""Read and replace the first line of a secret in `pass` format: the password, then fields and notes."""

import re
from typing import Final

from factorywager.errors import CorruptError
from factorywager.formats.password_managers.totp import find_seed_line
from factorywager.model import Secret

_BREAK: Final = re.compile(rb"\r?\n")
_LOGIN_FIELD: Final = re.compile(r"(?im)^(?:login|user|user ?name|e-?mail|url|website|pin|notes?|comments?):[ \t]")
# The first line of YAML, JSON, INI, PEM or a dotenv file.
_DOCUMENT: Final = re.compile(r"---|#[ !]|[\w.-]+:(?:\s|\Z)|[A-Z][A-Z0-9_]*=[^=]|[{\[]\s*\Z|\[.*\]\Z")


def has_several_lines(value: Secret) -> bool:
    """Whether anything but white space follows the first line."""
    return bool(_split_bytes(value)[1].strip())


def is_pass_entry(value: Secret) -> bool:
    """Whether this is clearly a password followed by a one-time code's seed or by fields such as ``login:``."""
    try:
        first, _, rest = value.reveal().partition("\n")
    except CorruptError:
        return False
    if not first.strip() or find_seed_line(first):
        return False
    # Copying all of such a secret would expose its seed and fields, and replacing all of it would destroy them.
    return bool(find_seed_line(rest) or (_LOGIN_FIELD.search(rest) and not _DOCUMENT.match(first.rstrip())))


def take_first_line(value: Secret) -> Secret:
    """The first line, without its newline."""
    return Secret(_split_bytes(value)[0])


def replace_first_line(value: Secret, line: Secret) -> Secret:
    """The same value with another first line."""
    with line.bytes as view:
        return Secret(bytes(view) + _split_bytes(value)[1])


def _split_bytes(value: Secret) -> tuple[bytes, bytes]:
    """The first line, and the rest from its newline on."""
    with value.bytes as view:
        newline = _BREAK.search(view)
        end = len(view) if newline is None else newline.start()
        return bytes(view[:end]), bytes(view[end:])
