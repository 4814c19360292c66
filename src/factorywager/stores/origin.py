"""`origin`: scheme, host and port of a server that may be sent secrets."""

from __future__ import annotations

import re
from typing import Final
from urllib.parse import urlsplit

from ..errors import ArgumentValueError

_HOST: Final = re.compile(r"(?:[A-Za-z0-9](?:[A-Za-z0-9.-]{0,252})|\[[0-9A-Fa-f:.]{2,45}\])(?::[0-9]{1,5})?")
_THIS_MACHINE: Final = re.compile(r"localhost|127(?:\.[0-9]{1,3}){3}|::1")


def origin(url: str, port: int, what: str, hint: str) -> str:
    """Scheme, host and port of a server's URL, always written in the same way.

    Args:
        port: the server's, if the URL has none.
        what: as errors name it: ``the address of the OpenBao server``.
        hint: how to write it.

    Raises:
        ArgumentValueError: it is not such a URL, or one without TLS to another machine.

    .. versionadded:: 1.4
    """
    scheme, slashes, rest = url.strip().rstrip("/").partition("://")
    if scheme not in ("http", "https") or not slashes or not _HOST.fullmatch(rest):
        raise ArgumentValueError(f"{what} is invalid", hint=hint)
    parts = urlsplit(f"{scheme}://{rest}")
    host = parts.hostname or ""
    if scheme == "http" and not _THIS_MACHINE.fullmatch(host):
        raise ArgumentValueError(
            f"{what} does not use TLS, so secrets sent to {host} could be read on the network",
            hint="use https://; plain http:// is only allowed for localhost",
        )
    try:
        given = parts.port or port
    except ValueError:
        raise ArgumentValueError(f"{what} has an invalid port", hint="use a port number up to 65535") from None
    return f"{scheme}://{f'[{host}]' if ':' in host else host}:{given}"
