"""Parse the user name and password in a URL such as ``postgresql://user:password@host/database``.

`matching.logins` finds credentials in all other formats.
"""

import re
from typing import Final, NamedTuple
from urllib.parse import unquote

SCHEME: Final = re.compile(r"(?P<jdbc>jdbc:(?:[a-z0-9]+:)*?)?(?P<name>[A-Za-z][A-Za-z0-9+.-]*):(?:[a-z]+:)?//")
# The login is the text before the last @ of the authority (RFC 3986, section 3.2.1; WHATWG URL, "authority state").
_ACCOUNT: Final = re.compile(r"[^/?#]*(?=@)")
# A password whose / ? # are not encoded: many programs read it all the same.
_UNENCODED: Final = re.compile(r"[^:/?#@\s\[]*:(?![0-9]{1,5}(?:[/?#]|\Z))\S*(?=@[^/?#@\s]+(?:[/?#]|\Z))")
_PROPERTY_SCHEMES: Final = ("jdbc:", "sqlserver:")  # ``;name=value`` follows the host, and a value may have an @


class Login(NamedTuple):
    """A user name and password.

    Attributes:
        user: ``None`` where the value is a password alone.
    """

    user: str | None
    password: str


def find_userinfo(text: str) -> tuple[int, int] | None:
    """The span of ``user:password`` in a URL; ``None`` if the text is not a URL, or has no login."""
    scheme = SCHEME.match(text)
    if scheme is None:
        return None
    begin = scheme.end()
    if text.lower().startswith(_PROPERTY_SCHEMES):
        match = _ACCOUNT.match(text, begin, text.find(";", begin) if ";" in text else len(text))
    else:
        match = _ACCOUNT.match(text, begin) or _UNENCODED.match(text, begin)
    return None if match is None else match.span()


def decodes_as_utf8(text: str) -> bool:
    """Whether percent-decoding keeps every byte of a URL. It replaces the ``%b7`` of ``a%b7``, which is not UTF-8."""
    try:
        unquote(text, errors="strict")
    except UnicodeDecodeError:
        return False
    return True


def parse_login(text: str) -> Login:
    """The login in a URL; any other text is a password."""
    span = find_userinfo(text)
    if span is None:
        return Login(None, text)
    user, _, password = text[slice(*span)].partition(":")
    return Login(unquote(user), decode_password(password))


def decode_password(written: str) -> str:
    """A URL's password without its percent-encoding. `encode_password` gives its exact bytes."""
    return unquote(written, errors="surrogateescape")


def encode_password(text: str) -> bytes:
    """The bytes to send for a password, or for a text that contains one."""
    return text.encode("utf-8", "surrogateescape")


def restore_password(password: str, text: str) -> str:
    """The exact password of a URL in a text, given one whose bytes were replaced where they are not UTF-8."""
    if "\N{REPLACEMENT CHARACTER}" not in password:
        return password
    candidates = (parse_login(text[scheme.start() :]).password for scheme in SCHEME.finditer(text))
    return next(
        (exact for exact in candidates if encode_password(exact).decode(errors="replace") == password), password
    )


def strip_login(text: str) -> str:
    """The text as it may be shown: a URL without its login."""
    span = find_userinfo(text)
    return text if span is None else text[: span[0]] + text[span[1] + 1 :]
