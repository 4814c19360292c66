"""`Running`: a broker in a thread of the test, and clients that reach servers through it."""

import asyncio
import base64
import contextlib
import http.client
import json
import socket
import ssl
import threading
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from factorywager.addons.broker.credential import BrokerCredential
from factorywager.addons.broker.proxy import Broker
from factorywager.project.manifest.requests import parse_request_rule

VALUE = "made-up-value-0123456789abcdef"
MARK = "made-up-mark-00fedcba987654321"  # the placeholder, which has the same length
API = "api.example.test"


class Answer(NamedTuple):
    status: int
    reason: str
    headers: http.client.HTTPMessage
    body: bytes

    @property
    def repeated(self) -> dict[str, Any]:
        """The request as `Upstream` has seen it."""
        return json.loads(self.body)


class Known:
    """The project's part: credentials that a test changes.

    Attributes:
        after: those that are found when they are read again; ``None``: the same.
        notes: the records.
        readings: how often they were read again.
    """

    def __init__(self, credentials: Sequence[BrokerCredential]) -> None:
        self.credentials = credentials
        self.after: Sequence[BrokerCredential] | None = None
        self.notes: list[tuple[str, str, str]] = []
        self.readings = 0

    def get_cached(self) -> Sequence[BrokerCredential]:
        return self.credentials

    def reload(self) -> Sequence[BrokerCredential]:
        self.readings += 1
        self.credentials = self.after or self.credentials
        return self.credentials

    def record_use(self, outcome: str, name: str, request: str) -> None:
        self.notes.append((outcome, name, request))


def basic(user: str, password: str) -> str:
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


def credential(*rules: str, name: str = "API_TOKEN", mark: str = MARK, value: str | None = VALUE) -> BrokerCredential:
    return BrokerCredential(
        name, mark, None if value is None else value.encode(), [parse_request_rule(each) for each in rules]
    )


class Running:
    """
    Args:
        trusted: by its clients, beside the session's authority.
        options: of `Broker`.
    """

    def __init__(self, known: Known, trusted: str, **options: Any) -> None:
        self.known = known
        self.broker = Broker(known, trusted=trusted, **options)
        self.context = ssl.create_default_context(cadata=trusted + self.broker.authority)
        listener = socket.create_server(("127.0.0.1", 0))
        self.port = listener.getsockname()[1]
        self.faults: list[str] = []
        ready = threading.Event()

        async def serve() -> None:
            self.loop, self._task = asyncio.get_running_loop(), asyncio.current_task()
            self.loop.set_exception_handler(lambda _, fault: self.faults.append(str(fault)))
            self.loop.call_soon(ready.set)
            with contextlib.suppress(asyncio.CancelledError):
                await self.broker.serve(listener)

        self._thread = threading.Thread(target=asyncio.run, args=(serve(),))
        self._thread.start()
        ready.wait()

    def stop(self) -> None:
        if self._thread.is_alive():
            self.loop.call_soon_threadsafe(self._task.cancel)
            self._thread.join()
        assert not self.faults, self.faults

    @property
    def login(self) -> str:
        return basic("fw", self.broker.password)

    def client(self, host: str = API) -> http.client.HTTPSConnection:
        made = http.client.HTTPSConnection("127.0.0.1", self.port, context=self.context, timeout=20)
        made.set_tunnel(host, 443, {"Proxy-Authorization": self.login})
        return made

    def raw(self, host: str = API) -> ssl.SSLSocket:
        """A connection that leads to the host, for bytes of the test's own."""
        made = self.client(host)
        made.connect()
        return made.sock

    def ask(
        self, method: str, path: str, headers: Mapping[str, str] | None = None, body: Any = None, host: str = API
    ) -> Answer:
        client = self.client(host)
        try:
            return ask(client, method, path, headers, body)
        finally:
            client.close()


def ask(
    client: http.client.HTTPSConnection,
    method: str,
    path: str,
    headers: Mapping[str, str] | None = None,
    body: Any = None,
) -> Answer:
    """A request on a connection that is kept."""
    client.request(method, path, body, dict(headers or {}))
    answer = client.getresponse()
    return Answer(answer.status, answer.reason, answer.headers, answer.read())
