"""The forms in which people store an access key."""

import json

import pytest

from factorywager.errors import CorruptError
from factorywager.model import Secret
from factorywager.stores.aws.stored_key import StoredKey, parse_credential_fields, parse_stored_key

pytestmark = pytest.mark.external

KEY, SECRET, TOKEN = "AKIAMADEUPMADEUPMADE", "made/up+secret00000000000000000000000000", "made/up+token=="
PRINTED = {"AccessKeyId": KEY, "SecretAccessKey": SECRET, "SessionToken": TOKEN}
LINES = f"aws_access_key_id = {KEY}\naws_secret_access_key={SECRET}\n"


@pytest.mark.parametrize(
    ("text", "token", "region"),
    [
        (json.dumps({"Version": 1, **PRINTED}), TOKEN, ""),
        (json.dumps({"Credentials": PRINTED, "AssumedRoleUser": {"Arn": "a"}}, indent=2), TOKEN, ""),
        (json.dumps({"AccessKey": PRINTED | {"SessionToken": None}}).replace("/", "\\/"), None, ""),
        (f"[work]\n# aws_access_key_id = AKIAFORMERFORMERFORM\n{LINES}region = eu-west-1\n", None, "eu-west-1"),
        (f'export AWS_ACCESS_KEY_ID="{KEY}" AWS_SECRET_ACCESS_KEY="{SECRET}"', None, ""),
    ],
    ids=["export-credentials", "sts", "escaped", "profile", "shell"],
)
def test_parse_stored_key_accepts_each_supported_format(text: str, token: str | None, region: str) -> None:
    assert parse_stored_key(Secret(text)) == StoredKey(KEY, SECRET, token, region)


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("made-up", "not an AWS access key"),
        ("{}", "not an AWS access key"),
        (f"aws_access_key_id =\naws_secret_access_key = {SECRET}", "not an AWS access key"),
        (LINES + LINES.replace(KEY, "AKIAOTHEROTHEROTHERO"), "more than one AWS access key"),
    ],
)
def test_parse_stored_key_rejects_invalid_text_without_echoing_it(text: str, said: str) -> None:
    with pytest.raises(CorruptError, match=said) as caught:
        parse_stored_key(Secret(text))
    assert SECRET not in f"{caught.value!r} {caught.value.hint}"


def test_expiration_is_parsed_from_ini_and_json() -> None:
    assert parse_credential_fields("expiration = 2026-12-22 08:00:00+00:00\n") == {
        "Expiration": "2026-12-22 08:00:00+00:00"
    }
    assert parse_credential_fields('{"Expiration": "2026-12-22T08:00:00Z"}') == {"Expiration": "2026-12-22T08:00:00Z"}


def test_repr_of_a_parsed_access_key_omits_the_secret_key() -> None:
    assert SECRET not in repr(parse_stored_key(Secret(LINES)))
