"""`GitHubApps`: a double of GitHub's REST API, as far as GitHub Apps need it to get tokens and to revoke them.

Paths, statuses and members follow GitHub's OpenAPI description (github.com/github/rest-api-description), and the texts
of errors are those that users of GitHub quote.  PyJWT checks how an app signs in.
"""

import json
import re
import socket
import ssl
import time
from datetime import UTC, datetime
from email.utils import formatdate
from functools import cache
from typing import Any
from uuid import uuid4

import jwt
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.rsa import RSAPrivateKey, generate_private_key

from ..servers.web_server import WebServer

CLIENT, APP = "Iv23liMadeUp", "12345"
_LEVELS = ["read", "write", "admin"]

Answer = tuple[int, object]


@cache
def key_of(app: int) -> RSAPrivateKey:
    """The private key of an app; the first one, 0, is that of `GitHubApps`."""
    return generate_private_key(65537, 2048)


def pem(key: RSAPrivateKey, form: str = "TraditionalOpenSSL") -> str:
    """The file that GitHub gives its users, which is PKCS#1; or another form of it."""
    plain = serialization.NoEncryption()
    return key.private_bytes(serialization.Encoding.PEM, getattr(serialization.PrivateFormat, form), plain).decode()


class GitHubApps(WebServer):
    """One app, and its installation.

    Attributes:
        path: before each path: that of a GitHub Enterprise Server.
        account: where it is installed.
        kind: of the account: ``users`` or ``orgs``.
        repositories, permissions: what it may use there.
        suspended: whether the account has suspended it.
        ahead: seconds by which the clock is ahead of this machine's.
        limits: headers of an answer with 403 to every request; ``None`` for none.
        unknown: so many of the next uses of a token come before it is known everywhere.
        faults: statuses of the next answers, which are a page of some program in between.
        valid: the tokens that have not ended.
        asked: the bodies of requests for a token.
    """

    def __init__(self, context: ssl.SSLContext | None = None) -> None:
        self.path = "/api/v3"
        self.account, self.kind = "acme", "orgs"
        self.repositories = {"shop", "site"}
        self.permissions = {"contents": "write", "metadata": "read"}
        self.suspended = False
        self.ahead = 0.0
        self.limits: dict[str, str] | None = None
        self.unknown = 0
        self.faults: list[int] = []
        self.valid: set[str] = set()
        self.asked: list[dict[str, Any]] = []
        super().__init__(self._script, context)

    def _script(self, connection: socket.socket) -> None:
        head, _, body = self.own.request.decode().partition("\r\n\r\n")
        method, target, _ = head.split(" ", 2)
        fields = {name.lower(): text for name, _, text in (line.partition(": ") for line in head.split("\r\n")[1:])}
        if self.faults:
            text = b"<html>made up</html>"
            connection.sendall(
                b"HTTP/1.1 %d Said\r\nContent-Length: %d\r\n\r\n%b" % (self.faults.pop(0), len(text), text)
            )
            return
        if self.limits is not None:
            status, said = 403, _error("API rate limit exceeded for installation ID 7.")
        elif "user-agent" not in fields or not target.startswith(self.path):
            status, said = 403, _error("Request forbidden by administrative rules.")
        else:
            token = fields.get("authorization", "").removeprefix("Bearer ")
            status, said = self._answer(method, target.removeprefix(self.path), token, json.loads(body or "{}"))
        text = b"" if status == 204 else json.dumps(said).encode()
        headers = {
            "Date": formatdate(self._now(), usegmt=True),
            "X-RateLimit-Remaining": "4999",
            "Content-Length": str(len(text)),
            **(self.limits or {}),
        }
        lines = [f"HTTP/1.1 {status} Said", *(f"{name}: {value}" for name, value in headers.items())]
        connection.sendall("\r\n".join([*lines, "", ""]).encode() + text)

    def _now(self) -> float:
        return time.time() + self.ahead

    def _answer(self, method: str, path: str, token: str, body: dict[str, Any]) -> Answer:
        if (method, path) == ("DELETE", "/installation/token"):
            if self.unknown:
                self.unknown -= 1
                return 401, _error("Bad credentials")
            if token not in self.valid:
                return 401, _error("Bad credentials")
            self.valid.discard(token)
            return 204, {}
        refusal = self._refusal(token)
        if refusal is not None:
            return refusal
        if method == "GET" and (found := re.fullmatch(r"/(users|orgs)/([^/]+)/installation", path)):
            if found.groups() != (self.kind, self.account):
                return 404, _error("Not Found")
            since = "2026-12-01T09:00:00Z" if self.suspended else None
            return 200, {"id": 7, "app_id": int(APP), "permissions": self.permissions, "suspended_at": since}
        assert (method, path) == ("POST", "/app/installations/7/access_tokens")
        return self._issue(body)

    def _issue(self, body: dict[str, Any]) -> Answer:
        self.asked.append(body)
        if self.suspended:
            return 403, _error("This installation has been suspended")
        if not {*body.get("repositories", [])} <= self.repositories:
            text = (
                "There is at least one repository that does not exist or is not accessible to the parent installation."
            )
            return 422, _error(text)
        levels = [(level, self.permissions.get(name)) for name, level in body.get("permissions", {}).items()]
        if any(has is None or _LEVELS.index(wanted) > _LEVELS.index(has) for wanted, has in levels):
            return 422, _error("The permissions requested are not granted to this installation.")
        token = f"ghs_{APP}_eyJ{uuid4().hex}.eyJ{uuid4().hex}.{uuid4().hex}"
        self.valid.add(token)
        until = datetime.fromtimestamp(self._now() + 3600, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        return 201, {"token": token, "expires_at": until, "permissions": body.get("permissions", self.permissions)}

    def _refusal(self, token: str) -> Answer | None:
        """The answer to an app that does not sign in as GitHub's documentation says; ``None`` if it does."""
        options = {"verify_exp": False, "verify_iat": False, "require": ["iat", "exp", "iss"]}
        try:
            key = jwt.Key.load(key_of(0).public_key(), "RS256")
            claims = jwt.decode(token, key, algorithms=["RS256"], options=options)
        except jwt.InvalidTokenError:
            return 401, _error("A JSON web token could not be decoded")
        now = self._now()
        if claims["iat"] > now:
            return 401, _error("'Issued at' claim ('iat') must be an Integer representing the time of the assertion")
        if claims["exp"] <= now:
            return 401, _error("'Expiration time' claim ('exp') must be a numeric value in the future")
        if claims["exp"] > now + 600:
            return 401, _error("'Expiration time' claim ('exp') is too far in the future")
        if not (claims["iss"].isdigit() or claims["iss"].startswith("Iv")):
            return 401, _error("'Issuer' claim ('iss') must be an Integer")
        return None if claims["iss"] in (CLIENT, APP) else (404, _error("Integration not found"))


def _error(message: str) -> dict[str, str]:
    return {"message": message, "documentation_url": "https://docs.github.com/rest"}
