"""Mock APIs of GitHub Actions, Vercel and Cloudflare Workers, as far as their CLIs need them to manage secrets.

The responses have the fields that gh, vercel and wrangler read. So a test sees what each CLI sends, and not what
the real service accepts: the mocks have no limits on names or sizes.
"""

from __future__ import annotations

import base64
import itertools
import json
import re
import socket
from collections.abc import Callable
from datetime import UTC, datetime
from typing import Any, ClassVar
from urllib.parse import parse_qs, urlsplit

from nacl.public import PrivateKey, SealedBox

from ..isolated import Isolated, send_response

TOKEN = "exampleLogin4Kq8Zr"  # vercel rejects a token with a hyphen
Response = tuple[int, object]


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
        if re.search(rf"^authorization: \w+ {TOKEN}\r?$", head.decode(), re.I | re.M):
            try:
                response = self._route_request(f"{method} {url.path}", parse_qs(url.query), json.loads(body or "null"))
            except PermissionError:
                failure = (403, "This token is read-only")
        else:
            failure = (401, "Bad credentials")
        status, document = response or (failure[0], self._format_error(*failure))
        send_response(connection, b"" if status == 204 else json.dumps(document).encode(), status)


class GitHub(MockHost):
    """The repository acme/shop on a GitHub Enterprise Server. gh encrypts each value with its public key."""

    domain = "github.test"

    def __init__(self, machine: Isolated) -> None:
        self._key = PrivateKey.generate()
        super().__init__(machine)

    def _route_request(self, request: str, query: dict[str, list[str]], body: Any) -> Response | None:
        method, found, rest = request.partition(" /api/v3/repos/acme/shop/actions/secrets")
        match (method, rest.removeprefix("/")) if found else None:
            case "GET", "public-key":
                return 200, {"key_id": "7", "key": base64.b64encode(self._key.public_key.encode()).decode()}
            case "GET", "":
                times = {name: datetime.fromtimestamp(self.stamps[name], UTC) for name in self.values}
                rows = [{"name": name, "updated_at": f"{time:%Y-%m-%dT%H:%M:%SZ}"} for name, time in times.items()]
                return 200, {"total_count": len(rows), "secrets": rows}
            case "PUT", name:
                value = SealedBox(self._key).decrypt(base64.b64decode(body["encrypted_value"]))
                self._apply_changes({name.upper(): value.decode()})  # GitHub stores names in upper case
                return 204, None
            case "DELETE", name if name.upper() in self.values:
                self._apply_changes({name.upper(): None})
                return 204, None
        return None

    def _format_error(self, status: int, message: str) -> object:
        return {"message": message}


class Vercel(MockHost):
    """The project shop of the team acme.

    Attributes:
        environment: the one that has `values`. The others are empty, and accept no writes.
        types: the type that the CLI gave each variable. Nobody can read a "sensitive" one back.
    """

    domain = "vercel.test"
    TEAM, PROJECT = "team_acme", "prj_shop"

    def __init__(self, machine: Isolated) -> None:
        self.environment = "production"
        self.types: dict[str, str] = {}
        super().__init__(machine)

    def _route_request(self, request: str, query: dict[str, list[str]], body: Any) -> Response | None:
        team = {"id": self.TEAM, "slug": "acme", "name": "Acme"}
        match re.sub(r" /(v\d+/)?", "/", request).split("/"):  # the API's version differs from path to path
            case ["GET", "user"]:
                return 200, {"user": {"id": "user_ada", "username": "ada", "defaultTeamId": self.TEAM}}
            case ["GET", "teams"]:
                return 200, {"teams": [team]}
            case ["GET", "teams", self.TEAM]:
                return 200, team
            case ["GET", "projects", self.PROJECT]:
                return 200, {"id": self.PROJECT, "name": "shop", "accountId": self.TEAM}
            case ["GET", "projects", self.PROJECT, "custom-environments"]:
                return 200, {"environments": []}
            case ["GET", "projects", self.PROJECT, "env"]:
                names = self.values if query.get("target") in (None, [self.environment]) else ()
                return 200, {"envs": [self._describe_variable(name) for name in names]}
            case ["POST", "projects", self.PROJECT, "env"] if body["target"] == [self.environment]:
                if body["key"] in self.values and query.get("upsert") != ["true"]:
                    return 400, {"error": {"code": "ENV_ALREADY_EXISTS", "message": "The variable already exists"}}
                self.types[body["key"]] = body["type"]
                self._apply_changes({body["key"]: body["value"]})
                return 201, {"created": {"key": body["key"]}}
            case ["DELETE", "projects", self.PROJECT, "env", identifier] if identifier[4:] in self.values:
                self._apply_changes({identifier[4:]: None})
                return 200, {}
        return None

    def _describe_variable(self, name: str) -> object:
        times = dict.fromkeys(("createdAt", "updatedAt"), self.stamps[name] * 1000)
        kind = self.types.get(name, "sensitive")
        return {"id": f"env_{name}", "key": name, "value": "", "type": kind, "target": [self.environment], **times}

    def _format_error(self, status: int, message: str) -> object:
        return {"error": {"code": "not_found" if status == 404 else "forbidden", "message": message}}


class Cloudflare(MockHost):
    """The Worker shop. Its list of secrets has names only."""

    domain = "cloudflare.test"
    ACCOUNT = "0123456789abcdef0123456789abcdef"
    _CODES: ClassVar = {401: 9109, 403: 10000, 404: 10007}  # wrangler takes 10007 for an unknown Worker

    def _route_request(self, request: str, query: dict[str, list[str]], body: Any) -> Response | None:
        worker = f"/accounts/{self.ACCOUNT}/workers/scripts/shop"
        account = {"id": self.ACCOUNT, "name": "Acme"}
        if request == f"PATCH {worker}/secrets-bulk":
            self._apply_changes({name: secret and secret["text"] for name, secret in body["secrets"].items()})
        results = {
            f"PATCH {worker}/secrets-bulk": {},
            f"GET {worker}/secrets": [{"name": name, "type": "secret_text"} for name in self.values],
            # After a denied write, wrangler shows who is logged in.
            "GET /user": {"email": "ada@example.test"},
            "GET /accounts": [account],
            "GET /memberships": [{"account": account, "roles": ["Administrator Read Only"]}],
        }
        if request not in results:
            return None
        return 200, {"success": True, "errors": [], "messages": [], "result": results[request]}

    def _format_error(self, status: int, message: str) -> object:
        errors = [{"code": self._CODES[status], "message": message}]
        return {"success": False, "errors": errors, "messages": [], "result": None}
