"""URLs, hosts, ports, mail addresses and paths."""

import re
from collections.abc import Mapping
from typing import Any, Final
lazy import ipaddress
lazy from pathlib import PurePath
lazy from urllib.parse import urlsplit

from factorywager.model.fields import InvalidValueError

from .kind import KindOption, ValueKind

_LABEL: Final = re.compile(r"(?!-)[A-Za-z0-9-]{1,63}(?<!-)")  # RFC 1123, section 2.1
_MAX_HOST_LENGTH: Final = 253  # characters (RFC 1035, section 2.3.4, as text)

# What HTML demands of <input type=email> (WHATWG HTML, "valid email address").
_EMAIL: Final = re.compile(
    r"[A-Za-z0-9.!#$%&'*+/=?^_`{|}~-]{1,64}@([A-Za-z0-9](?:[A-Za-z0-9-]{0,61}[A-Za-z0-9])?)"
    r"(?:\.[A-Za-z0-9](?:[A-Za-z0-9-]{0,61}[A-Za-z0-9])?)*"
)

_PARTS: Final = ("user", "password", "host", "port", "path", "query")


def _parse_url(text: str, options: Mapping[str, Any]) -> str:
    if not re.fullmatch(r"[\x21-\x7e]+", text):
        raise InvalidValueError("must be a URL without spaces, control characters or non-ASCII characters")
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
        raise InvalidValueError("must be a valid URL") from None
    if not split.scheme or "://" not in text:
        raise InvalidValueError("must be a URL that starts with a scheme, such as https://")
    schemes = options.get("schemes", ())
    if schemes and split.scheme not in schemes:
        raise InvalidValueError(f"must be a URL with the scheme {' or '.join(schemes)}")
    for part in options.get("require", ()):
        if not parts[part]:
            raise InvalidValueError(f"must be a URL with a {part}")
    if options.get("forbid_password") and parts["password"] is not None:
        raise InvalidValueError("must be a URL without a password")
    return text


def _parse_host(text: str, options: Mapping[str, Any]) -> str:
    try:
        ipaddress.ip_address(text.removeprefix("[").removesuffix("]") if text.startswith("[") else text)
    except ValueError:
        labels = text.removesuffix(".").split(".")
        if (
            len(text) > _MAX_HOST_LENGTH
            or not all(_LABEL.fullmatch(label) for label in labels)
            or labels[-1].isdecimal()
        ):
            raise InvalidValueError("must be a hostname or an IP address") from None
    return text


def _parse_port(text: str, options: Mapping[str, Any]) -> int:
    if not re.fullmatch("[0-9]{1,5}", text) or not 1 <= int(text) <= 65_535:
        raise InvalidValueError("must be a port number from 1 to 65535")
    return int(text)


def _parse_email(text: str, options: Mapping[str, Any]) -> str:
    if not _EMAIL.fullmatch(text):
        raise InvalidValueError("must be an email address")
    return text


def _parse_path(text: str, options: Mapping[str, Any]) -> str:
    if not text or "\0" in text or "\n" in text:
        raise InvalidValueError("must be a file path")
    is_absolute = text.startswith("/") or PurePath(text).is_absolute()  # on Windows, it may be for a container
    if options.get("absolute") and not is_absolute:
        raise InvalidValueError("must be an absolute path")
    return text


KINDS: Final = (
    ValueKind(
        "url",
        "a URL that starts with SCHEME://",
        _parse_url,
        {
            "schemes": KindOption("texts", "allowed schemes"),
            "require": KindOption("texts", "parts that the URL must include", _PARTS),
            "forbid_password": KindOption("boolean", "whether to reject URLs that contain a password"),
        },
    ),
    ValueKind("host", "a hostname or an IP address", _parse_host),
    ValueKind("port", "a port number from 1 to 65535", _parse_port),
    ValueKind("email", "an email address", _parse_email),
    ValueKind(
        "path", "a file path", _parse_path, {"absolute": KindOption("boolean", "whether to reject relative paths")}
    ),
)
