"""Values of AWS's own client are read here, and the other way round; policies, deletions and odd answers."""

import json
import socket
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import pytest

from factorywager.blocking import Secrets
from factorywager.cli.secrets.purging import purge
from factorywager.errors import (
    AccessDeniedError,
    AuthenticationError,
    ConflictError,
    DeadlineError,
    FactoryWagerError,
    PlatformError,
    StoreError,
    TooLongError,
    UnavailableError,
)
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.stores.aws.fields import JsonFields
from factorywager.stores.aws.parameters import ParameterStore
from factorywager.stores.aws.store import AwsStore
from factorywager.stores.store import PLAIN
from harness.mocks.aws import REGION, Moto
from harness.servers.web_server import WebServer
from harness.store_writes import TERMS, check_racing_write, check_stale_writes, expect_failed_write

pytestmark = pytest.mark.external

SERVICE = "com.example.aws"


@pytest.fixture
def secrets(store: AwsStore) -> Iterator[Secrets]:
    with Secrets(store, service=SERVICE, interactive=False, timeout=60) as secrets:
        yield secrets


@pytest.mark.long
def test_store_and_aws_sdk_read_each_others_secrets(secrets: Secrets, server: Moto) -> None:
    aws = server.client("secretsmanager")
    secrets.set("token", "made-up ü")
    assert aws.get_secret_value(SecretId=f"{SERVICE}/token")["SecretString"] == "made-up ü"
    aws.put_secret_value(SecretId=f"{SERVICE}/token", SecretString="two")
    assert secrets.get("token") == "two"
    aws.create_secret(Name="prod/db", SecretString='{"password": "made-up"}')
    assert secrets.get("prod", "db") == '{"password": "made-up"}'
    aws.create_secret(Name="prod/key", SecretBinary=b"\xff\x00")
    with secrets.lease("prod", "key") as view:
        assert bytes(view) == b"\xff\x00"
    assert {info.name for info in secrets.list("prod")} == {"db", "key"}


def test_purged_secret_cannot_be_restored(secrets: Secrets, server: Moto) -> None:
    secrets.set("gone", "made-up value")
    run(purge(secrets.operations, Ref(SERVICE, "gone")))
    with pytest.raises(server.client("secretsmanager").exceptions.ResourceNotFoundException):
        server.client("secretsmanager").restore_secret(SecretId=f"{SERVICE}/gone")


def test_deleted_secret_can_be_restored_or_its_name_reused(secrets: Secrets, server: Moto) -> None:
    secrets.set("gone", "one")
    assert secrets.delete("gone") is True
    assert secrets.delete("gone") is False
    assert "gone" not in {info.name for info in secrets.list()}
    server.client("secretsmanager").restore_secret(SecretId=f"{SERVICE}/gone")
    assert secrets.get("gone") == "one"
    secrets.delete("gone")
    assert secrets.get_or_create("gone", lambda: "two") == "two"
    assert secrets.get("gone") == "two"


@pytest.mark.long
def test_list_and_get_many_return_all_pages_and_batches(secrets: Secrets) -> None:
    values = {f"name{number:03d}": str(number) for number in range(130)}
    secrets.set_many("com.example.pages", values)
    secrets.set("com.example.pages/below", "other", "x")
    assert secrets.get_many("com.example.pages") == values
    assert len(secrets.list("com.example.pages")) == 130
    assert secrets.get_many("com.example.pages", ["name001", "absent"]) == {"name001": "1"}


def test_a_value_that_aws_does_not_take_is_refused_before_it_is_sent(secrets: Secrets) -> None:
    secrets.set("long", "x" * 65_536)
    with pytest.raises(TooLongError, match="65,536"):
        secrets.set("long", "ü" * 32_769)
    assert secrets.get("long") == "x" * 65_536


@pytest.mark.long
def test_iam_denial_and_wrong_access_key_raise_distinct_errors(
    server: Moto, store: AwsStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Moto checks both from here on, until it is told not to."""
    iam = server.client("iam")
    iam.create_user(UserName="reader")
    policy = {
        "Version": "2012-10-17",
        "Statement": {"Effect": "Allow", "Action": "secretsmanager:Get*", "Resource": "*"},
    }
    iam.put_user_policy(UserName="reader", PolicyName="read", PolicyDocument=json.dumps(policy))
    key = iam.create_access_key(UserName="reader")["AccessKey"]
    _check_logins(server, True)
    try:
        monkeypatch.setenv("AWS_ACCESS_KEY_ID", key["AccessKeyId"])
        monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", key["SecretAccessKey"])
        with Secrets(store, service=SERVICE, interactive=False, timeout=60) as secrets:
            assert secrets.get("absent") is None
            with pytest.raises(AccessDeniedError, match="secretsmanager:PutSecretValue"):
                secrets.set("token", "made-up")
            monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "made-up-and-wrong")
            store.close()
            with pytest.raises(AuthenticationError, match="does not recognize"):
                secrets.get("token")
    finally:
        _check_logins(server, False)


def _check_logins(server: Moto, wanted: bool) -> None:
    import http.client

    connection = http.client.HTTPConnection(server.url.partition("://")[2], timeout=60)
    connection.request("POST", "/moto-api/reset-auth", b"0" if wanted else b"1000000")
    assert connection.getresponse().status == 200
    connection.close()


@pytest.mark.long
def test_profile_credentials_are_resolved_through_botocore(
    server: Moto, tmp_path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_REGION", "AWS_DEFAULT_REGION"):
        monkeypatch.delenv(name, raising=False)
    config = tmp_path / "config"
    config.write_text(
        f"[profile team]\nregion = {REGION}\nendpoint_url = {server.url}\n"
        'credential_process = echo \'{"Version": 1, "AccessKeyId": "made-up", "SecretAccessKey": "made-up-too"}\'\n'
        f"[profile nowhere]\nregion = {REGION}\n"
        f"[profile ended]\nregion = {REGION}\nsso_session = s\nsso_account_id = 123456789012\nsso_role_name = r\n"
        f"[sso-session s]\nsso_region = {REGION}\nsso_start_url = https://example.com/start\n"
    )
    monkeypatch.setenv("AWS_CONFIG_FILE", str(config))
    monkeypatch.setenv("AWS_SHARED_CREDENTIALS_FILE", str(tmp_path / "none"))
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    with Secrets("aws://team", interactive=False, timeout=60) as secrets:
        secrets.set(SERVICE, "profile", "made-up")
        assert secrets.get(SERVICE, "profile") == "made-up"
    with (
        Secrets("aws://nowhere", interactive=False) as secrets,
        pytest.raises(AuthenticationError, match="credentials"),
    ):
        secrets.get(SERVICE, "profile")
    with Secrets("aws://ended", interactive=False) as secrets, pytest.raises(AuthenticationError) as caught:
        secrets.get(SERVICE, "profile")
    assert caught.value.hint == "run `aws sso login --profile ended`"
    with (
        Secrets("aws://absent", interactive=False) as secrets,
        pytest.raises(AuthenticationError, match="profile not found"),
    ):
        secrets.get(SERVICE, "profile")


@pytest.mark.long
def test_assumed_role_credentials_do_not_appear_in_debug_logs(
    server: Moto, tmp_path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    """Botocore logs every answer at the level DEBUG, which some programs choose for everything."""
    config = tmp_path / "config"
    config.write_text(
        f"[profile work]\nregion = {REGION}\nrole_arn = arn:aws:iam::123456789012:role/made-up\nsource_profile = me\n"
        "[profile me]\naws_access_key_id = made-up\naws_secret_access_key = made-up-too\n"
    )
    monkeypatch.setenv("AWS_CONFIG_FILE", str(config))
    monkeypatch.setenv("AWS_SHARED_CREDENTIALS_FILE", str(tmp_path / "none"))
    monkeypatch.setenv("AWS_ENDPOINT_URL", server.url)
    with caplog.at_level("DEBUG"), Secrets("aws://work", interactive=False, timeout=60) as secrets:
        assert secrets.get(SERVICE, "absent") is None
    assert "botocore" in caplog.text, "it logs what it does"
    assert "SecretAccessKey" not in caplog.text


def _error(kind: str, message: str = "") -> bytes:
    return json.dumps({"__type": f"com.amazonaws#{kind}", "message": message}).encode()


BUSY = (400, _error("ThrottlingException", "Rate exceeded"))
FOUND = (200, b'{"Name": "x", "SecretString": "made-up"}')

READS: dict[str, tuple[list[tuple[int, bytes]], object]] = {
    "busy twice": ([BUSY, BUSY, FOUND], "made-up"),
    "a failure": ([(500, _error("InternalServiceError")), FOUND], "made-up"),
    "a page of a proxy": ([(502, b"<html>"), FOUND], "made-up"),
    "absent": ([(400, _error("ResourceNotFoundException"))], None),
    "a page": ([(200, b"<html>Log in</html>")], PlatformError),
    "a list": ([(200, b"[]")], PlatformError),
    "no value": ([(200, b"{}")], StoreError),
    "denied, in XML": ([(403, b"<R><Error><Code>AccessDenied</Code></Error></R>")], AccessDeniedError),
    "a key of KMS": ([(400, _error("DecryptionFailure"))], AccessDeniedError),
    "an expired token": ([(400, _error("ExpiredTokenException"))] * 2, AuthenticationError),
    "a wrong clock": (
        [(400, _error("InvalidSignatureException", "Signature expired: made-up"))] * 2,
        AuthenticationError,
    ),
    "an error that quotes": ([(400, _error("ValidationException", "made-up-value"))], PlatformError),
    "always busy": ([BUSY], DeadlineError),
}


@pytest.fixture
def answering(monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[..., WebServer]]:
    servers: list[WebServer] = []

    def start(answers: list[tuple[int, bytes] | None]) -> WebServer:
        """Gives these answers, the last one for ever; ``None`` ends the connection in place of one."""

        def script(connection: socket.socket) -> None:
            answer = answers[min(len(server.requests), len(answers)) - 1]
            if answer is None:
                connection.shutdown(socket.SHUT_RDWR)
                return
            status, body = answer
            connection.sendall(f"HTTP/1.1 {status} X\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body)

        server = WebServer(script)
        servers.append(server)
        for name, value in {"ACCESS_KEY_ID": "a", "SECRET_ACCESS_KEY": "b", "REGION": REGION}.items():
            monkeypatch.setenv(f"AWS_{name}", value)
        monkeypatch.setenv("AWS_ENDPOINT_URL", server.url)
        return server

    yield start
    for server in servers:
        server.stop()


@pytest.mark.parametrize("what", READS)
def test_get_maps_each_response_to_a_value_or_an_error(what: str, answering: Callable[..., WebServer]) -> None:
    answers, expected = READS[what]
    answering(answers)
    with Secrets(AwsStore(), interactive=False, timeout=0.5 if expected is DeadlineError else 60) as secrets:
        if isinstance(expected, type):
            with pytest.raises(expected) as caught:
                secrets.get(SERVICE, "x")
            assert "made-up" not in f"{caught.value} {caught.value.hint}"
        else:
            assert secrets.get(SERVICE, "x") == expected


@pytest.mark.long
def test_interrupted_write_is_retried_with_the_same_request_token(answering: Callable[..., WebServer]) -> None:
    server = answering([None, (200, b"{}")])
    with Secrets(AwsStore(), interactive=False, timeout=60) as secrets:
        secrets.set(SERVICE, "x", "made-up")
    bodies = [json.loads(request.partition(b"\r\n\r\n")[2]) for request in server.requests]
    assert len(bodies) == 2
    assert bodies[0] == bodies[1]
    assert bodies[0]["ClientRequestToken"]


def test_delete_returns_true_if_its_retry_finds_the_secret_already_marked_for_deletion(
    answering: Callable[..., WebServer],
) -> None:
    answering([None, (400, _error("InvalidRequestException", "it was marked for deletion"))])
    with Secrets(AwsStore(), interactive=False, timeout=60) as secrets:
        assert secrets.delete(SERVICE, "x") is True


@pytest.mark.long
@pytest.mark.parametrize(
    ("text", "means"),
    [
        (
            "Operation not permitted on a replica secret. Call must be made in primary secret's region.",
            "only be changed in its primary region",
        ),
        ("You can't delete secret made-up that still has replica regions [us-east-1].", "replicated to other regions"),
    ],
)
def test_deleting_a_replicated_secret_raises_conflict_error(
    text: str, means: str, answering: Callable[..., WebServer]
) -> None:
    answering([(400, _error("InvalidParameterException", text))])
    with Secrets(AwsStore(), interactive=False, timeout=60) as secrets, pytest.raises(ConflictError, match=means):
        secrets.delete(SERVICE, "x")


def test_get_fails_if_the_endpoint_is_unreachable_or_lacks_tls(monkeypatch: pytest.MonkeyPatch) -> None:
    for name, value in {"ACCESS_KEY_ID": "a", "SECRET_ACCESS_KEY": "b", "REGION": REGION}.items():
        monkeypatch.setenv(f"AWS_{name}", value)
    monkeypatch.setenv("AWS_ENDPOINT_URL", "http://127.0.0.1:1")
    with Secrets(AwsStore(), interactive=False, timeout=60) as secrets, pytest.raises(UnavailableError) as caught:
        secrets.get(SERVICE, "x")
    assert caught.value.absent is False
    assert caught.value.store == "aws"
    monkeypatch.setenv("AWS_ENDPOINT_URL", "http://aws.example")
    with Secrets(AwsStore(), interactive=False) as secrets, pytest.raises(FactoryWagerError, match="does not use TLS"):
        secrets.get(SERVICE, "x")


def test_get_after_set_retries_until_aws_shows_the_new_secret(answering: Callable[..., WebServer]) -> None:
    """All its operations are eventually consistent (botocore's model)."""
    absent = (400, _error("ResourceNotFoundException"))
    stored = (200, b'{"SecretString": "made-up", "VersionStages": ["AWSCURRENT"]}')
    answering([(200, b"{}"), absent, absent, absent, stored])
    with Secrets(AwsStore(), interactive=False, timeout=60) as secrets:
        secrets.set(SERVICE, "x", "made-up")
        assert secrets.get(SERVICE, "x") == "made-up"


def test_stale_read_after_a_write_returns_the_written_value_until_replaced(answering: Callable[..., WebServer]) -> None:
    old = (200, b'{"SecretString": "old", "VersionId": "made-up", "VersionStages": ["AWSCURRENT"]}')
    new = (200, b'{"SecretString": "new", "VersionStages": ["AWSCURRENT"]}')
    replaced = (200, b'{"SecretString": "new", "VersionStages": ["AWSPREVIOUS"]}')
    answering([(200, b"{}"), old, new, old, replaced, old])
    with Secrets(AwsStore(), interactive=False, timeout=60) as secrets:
        secrets.set(SERVICE, "x", "new")
        assert [secrets.get(SERVICE, "x") for _ in range(3)] == ["new", "old", "old"]


def test_conditional_write_raises_conflict_if_the_secret_changed_since_it_was_read(store):
    check_stale_writes(store)
    check_racing_write(store, after="_describe", exists=True)


def test_conditional_write_raises_conflict_if_the_ssm_parameter_changed_since_it_was_read(store):
    with closing(ParameterStore()) as parameters:
        check_stale_writes(parameters)
        check_racing_write(parameters, after="_read_revision")


def test_changing_a_json_field_of_a_deleted_secret_raises_conflict_error(store):
    ref = Ref(SERVICE, "deleted-fields")
    with pytest.raises(ConflictError):
        run(JsonFields(store).change_fields(ref, TERMS, lambda _: {"key": "made-up"}))
    assert run(store.get(ref, TERMS)) is None


def test_writes_raise_an_error_if_aws_rejects_the_request(store, secrets):
    ref = Ref(SERVICE, "rejected")
    revision = run(store.revise(ref, Secret("original"), None, TERMS))
    with expect_failed_write(store._session, "PutSecretValue", "ResourceNotFoundException"):
        secrets.set(*ref, "ours")
    with expect_failed_write(store._session, "UpdateSecretVersionStage"):
        run(store.revise(ref, Secret("ours"), revision, TERMS))
    assert secrets.get(*ref) == "original"
    secrets.delete(*ref)
    with expect_failed_write(store._session, "PutSecretValue", "ResourceNotFoundException"):
        run(store.create(ref, Secret("ours"), TERMS, PLAIN))


def test_profile_from_aws_login_fails_with_an_install_hint_if_awscrt_is_missing(
    secrets: Secrets, monkeypatch: pytest.MonkeyPatch
) -> None:
    config = Path.home() / "aws-config"
    config.write_text("[profile work]\nlogin_session = arn:aws:iam::123456789012:user/made-up\n")
    monkeypatch.delenv("AWS_ACCESS_KEY_ID")
    monkeypatch.delenv("AWS_SECRET_ACCESS_KEY")
    monkeypatch.setenv("AWS_CONFIG_FILE", str(config))
    monkeypatch.setenv("AWS_PROFILE", "work")
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    monkeypatch.setattr("botocore.credentials.EC", None)
    with pytest.raises(AuthenticationError, match="requires the awscrt package") as caught:
        secrets.get("anything")
    assert "botocore[crt]" in str(caught.value.hint)
