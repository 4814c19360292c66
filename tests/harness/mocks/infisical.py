"""`InfisicalApi`: a double of Infisical's REST interface, for one folder, as its own library for Python uses it."""

import json
import re
import socket
import threading
from typing import Any
from urllib.parse import parse_qs, urlsplit

from ..servers.web_server import WebServer

TOKEN = "made-up-token"
CLIENT, PASSWORD = "made-up-client", "made-up-password"
PROJECT = "made-up-project"

_REFERENCE = re.compile(r"\$\{([a-zA-Z0-9_-]+(?: +[a-zA-Z0-9_-]+)*)\}")  # of `secret-reference-fns.ts`, within a folder
_TRIMMED = "\t\n\v\f\r \xa0\u2028\u2029\ufeff"  # by JavaScript's `trim`, of what the tests have


class InfisicalApi(WebServer):
    """
    Attributes:
        secrets: as they were written.
        hidden: names of those whose values this identity may not see.
        rotated: names of those whose values the service changes itself, and nobody else.
        personal: values that a person has in place of the shared ones.
        versions: those of the interface that it has.
        approves: whether changes wait for somebody's approval.
        faults: answers in place of the next ones; ``None`` does what was asked, and ends the connection.
    """

    def __init__(self) -> None:
        self.secrets: dict[str, str] = {}
        self._made = 0
        self._versions: dict[str, list[int]] = {}  # the number of each secret that was made, and of its last version
        self.hidden: set[str] = set()
        self.rotated: set[str] = set()
        self.personal: dict[str, str] = {}
        self.versions = {3, 4}
        self.approves = False
        self.faults: list[tuple[int, dict[str, Any]] | None] = []
        lock = threading.Lock()

        def script(connection: socket.socket) -> None:
            head, _, body = self.own.request.partition(b"\r\n\r\n")
            method, target = head.decode().split(" ")[:2]
            given = json.loads(body or b"{}")
            fault: Any = ()
            if target == "/api/v1/auth/universal-auth/login":
                known = given == {"clientId": CLIENT, "clientSecret": PASSWORD}
                token = {"accessToken": TOKEN, "expiresIn": 7200, "accessTokenMaxTTL": 7200, "tokenType": "Bearer"}
                status, document = (200, token) if known else refusal(401)
            elif f"\r\nauthorization: bearer {TOKEN}\r\n" not in head.decode().lower() + "\r\n":
                status, document = refusal(401)
            else:
                with lock:
                    fault = self.faults.pop(0) if self.faults else ()
                    status, document = fault or self._answer(method, target, given)
            if fault is None:
                connection.shutdown(socket.SHUT_RDWR)
                return
            text = json.dumps(document).encode()
            connection.sendall(f"HTTP/1.1 {status} X\r\nContent-Length: {len(text)}\r\n\r\n".encode() + text)

        super().__init__(script)

    def _answer(self, method: str, target: str, body: dict[str, Any]) -> tuple[int, dict[str, Any]]:
        url = urlsplit(target)
        version = int(url.path[len("/api/v")])
        if version not in self.versions:  # as Fastify says it
            return 404, {"message": f"Route {method}:{target} not found", "error": "Not Found", "statusCode": 404}
        asked = {key: values[0] for key, values in parse_qs(url.query).items()} | body
        path = url.path
        if version == 4:  # its `secret-router.ts` has other names for the same
            assert not asked.keys() & {"workspaceId", "include_imports"}
            asked["workspaceId"] = asked.pop("projectId")
            rest = path.removeprefix("/api/v4/secrets")
            path = "/api/v3/secrets" + ("/batch/raw" if rest == "/batch" else f"/raw{rest}")
        if (asked["workspaceId"], asked["environment"], asked["secretPath"]) != (PROJECT, "dev", "/"):
            return refusal(404)
        if method != "GET" and self.approves:
            return 200, {"approval": {"id": "made-up"}}
        looks = method == "GET" and asked.get("viewSecretValue") != "false"
        if path == "/api/v3/secrets/raw":
            if looks and self.hidden:  # `getSecrets` refuses all for one
                return refusal(403)
            personal = self.personal if version == 3 else ()
            own = [
                self._described(name, asked) | {"type": "personal", "secretValue": self.personal[name]}
                for name in personal
            ]
            return 200, {"secrets": [*(self._described(name, asked) for name in self.secrets), *own], "imports": []}
        if path == "/api/v3/secrets/batch/raw":
            return self._change(method, asked)
        name = path.removeprefix("/api/v3/secrets/raw/")
        if (name in self.secrets) is (method == "POST"):
            return refusal(400 if method == "POST" else 404)
        if looks and name in self.hidden:
            return refusal(403)
        found = self._described(name, asked) if method in ("GET", "DELETE") else {}
        if method == "DELETE":
            self._delete(name)
        elif method != "GET":
            self._write(name, asked["secretValue"])
        return 200, {"secret": found or self._described(name, asked)}

    def _change(self, method: str, asked: dict[str, Any]) -> tuple[int, dict[str, Any]]:
        names = [each["secretKey"] for each in asked["secrets"]]
        if any(":" in name or "/" in name for name in names):
            return refusal(422)
        if asked.get("mode") != "upsert" and not self.secrets.keys() >= set(names):
            return refusal(404)
        for each in asked["secrets"]:
            if method == "DELETE":
                self._delete(each["secretKey"])
            elif each["secretKey"] not in self.rotated:
                self._write(each["secretKey"], each["secretValue"])
        shown = {"expandSecretReferences": "false"}
        return 200, {"secrets": [self._described(name, shown) for name in names if method != "DELETE"]}

    def _write(self, name: str, value: str) -> None:
        """As the service does, which changes some values."""
        self.secrets[name] = value.strip(_TRIMMED) + "\n" * value.endswith("\n")
        self._made += name not in self._versions
        self._versions.setdefault(name, [self._made, 0])[1] += 1

    def _delete(self, name: str) -> None:
        del self.secrets[name]
        self._versions.pop(name, None)

    def _described(self, name: str, asked: dict[str, Any]) -> dict[str, Any]:
        value = self.secrets[name]
        if asked.get("expandSecretReferences", "true") == "true":
            value = _REFERENCE.sub(lambda found: self.secrets.get(found[1], found[0]), value)
        hidden = name in self.hidden or asked.get("viewSecretValue") == "false"
        number, version = self._versions.get(name, (0, 1))
        return {
            **dict.fromkeys(("_id", "createdAt", "updatedAt", "secretComment"), "made-up"),
            "workspace": PROJECT,
            "environment": "dev",
            "id": str(number),
            "version": version,
            "type": "shared",
            "secretKey": name,
            "secretValue": "<hidden>" if hidden else value,
            "secretValueHidden": hidden,
        }


def refusal(status: int) -> tuple[int, dict[str, Any]]:
    return status, {"statusCode": status, "message": "made-up-value", "error": "MadeUp"}
