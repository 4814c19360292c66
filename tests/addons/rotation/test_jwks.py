"""A new signing key is published before it signs; the old key is removed when its last token has expired."""

import json
import socket
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ed25519

from addons.rotation.campaign import NOW, campaign, drawn, held_off, rotations, store, stored
from factorywager.addons.rotation import drivers
from factorywager.addons.rotation.driver import Driver, Means
from factorywager.addons.rotation.key_pairs import public_jwk
from factorywager.addons.rotation.rotations import Rotations, RotationTask
from factorywager.errors import ArgumentValueError, CorruptError
from factorywager.flow import Flow
from factorywager.flow.blocking import run
from factorywager.records.journal import Stage
from factorywager.testing import DriverConformance
from harness.servers.web_server import WebServer

_FOREIGN = {"kid": "another program's", "kty": "OKP", "crv": "Ed25519", "x": "AAAA"}


def _key() -> str:
    return (
        ed25519.Ed25519PrivateKey.generate()
        .private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
        .decode()
    )


@pytest.fixture
def path(tmp_path: Path) -> Path:
    path = tmp_path / "jwks.json"
    path.write_text(json.dumps({"keys": [_FOREIGN], "more": 1}))
    return path


def _kids(path: Path) -> set[str]:
    return {key["kid"] for key in json.loads(path.read_text())["keys"]}


def _kid(pem: str) -> str:
    return public_jwk(pem.encode())["kid"]


def _at(now: int, act: Callable[[Rotations], Flow[Any]]) -> Any:
    """Do it as one command does, without a wait in between."""
    mine = rotations(now=now)
    try:
        return run(act(mine))
    finally:
        mine.close()


class KeySet:
    """The file, for the suite."""

    driver = "jwks"
    overlap = True

    def __init__(self, path: Path) -> None:
        self.path = path
        self.options = {"file": str(path)}

    def renew(self) -> str:
        key = _key()
        self.path.write_text(json.dumps({"keys": [_FOREIGN, public_jwk(key.encode())]}))
        return key

    def accepts(self, value: str) -> bool:
        return _kid(value) in _kids(self.path)


class TestConformance(DriverConformance):
    @pytest.fixture
    def target(self, path: Path) -> KeySet:
        return KeySet(path)


def test_rotation_keeps_custom_jwk_fields_and_the_algorithm(path: Path) -> None:
    target = KeySet(path)
    ref = store("signing", target.renew())
    document = json.loads(path.read_text())
    document["keys"][1] |= {"alg": "Ed25519", "x5t": "made-up"}
    path.write_text(json.dumps(document))
    old = document["keys"][1]
    _at(NOW, lambda mine: mine.rotate(RotationTask(ref, "jwks", target.options)))
    new, kept, foreign = json.loads(path.read_text())["keys"]
    assert (new["alg"], kept, foreign) == ("Ed25519", old, _FOREIGN)
    assert new["kid"] != old["kid"]


@pytest.mark.long
@pytest.mark.parametrize("undo", [False, True], ids=["resume", "undo"])
def test_rotation_recovers_from_a_kill_at_any_step(path: Path, undo: bool) -> None:
    steps = drawn()
    assert campaign(KeySet(path), _unannounced, undo=undo, steps=steps) == len(steps)


def _unannounced(name: str, means: Means) -> Flow[Driver]:
    """A driver whose new key signs at once, so that a rotation has no waits."""
    driver: Any = yield from drivers.make(name, means)
    driver.facts = driver.facts._replace(settling=0)
    made: Driver = driver
    return made


def test_unavailable_jwks_url_is_not_treated_as_a_rejected_key(path: Path) -> None:
    status = ["200 OK"]

    def answer(connection: socket.socket) -> None:
        body = path.read_bytes()
        connection.sendall(b"HTTP/1.1 %s\r\nContent-Length: %d\r\n\r\n" % (status[0].encode(), len(body)) + body)

    @contextmanager
    def busy() -> Iterator[None]:
        status[0] = "503 Service Unavailable"
        yield
        status[0] = "200 OK"

    server = WebServer(answer)
    try:
        target = KeySet(path)
        target.options["url"] = f"{server.url}/jwks.json"
        held_off(target, busy, _unannounced)
    finally:
        server.stop()


def test_new_key_is_published_before_use_and_the_old_removed_after_expiry(path: Path) -> None:
    first = _key()
    path.write_text(json.dumps({"keys": [_FOREIGN, public_jwk(first.encode())], "more": 1}))
    ref = store("signing", first)
    task = RotationTask(ref, "jwks", {"file": str(path), "announce": "10m", "tokens": "1h"})
    journal = _at(NOW, lambda mine: mine.rotate(task))
    assert (stored(ref), len(_kids(path))) == (first, 3)
    for wait, signs in ((599, False), (600, True), (600 + 3599, True)):
        journal = _at(NOW + wait, lambda mine: mine.resume(journal))  # noqa: B023 - called at once
        assert (stored(ref) != first) == signs
        assert {_kid(first), _kid(stored(ref)), _FOREIGN["kid"]} <= _kids(path)
    journal = _at(NOW + 600 + 3600, lambda mine: mine.resume(journal))
    assert (journal.stage, _kids(path)) == (Stage.DONE, {_kid(stored(ref)), _FOREIGN["kid"]})
    assert json.loads(path.read_text())["more"] == 1
    _at(NOW, lambda mine: mine.undo(journal))
    assert (stored(ref), _kids(path)) == (first, {_kid(first), _FOREIGN["kid"]})


def test_leaked_key_is_removed_from_the_published_jwks_at_once(path: Path) -> None:
    def answer(connection: object) -> None:
        body = path.read_bytes()
        connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % len(body) + body)  # type: ignore[attr-defined]

    server = WebServer(answer)
    try:
        ref = store("signing", _key())
        task = RotationTask(ref, "jwks", {"file": str(path), "url": f"{server.url}/jwks.json"}, leaked=True)
        assert run(rotations().rotate(task)).stage is Stage.DONE
        assert _kids(path) == {_kid(stored(ref)), _FOREIGN["kid"]}
        assert len(server.requests) >= 3  # before, with both, and after
    finally:
        server.stop()


def test_rotate_fails_on_invalid_options_or_an_invalid_jwks_file(path: Path) -> None:
    ref = store("signing", _key())
    mine = rotations()
    for options, message in (
        ({}, "needs the path of the JWKS file"),
        ({"file": "x", "announce": "soon"}, "expected a duration"),
    ):
        with pytest.raises(ArgumentValueError, match=message):
            run(mine.rotate(RotationTask(ref, "jwks", options)))
    path.write_text("not JSON")
    with pytest.raises(CorruptError, match="expected a JSON object"):
        run(mine.rotate(RotationTask(ref, "jwks", {"file": str(path)})))
    assert path.read_text() == "not JSON"
