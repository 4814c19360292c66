"""Ask the broker that this process runs behind for its status; `addons.broker.status` is the other end."""

import json
import socket
from base64 import b64encode
from typing import Any, Final
from urllib.parse import urlsplit

from factorywager.errors import UnavailableError

STATUS_TARGET: Final = "status.broker.invalid:443"  # no server can have this name (RFC 6761, 6.4)

_TIMEOUT: Final = 40.0  # seconds; the broker may have to read a remote store


def fetch_status(address: str) -> dict[str, Any]:
    """Ask a running broker for its status.

    Args:
        address: the broker's URL, with its password.

    Raises:
        UnavailableError: the broker does not respond.
    """
    try:
        url = urlsplit(address)
        basic = b64encode(f"{url.username}:{url.password}".encode()).decode()
        head = (
            f"CONNECT {STATUS_TARGET} HTTP/1.1\r\nHost: {STATUS_TARGET}\r\nProxy-Authorization: Basic {basic}\r\n\r\n"
        )

        with socket.create_connection((url.hostname, url.port or 0), _TIMEOUT) as connection:
            connection.sendall(head.encode())
            with connection.makefile("rb") as response:
                if not response.readline().startswith(b"HTTP/1.1 200 "):
                    raise ConnectionRefusedError
                return dict(json.loads(response.read()))
    except OSError, ValueError:
        raise UnavailableError(
            "the broker that this agent was started with does not respond",
            hint="ask the user to restart the agent with `fw agent run`",
        ) from None
