"""Bazel's credential helpers (EngFlow's specification), which other build tools use too.

An entry without a user is a bearer token; one with a user is a password (RFC 7617).
"""

import json
from base64 import b64encode
from collections.abc import Mapping, Sequence
from typing import Any

from factorywager.errors import ArgumentValueError, FactoryWagerError
from factorywager.model.credential_request import (
    CredentialRequest,
    FoundCredential,
    ToolReply,
    list_url_prefixes,
    require_single_line,
)


def reads(words: Sequence[str]) -> bool:
    return True


def question(words: Sequence[str], data: bytes, environment: Mapping[str, str]) -> CredentialRequest | ToolReply:
    try:
        request: Any = json.loads(data)
        url = request["uri"].partition("?")[0].partition("#")[0]
    except ValueError, KeyError, TypeError, AttributeError:
        url = ""
    if not words or words[-1] != "get" or "://" not in url:
        raise ArgumentValueError("invalid Bazel request: expected `get` and a URI on standard input")
    scheme, _, rest = url.partition("://")
    web = f"https://{rest}" if scheme == "grpcs" else url  # a cache and its web page have one login
    return CredentialRequest(
        "bazel", "get", tuple(dict.fromkeys((*list_url_prefixes(url), *list_url_prefixes(web)))), None
    )


def answer(question: CredentialRequest, credential: FoundCredential | None) -> ToolReply:
    if credential is None or credential.value is None:
        return ToolReply(b'{"headers":{}}\n')
    with credential.value.bytes as view:
        value = require_single_line(bytes(view), "an HTTP header")
    scheme = "Bearer"
    if credential.user:
        scheme, value = "Basic", b64encode(credential.user.encode() + b":" + value)
    response: dict[str, Any] = {"headers": {"Authorization": [f"{scheme} {value.decode()}"]}}
    if credential.value.expires is not None:
        response["expires"] = f"{credential.value.expires:%Y-%m-%dT%H:%M:%SZ}"
    return ToolReply(json.dumps(response).encode() + b"\n")


def failed(error: FactoryWagerError) -> ToolReply:
    return ToolReply(b"", error.exit_status)
