"""A rotation stops before it would leave the store without a valid value. The targets are mocks."""

import json
from types import SimpleNamespace

import pytest

from addons.rotation.campaign import rotations, store, stored
from addons.rotation.door import Door
from factorywager.addons.rotation.driver import Facts
from factorywager.addons.rotation.drivers import rabbitmq
from factorywager.addons.rotation.embedded_secret import replace_credentials
from factorywager.addons.rotation.record import UNTIL_DEPLOYED
from factorywager.addons.rotation.rotations import RotationTask
from factorywager.detection.login import Login
from factorywager.errors import ArgumentValueError, ConflictError, PlatformError
from factorywager.flow.blocking import run
from factorywager.operations import Operations

pytestmark = pytest.mark.external

URL = "amqp://app:original@queue.test/"
TWO_URLS = json.dumps({"one": URL, "two": "amqp://app:another@other.test/"})
ALTERNATING = {"users": ["app", "next"], "admin": "admin"}
HASHING = "rabbit_password_hashing_"


def do_nothing(*_, **__):
    yield from ()


@pytest.fixture
def door(tmp_path):
    return Door(tmp_path / "door", Facts(overlap=True))


@pytest.fixture
def task(door):
    return RotationTask(store("login", door.renew()), "door", {}, overlap=0)


def test_the_old_value_stays_valid_if_the_store_drops_the_new_one(door, task, monkeypatch):
    monkeypatch.setattr(Operations, "set_many", do_nothing)
    with pytest.raises(PlatformError, match="did not return what was written"):
        run(rotations(door.make).rotate(task))
    assert door.accepts(stored(task.ref))


def test_a_rotation_is_unfinished_while_the_old_value_works(door, task, monkeypatch):
    monkeypatch.setattr(Door, "revoke", do_nothing)
    mine = rotations(door.make)
    with pytest.raises(ConflictError, match="still accepts the old value"):
        run(mine.rotate(task))
    assert run(mine.journals())[0].is_unfinished


def test_undo_keeps_the_new_value_if_the_old_one_does_not_work(door, task, monkeypatch):
    mine = rotations(door.make)
    journal = run(mine.rotate(task))
    monkeypatch.setattr(Door, "install", do_nothing)
    with pytest.raises(ConflictError, match="no longer accepts the old value"):
        run(mine.undo(journal))
    assert door.accepts(stored(task.ref))


def test_old_value_is_not_revoked_if_the_stored_value_does_not_work(door, task):
    old = stored(task.ref)
    mine = rotations(door.make)
    journal = run(mine.rotate(task._replace(overlap=UNTIL_DEPLOYED)))
    store("login", "mistyped")
    with pytest.raises(ConflictError, match="the target rejects its value"):
        run(mine.resume(journal, waits=False))
    assert door.accepts(old)


def test_replace_credentials_rejects_a_value_with_two_urls():
    with pytest.raises(ArgumentValueError):
        replace_credentials(TWO_URLS, Login("app", "newer"))


class MockRabbitMq:
    """A server on which somebody else changes the password during the first management request."""

    def __init__(self):
        self.node_type = "disc"
        self.status = 200
        self.methods = []
        self.user = {"name": "app", "password_hash": "b3RoZXJz", "hashing_algorithm": f"{HASHING}sha256", "tags": ""}
        self.exported_users = [self.user]

    def accepts(self, value):
        return value == URL and not self.methods

    def request(self, client, method, url, deadline, **_):
        self.methods.append(method)
        documents = {"nodes": [{"type": self.node_type}], "definitions": {"users": self.exported_users}}
        document = documents.get(url.partition("/api/")[2].partition("?")[0], self.user)
        reply = SimpleNamespace(status=self.status if method == "PUT" else 200, body=json.dumps(document))
        return SimpleNamespace(perform=lambda: reply)


@pytest.fixture
def queue(monkeypatch):
    server = MockRabbitMq()
    monkeypatch.setattr(rabbitmq, "HttpRequest", server.request)
    monkeypatch.setattr(rabbitmq.RabbitMqDriver, "accepts", server.accepts)
    monkeypatch.setattr(rabbitmq.RabbitMqDriver, "facts", Facts())
    store("admin", "amqp://admin:made-up@queue.test/")
    return server


def check_rejected(value, options, message):
    ref = store("login", value)
    with pytest.raises((ArgumentValueError, ConflictError, PlatformError), match=message):
        run(rotations().rotate(RotationTask(ref, "rabbitmq", options)))
    assert stored(ref) == value


@pytest.mark.parametrize(
    ("value", "options", "message"),
    [
        (URL, {}, "changed by someone else"),
        (URL, ALTERNATING, "changed by someone else"),
        (URL.replace("app", "third"), ALTERNATING, "must contain a URL for app or next"),
        ("other:original", {"url": "amqp://app@queue.test/"}, "may be USER:PASSWORD"),
        (TWO_URLS, {}, "several credentials"),
    ],
    ids=["changed", "changed alternating", "third user", "user and password", "two passwords"],
)
def test_rabbitmq_rotation_rejects_an_outdated_or_ambiguous_password(queue, value, options, message):
    check_rejected(value, options, message)
    assert "PUT" not in queue.methods


@pytest.mark.parametrize(
    ("exported", "message"),
    [
        ({"password_hash": "b3RoZXJz"}, "changed by someone else"),
        ({"password_hash": ""}, "app has no password"),
        ({"password_hash": "b3RoZXJz", "hashing_algorithm": f"{HASHING}pbkdf2_sha256"}, "pbkdf2_sha256"),
        ({"password_hash": "b3RoZXJz", "name": "other"}, "does not report"),
        ({}, "does not report"),
    ],
)
def test_rabbitmq_rotation_checks_the_exported_hash_if_the_users_api_has_none(queue, exported, message):
    del queue.user["password_hash"]
    queue.exported_users = [queue.user | exported]
    check_rejected(URL, {}, message)
    assert "PUT" not in queue.methods


def test_rotate_fails_if_rabbitmq_has_only_ram_nodes(queue):
    queue.node_type = "ram"
    check_rejected(URL, {}, "only RAM nodes")
    assert "PUT" not in queue.methods


def test_rotate_sends_no_request_to_a_rabbitmq_management_url_without_tls(queue):
    check_rejected(URL, {"management": "http://queue.test"}, "does not use TLS")
    assert not queue.methods


def test_rotate_keeps_the_stored_url_if_rabbitmq_answers_the_change_with_http_500(queue):
    queue.status = 500
    check_rejected(URL.replace("original", "outdated"), {"admin": "admin"}, "returned HTTP 500")
