"""Validate and normalize the URL of a server that will receive secrets."""

import posixpath
import re
from ipaddress import IPv6Address
from typing import Final
from urllib.parse import quote, urlsplit

from factorywager.errors import ArgumentValueError

_HOST: Final = re.compile(r"(?:[A-Za-z0-9](?:[A-Za-z0-9._-]{0,252})|\[[0-9A-Fa-f:.]{2,45}\])(?::[0-9]{0,5})?")
_THIS_MACHINE: Final = re.compile(r"localhost|127(?:\.(?:1?[0-9]{1,2}|2[0-4][0-9]|25[0-5])){3}|0\.0\.0\.0|::1")
_INVALID_PATH_CHARS: Final = re.compile(r"[?#\x00-\x1f\x7f\ud800-\udfff]|%(?![0-9A-Fa-f]{2})")


def parse_base_url(url: str, what: str, hint: str) -> str:
    """The `parse_origin` of a URL and its path prefix, without a trailing slash.  The port defaults to that of the
    scheme.

    Raises:
        ArgumentValueError: as for `parse_origin`, or the URL has a query or a fragment.
    """
    scheme, _, rest = url.strip().partition("://")
    host, _, path = rest.partition("/")
    if _INVALID_PATH_CHARS.search(path):
        raise ArgumentValueError(f"{what} is invalid", hint=hint)
    prefix = quote(posixpath.normpath(f"/{path.lstrip('/')}"), safe="/%:@!$&'()*+,;=")
    return parse_origin(f"{scheme}://{host}", 80 if scheme.lower() == "http" else 443, what, hint) + prefix.rstrip("/")


def parse_origin(url: str, port: int, what: str, hint: str) -> str:
    """Scheme, host and port of a server's URL, always written in the same way.

    Args:
        port: the server's, if the URL has none.
        what: as errors name it: ``the address of the OpenBao server``.
        hint: how to write it.

    Raises:
        ArgumentValueError: it is not such a URL, or one without TLS to another machine.
    """
    scheme, slashes, rest = url.strip().rstrip("/").partition("://")
    scheme = scheme.lower()
    if scheme not in ("http", "https") or not slashes or not _HOST.fullmatch(rest):
        raise ArgumentValueError(f"{what} is invalid", hint=hint)

    try:
        parts = urlsplit(f"{scheme}://{rest}")
        if rest.startswith("["):
            IPv6Address(parts.hostname)  # `urlsplit` also accepts the "IPvFuture" of RFC 3986
    except ValueError:  # brackets around something other than an IPv6 address
        raise ArgumentValueError(f"{what} is invalid", hint=hint) from None

    host = parts.hostname or ""
    if scheme == "http" and not _THIS_MACHINE.fullmatch(host):
        raise ArgumentValueError(
            f"{what} does not use TLS, so secrets sent to {host} could be read on the network",
            hint="use https://; plain http:// is only allowed for localhost",
        )

    try:
        actual_port = parts.port or port
    except ValueError:
        raise ArgumentValueError(f"{what} has an invalid port", hint="use a port number up to 65535") from None
    return f"{scheme}://{f'[{host}]' if ':' in host else host}:{actual_port}"
