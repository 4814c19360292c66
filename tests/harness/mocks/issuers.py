"""`Issuer`: doubles of issuers that revoke a credential that they are sent, each as it documents that."""

import json
import re
import socket
from collections.abc import Callable

from ..servers.web_server import WebServer

GITHUB = "ghp_" + "a" * 36

Answer = Callable[["Issuer", str, str], tuple[int, object]]


class Issuer(WebServer):
    """Answers as an issuer documents it.

    Attributes:
        valid: the credentials that it accepts.
        refuses: the status with which it answers everything; 0 for none.
    """

    def __init__(self, answer: Answer, *valid: str) -> None:
        self.valid = set(valid)
        self.refuses = 0
        self._answer_to = answer
        super().__init__(self._answer)

    def revoke(self, token: str) -> bool:
        """Whether it was valid."""
        known = token in self.valid
        self.valid.discard(token)
        return known

    def _answer(self, connection: socket.socket) -> None:
        head, _, body = self.own.request.decode().partition("\r\n\r\n")
        status, said = (self.refuses, {}) if self.refuses else self._answer_to(self, head, body)
        text = json.dumps(said).encode()
        connection.sendall(b"HTTP/1.1 %d Said\r\nContent-Length: %d\r\n\r\n%b" % (status, len(text), text))


def _header(head: str, name: str) -> str:
    return re.findall(rf"(?im)^{name}: (?:Bearer )?(\S+)\r?$", head)[0]


def _github(issuer: Issuer, head: str, body: str) -> tuple[int, object]:
    if head.startswith("GET /user "):
        return (200 if _header(head, "authorization") in issuer.valid else 401), {}
    assert head.startswith("POST /credentials/revoke ")
    assert "authorization" not in head.lower()  # GitHub refuses any other request with 403
    for token in json.loads(body)["credentials"]:
        issuer.revoke(token)
    return 202, {}


def _gitlab(issuer: Issuer, head: str, body: str) -> tuple[int, object]:
    assert head.startswith("DELETE /api/v4/personal_access_tokens/self ")
    return (204 if issuer.revoke(_header(head, "private-token")) else 401), {}


def _slack(issuer: Issuer, head: str, body: str) -> tuple[int, object]:
    assert head.startswith("POST /api/auth.revoke ")
    known = issuer.revoke(_header(head, "authorization"))
    return 200, {"ok": True, "revoked": True} if known else {"ok": False, "error": "invalid_auth"}


def _npm(issuer: Issuer, head: str, body: str) -> tuple[int, object]:
    token = _header(head, "authorization")
    assert head.startswith(f"DELETE /-/user/token/{token} ")
    return (200 if issuer.revoke(token) else 401), {}


def _crates(issuer: Issuer, head: str, body: str) -> tuple[int, object]:
    assert head.startswith("DELETE /api/v1/tokens/current ")
    return (204 if issuer.revoke(_header(head, "authorization")) else 403), {}


def _google(issuer: Issuer, head: str, body: str) -> tuple[int, object]:
    assert head.startswith("POST /revoke ")
    return (200, {}) if issuer.revoke(body.removeprefix("token=")) else (400, {"error": "invalid_token"})


ISSUERS: dict[str, tuple[str, Answer]] = {
    "GitHub": (GITHUB, _github),
    "GitLab": ("glpat-" + "a1B2" * 5, _gitlab),
    "Slack": ("xoxp-1234567890-1234567890-abcdefABCDEF", _slack),
    "npm": ("npm_" + "aB3d" * 9, _npm),
    "crates.io": ("cio" + "aB3d" * 8, _crates),
    "Google": ("ya29." + "aB3d" * 8, _google),
}


class GitHub(Issuer):
    """That of GitHub."""

    def __init__(self) -> None:
        super().__init__(_github)
