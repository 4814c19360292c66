"""`GuardedServer`: wants a credential for every page, takes any, and keeps what came."""

import re
import socket
import ssl
from collections.abc import Callable

from .web_server import WebServer

# "Og==": an empty user with an empty password, which skopeo sends if it has none
_SAID = re.compile(rb"^authorization: (?!Basic Og==)(.*?)\r?$", re.I | re.M)


class GuardedServer(WebServer):
    """
    Args:
        page: makes the answer to a request that has a credential.
        challenge: the header of the answer to one that has none.
    """

    def __init__(
        self,
        page: Callable[[bytes], bytes],
        context: ssl.SSLContext | None = None,
        *,
        challenge: str = 'WWW-Authenticate: Basic realm="made up"',
        kind: str = "application/json",
    ) -> None:
        def script(connection: socket.socket) -> None:
            request = self.requests[-1]
            open_to_all = _SAID.search(request) is None and not request.startswith(b"POST")
            body = b"{}" if open_to_all else page(request)
            status = "401 Unauthorized" if open_to_all else "200 OK"
            head = f"HTTP/1.1 {status}\r\n{challenge}\r\nContent-Type: {kind}\r\nContent-Length: {len(body)}\r\n\r\n"
            connection.sendall(head.encode() + (b"" if request.startswith(b"HEAD") else body))

        super().__init__(script, context)

    @property
    def said(self) -> list[str]:
        """The header Authorization of each request that has one."""
        return [found[1].decode(errors="replace") for each in self.requests if (found := _SAID.search(each))]
