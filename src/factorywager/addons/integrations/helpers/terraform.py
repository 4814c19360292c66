"""The credentials helpers of Terraform and OpenTofu.  They take every failure for "there is none"."""

import json
from collections.abc import Mapping, Sequence
from typing import Any

from factorywager.errors import ArgumentValueError, FactoryWagerError
from factorywager.model import Secret
from factorywager.model.credential_request import CredentialRequest, FoundCredential, ToolReply, require_single_line


def reads(words: Sequence[str]) -> bool:
    return len(words) > 1 and words[-2] == "store"


def question(words: Sequence[str], data: bytes, environment: Mapping[str, str]) -> CredentialRequest | ToolReply:
    action, host = words[-2:] if len(words) > 1 else ("", "")
    if action == "get":
        return CredentialRequest("terraform", "get", (host,))
    if action == "forget":
        return CredentialRequest("terraform", "erase", (host,))
    if action != "store":
        raise ArgumentValueError("invalid Terraform request: expected get, store or forget, followed by a host")

    try:
        request: Any = json.loads(data)
        token = request["token"]
    except ValueError, KeyError, TypeError:
        token = None
    if not isinstance(token, str) or not token or len(request) > 1:
        raise ArgumentValueError("invalid Terraform request: expected a JSON object with only a token")
    return CredentialRequest("terraform", "store", (host,), value=Secret(token))


def answer(question: CredentialRequest, credential: FoundCredential | None) -> ToolReply:
    if question.action != "get":
        return ToolReply()
    if credential is None or credential.value is None:
        return ToolReply(b"{}\n")
    with credential.value.bytes as view:
        token = require_single_line(bytes(view), "an HTTP header").decode()
    return ToolReply(json.dumps({"token": token}).encode() + b"\n")


def failed(error: FactoryWagerError) -> ToolReply:
    return ToolReply(b"", error.exit_status)
