"""Short-lived AWS sessions, from a mock that checks signatures, tokens and policies."""

import json
import os
import re
import socket
import sys
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from http.client import HTTPConnection
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs

import pytest

from factorywager.addons.leases.aws import AwsLeaseIssuer
from factorywager.errors import AccessDeniedError, CorruptError, DeadlineError, FactoryWagerError, UnrevokedError
from factorywager.flow import Deadline, Flow
from factorywager.flow.blocking import run
from factorywager.model import Secret
from factorywager.project.sources.lease_record import AuthLookup
from factorywager.stores.store import Terms
from harness.command_line import CommandLine
from harness.mocks.aws import REGION, Moto
from harness.process import WAIT_TIMEOUT, Process, eventually
from harness.servers.lender import STAYS
from harness.servers.web_server import Authority, WebServer

pytestmark = pytest.mark.external

API = "api.example.test"
ROLE = "arn:aws:iam::123456789012:role/"
NAMES = ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN")
WHO = "import boto3; print(boto3.client('sts').get_caller_identity()['Arn'])"
SAID = """<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>ASIAMADEUP</AccessKeyId>
<SecretAccessKey>made-up</SecretAccessKey><SessionToken>made-up-too</SessionToken>
<Expiration>{}</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>"""


@pytest.fixture
def answering(monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[..., WebServer]]:
    """Start a server that gives one answer to everything, in the place of STS."""
    servers: list[WebServer] = []

    def start(status: int, text: str, *headers: str) -> WebServer:
        head = "\r\n".join([f"HTTP/1.1 {status} Said", *headers, f"Content-Length: {len(text)}"])
        servers.append(WebServer(lambda connection: connection.sendall(f"{head}\r\n\r\n{text}".encode())))
        monkeypatch.setenv("AWS_ENDPOINT_URL_STS", servers[-1].url)
        return servers[-1]

    for name, value in zip((*NAMES, "AWS_REGION"), ("AKIAMADEUP", "made-up", "token", REGION), strict=True):
        monkeypatch.setenv(name, value)
    yield start
    for server in servers:
        server.stop()


def obtained(auth: AuthLookup | None = None, **means: Any) -> tuple[dict[str, str], float | None]:
    lender, terms = AwsLeaseIssuer(means, os.environ, auth), Terms(Deadline(WAIT_TIMEOUT), False)
    try:
        granted = run(lender.obtain(run(lender.begin(terms)), terms))
        return {name: value.reveal() for name, value in granted.values.items()}, granted.seconds
    finally:
        lender.close()


def refused(code: str, message: str) -> str:
    return f"<ErrorResponse><Error><Code>{code}</Code><Message>{message}</Message></Error></ErrorResponse>"


@pytest.mark.parametrize(
    ("code", "message", "said", "hint"),
    [
        ("AccessDenied", "User: x is not authorized to perform: sts:AssumeRole", "denied permission", "get-role"),
        (
            "InvalidClientTokenId",
            "The security token included in the request is invalid.",
            "does not recognize",
            "aws sts",
        ),
        ("SignatureDoesNotMatch", "Signature expired: 1 is now earlier than 2 (3 - 15 min.)", "clock", "timedatectl"),
        ("SignatureDoesNotMatch", "Signature not yet current: 2 is still later than 1", "clock", "timedatectl"),
        ("ExpiredToken", "The security token included in the request is expired", "have expired", "aws sso login"),
        (
            "ValidationError",
            "The requested DurationSeconds exceeds the MaxSessionDuration set for this role.",
            "exceeds the maximum for a session for AWS role deploy",
            "aws iam get-role --role-name deploy",
        ),
        (
            "ValidationError",
            "The requested DurationSeconds exceeds the 1 hour session limit for roles assumed by role chaining.",
            "limited to one hour",
            '`duration` to "1h"',
        ),
        (
            "ValidationError",
            "1 validation error detected: Value '60' at 'durationSeconds' failed to satisfy constraint: …",
            "invalid duration",
            "15 minutes",
        ),
        ("ValidationError", "Request ARN is invalid", f"invalid role ARN: {ROLE}deploy", "Role.Arn"),
        (
            "ValidationError",
            "1 validation error detected: Value 'x' at 'externalId' …",
            "`external_id`",
            "role's owner",
        ),
        ("ValidationError", "1 validation error detected: Value 'x' at 'roleSessionName' …", "name", "_SESSION_NAME"),
        (
            "RegionDisabledException",
            "STS is not activated in this region",
            "STS is disabled in this region",
            "AWS_REGION",
        ),
        ("MalformedPolicyDocument", "made up", "invalid `policies`", "aws iam list-policies"),
        ("Unheard", "made up", "rejected", "CloudTrail"),
        ("", "", "unexpected response from the AWS endpoint", "proxy"),
    ],
)
def test_an_sts_error_names_the_role_and_has_a_hint(
    code: str, message: str, said: str, hint: str, answering: Callable[..., WebServer]
) -> None:
    server = answering(400, refused(code, message))
    with pytest.raises(FactoryWagerError, match="deploy") as caught:
        obtained(role=f"{ROLE}deploy")
    assert said in str(caught.value)
    assert hint in str(caught.value.hint)
    assert len(server.requests) == 1


def test_temporary_credentials_cannot_get_a_session_without_a_role(answering: Callable[..., WebServer]) -> None:
    answering(403, refused("AccessDenied", "Cannot call GetSessionToken with session credentials"))
    with pytest.raises(AccessDeniedError, match="your AWS credentials are already temporary") as caught:
        obtained()
    assert "auth = { key = … }" in str(caught.value.hint)


def test_throttling_fails_if_retry_after_exceeds_the_timeout(answering: Callable[..., WebServer]) -> None:
    answering(400, refused("Throttling", "Rate exceeded"), "Retry-After: 3600")  # too long a wait for a run
    with pytest.raises(DeadlineError, match="cannot create a session for AWS role deploy") as caught:
        obtained(role=f"{ROLE}deploy")
    assert "try again" in str(caught.value.hint)


@pytest.mark.parametrize("text", ["<html>Log in to this network</html>", SAID.format("soon")])
def test_a_malformed_sts_response_fails_with_an_endpoint_hint(text: str, answering: Callable[..., WebServer]) -> None:
    answering(200, text)
    with pytest.raises(CorruptError) as caught:
        obtained(role=f"{ROLE}deploy")
    assert "AWS_ENDPOINT_URL_STS" in str(caught.value.hint)


def test_a_session_s_lifetime_comes_from_the_sts_response(answering: Callable[..., WebServer]) -> None:
    """The keys of an account's owner get an hour, whatever they ask for."""
    answering(200, SAID.format((datetime.now(UTC) + timedelta(minutes=60)).strftime("%Y-%m-%dT%H:%M:%SZ")))
    values, seconds = obtained(duration=7200)
    assert seconds is not None
    assert 3500 < seconds <= 3600
    assert [*values] == ["aws_access_key_id", "aws_secret_access_key", "aws_session_token"]


def _sent(server: WebServer) -> dict[str, str]:
    return {name: each for name, (each,) in parse_qs(server.requests[-1].partition(b"\r\n\r\n")[2].decode()).items()}


def test_the_assume_role_request_has_the_configured_parameters(
    answering: Callable[..., WebServer], monkeypatch: pytest.MonkeyPatch
) -> None:
    server = answering(200, SAID.format("2999-01-01T00:00:00Z"))
    monkeypatch.setenv("LOGNAME", "Ada Löwe\n" + "x" * 80)
    obtained(role=f"{ROLE}deploy", external_id="e:1", policies=["arn:a", "arn:b"], duration=900)
    said = _sent(server)
    assert re.fullmatch(r"Ada-L-we-x+", said.pop("RoleSessionName"))
    assert said == {
        "Action": "AssumeRole",
        "Version": "2011-06-15",
        "RoleArn": f"{ROLE}deploy",
        "ExternalId": "e:1",
        "PolicyArns.member.1.arn": "arn:a",
        "PolicyArns.member.2.arn": "arn:b",
        "DurationSeconds": "900",
    }
    assert f"/{REGION}/sts/aws4_request".encode() in server.requests[0]
    assert b"x-amz-security-token: token" in server.requests[0].lower()
    monkeypatch.setenv("AWS_ROLE_SESSION_NAME", "ada")
    obtained(role=f"{ROLE}deploy")
    assert _sent(server)["RoleSessionName"] == "ada"


@pytest.mark.parametrize("is_stored", [False, True], ids=["its key", "a stored key"])
def test_an_aws_profile_supplies_the_region_and_the_key_unless_one_is_stored(
    is_stored: bool, answering: Callable[..., WebServer], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    server = answering(200, SAID.format("2999-01-01T00:00:00Z"))
    lines = "aws_access_key_id = {}\naws_secret_access_key = made/up+0123456789\n"
    (tmp_path / "config").write_text(f"[profile work]\nregion = cn-north-1\n{lines.format('AKIAOFTHEPROFILE')}")
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    monkeypatch.delenv("AWS_REGION")

    def auth(key: str, deadline: Deadline) -> Flow[Secret | None]:
        yield from ()
        return Secret(lines.format("AKIAOFTHESTORE00"))

    obtained(auth if is_stored else None, role=f"{ROLE}deploy", profile="work")
    used = re.findall(rb"Credential=(\w+)/\d+/([\w-]+)/sts/", server.requests[0])
    assert used == [(b"AKIAOFTHESTORE00" if is_stored else b"AKIAOFTHEPROFILE", b"cn-north-1")]


def test_policies_without_a_role_are_rejected(answering: Callable[..., WebServer]) -> None:
    server = answering(200, SAID.format("2999-01-01T00:00:00Z"))
    with pytest.raises(FactoryWagerError, match="require `role`"):
        obtained(policies=["arn:a"])
    assert server.requests == []


# --- runs -----------------------------------------------------------------------------------------


class Account:
    """An account with a user who may assume the role ``deploy``, and not ``admin``."""

    def __init__(self, home: Path) -> None:
        self.server = Moto(home)
        iam = self.server.client("iam")
        user = iam.create_user(UserName="ada")["User"]["Arn"]
        allowed = {"Effect": "Allow", "Action": "sts:*", "Resource": "*"}
        iam.put_user_policy(UserName="ada", PolicyName="sts", PolicyDocument=_policy(allowed))
        self.key = iam.create_access_key(UserName="ada")["AccessKey"]
        for role, trusted in (("deploy", user), ("admin", user.replace("ada", "bob"))):
            trust = _policy({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": trusted}})
            iam.create_role(RoleName=role, AssumeRolePolicyDocument=trust)

    def check(self, *, after: int = 0) -> None:
        """Have signatures, tokens and policies checked after so many requests."""
        connection = HTTPConnection(self.server.url.partition("://")[2], timeout=60)
        connection.request("POST", "/moto-api/reset-auth", str(after).encode())
        assert connection.getresponse().status == 200
        connection.close()


def _policy(statement: dict[str, Any]) -> str:
    return json.dumps({"Version": "2012-10-17", "Statement": statement})


@pytest.fixture(scope="module")
def account(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Account]:
    account = Account(tmp_path_factory.mktemp("aws"))
    yield account
    account.server.stop()


@pytest.fixture
def shop(command: CommandLine, account: Account) -> CommandLine:
    """A project of this user's, whose programs get a session of the role."""
    account.check()
    command.env.update({name: value for name, value in account.server.environment.items() if name.startswith("AWS_")})
    command.env.update(AWS_ACCESS_KEY_ID=account.key["AccessKeyId"])
    command.env.update(AWS_SECRET_ACCESS_KEY=account.key["SecretAccessKey"])
    declare(command)
    return command


def declare(command: CommandLine, means: str = f'role = "{ROLE}deploy"', auth: str = "", more: str = "") -> None:
    """Write the project's file, and allow it."""
    text = f'[project]\nname = "shop"\n[sources.deploy]\nkind = "lease"\naws = {{ {means} }}\n{auth}\n'
    text += "".join(f'[secrets.{name}]\nchain = ["deploy"]\n{more}\n' for name in NAMES)
    (command.directory / "factorywager.toml").write_text(text)
    command.fw("allow")


@pytest.mark.long
def test_fw_run_gives_the_command_a_session_of_the_configured_role(shop: CommandLine) -> None:
    done = shop.fw("run", sys.executable, "-c", WHO)
    assert re.fullmatch(rb"arn:aws:sts::123456789012:assumed-role/deploy/[\w+=,.@-]{2,64}\n", done.out)
    assert shop.fw("lease list").out == b""


@pytest.mark.long
def test_fw_run_gives_the_command_a_session_of_the_users_own_key_if_no_role_is_set(
    shop: CommandLine, account: Account
) -> None:
    account.check(after=1000)  # the double gives everybody the session of AWS's documentation, which it does not know
    declare(shop, means="")
    done = shop.fw("run printenv AWS_ACCESS_KEY_ID AWS_SESSION_TOKEN")
    assert done.out.split()[0] == b"AKIAIOSFODNN7EXAMPLE"
    assert len(done.out.split()[1]) > 100


@pytest.mark.long
@pytest.mark.parametrize("form", ["a document", "lines"])
def test_a_stored_access_key_is_used_to_assume_the_role(shop: CommandLine, account: Account, form: str) -> None:
    said = {name: account.key[name] for name in ("AccessKeyId", "SecretAccessKey")}
    lines = "aws_access_key_id = {AccessKeyId}\naws_secret_access_key = {SecretAccessKey}\n".format(**said)
    value = json.dumps({"Version": 1, **said}) if form == "a document" else lines
    for name in NAMES[:2]:
        del shop.env[name]
    declare(shop, auth='auth = { key = "store:aws-deployer" }')
    missing = shop.fw("run true", status=3)
    assert "aws-deployer" in missing.err
    shop.fw("set aws-deployer --service shop", stdin=value)
    done = shop.fw("run", sys.executable, "-c", WHO)
    assert b":assumed-role/deploy/" in done.out, done.err
    shop.fw("set aws-deployer --service shop --yes", stdin="made-up")
    wrong = shop.fw("run true", status=14)
    assert "aws configure export-credentials" in wrong.err


@pytest.mark.long
def test_fw_run_does_not_start_the_command_if_aws_denies_the_session(shop: CommandLine, account: Account) -> None:
    declare(shop, means=f'role = "{ROLE}admin"')
    denied = shop.fw("run touch started", status=4)
    assert "AWS denied permission to create a session for AWS role admin" in denied.err
    unknown = shop.fw("run touch started", env={"AWS_ACCESS_KEY_ID": "AKIAMADEUPMADEUPMADE"}, status=7)
    assert "AWS does not recognize your access key" in unknown.err
    assert account.key["SecretAccessKey"] not in denied.err + unknown.err
    assert not (shop.directory / "started").exists()
    assert shop.fw("lease list").out == b""


@pytest.mark.long
def test_the_next_run_silently_clears_the_lease_of_a_killed_run(shop: CommandLine) -> None:
    shop.fw("run sh -c", f"(kill -KILL $PPID); {STAYS}", status=-9)
    assert "exited" in shop.fw("lease list").text
    done = shop.fw("run true")
    assert done.err == ""
    assert shop.fw("lease list").out == b""
    assert [*Path(shop.env["FACTORYWAGER_HOME"]).rglob("run-*")] == []


@pytest.mark.long
def test_lease_revoke_fails_for_an_aws_session_and_reports_when_it_expires(shop: CommandLine) -> None:
    argv = ["env", "-C", str(shop.directory), sys.executable, "-m", "factorywager", "run", "--"]
    process = Process(
        [*argv, sys.executable, "-c", f"print('begun', flush=True); input(); {WHO}"], env=shop.env, stdin=b""
    )
    try:
        process.wait_for_line("begun")
        refused = shop.fw("lease revoke deploy", status=UnrevokedError.exit_status)
        assert "AWS cannot revoke this lease; it expires in 60 min" in refused.err
        assert not re.search("^Revoked", refused.err, re.M)
        assert shop.fw("lease revoke deploy --json", status=UnrevokedError.exit_status).json()["revoked"] == []
        assert "running" in shop.fw("lease list").text
        shop.fw("lease revoke deploy --forget", status=UnrevokedError.exit_status)
        assert "deploy" not in shop.fw("lease list").text
        process.write(b"\n")
        process.wait_for_line(":assumed-role/deploy/")
    finally:
        process.stop()
    assert not [line for line in process.errors if "lease" in line]


# --- behind the broker ----------------------------------------------------------------------------


@pytest.fixture
def front(account: Account, tmp_path: Path) -> Iterator[tuple[WebServer, Authority]]:
    """The account as a server with TLS, which the broker finds under the name `API`."""
    host, _, port = account.server.url.partition("://")[2].partition(":")

    def pass_on(connection: socket.socket) -> None:
        with socket.create_connection((host, int(port))) as server:
            server.sendall(made.own.request)
            while data := server.recv(65536):
                connection.sendall(data)
        connection.shutdown(socket.SHUT_RDWR)

    authority = Authority(tmp_path)
    made = WebServer(pass_on, authority.server(API))
    yield made, authority
    made.stop()


@pytest.mark.long
def test_the_broker_replaces_expiring_sessions_while_the_command_runs(
    shop: CommandLine, front: tuple[WebServer, Authority]
) -> None:
    """The command keeps the same placeholders. The mock issues sessions of two seconds, which AWS does not."""
    server, authority = front
    declare(shop, means=f'role = "{ROLE}deploy", duration = "2s"', more=f'requests = ["POST {API}"]')
    script = f"""import boto3, os
from botocore.exceptions import ClientError
print(*(os.environ[name] for name in {NAMES}), flush=True)
try: boto3.client('s3', endpoint_url='https://{API}').list_buckets()
except ClientError as error: print(error.response['ResponseMetadata']['HTTPStatusCode'], flush=True)
sts = boto3.client('sts', endpoint_url='https://{API}')
while input(): print(sts.get_caller_identity()['Arn'], flush=True)"""
    argv = ["env", "-C", str(shop.directory), sys.executable, "-m", "harness.brokered", json.dumps({API: server.port})]
    paths = os.pathsep.join(filter(None, sys.path))
    env = {**shop.env, "PYTHONPATH": paths, "SSL_CERT_FILE": str(authority.file)}
    process = Process([*argv, "run", "--broker", "--", sys.executable, "-c", script], env=env, stdin=b"")

    def sessions() -> set[bytes]:
        """The keys that the server has seen, after one more request."""
        before = len(process.lines)
        process.write(b"again\n")
        eventually(lambda: len(process.lines) > before or not process.running, "it has an answer")
        assert ":assumed-role/deploy/" in process.lines[-1], process.errors
        return {key for each in server.requests for key in re.findall(rb"Credential=(\w+)/", each)}

    try:
        marks = process.wait_for_line("").split()
        # No rule allows it, and the broker has read the values again.  A whole line: a placeholder may hold the digits.
        eventually(lambda: "403" in process.lines, "it is refused")
        eventually(lambda: len(sessions()) > 2, "it has had three sessions")
        assert not any(mark.encode() in each for mark in marks for each in server.requests)
    finally:
        process.stop()


def test_obtain_raises_corrupt_if_the_sts_response_has_no_session_token(answering: Callable[..., WebServer]) -> None:
    """STS is a mock."""
    answering(200, SAID.format("2100-01-01T00:00:00Z").replace("made-up-too", ""))
    with pytest.raises(CorruptError, match="the response from AWS does not contain"):
        obtained(role=f"{ROLE}deploy")
