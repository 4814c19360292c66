"""URLs, hosts, ports, mail addresses and paths."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

from ...model.fields import InvalidError
from .kind import Kind, Option

_LABEL: Final = re.compile(r"(?!-)[A-Za-z0-9-]{1,63}(?<!-)")  # RFC 1123, section 2.1
_HOST_MOST: Final = 253  # characters (RFC 1035, section 2.3.4, as text)

# What HTML demands of <input type=email> (WHATWG HTML, "valid email address").
_EMAIL: Final = re.compile(
    r"[A-Za-z0-9.!#$%&'*+/=?^_`{|}~-]{1,64}@([A-Za-z0-9](?:[A-Za-z0-9-]{0,61}[A-Za-z0-9])?)"
    r"(?:\.[A-Za-z0-9](?:[A-Za-z0-9-]{0,61}[A-Za-z0-9])?)*"
)

_PARTS: Final = ("user", "password", "host", "port", "path", "query")


def _url(text: str, options: Mapping[str, Any]) -> str:
    from urllib.parse import urlsplit

    if not re.fullmatch(r"[\x21-\x7e]+", text):
        raise InvalidError("must be a URL without spaces, control characters or non-ASCII characters")
    try:
        split = urlsplit(text)
        parts = {
            "user": split.username,
            "password": split.password,
            "host": split.hostname,
            "port": None if split.port is None else str(split.port),
            "path": split.path.strip("/"),
            "query": split.query,
        }
    except ValueError:
        raise InvalidError("must be a valid URL") from None
    if not split.scheme or "://" not in text:
        raise InvalidError("must be a URL that starts with a scheme, such as https://")
    schemes = options.get("schemes", ())
    if schemes and split.scheme not in schemes:
        raise InvalidError(f"must be a URL with the scheme {' or '.join(schemes)}")
    for part in options.get("require", ()):
        if not parts[part]:
            raise InvalidError(f"must be a URL with a {part}")
    if options.get("forbid_password") and parts["password"] is not None:
        raise InvalidError("must be a URL without a password")
    return text


def _host(text: str, options: Mapping[str, Any]) -> str:
    import ipaddress

    try:
        ipaddress.ip_address(text.removeprefix("[").removesuffix("]") if text.startswith("[") else text)
    except ValueError:
        labels = text.removesuffix(".").split(".")
        if len(text) > _HOST_MOST or not all(_LABEL.fullmatch(label) for label in labels) or labels[-1].isdecimal():
            raise InvalidError("must be a hostname or an IP address") from None
    return text


def _port(text: str, options: Mapping[str, Any]) -> int:
    if not re.fullmatch("[0-9]{1,5}", text) or not 1 <= int(text) <= 65_535:
        raise InvalidError("must be a port number from 1 to 65535")
    return int(text)


def _email(text: str, options: Mapping[str, Any]) -> str:
    if not _EMAIL.fullmatch(text):
        raise InvalidError("must be an email address")
    return text


def _path(text: str, options: Mapping[str, Any]) -> str:
    from pathlib import PurePath

    if not text or "\0" in text or "\n" in text:
        raise InvalidError("must be a file path")
    if options.get("absolute") and not PurePath(text).is_absolute():
        raise InvalidError("must be an absolute path")
    return text


KINDS: Final = (
    Kind(
        "url",
        "a URL that starts with SCHEME://",
        _url,
        {
            "schemes": Option("texts", "allowed schemes"),
            "require": Option("texts", "parts that the URL must include", _PARTS),
            "forbid_password": Option("boolean", "whether to reject URLs that contain a password"),
        },
    ),
    Kind("host", "a hostname or an IP address", _host),
    Kind("port", "a port number from 1 to 65535", _port),
    Kind("email", "an email address", _email),
    Kind("path", "a file path", _path, {"absolute": Option("boolean", "whether to reject relative paths")}),
)
