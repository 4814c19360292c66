"""Ansible's vault password clients: a program whose name ends in ``-client`` is asked for a label's password."""

from collections.abc import Mapping, Sequence
from typing import Final

from factorywager.errors import FactoryWagerError
from factorywager.model.credential_request import CredentialRequest, FoundCredential, ToolReply, require_single_line

_UNKNOWN: Final = 2  # ansible's status for "there is no such label here" (lib/ansible/parsing/vault)
_FAILED: Final = 1


def reads(words: Sequence[str]) -> bool:
    return False


def question(words: Sequence[str], data: bytes, environment: Mapping[str, str]) -> CredentialRequest | ToolReply:
    return CredentialRequest("ansible", "get", (words[-1] if words else "default",))


def answer(question: CredentialRequest, credential: FoundCredential | None) -> ToolReply:
    if credential is None or credential.value is None:
        return ToolReply(b"", _UNKNOWN)
    with credential.value.bytes as view:
        return ToolReply(require_single_line(bytes(view), "ansible") + b"\n")


def failed(error: FactoryWagerError) -> ToolReply:
    return ToolReply(b"", _FAILED)
