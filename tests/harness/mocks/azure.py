"""`Entra`: a double of Azure's login, for a service principal; `KeyVault`: the same with a vault."""

import json
import os
import re
import socket
import time
from typing import Any
from urllib.parse import parse_qs, urlsplit

from ..servers.web_server import WebServer

TOKEN = "made-up-token"
TENANT, CLIENT, PASSWORD = "tenant", "client", "made-up-password"

_SECRET = re.compile(r"/(secrets|deletedsecrets)/([0-9a-zA-Z-]{1,127})(/recover|/versions|/[0-9a-f]{32})?")
_PAGE = 25


class Entra(WebServer):
    """The login, which issues tokens for one resource (Microsoft Entra ID, OAuth 2.0 v2).

    Attributes:
        resource: what tokens have to be for.
        tokens: the next ones; after them, each is `TOKEN`.
        lifetimes: the seconds for which the next tokens are valid.
        logins: answers in place of the next ones to a login.
    """

    def __init__(self) -> None:
        self.resource = "https://vault.azure.net"
        self.tokens: list[str] = []
        self.lifetimes: list[int] = []
        self.logins: list[tuple[int, dict[str, Any]]] = []

        def script(connection: socket.socket) -> None:
            head, _, body = self.own.request.partition(b"\r\n\r\n")
            method, target = head.decode().split(" ")[:2]
            if target == f"/{TENANT}/oauth2/v2.0/token":
                answer = self.logins.pop(0) if self.logins else self._login(parse_qs(body.decode()))
            else:
                answer = self._served(method, target, head.decode(), body)
            if answer is None:
                connection.shutdown(socket.SHUT_RDWR)
                return
            status, document = answer
            text = json.dumps(document).encode()
            asks = f'Bearer authorization="{self.url}/{TENANT}", resource="{self.resource}"'
            header = f"WWW-Authenticate: {asks}\r\n" if status == 401 else ""
            connection.sendall(f"HTTP/1.1 {status} X\r\n{header}Content-Length: {len(text)}\r\n\r\n".encode() + text)

        super().__init__(script)

    def _login(self, given: dict[str, list[str]]) -> tuple[int, dict[str, Any]]:
        if (given["client_id"], given["client_secret"]) != ([CLIENT], [PASSWORD]):
            return refused_login(401, "invalid_client", 7000215)
        if given["scope"] != [f"{self.resource}/.default"]:
            return refused_login(400, "invalid_resource", 500011)
        token = self.tokens.pop(0) if self.tokens else TOKEN
        seconds = self.lifetimes.pop(0) if self.lifetimes else 3599
        return 200, {"token_type": "Bearer", "expires_in": seconds, "access_token": token}

    def _served(self, method: str, target: str, head: str, body: bytes) -> tuple[int, dict[str, Any]] | None:
        """The answer to any other request; ``None`` ends the connection."""
        return refusal(404, "NotFound")


class KeyVault(Entra):
    """
    Attributes:
        live, deleted: each secret's description with its value, by name in small letters.
        versions: all descriptions of each, the oldest first.
        faults: answers in place of the next ones; ``None`` does what was asked, and ends the connection.
        deleting: for how many more requests a deletion is under way, so that it can be neither recovered nor purged.
        resource: another one than the public cloud's is named when a request is refused.
    """

    def __init__(self) -> None:
        self.live: dict[str, dict[str, Any]] = {}
        self.deleted: dict[str, dict[str, Any]] = {}
        self.deleting = 0
        self.versions: dict[str, list[dict[str, Any]]] = {}
        self.faults: list[tuple[int, dict[str, Any]] | None] = []
        super().__init__()

    def _served(self, method: str, target: str, head: str, body: bytes) -> tuple[int, dict[str, Any]] | None:
        if f"bearer {TOKEN}" not in head.lower():
            return refusal(401, "Unauthorized")
        fault = self.faults.pop(0) if self.faults else ()
        url = urlsplit(target)
        answer = fault or self._answer(method, url.path, parse_qs(url.query), json.loads(body or b"{}"))
        return None if fault is None else answer

    def _answer(self, method: str, path: str, query: dict[str, list[str]], body: Any) -> tuple[int, dict[str, Any]]:
        if path == "/secrets":
            names = sorted(self.live)
            at = int(query.get("$skiptoken", ["0"])[0])
            more = f"{self.url}/secrets?api-version=7.4&$skiptoken={at + _PAGE}" if at + _PAGE < len(names) else None
            page = [{key: text for key, text in self.live[name].items() if key != "value"} for name in names]
            return 200, {"value": page[at : at + _PAGE], "nextLink": more}
        found = _SECRET.fullmatch(path)
        if found is None:
            return refusal(400, "BadParameter")
        room, name, rest = found[1], found[2].lower(), found[3]
        if room == "deletedsecrets":
            if self.deleting:
                self.deleting -= 1
                return refusal(409, "Conflict", "ObjectIsBeingDeleted")
            if name not in self.deleted:
                return refusal(404, "SecretNotFound")
            if method == "DELETE":
                del self.deleted[name], self.versions[name]
            elif rest:
                self.live[name] = self.deleted.pop(name)
            return 200, {}
        if method == "PUT":
            if name in self.deleted:
                return refusal(409, "Conflict")
            if len(body["value"]) > 25_600:
                return refusal(400, "BadParameter")
            own = {"id": f"{self.url}/secrets/{found[2]}/{os.urandom(16).hex()}"}
            dates = {"enabled": True, "created": int(time.time())} | body.get("attributes", {})
            self.live[name] = {**own, **body, "attributes": dates}  # of the last version, nothing stays
            self.versions.setdefault(name, []).append(self.live[name])
            return 200, self.live[name]
        if name not in self.live:
            return refusal(404, "SecretNotFound")
        if method == "DELETE":
            self.deleted[name] = self.live.pop(name)
            return 200, {}
        if rest is None:
            enabled = self.live[name].get("attributes", {}).get("enabled", True)
            return (200, self.live[name]) if enabled else refusal(403, "Forbidden", "SecretDisabled")
        if rest == "/versions":
            own = sorted(self.versions[name], key=lambda each: each["id"])
            return 200, {"value": [{key: text for key, text in each.items() if key != "value"} for each in own]}
        one = next((each for each in self.versions[name] if each["id"].endswith(rest)), None)
        return refusal(404, "SecretNotFound") if one is None else (200, one)


def refusal(status: int, kind: str, inner: str | None = None) -> tuple[int, dict[str, Any]]:
    error: dict[str, Any] = {"code": kind, "message": "made-up-value"}
    return status, {"error": error | ({"innererror": {"code": inner}} if inner else {})}


def refused_login(status: int, error: str, code: int) -> tuple[int, dict[str, Any]]:
    """
    Args:
        error: OAuth's name for it.
        code: Azure's.
    """
    return status, {"error": error, "error_codes": [code], "error_description": f"AADSTS{code}: made-up-value"}
