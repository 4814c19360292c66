"""The ``tokenHelper`` of pnpm.  It takes every failure for "there is none", and asks the registry without a token.

A registry's entry is npm's, so that one token serves both.
"""

from collections.abc import Mapping, Sequence

from factorywager.errors import ArgumentValueError, FactoryWagerError
from factorywager.model.credential_request import CredentialRequest, FoundCredential, ToolReply, require_single_line


def reads(words: Sequence[str]) -> bool:
    return False


def question(words: Sequence[str], data: bytes, environment: Mapping[str, str]) -> CredentialRequest | ToolReply:
    if len(words) != 1:
        raise ArgumentValueError(
            "expected exactly one registry host", hint="add the host after the command in pnpm's `tokenHelper` setting"
        )
    return CredentialRequest("npm", "get", (words[0],), required=True)


def answer(question: CredentialRequest, credential: FoundCredential | None) -> ToolReply:
    if credential is None or credential.value is None:
        return ToolReply(b"", 1)
    with credential.value.bytes as view:
        return ToolReply(require_single_line(bytes(view), "an HTTP header") + b"\n")


def failed(error: FactoryWagerError) -> ToolReply:
    return ToolReply(b"", error.exit_status)
