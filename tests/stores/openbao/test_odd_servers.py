"""Servers that answer what no server should, or not at all: each verb ends in time, and says what is known."""

import json
import re
import socket
from collections.abc import Callable
from urllib.parse import urlsplit

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import DeadlineError, FactoryWagerError, StoreError
from factorywager.stores.openbao.store import OpenBaoStore
from harness.servers.openbao import TOKEN, Development
from harness.servers.web_server import DELAY, WebServer
from harness.timing import RETRY_DEADLINE

pytestmark = pytest.mark.external

SERVICE = "com.example.odd"

# The engine is there, and everything else is as odd as this.
ENGINE = b'{"data": {"path": "secret/", "type": "kv", "options": {"version": "2"}}}'
ODD = {
    "a page": (200, b"<html>Log in</html>"),
    "nothing": (200, b""),
    "a list": (200, b"[]"),
    "a depth": (200, b"[" * 100_000),
    "no data": (200, b'{"data": null}'),
    "names that are numbers": (200, b'{"data": {"keys": [1, null], "key_info": {"a": 1, "b": {"versions": 3}}}}'),
    "no names": (200, b'{"data": {"keys": "ab"}}'),
    "versions that are none": (200, b'{"data": {"current_version": 1, "versions": {"x": {}, "1": []}}}'),
    "a time that is none": (
        200,
        b'{"data": {"key_info": {"a": {"created_time": 7, "current_version": 1, "versions": {"1": {"created_time": '
        b'"0001-01-01T00:00:00+14:00", "deletion_time": "", "destroyed": false}}}}}}',
    ),
    "a large body": (200, b'{"data": "' + b"x" * (5 << 20) + b'"}'),
    "errors that are none": (400, b'{"errors": {"a": 1}}'),
    "an error that quotes": (400, b'{"errors": ["made-up-value is not good"]}'),
    "a status that nobody knows": (299, b"{}"),
}


@pytest.mark.parametrize("what", ODD)
def test_malformed_responses_raise_errors_that_omit_values(what: str, monkeypatch: pytest.MonkeyPatch) -> None:
    status, body = ODD[what]

    def script(connection: socket.socket) -> None:
        about_engine = b"/sys/internal/" in server.requests[-1].partition(b"\r\n")[0]
        code, text = (200, ENGINE) if about_engine else (status, body)
        connection.sendall(f"HTTP/1.1 {code} X\r\nContent-Length: {len(text)}\r\n\r\n".encode() + text)

    server = WebServer(script)
    monkeypatch.setenv("BAO_ADDR", server.url)
    monkeypatch.setenv("BAO_TOKEN", TOKEN)
    verbs: list[Callable[[Secrets], object]] = [
        lambda secrets: secrets.get(SERVICE, "a"),
        lambda secrets: secrets.delete(SERVICE, "a"),
        lambda secrets: secrets.set(SERVICE, "a", "made-up-value"),
        lambda secrets: secrets.get_many(SERVICE),
        lambda secrets: secrets.list(),
        lambda secrets: secrets.versions(SERVICE, "a"),
        lambda secrets: secrets.restore(SERVICE, "a", number=1),
    ]
    errors: list[FactoryWagerError] = []
    with Secrets(OpenBaoStore(), timeout=0.3, interactive=False) as secrets:
        for verb in verbs:
            try:
                verb(secrets)
            except FactoryWagerError as error:
                errors.append(error)
    server.stop()
    assert isinstance(errors[0], StoreError)  # to read is never to find nothing
    assert "made-up" not in "".join(f"{error} {error.hint}" for error in errors)


class Engine:
    """One entry, as an engine keeps it; what it does about a write is the test's.

    Attributes:
        writes: how many arrived.
        gone: whether every connection ends without an answer from now on.
    """

    def __init__(self, keeps: bool, *answers: bytes) -> None:
        self.writes = 0
        self.gone = False
        self._keeps, self._answers = keeps, answers
        self._versions: list[object] = []
        self.server = WebServer(self._script)

    def _script(self, connection: socket.socket) -> None:
        head, _, body = self.server.requests[-1].partition(b"\r\n\r\n")
        if head.startswith(b"POST"):
            self.writes += 1
            if self._keeps:
                self._versions.append(json.loads(body)["data"])
            answer = self._answers[: self.writes][-1]  # the last one is repeated
            self.gone = not answer
            connection.sendall(answer)
        elif not self.gone:
            number = int(re.search(rb"version=(\d+)", head)[1] if b"version=" in head else 0) or len(self._versions)
            if b"/sys/internal/" in head:
                status, text = 200, ENGINE
            elif number and number <= len(self._versions):
                data = {"data": self._versions[number - 1], "metadata": {"version": number}}
                status, text = 200, json.dumps({"data": data}).encode()
            else:
                status, text = 404, b'{"errors": []}'
            connection.sendall(b"HTTP/1.1 %d X\r\nContent-Length: %d\r\n\r\n%s" % (status, len(text), text))
        if self.gone:
            connection.shutdown(socket.SHUT_RDWR)


FAILS = b"HTTP/1.1 500 X\r\nContent-Length: 2\r\n\r\n{}"


def test_set_is_not_retried_if_the_server_applied_the_write_but_returned_an_error(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """OpenBao answers so if it loses its majority while it writes."""
    engine = Engine(True, FAILS)
    monkeypatch.setenv("BAO_ADDR", engine.server.url)
    monkeypatch.setenv("BAO_TOKEN", TOKEN)
    with Secrets(OpenBaoStore(), timeout=30, interactive=False) as secrets:
        secrets.set(SERVICE, "a", "one")
        assert secrets.get(SERVICE, "a") == "one"
    engine.server.stop()
    assert engine.writes == 1


@pytest.mark.parametrize("answer", [b"", FAILS], ids=["no answer", "a failure"])
def test_write_with_an_unknown_outcome_says_it_may_have_been_stored(
    answer: bytes, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("BAO_TOKEN", TOKEN)
    for timeout in (0.5, RETRY_DEADLINE):
        engine = Engine(False, answer)
        monkeypatch.setenv("BAO_ADDR", engine.server.url)
        with Secrets(OpenBaoStore(), timeout=timeout, interactive=False) as secrets:
            with pytest.raises(StoreError) as caught:
                secrets.set(SERVICE, "a", "made-up-value")
        engine.server.stop()
        # A request after the write shows that the client saw it fail before the deadline.
        if any(request.startswith(b"POST") for request in engine.server.requests[:-1]):
            break
    assert "the value may or may not have been stored" in str(caught.value)
    assert "made-up" not in str(caught.value)


def test_set_reports_an_unknown_outcome_if_a_500_response_is_followed_by_a_400_on_retry(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    engine = Engine(False, FAILS, FAILS.replace(b"500", b"400"))
    monkeypatch.setenv("BAO_ADDR", engine.server.url)
    monkeypatch.setenv("BAO_TOKEN", TOKEN)
    with Secrets(OpenBaoStore(), timeout=30, interactive=False) as secrets:
        with pytest.raises(StoreError, match="may or may not have been stored"):
            secrets.set(SERVICE, "a", "one")
    engine.server.stop()


def test_rate_limit_longer_than_the_timeout_fails_without_more_requests(monkeypatch: pytest.MonkeyPatch) -> None:
    """A refusal as HashiCorp Vault sends it at its rate limits."""
    server = WebServer(lambda connection: None)
    server.busy = 9
    monkeypatch.setenv("BAO_ADDR", server.url)
    monkeypatch.setenv("BAO_TOKEN", TOKEN)
    with Secrets(OpenBaoStore(), timeout=DELAY - 1, interactive=False) as secrets:
        for _ in range(2):
            with pytest.raises(DeadlineError) as caught:
                secrets.get(SERVICE, "a")
            assert "rate limiting" in caught.value.hint
    server.stop()
    assert len(server.requests) == 1


def test_write_timeout_says_the_value_may_have_been_stored(
    server: Development, store: OpenBaoStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A relay forwards everything to the real server, but drops the responses to writes."""
    writes = (b"POST /v1/secret/data", b"PUT /v1/secret/data")

    def script(connection: socket.socket) -> None:
        request = relay.own.request.replace(b"\r\n", b"\r\nConnection: close\r\n", 1)
        with socket.create_connection(("127.0.0.1", urlsplit(server.address).port)) as real:
            real.sendall(request)
            answer = b"".join(iter(lambda: real.recv(65536), b""))
        if not request.startswith(writes):
            connection.sendall(answer)
            connection.shutdown(socket.SHUT_WR)

    for timeout in (1, RETRY_DEADLINE):
        relay = WebServer(script)
        monkeypatch.setenv("BAO_ADDR", relay.url)
        with Secrets(OpenBaoStore(), timeout=timeout) as secrets, pytest.raises(DeadlineError) as caught:
            secrets.set(SERVICE, "late", "made-up")
        relay.stop()
        if any(request.startswith(writes) for request in relay.requests):
            break
    assert "may still have been stored" in str(caught.value)
    assert "fw list --store openbao" in str(caught.value.hint)
    monkeypatch.setenv("BAO_ADDR", server.address)
    with Secrets(OpenBaoStore()) as secrets:
        assert secrets.get(SERVICE, "late") == "made-up"
