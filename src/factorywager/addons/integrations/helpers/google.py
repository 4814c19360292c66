"""The executable source of Google's external accounts: another provider's token, which Google exchanges."""

import json
from collections.abc import Mapping, Sequence
from typing import Final

from factorywager.errors import ArgumentValueError, FactoryWagerError
from factorywager.model.credential_request import CredentialRequest, FoundCredential, ToolReply, require_single_line

_SAML: Final = "urn:ietf:params:oauth:token-type:saml2"
_JWT: Final = "urn:ietf:params:oauth:token-type:jwt"


def reads(words: Sequence[str]) -> bool:
    return False


def question(words: Sequence[str], data: bytes, environment: Mapping[str, str]) -> CredentialRequest | ToolReply:
    name = words[0] if words else environment.get("GOOGLE_EXTERNAL_ACCOUNT_AUDIENCE", "")
    if not name:
        raise ArgumentValueError(
            "no secret name specified",
            hint="add the name after `google` in the `command` field of the credentials file",
        )
    kind = environment.get("GOOGLE_EXTERNAL_ACCOUNT_TOKEN_TYPE") or _JWT
    return CredentialRequest("google", "get", (name,), required=True, reply_format=kind)


def answer(question: CredentialRequest, credential: FoundCredential | None) -> ToolReply:
    secret = credential.value if credential else None
    token = b""
    if secret is not None:
        with secret.bytes as view:
            token = require_single_line(bytes(view), "google-auth")
    field = "saml_response" if question.reply_format == _SAML else "id_token"
    response = {"version": 1, "success": True, "token_type": question.reply_format, field: token.decode()}
    if secret is not None and secret.expires is not None:
        response["expiration_time"] = int(secret.expires.timestamp())
    return ToolReply(json.dumps(response).encode() + b"\n")


def failed(error: FactoryWagerError) -> ToolReply:
    # Status 0: google-auth would show standard output in its exception, and not this message.  It reads standard error
    # as part of the answer.
    response = {"version": 1, "success": False, "code": error.code, "message": str(error)}
    return ToolReply(json.dumps(response).encode() + b"\n", contains_error=True)
