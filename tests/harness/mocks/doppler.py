"""`DopplerApi`: a double of Doppler's REST interface (v3), for one config, as its command line uses it."""

import json
import re
import socket
import threading
from collections.abc import Callable
from typing import Any
from urllib.parse import parse_qs, urlsplit

from ..servers.web_server import WebServer

TOKEN = "dp.st.made-up"
MANAGED = {"DOPPLER_PROJECT": "made-up", "DOPPLER_CONFIG": "dev", "DOPPLER_ENVIRONMENT": "dev"}

_REFERENCE = re.compile(r"\$\{([A-Z_][A-Z0-9_]*)\}")


class DopplerApi(WebServer):
    """
    Attributes:
        secrets: as they were written.
        token: the only one that it accepts.
        config: the name of the config that the token is for.
        restricted: names of those that this token may not read.
        before_write: is called once, before the next change.
        faults: answers in place of the next ones; ``None`` does what was asked, and ends the connection.
    """

    def __init__(self) -> None:
        self.secrets: dict[str, str] = {}
        self.token = TOKEN
        self.config = "dev"
        self.restricted: set[str] = set()
        self.before_write: Callable[[], object] | None = None
        self.faults: list[tuple[int, dict[str, Any]] | None] = []

        lock = threading.Lock()

        def script(connection: socket.socket) -> None:
            head, _, body = self.own.request.partition(b"\r\n\r\n")
            method, target = head.decode().split(" ")[:2]
            fault = self.faults.pop(0) if self.faults else ()
            if f"\r\nauthorization: bearer {self.token}\r\n" not in head.decode().lower() + "\r\n":
                status, document = refusal(401)
            else:
                with lock:
                    status, document = fault or self._answer(method, target, json.loads(body or b"null"))
            if fault is None:
                connection.shutdown(socket.SHUT_RDWR)
                return
            text = json.dumps(document).encode()
            kind = "Content-Type: application/json"
            connection.sendall(f"HTTP/1.1 {status} X\r\n{kind}\r\nContent-Length: {len(text)}\r\n\r\n".encode() + text)

        super().__init__(script)

    def _answer(self, method: str, target: str, body: Any) -> tuple[int, dict[str, Any]]:
        url = urlsplit(target)
        query = {key: values[0] for key, values in parse_qs(url.query).items()}
        if query.get("project", "made-up") != "made-up" or query.get("config", self.config) != self.config:
            return refusal(404)
        if url.path == "/v3/configs/config/secrets/names":
            return 200, {"names": sorted(self.secrets | MANAGED), "success": True}
        if url.path == "/v3/configs/config/secrets/download":
            return 200, {name: self._one(name)["computed"] for name in self.secrets | MANAGED}
        if url.path != "/v3/configs/config/secrets":
            return refusal(404)
        if method == "POST":
            meddle, self.before_write = self.before_write, None
            if meddle is not None:
                meddle()
            requests = body.get("change_requests", ())
            changes = {each["name"]: None if each.get("shouldDelete") else each["value"] for each in requests}
            # "the request will only be processed if the provided value matches" (API reference, Update)
            if any(
                "originalValue" in each and each["originalValue"] != self.secrets.get(each["name"]) for each in requests
            ):
                return refusal(400)
            return self._write(body.get("secrets", changes))
        names = query["secrets"].split(",") if "secrets" in query else self.secrets | MANAGED
        return self._described(names)

    def _write(self, secrets: dict[str, str | None]) -> tuple[int, dict[str, Any]]:
        if any(not re.fullmatch("[A-Z_][A-Z0-9_]*", name) or name in MANAGED for name in secrets):
            return refusal(400)
        for name, value in secrets.items():
            if value is None:
                self.secrets.pop(name, None)
            else:
                self.secrets[name] = value
        return self._described(self.secrets)

    def _described(self, names: Any) -> tuple[int, dict[str, Any]]:
        there = self.secrets | MANAGED
        return 200, {"secrets": {name: self._one(name) for name in names if name in there}, "success": True}

    def _one(self, name: str) -> dict[str, str | None]:
        there = self.secrets | MANAGED | {"DOPPLER_CONFIG": self.config}
        if name in self.restricted:
            return {"raw": None, "computed": None, "rawVisibility": "restricted", "note": ""}
        computed = _REFERENCE.sub(lambda found: there.get(found[1], found[0]), there[name])
        return {"raw": there[name], "computed": computed, "rawVisibility": "masked", "note": ""}


def refusal(status: int) -> tuple[int, dict[str, Any]]:
    return status, {"messages": ["made-up-value"], "success": False}
