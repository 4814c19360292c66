"""`Connect`: a double of 1Password's Connect server, over its REST interface (v1), as its own client uses it."""

import copy
import json
import re
import secrets
import socket
from datetime import UTC, datetime
from typing import Any
from urllib.parse import parse_qs, urlsplit

from ..servers.web_server import WebServer

TOKEN = "made-up-token"

_ITEMS = re.compile(r"/v1/vaults/([0-9a-z]{26})/items(?:/([0-9a-z]{26}))?")
_FILTER = re.compile(r'(?:title|name) eq "([^"\\]*)"')


class Connect(WebServer):
    """
    Attributes:
        vaults: their names, by identifier; there is one.
        items: whole items, by identifier, the oldest first.
        faults: answers in place of the next ones; ``None`` does what was asked, and ends the connection.
    """

    def __init__(self) -> None:
        self.vaults = {_identifier(): "made-up"}
        self.items: dict[str, dict[str, Any]] = {}
        self.faults: list[tuple[int, Any] | None] = []

        def script(connection: socket.socket) -> None:
            head, _, body = self.requests[-1].partition(b"\r\n\r\n")
            method, target = head.decode().split(" ")[:2]
            fault = self.faults.pop(0) if self.faults else ()
            if f"\r\nauthorization: bearer {TOKEN}\r\n" not in head.decode().lower() + "\r\n":
                status, document = refusal(401)
            else:
                status, document = fault or self._answer(method, target, json.loads(body or b"null"))
            if fault is None:
                connection.shutdown(socket.SHUT_RDWR)
                return
            text = b"" if document is None else json.dumps(document).encode()
            kind = "Content-Type: application/json\r\n"
            connection.sendall(f"HTTP/1.1 {status} X\r\n{kind}Content-Length: {len(text)}\r\n\r\n".encode() + text)

        super().__init__(script)

    def _answer(self, method: str, target: str, body: Any) -> tuple[int, Any]:
        url = urlsplit(target)
        asked = parse_qs(url.query).get("filter")
        wanted = _FILTER.fullmatch(asked[0]) if asked else None
        if asked and wanted is None:
            return refusal(400)
        if url.path == "/v1/vaults":
            found = [{"id": vault, "name": name} for vault, name in self.vaults.items()]
            return 200, [each for each in found if wanted is None or each["name"] == wanted[1]]
        place = _ITEMS.fullmatch(url.path)
        if place is None or place[1] not in self.vaults:
            return refusal(404)
        vault, item = place.groups()
        if method == "POST":
            return 200, self._put(_identifier(), vault, body)
        if item is None:
            own = [each for each in list(self.items.values()) if each["vault"]["id"] == vault]
            # SCIM compares without regard to capitals (RFC 7643 §2.1)
            same = [each for each in own if wanted is None or each["title"].lower() == wanted[1].lower()]
            return 200, [{key: value for key, value in each.items() if key != "fields"} for each in same]
        there = self.items.get(item)
        if there is None:
            return refusal(404)
        if method == "PUT":
            return (200, self._put(item, vault, body)) if body.get("id") == item else refusal(400)
        if method == "PATCH":
            return self._patch(item, vault, body)
        if method == "DELETE":
            return refusal(404) if self.items.pop(item, None) is None else (204, None)
        return 200, there

    def _patch(self, item: str, vault: str, changes: list[dict[str, Any]]) -> tuple[int, Any]:
        """As the specification has it (``PatchVaultItem``): fields are named by their identifiers."""
        whole = copy.deepcopy(self.items[item])
        for change in changes:
            _, part, *rest = change["path"].split("/")
            if part != "fields" or change["op"] not in ("add", "replace"):
                return refusal(400)
            if not rest:
                whole["fields"].append(change["value"])
                continue
            field = next((each for each in whole["fields"] if each["id"] == rest[0]), None)
            if field is None:
                return refusal(400)
            field[rest[1]] = change["value"]
        return 200, self._put(item, vault, whole)

    def _put(self, item: str, vault: str, body: dict[str, Any]) -> dict[str, Any]:
        old = self.items.get(item, {})
        fields = [
            {"id": "password" if field.get("purpose") == "PASSWORD" else _identifier(), "type": "STRING"}
            | {key: value for key, value in field.items() if value != ""}
            for field in body.get("fields") or ()
        ]
        now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        dates = {"createdAt": old.get("createdAt", now), "updatedAt": now}
        own = {"id": item, "vault": {"id": vault}, "version": old.get("version", 0) + 1, "fields": fields}
        self.items[item] = {**body, **own, **dates}
        return self.items[item]


def refusal(status: int) -> tuple[int, Any]:
    return status, {"status": status, "message": "made-up-value"}


def _identifier() -> str:
    return "".join(secrets.choice("abcdefghijklmnopqrstuvwxyz234567") for _ in range(26))
