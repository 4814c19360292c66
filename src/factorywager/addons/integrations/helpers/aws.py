"""The ``credential_process`` of AWS's command line and SDKs.

A value is what ``aws configure export-credentials`` prints, or the lines of a profile in ~/.aws/credentials.
"""

import json
import re
from collections.abc import Mapping, Sequence
from typing import Final
lazy import datetime

from factorywager.errors import AuthenticationError, CorruptError, FactoryWagerError
from factorywager.model.credential_request import CredentialRequest, FoundCredential, ToolReply
from factorywager.stores.aws.stored_key import KEY_FORMAT_HINT, parse_credential_fields

_SECRET_LINE: Final = re.compile(r"""^aws_secret_access_key[ \t]*[=:][ \t]*([^\s"']\S*)[ \t\r]*$""", re.MULTILINE)


def reads(words: Sequence[str]) -> bool:
    return False


def question(words: Sequence[str], data: bytes, environment: Mapping[str, str]) -> CredentialRequest | ToolReply:
    profile = words[0] if words else environment.get("AWS_PROFILE") or "default"
    return CredentialRequest("aws", "get", (profile,), required=True)


def answer(question: CredentialRequest, credential: FoundCredential | None) -> ToolReply:
    text = credential.value.reveal() if credential and credential.value else ""
    fields = parse_keys(text)
    if not fields.get("AccessKeyId") or not fields.get("SecretAccessKey"):
        raise CorruptError("the value does not contain AWS credentials", hint=KEY_FORMAT_HINT)
    expires = fields.get("Expiration")
    if expires and _is_past(expires):
        # botocore would take them, and then report that refreshing did not help
        raise AuthenticationError(
            "the AWS session credentials have expired", hint="store new credentials under this name"
        )
    return ToolReply(json.dumps({"Version": 1, **fields}).encode() + b"\n")


def parse_keys(text: str) -> dict[str, str]:
    """The credential that a value has, by the keys of the answer."""
    fields = {name: value for name, value in parse_credential_fields(text).items() if name != "Region"}
    # In a profile's lines, a comma or a quote belongs to the key. MinIO, for one, allows any password there.
    if line := _SECRET_LINE.search(text):
        fields["SecretAccessKey"] = line[1]
    return fields


def _is_past(text: str) -> bool:
    try:
        moment = datetime.datetime.fromisoformat(text)
    except ValueError:
        raise CorruptError(
            "the AWS credentials have an invalid expiration time",
            hint="use an RFC 3339 timestamp, for example 2030-01-31T12:00:00Z",
        ) from None
    return (moment if moment.tzinfo else moment.replace(tzinfo=datetime.UTC)) <= datetime.datetime.now(datetime.UTC)


def failed(error: FactoryWagerError) -> ToolReply:
    return ToolReply(b"", error.exit_status)
