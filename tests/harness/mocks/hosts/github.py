"""A mock of GitHub's API."""

from __future__ import annotations

import base64
from datetime import UTC, datetime
from typing import Any

from nacl.public import PrivateKey, SealedBox

from ...isolated import Isolated
from .host import MockHost, Response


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
