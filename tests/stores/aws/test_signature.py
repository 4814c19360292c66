"""Signatures are those of botocore, byte for byte."""

from datetime import UTC, datetime

import botocore.auth
import pytest
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from factorywager.stores.aws.signature import AwsCredentials, sign_headers

pytestmark = pytest.mark.external

NOW = datetime(2026, 12, 20, 14, 5, 9, tzinfo=UTC)


@pytest.mark.parametrize("token", [None, "made-up/session+token=="])
@pytest.mark.parametrize("host", ["secretsmanager.eu-central-1.amazonaws.com", "127.0.0.1:5000"])
@pytest.mark.parametrize("body", [b"{}", '{"SecretString": "ü\\n"}'.encode()])
def test_sigv4_signature_matches_botocore(
    token: str | None, host: str, body: bytes, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(botocore.auth, "get_current_datetime", lambda **_: NOW.replace(tzinfo=None))
    target = "secretsmanager.PutSecretValue"
    request = AWSRequest(
        "POST",
        f"https://{host}/",
        {"Content-Type": "application/x-amz-json-1.1", "X-Amz-Target": target},
        body,
    )
    login = AwsCredentials("AKIDEXAMPLE", "made-up/key+too", token)
    botocore.auth.SigV4Auth(Credentials(*login), "secretsmanager", "eu-central-1").add_auth(request)
    ours = sign_headers("secretsmanager", target, body, login, "eu-central-1", host, NOW)
    assert ours["authorization"] == request.headers["Authorization"]
    assert ours["x-amz-date"] == request.headers["X-Amz-Date"]
