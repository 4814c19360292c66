"""Rotation of AWS access keys and secrets, on a mock that checks signatures and policies and allows two keys."""

import json
import os
import socket
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from http.client import HTTPConnection
from typing import Any

import pytest

from addons.rotation.campaign import SERVICE, campaign, drawn, held_off, rotations, store, stored
from factorywager.addons.rotation import drivers
from factorywager.addons.rotation.driver import Driver, Means
from factorywager.addons.rotation.rotations import RotationTask
from factorywager.errors import (
    AccessDeniedError,
    ArgumentValueError,
    ConflictError,
    CorruptError,
    DeadlineError,
    UnavailableError,
)
from factorywager.flow import Flow
from factorywager.flow.blocking import run
from factorywager.testing import DriverConformance
from factorywager.testing.conformance.drivers import changing
from harness.mocks.aws import REGION, Moto
from harness.servers.web_server import WebServer

pytestmark = pytest.mark.long  # the double takes two seconds to start

_OWN = {
    "Version": "2012-10-17",
    "Statement": {"Effect": "Allow", "Action": ["iam:*AccessKey*", "secretsmanager:*"], "Resource": "*"},
}


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Moto]:
    home = tmp_path_factory.mktemp("aws")
    server = Moto(home)
    server.accepted = home / "accepted"  # type: ignore[attr-defined]
    server.accepted.mkdir()  # type: ignore[attr-defined]
    iam = server.client("iam")
    for user in ("app", "admin", "reader"):
        iam.create_user(UserName=user)
        if user != "reader":
            iam.put_user_policy(UserName=user, PolicyName="keys", PolicyDocument=json.dumps(_OWN))
    server.admin = iam.create_access_key(UserName="admin")["AccessKey"]  # type: ignore[attr-defined]
    connection = HTTPConnection(server.url.partition("://")[2], timeout=60)
    connection.request("POST", "/moto-api/reset-auth", b"0")  # from here on, it checks both
    assert connection.getresponse().status == 200
    connection.close()
    yield server
    server.stop()


class User:
    """A user with one key, for `campaign`."""

    driver = "aws"
    overlap = True
    undoable = 12  # what AWS has deleted cannot come back

    def __init__(self, server: Moto, options: dict[str, Any], name: str = "app") -> None:
        self.options = options
        self._server = server
        self._name = name
        self._admin: dict[str, str] = server.admin  # type: ignore[attr-defined]
        self.iam = server.client("iam", self._admin["AccessKeyId"], self._admin["SecretAccessKey"])

    def renew(self) -> str:
        for key in self.keys():
            self.iam.delete_access_key(UserName=self._name, AccessKeyId=key)
        store("admin", _json(self._admin))
        return _json(self.iam.create_access_key(UserName=self._name)["AccessKey"])

    def keys(self) -> list[str]:
        return [key["AccessKeyId"] for key in self.iam.list_access_keys(UserName=self._name)["AccessKeyMetadata"]]

    def accepts(self, value: str) -> bool:
        said = json.loads(value)
        sts = self._server.client("sts", said["AccessKeyId"], said["SecretAccessKey"])
        try:
            return bool(sts.get_caller_identity())
        except sts.exceptions.ClientError as error:
            if error.response["Error"]["Code"] != "InvalidClientTokenId":
                raise
            return False


class Managed:
    """A secret that AWS rotates by a function, which `harness.mocks.moto_server` plays."""

    driver = "aws"
    overlap = False
    undoable = 3  # before AWS is asked for a new value
    name = "shop"

    def __init__(self, server: Moto) -> None:
        admin = server.admin  # type: ignore[attr-defined]
        self.options = {"secret": self.name}
        self.manager = server.client("secretsmanager", admin["AccessKeyId"], admin["SecretAccessKey"])
        self._accepted = server.accepted / self.name  # type: ignore[attr-defined]

    def renew(self) -> str:
        value = json.dumps({"username": "app", "password": os.urandom(8).hex()})
        self.manager.delete_secret(SecretId=self.name, ForceDeleteWithoutRecovery=True)
        self.manager.create_secret(Name=self.name, SecretString=value)
        function = "arn:aws:lambda:eu-central-1:123456789012:function:made-up"
        self.manager.rotate_secret(SecretId=self.name, RotationLambdaARN=function, RotateImmediately=False)
        self._accepted.write_text(value)
        return value

    def accepts(self, value: str) -> bool:
        return self._accepted.read_text() == value


def _json(key: dict[str, Any]) -> str:
    """What `aws configure export-credentials` prints."""
    return json.dumps({"Version": 1, **{name: key[name] for name in ("AccessKeyId", "SecretAccessKey")}}, indent=2)


@pytest.fixture(autouse=True)
def address(server: Moto, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("AWS_ENDPOINT_URL", server.url)
    monkeypatch.setenv("AWS_REGION", REGION)
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", server.admin["AccessKeyId"])  # type: ignore[attr-defined]
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", server.admin["SecretAccessKey"])  # type: ignore[attr-defined]


class TestConformance(DriverConformance):
    service = SERVICE

    @pytest.fixture
    def make(self) -> Callable[[str, Means], Flow[Driver]]:
        """A driver that does not wait for all of AWS to agree, since the double is in one place."""

        def making(name: str, means: Means) -> Flow[Driver]:
            driver: Any = yield from drivers.make(name, means)
            driver.facts = driver.facts._replace(patience=0)
            made: Driver = driver
            return made

        return making

    @pytest.fixture(params=["by itself", "by another", "a secret"])
    def target(self, server: Moto, request: pytest.FixtureRequest) -> User | Managed:
        if request.param == "a secret":
            return Managed(server)
        return User(server, {} if request.param == "by itself" else {"admin": "admin"})


@pytest.mark.parametrize("undo", [False, True], ids=["resume", "undo"])
@pytest.mark.parametrize("kind", ["a key", "a secret"])
def test_rotation_recovers_from_a_kill_at_any_step(server: Moto, kind: str, undo: bool) -> None:
    steps = drawn()
    target = User(server, {}) if kind == "a key" else Managed(server)
    assert campaign(target, undo=undo, steps=steps) == len(steps)


@pytest.mark.parametrize("ahead", [-240, 240])  # seconds; AWS refuses requests from clocks that are further off
@pytest.mark.parametrize("undo", [False, True], ids=["resume", "undo"])
def test_key_from_a_lost_response_is_deleted_despite_clock_skew(
    server: Moto, monkeypatch: pytest.MonkeyPatch, ahead: int, undo: bool
) -> None:
    user = User(server, {})
    ref = store("key", user.renew())

    def lose() -> None:
        raise DeadlineError("AWS did not answer")

    right, exact = time.time, time.time_ns
    monkeypatch.setattr(time, "time", lambda: right() + ahead)
    monkeypatch.setattr(time, "time_ns", lambda: exact() + ahead * 10**9)
    interrupted = rotations(changing(drivers.make, "mint", after=lose))
    with pytest.raises(DeadlineError):
        run(interrupted.rotate(RotationTask(ref, "aws", {})))
    interrupted.close()
    assert len(user.keys()) == 2
    mine = rotations()
    (journal,) = run(mine.journals())
    run(mine.undo(journal) if undo else mine.resume(journal))
    assert user.keys() == [json.loads(stored(ref))["AccessKeyId"]]


def test_stored_url_gets_the_password_that_secrets_manager_rotated(server: Moto) -> None:
    secret = Managed(server)
    first = json.loads(secret.renew())["password"]
    ref = store("url", f"postgresql://app:{first}@db.example/shop?a=b")
    run(rotations().rotate(RotationTask(ref, "aws", secret.options)))
    now = json.loads(secret.manager.get_secret_value(SecretId=secret.name, VersionStage="AWSCURRENT")["SecretString"])
    assert now["password"] != first
    assert stored(ref) == f"postgresql://app:{now['password']}@db.example/shop?a=b"


def test_rotate_fails_if_secrets_manager_cannot_rotate_the_secret(server: Moto) -> None:
    secret, mine = Managed(server), rotations()
    ref = store("secret", secret.renew())
    for options, kind, message in (
        ({"secret": "nothing"}, ArgumentValueError, "secret nothing not found in AWS"),
        ({"secret": "plain"}, ConflictError, "rotation is not enabled for this secret"),
        ({"secret": "shop", "admin": "admin"}, ArgumentValueError, "only applies to access keys"),
    ):
        if options["secret"] == "plain":
            secret.manager.create_secret(Name="plain", SecretString=stored(ref))
        with pytest.raises(kind, match=message):
            run(mine.rotate(RotationTask(ref, "aws", options)))
    value = json.dumps({"username": "app", "password": "made-up"})
    secret.manager.put_secret_value(SecretId=secret.name, SecretString=value, VersionStages=["AWSPENDING"])
    with pytest.raises(UnavailableError, match="is still rotating this secret, or its last rotation failed"):
        run(mine.rotate(RotationTask(ref, "aws", secret.options)))
    assert run(mine.journals()) == []


def test_throttling_is_not_treated_as_a_rejected_key(server: Moto, monkeypatch: pytest.MonkeyPatch) -> None:
    body = b"<ErrorResponse><Error><Code>Throttling</Code></Error></ErrorResponse>"

    def answer(connection: socket.socket) -> None:  # too long a wait for a test
        connection.sendall(
            b"HTTP/1.1 400 Bad Request\r\nRetry-After: 3600\r\nContent-Length: %d\r\n\r\n" % len(body) + body
        )

    throttling = WebServer(answer)

    @contextmanager
    def busy() -> Iterator[None]:
        with monkeypatch.context() as elsewhere:
            elsewhere.setenv("AWS_ENDPOINT_URL", throttling.url)
            yield

    try:
        held_off(User(server, {}), busy)
    finally:
        throttling.stop()


def test_rotation_keeps_the_format_of_an_aws_profile(server: Moto) -> None:
    said = json.loads(User(server, {}).renew())
    lines = "aws_access_key_id = {}\naws_secret_access_key = {}\nregion = eu-central-1\n"
    ref = store("profile", lines.format(said["AccessKeyId"], said["SecretAccessKey"]))
    run(rotations().rotate(RotationTask(ref, "aws", {})))
    assert stored(ref).startswith(f"aws_access_key_id = {User(server, {}).keys()[0]}\n")
    assert stored(ref).endswith("\nregion = eu-central-1\n")
    assert said["SecretAccessKey"] not in stored(ref)


def test_rotate_fails_with_two_keys_no_permission_or_an_invalid_key(server: Moto) -> None:
    user, mine = User(server, {}), rotations()
    first = user.renew()
    assert user.accepts(_json(user.iam.create_access_key(UserName="app")["AccessKey"]))  # one that is in use
    with pytest.raises(ConflictError, match="already has two access keys"):
        run(mine.rotate(RotationTask(store("a", first), "aws", {})))
    with pytest.raises(AccessDeniedError, match="denied permission for ListAccessKeys"):
        run(mine.rotate(RotationTask(store("b", User(server, {}, "reader").renew()), "aws", {})))
    with pytest.raises(CorruptError, match="not an AWS access key"):
        run(mine.rotate(RotationTask(store("c", "made-up"), "aws", {})))
    assert user.accepts(first) is True
    assert run(mine.journals()) == []
