"""`Conjur`: a double of CyberArk's server, over its REST interface, as its own client uses it."""

import base64
import json
import re
import socket
import ssl
from typing import Any
from urllib.parse import parse_qs, unquote, urlsplit

from ..servers.web_server import WebServer

ACCOUNT, LOGIN, KEY = "made-up", "host/shop", "made-up-key"

_TOKEN = json.dumps({"protected": "made", "payload": "up", "signature": "token"}).encode()
_PATH = re.compile(r"/api/(secrets|resources)/made-up/variable(?:/([^/]+))?")
_KEPT = 20


class Conjur(WebServer):
    """
    Attributes:
        variables: the values of each that a policy declares, the oldest first.
        most: how many variables one answer may have (``api_resource_list_limit_max``).
        hidden, read_only: variables that the login may not see, or not update.
        faults: answers in place of the next ones; ``None`` does what was asked, and ends the connection.
    """

    def __init__(self, context: ssl.SSLContext | None = None) -> None:
        self.variables: dict[str, list[bytes]] = {}
        self.most = 1000
        self.hidden: set[str] = set()
        self.read_only: set[str] = set()
        self.faults: list[tuple[int, bytes] | None] = []

        def script(connection: socket.socket) -> None:
            head, _, body = self.requests[-1].partition(b"\r\n\r\n")
            method, target = head.decode().split(" ")[:2]
            fault: Any = ()
            if target.startswith("/api/authn/"):
                known = target == f"/api/authn/{ACCOUNT}/host%2Fshop/authenticate" and body == KEY.encode()
                status, text = (200, _TOKEN) if known else (401, b"")
            elif f'Authorization: Token token="{base64.b64encode(_TOKEN).decode()}"' not in head.decode():
                status, text = 401, b""
            else:
                fault = self.faults.pop(0) if self.faults else ()
                status, text = fault or self._answer(method, target, body)
            if fault is None:
                connection.shutdown(socket.SHUT_RDWR)
                return
            kind = "application/octet-stream" if "/secrets/" in target else "application/json"
            length = f"Content-Type: {kind}\r\nContent-Length: {len(text)}"
            connection.sendall(f"HTTP/1.1 {status} X\r\n{length}\r\n\r\n".encode() + text)

        super().__init__(script, context)

    def _answer(self, method: str, target: str, body: bytes) -> tuple[int, bytes]:
        url = urlsplit(target)
        query = {key: values[0] for key, values in parse_qs(url.query).items()}
        found = _PATH.fullmatch(url.path)
        if found is None:
            return refusal(404, "not_found")
        if found[2] is None:
            at, size = int(query.get("offset", 0)), int(query.get("limit", self.most))
            if size > self.most:
                return refusal(422, "unprocessable_entity")
            seen = sorted(set(self.variables) - self.hidden)
            return 200, json.dumps([self._described(each) for each in seen[at : at + size]]).encode()
        variable = unquote(found[2])
        if variable not in self.variables or variable in self.hidden:
            return refusal(404, "not_found")
        values = self.variables[variable]
        if found[1] == "resources":
            return 200, json.dumps(self._described(variable)).encode()
        if method == "POST":
            if variable in self.read_only:
                return 403, b""
            if not body.strip():  # Ruby's `blank?`
                return refusal(422, "argument_error")
            values.append(body)
            return 201, b""
        number = int(query.get("version", len(values)))
        if not max(0, len(values) - _KEPT) < number <= len(values):
            return refusal(404, "not_found")
        return 200, values[number - 1]

    def _described(self, variable: str) -> dict[str, Any]:
        last = len(self.variables[variable])
        numbers = range(max(0, last - _KEPT) + 1, last + 1)
        secrets = [{"version": number, "expires_at": None} for number in numbers]
        return {"id": f"{ACCOUNT}:variable:{variable}", "owner": f"{ACCOUNT}:policy:root", "secrets": secrets}


def refusal(status: int, code: str) -> tuple[int, bytes]:
    return status, json.dumps({"error": {"code": code, "message": "made-up-value"}}).encode()
