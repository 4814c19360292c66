"""Requests that are signed for AWS with placeholders have the signature of the real key, as botocore makes it."""

import hashlib
import json
from collections.abc import Iterator, Sequence
from datetime import datetime
from pathlib import Path
from typing import Any, Final
from unittest.mock import patch
from urllib.parse import quote, urlsplit

import boto3
import botocore.auth
import pytest
from botocore.awsrequest import AWSRequest
from botocore.config import Config
from botocore.credentials import Credentials
from botocore.exceptions import ClientError
from hypothesis import given
from hypothesis import strategies as st

from factorywager.addons.broker.http.exchange import ClientRequest, admit_request
from factorywager.addons.broker.rejection import Rejection
from harness.mocks.aws import REGION, Moto
from harness.servers.web_server import Authority

from ..running import API, Known, Running, credential
from ..upstream import Upstream

pytestmark = pytest.mark.external

KEY, SECRET, SESSION = "AKIAMADEUPMADEUPMADE", "made-up/secret+of-40-characters-00000000", "made-up/session+token=="
MARKS: Final = ("AKIAPLACEHOLDER00000", "fw_secret_0123", "fw_session_0123")
NAMES: Final = ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN")
CREDENTIALS: Final = [
    credential(API, name=name, mark=mark, value=value)
    for name, mark, value in zip(NAMES, MARKS, (KEY, SECRET, SESSION), strict=True)
]
NOW: Final = datetime(2026, 12, 22, 5, 9, 7)
TEXTS: Final = st.text("aZ0 -_.~/%+&=:*'()é", max_size=12)


def by_botocore(
    keys: Sequence[str | None], service: str, method: str, target: str, headers: dict[str, str], body: bytes
) -> dict[str, str]:
    """The headers of a request that is signed with these keys."""
    request = AWSRequest(method, f"https://{API}{target}", dict(headers), body)
    kind = botocore.auth.S3SigV4Auth if service == "s3" else botocore.auth.SigV4Auth
    with patch.object(botocore.auth, "get_current_datetime", lambda **_: NOW):
        kind(Credentials(*keys), service, REGION).add_auth(request)
    return {"Host": API, **dict(request.headers.items())}


def sent(headers: dict[str, str], method: str, target: str, body: bytes) -> ClientRequest:
    lines = [(name.encode(), value.encode()) for name, value in headers.items()]
    return ClientRequest(method, target, lines, API, 443, hashlib.sha256(body).hexdigest())


@given(
    st.sampled_from(["s3", "dynamodb", "lambda", "sts", "execute-api"]),
    st.sampled_from(["GET", "PUT", "POST", "DELETE", "HEAD", "PATCH"]),
    TEXTS,
    st.lists(st.tuples(TEXTS, TEXTS), max_size=4),
    st.dictionaries(st.sampled_from(["Content-Type", "X-Amz-Meta-A", "X-Amz-Target"]), st.text("ab  ;,", max_size=8)),
    st.binary(max_size=20),
    st.booleans(),
)
def test_re_signed_request_matches_botocores_signature(
    service: str,
    method: str,
    path: str,
    query: list[tuple[str, str]],
    headers: dict[str, str],
    body: bytes,
    has_session: bool,
) -> None:
    pairs = "&".join(f"{quote(name, safe='-_.~')}={quote(value, safe='-_.~')}" for name, value in query)
    target = f"/{quote(path)}{'?' if pairs else ''}{pairs}"
    number = 3 if has_session else 2
    given = by_botocore(MARKS[:number], service, method, target, headers, body)
    wanted = by_botocore((KEY, SECRET, SESSION)[:number], service, method, target, headers, body)
    found = admit_request(sent(given, method, target, body), CREDENTIALS)
    assert {name.decode(): value.decode() for name, value in found.headers} == wanted
    assert {each.name for each in found.used} == {*NAMES[:number]}


def test_request_is_re_signed_if_only_the_secret_key_is_a_placeholder() -> None:
    headers = by_botocore((KEY, MARKS[1]), "sts", "POST", "/", {}, b"a=b")
    wanted = by_botocore((KEY, SECRET), "sts", "POST", "/", {}, b"a=b")
    found = admit_request(sent(headers, "POST", "/", b"a=b"), CREDENTIALS[1:])
    assert dict(found.headers)[b"Authorization"].decode() == wanted["Authorization"]


def test_a_request_with_a_real_key_passes_unchanged() -> None:
    headers = by_botocore(("AKIAOTHER", "made-up-other"), "sts", "POST", "/", {}, b"a=b")
    request = sent(headers, "POST", "/", b"a=b")
    assert admit_request(request, CREDENTIALS).headers == request.headers


@pytest.mark.parametrize(
    ("rules", "headers", "said"),
    [
        (
            ["GET api.example.test"],
            {},
            "no rule allows AWS_SECRET_ACCESS_KEY in this request: PUT api.example.test/b/k",
        ),
        (
            [API],
            {"X-Amz-Content-SHA256": "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"},
            "cannot re-sign this kind of AWS request",
        ),
    ],
)
def test_request_that_cannot_be_re_signed_is_rejected(rules: list[str], headers: dict[str, str], said: str) -> None:
    given = by_botocore(MARKS[:2], "s3express", "PUT", "/b/k", headers, b"")
    known = [CREDENTIALS[0], credential(*rules, name=NAMES[1], mark=MARKS[1], value=SECRET)]
    with pytest.raises(Rejection, match=said):
        admit_request(sent(given, "PUT", "/b/k", b""), known)


@pytest.mark.parametrize("body", [b"", b"{}", b"a" * 300_000])
def test_signed_body_reaches_the_server_unchanged(body: bytes, started: Any, upstream: Upstream) -> None:
    running = started(*CREDENTIALS)
    given = by_botocore(MARKS, "dynamodb", "POST", "/", {}, body)
    assert running.ask("POST", "/", given, body).status == 200
    wanted = by_botocore((KEY, SECRET, SESSION), "dynamodb", "POST", "/", {}, body)
    assert (upstream.seen[0].body, upstream.seen[0].headers["authorization"]) == (body, wanted["Authorization"])


class Account:
    """An account of a double of AWS that checks signatures, and the broker in front of it."""

    def __init__(self, directory: Path) -> None:
        authority = Authority(directory)
        self.server = Moto(directory, (*authority.issue(API), API))
        port = urlsplit(self.server.url).port
        self.running = Running(Known([credential(API)]), authority.file.read_text(), places={(API, 443): port})
        self.trusted = directory / "trusted.pem"
        self.trusted.write_text(authority.file.read_text() + self.running.broker.authority)

    def open(self) -> None:
        """Make a user, whose key the broker has from then on."""
        iam = self.client("iam", "made-up", "made-up-too")
        iam.create_user(UserName="ada")
        everything = '{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "*", "Resource": "*"}]}'
        iam.put_user_policy(UserName="ada", PolicyName="all", PolicyDocument=everything)
        user = {"AWS": iam.get_user(UserName="ada")["User"]["Arn"]}
        trust = {"Statement": [{"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": user}]}
        role = iam.create_role(
            RoleName="deploy", AssumeRolePolicyDocument=json.dumps({"Version": "2012-10-17", **trust})
        )
        self.role = role["Role"]["Arn"]
        iam.put_role_policy(RoleName="deploy", PolicyName="all", PolicyDocument=everything)
        made = iam.create_access_key(UserName="ada")["AccessKey"]
        self.key = made["AccessKeyId"]
        self.running.known.credentials = [
            credential(API, name=NAMES[0], mark=MARKS[0], value=self.key),
            credential(API, name=NAMES[1], mark=MARKS[1], value=made["SecretAccessKey"]),
        ]
        assert self.running.ask("POST", "/moto-api/reset-auth", body=b"0").status == 200  # from here on, it checks

    def lend(self) -> None:
        """Give the broker a new session of a role, in the place of the user's key."""
        found = self.client("sts").assume_role(RoleArn=self.role, RoleSessionName="ada")["Credentials"]
        values = (found["AccessKeyId"], found["SecretAccessKey"], found["SessionToken"])
        self.running.known.credentials = [
            credential(API, name=name, mark=mark, value=value)
            for name, mark, value in zip(NAMES, MARKS, values, strict=True)
        ]

    def client(self, service: str, key: str = MARKS[0], secret: str = MARKS[1], session: str | None = None) -> Any:
        proxy = f"http://fw:{self.running.broker.password}@127.0.0.1:{self.running.port}"
        settings = Config(proxies={"https": proxy}, retries={"max_attempts": 0}, s3={"addressing_style": "path"})
        return boto3.client(
            service,
            endpoint_url=f"https://{API}",
            region_name=REGION,
            aws_access_key_id=key,
            aws_secret_access_key=secret,
            aws_session_token=session,
            verify=str(self.trusted),
            config=settings,
        )

    def stop(self) -> None:
        self.running.stop()
        self.server.stop()


@pytest.fixture
def account(own_environment: None, tmp_path: Path) -> Iterator[Account]:
    made = Account(tmp_path)
    try:
        made.open()
        yield made
    finally:
        made.stop()


@pytest.mark.long
def test_boto3_works_with_placeholder_keys(account: Account, tmp_path: Path) -> None:
    s3, file = account.client("s3"), tmp_path / "file"
    s3.create_bucket(Bucket="made-up", CreateBucketConfiguration={"LocationConstraint": REGION})
    s3.put_object(Bucket="made-up", Key="a/k.txt", Body=b"x" * 100_000, Metadata={"a": "b"})
    file.write_bytes(b"y" * 100)
    s3.upload_file(str(file), "made-up", "f")
    assert s3.get_object(Bucket="made-up", Key="a/k.txt")["ContentLength"] == 100_000
    assert [each["Key"] for each in s3.list_objects_v2(Bucket="made-up", Prefix="a/")["Contents"]] == ["a/k.txt"]
    s3.delete_object(Bucket="made-up", Key="f")
    secrets = account.client("secretsmanager")
    secrets.create_secret(Name="n", SecretString="made-up")
    assert secrets.get_secret_value(SecretId="n")["SecretString"] == "made-up"
    assert account.client("sts").get_caller_identity()["Arn"].endswith("user/ada")
    assert account.client("dynamodb").list_tables()["TableNames"] == []
    with pytest.raises(ClientError, match="SignatureDoesNotMatch"):
        account.client("secretsmanager", account.key, "made-up").list_secrets()


@pytest.mark.long
def test_boto3_clients_keep_working_when_the_session_is_replaced(account: Account) -> None:
    """boto3 keeps its clients and its original placeholders."""
    user = account.running.known.credentials
    account.lend()
    s3, sts = account.client("s3", *MARKS), account.client("sts", *MARKS)
    s3.create_bucket(Bucket="made-up", CreateBucketConfiguration={"LocationConstraint": REGION})
    for body in (b"x" * 100_000, b"y"):
        s3.put_object(Bucket="made-up", Key="k", Body=body)
        assert s3.get_object(Bucket="made-up", Key="k")["Body"].read() == body
        assert sts.get_caller_identity()["Arn"].endswith("assumed-role/deploy/ada")
        account.running.known.credentials = user
        account.lend()
