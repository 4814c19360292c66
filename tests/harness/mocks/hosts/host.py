"""`MockHost`: what the mocks of all hosts have in common."""

import itertools
import json
import re
import socket
from collections.abc import Callable
from typing import Any, ClassVar
from urllib.parse import parse_qs, urlsplit

from ...isolated import Isolated, send_response

TOKEN = "exampleLogin4Kq8Zr"  # vercel rejects a token with a hyphen
Response = tuple[int, object] | tuple[int, object, str]  # the status, the document, and more header lines


class MockHost:
    """One project on a host, served inside an isolated machine.

    Attributes:
        values: the secrets that the host has.
        stamps: when each was last written, in seconds since 1970. No two writes have the same time.
        written: the names that the CLI set or deleted, in order.
        denied: a request that would write one of these names fails with 403.
        dropped: a write of one of these names reports success and changes nothing.
        after_write: is called when a request's writes are stored, while the CLI still waits for the response.
    """

    domain: ClassVar[str]
    token_header: ClassVar[str] = r"authorization: \w+"

    def __init__(self, machine: Isolated) -> None:
        self.values: dict[str, str] = {}
        self.stamps: dict[str, int] = {}
        self.written: list[str] = []
        self.denied: set[str] = set()
        self.dropped: set[str] = set()
        self.after_write: Callable[[], object] = lambda: None
        self._clock = itertools.count(1_780_000_000)
        self.server = machine.serve(self.domain, self._answer_request)

    def set_value(self, name: str, value: str) -> None:
        """Set a secret, as someone does in the host's dashboard."""
        self.values[name], self.stamps[name] = value, next(self._clock)

    def _route_request(self, request: str, query: dict[str, list[str]], body: Any) -> Response | None:
        """Answer "METHOD /path", or return None if the host has no such thing."""
        raise NotImplementedError

    def _format_error(self, status: int, message: str) -> object:
        raise NotImplementedError

    def _apply_changes(self, changes: dict[str, str | None]) -> None:
        """Set each secret, or delete it for None."""
        if self.denied & changes.keys():
            raise PermissionError
        for name, value in changes.items():
            self.written.append(name)
            if name in self.dropped:
                continue
            if value is None:
                self.values.pop(name, None)
            else:
                self.set_value(name, value)
        self.after_write()

    def _answer_request(self, connection: socket.socket) -> None:
        head, _, body = self.server.own.request.partition(b"\r\n\r\n")
        method, target, _ = head.decode().split(maxsplit=2)
        url = urlsplit(target)
        response, failure = None, (404, "Not Found")
        if re.search(rf"^{self.token_header} {TOKEN}\r?$", head.decode(), re.I | re.M):
            try:
                response = self._route_request(f"{method} {url.path}", parse_qs(url.query), json.loads(body or "null"))
            except PermissionError:
                failure = (403, "This token is read-only")
        else:
            failure = (401, "Bad credentials")
        status, document, *headers = response or (failure[0], self._format_error(*failure))
        content = b"" if status == 204 else json.dumps(document).encode()
        send_response(connection, content, status, headers="".join(headers))
