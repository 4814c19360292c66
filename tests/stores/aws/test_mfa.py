"""Profiles with `mfa_serial`, read by the real botocore.  STS, Secrets Manager and Parameter Store are a mock."""

import json
import re
import socket
import sys
import time
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from urllib.parse import parse_qsl

import pytest

from factorywager import Secrets
from factorywager.addons.leases.aws import AwsLeaseIssuer
from factorywager.errors import AuthenticationError, FallbackWarning, InteractionNotAllowedError, LockedError
from factorywager.flow import Deadline, Flow, Work, request
from factorywager.flow.blocking import run
from factorywager.flow.gather import Gather
from factorywager.model import Secret
from factorywager.stores.aws import mfa
from factorywager.stores.aws.store import AwsStore
from factorywager.stores.provider import KeyPrompt
from factorywager.stores.store import Terms
from harness.command_line import CommandLine
from harness.servers.web_server import WebServer
from harness.terminal import at_terminal

pytestmark = pytest.mark.long

CODE = "123456"
SERIAL = "arn:aws:iam::123456789012:mfa/ada"
ROLE = "arn:aws:iam::123456789012:role/"
CONFIG = f"""
[profile user]
aws_access_key_id = AKIAMADEUP
aws_secret_access_key = made-up
mfa_serial = {SERIAL}
[profile work]
role_arn = {ROLE}work
source_profile = user
mfa_serial = {SERIAL}
[profile other]
role_arn = {ROLE}other
source_profile = user
mfa_serial = {SERIAL}
[profile chained]
role_arn = {ROLE}chained
source_profile = work
[profile no-device]
role_arn = {ROLE}work
source_profile = user
"""


class MockAws(WebServer):
    """Every role requires MFA.  `valid` has the sessions' access key IDs, `asked` the serial of each prompt."""

    def __init__(self) -> None:
        self.valid: set[str] = set()
        self.issued = 0
        self.lasts = 3600
        self.code = CODE
        self.asked: list[str] = []
        super().__init__(self._answer)

    def type_code(self, serial: str) -> Secret:
        self.asked.append(serial)
        return Secret(self.code)

    def _answer(self, connection: socket.socket) -> None:
        head, _, body = self.own.request.decode().partition("\r\n\r\n")
        key = re.findall(r"Credential=(\w+)/", head)[0]
        if not body.startswith("{"):
            status, text = self._answer_sts(key, dict(parse_qsl(body)))
        elif key in self.valid:
            parameter = {"Value": "example", "Type": "SecureString", "Version": 1}
            status, text = 200, json.dumps({"SecretString": "example", "VersionId": "1", "Parameter": parameter})
        else:
            status, text = 400, json.dumps({"__type": "ExpiredTokenException"})
        connection.sendall(f"HTTP/1.1 {status} Said\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())

    def _answer_sts(self, key: str, form: dict[str, str]) -> tuple[int, str]:
        error = "<ErrorResponse><Error><Code>{}</Code><Message>{}</Message></Error></ErrorResponse>".format
        if key.startswith("ASIA") and key not in self.valid:
            return 403, error("ExpiredToken", "The security token included in the request is expired")
        if "TokenCode" in form and (form["SerialNumber"], form["TokenCode"]) != (SERIAL, CODE):
            return 403, error("AccessDenied", "MultiFactorAuthentication failed with invalid MFA one time pass code.")
        if "TokenCode" not in form and key not in self.valid and form["Action"] == "AssumeRole":
            return 403, error("AccessDenied", "User: ada is not authorized to perform: sts:AssumeRole on resource: x")
        self.issued += 1
        self.valid.add(new := f"ASIAMADEUP{self.issued}")
        action, until = form["Action"], datetime.now(UTC) + timedelta(seconds=self.lasts)
        return 200, (
            f"<{action}Response><{action}Result><Credentials><AccessKeyId>{new}</AccessKeyId><SecretAccessKey>"
            f"session-secret</SecretAccessKey><SessionToken>session-token</SessionToken><Expiration>"
            f"{until:%Y-%m-%dT%H:%M:%SZ}</Expiration></Credentials></{action}Result></{action}Response>"
        )


@pytest.fixture
def aws(own_environment: None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[MockAws]:
    server = MockAws()
    (tmp_path / "config").write_text(CONFIG)
    for name, value in {
        "AWS_CONFIG_FILE": str(tmp_path / "config"),
        "AWS_ENDPOINT_URL": server.url,
        "AWS_REGION": "us-east-1",
        "AWS_EC2_METADATA_DISABLED": "true",
        "FACTORYWAGER_STORE": "vault",
    }.items():
        monkeypatch.setenv(name, value)
    monkeypatch.setattr(KeyPrompt, "ask_mfa_code", server.type_code)
    yield server
    server.stop()


def read(profile: str = "work", *, interactive: bool = True) -> str | None:
    """Read a secret with a new store, as the next command would."""
    with Secrets(AwsStore(profile), service="shop", interactive=interactive, timeout=60) as secrets:
        return secrets.get("token")


def lease(*, interactive: bool = True, **means: str) -> str:
    lender = AwsLeaseIssuer(means, {}, None)
    try:
        return run(lender.obtain(Secret("-"), Terms(Deadline(60), interactive))).values["aws_access_key_id"].reveal()
    finally:
        lender.close()


def test_one_mfa_prompt_creates_a_session_that_later_commands_reuse(aws: MockAws, command: CommandLine) -> None:
    get = ("get", "--service", "shop", "token", "--store")
    for options in ((), ("--no-input",)):
        done = command.fw(*get, "aws://work", *options, status=8)
        assert aws.requests == [], done.err
        assert "requires an MFA code" in done.err
        assert "Traceback" not in done.err
    terminal = at_terminal(command, *get, "aws://work")
    terminal.expect(f"MFA code for {SERIAL}:")
    terminal.type("123 456\n")
    assert terminal.end() == 0, terminal.screen
    for store in ("aws://work", "ssm://work", "aws://chained"):
        done = command.fw(*get, store, "--no-input")
        assert done.out.strip() == b"example", done.err
    command.fw(*get, "aws://other", status=8)
    files = [path for top in (Path.home(), command.directory) for path in top.rglob("*") if path.is_file()]
    assert not [path for path in files if b"session-secret" in path.read_bytes()]
    assert command.fw("list --all").out.count(b"session-") == 0
    internal = ("--internal", "--service", "com.factorywager.aws")
    (name,) = set(re.findall(r"session-\w+", command.fw("list", *internal).text))
    command.fw("delete", name, *internal, "--yes")
    command.fw(*get, "aws://work", status=8)


def test_fw_run_prompts_for_an_mfa_code_to_lease_temporary_aws_credentials(aws: MockAws, command: CommandLine) -> None:
    (command.directory / "factorywager.toml").write_text(
        f'[project]\nname = "shop"\n[sources.deploy]\nkind = "lease"\n'
        f'aws = {{ role = "{ROLE}deploy", profile = "user" }}\n'
        '[secrets]\nAWS_ACCESS_KEY_ID = { chain = ["deploy"] }\n'
    )
    command.fw("allow")
    show = ("run", "--", sys.executable, "-c", "import os; print(os.environ['AWS_ACCESS_KEY_ID'] == 'ASIAMADEUP1')")
    done = command.fw(*show, status=8)
    assert "requires an MFA code" in done.err
    terminal = at_terminal(command, *show)
    terminal.expect(f"MFA code for {SERIAL}:")
    terminal.type(f"{CODE}\n")
    terminal.expect("True")
    assert terminal.end() == 0


@pytest.mark.parametrize(("code", "message"), [("654321", "rejected the MFA code"), ("12345", "invalid MFA code")])
def test_wrong_mfa_code_raises_authentication_error(code: str, message: str, aws: MockAws) -> None:
    aws.code = code
    for action in (read, lambda: lease(profile="user", role=f"{ROLE}deploy")):
        with pytest.raises(AuthenticationError, match=message) as caught:
            action()
        assert caught.value.native is None  # the offline cache stays
    assert aws.asked == [SERIAL] * 2


def test_denied_assume_role_raises_authentication_error(aws: MockAws) -> None:
    with pytest.raises(AuthenticationError, match="denied permission to assume"):
        read("no-device")


@pytest.mark.parametrize(("lasts", "prompts"), [(900, 1), (200, 2)])
def test_mfa_code_is_requested_again_if_the_cached_session_is_about_to_expire(
    lasts: int, prompts: int, aws: MockAws
) -> None:
    aws.lasts = lasts
    assert [read(), read()] == ["example"] * 2
    assert len(aws.asked) == prompts


def test_cached_mfa_session_is_discarded_if_aws_rejects_it(aws: MockAws) -> None:
    read()
    aws.valid.clear()
    assert (read(), len(aws.asked)) == ("example", 2)
    aws.valid.clear()
    assert (lease(profile="work", role=f"{ROLE}deploy"), len(aws.asked)) == ("ASIAMADEUP4", 3)
    aws.valid.clear()
    with pytest.raises(AuthenticationError):
        read("chained")
    aws.requests.clear()
    with pytest.raises(InteractionNotAllowedError):
        read(interactive=False)
    assert aws.requests == []


def test_get_succeeds_with_a_warning_if_the_mfa_session_cannot_be_cached(
    aws: MockAws, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail() -> None:
        raise LockedError("the keyring is locked")

    monkeypatch.setattr("factorywager.operations.open_user_store", fail)
    monkeypatch.setattr("factorywager.stores.registry.open_user_store", fail)
    with pytest.warns(FallbackWarning, match="cannot cache the AWS session"):
        assert read() == "example"


def test_mfa_session_cached_by_the_aws_cli_is_reused_without_modifying_its_file(aws: MockAws) -> None:
    """The file is written by botocore's `JSONFileCache`, set up as the AWS CLI does it."""
    from botocore.credentials import JSONFileCache
    from botocore.session import Session

    directory = Path.home() / ".aws" / "cli" / "cache"
    session = Session(profile="work")
    session.set_config_variable("region", "us-east-1")
    provider = session.get_component("credential_provider").get_provider("assume-role")
    provider.cache, provider._prompter = JSONFileCache(str(directory)), lambda question: CODE
    session.get_credentials().get_frozen_credentials()
    (file,) = directory.iterdir()
    written = file.read_bytes()
    assert read(interactive=False) == "example"
    aws.valid.clear()
    assert (read(), aws.asked) == ("example", [SERIAL])
    assert {each: each.read_bytes() for each in directory.iterdir()} == {file: written}


@pytest.mark.parametrize("text", ["", "[]", '{"Credentials": {}}', '{"Credentials": 1}'])
def test_parse_session_returns_none_for_a_malformed_cached_session(text: str) -> None:
    assert mfa._parse_session(text) is None


def test_leasing_temporary_credentials_sends_the_mfa_code_to_sts(aws: MockAws) -> None:
    lease(profile="user")
    lease(profile="user", role=f"{ROLE}deploy")
    assert [f"TokenCode={CODE}".encode() in each for each in aws.requests] == [True, True]
    with pytest.raises(InteractionNotAllowedError):
        lease(profile="user", role=f"{ROLE}deploy", interactive=False)
    with pytest.warns(FallbackWarning, match="without MFA"):
        lease(profile="user", interactive=False)


def test_time_spent_typing_the_mfa_code_does_not_count_towards_the_timeout(
    aws: MockAws, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Two sources log in at once, and share the one code."""

    class Clock:
        ahead = 0.0

        def monotonic(self) -> float:
            return time.monotonic() + self.ahead

        sleep = staticmethod(time.sleep)

    def type_slowly(serial: str) -> Secret:
        clock.ahead += 100
        return aws.type_code(serial)

    def source() -> Flow[str | None]:
        return (yield Work(read, deadline))

    monkeypatch.setattr(request, "time", clock := Clock())
    monkeypatch.setattr(request, "_pauses", [])
    monkeypatch.setattr(KeyPrompt, "ask_mfa_code", type_slowly)
    deadline = Deadline(60)
    assert Gather([source(), source()], deadline, "no response").perform() == [("example", None)] * 2
    assert aws.asked == [SERIAL]
    assert deadline.passed is False
    clock.ahead += 60
    assert deadline.passed
