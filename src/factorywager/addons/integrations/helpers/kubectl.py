"""Client-go's exec credential plug-ins, which kubectl, helm and their like run.

A value is a token, or the client's certificate and its key in PEM, or both with the token on the first line.
"""

import json
from collections.abc import Mapping, Sequence
from typing import Any, Final

from factorywager.errors import ArgumentValueError, CorruptError, FactoryWagerError
from factorywager.model.credential_request import CredentialRequest, FoundCredential, ToolReply

_GROUP: Final = "client.authentication.k8s.io/"
_VERSIONS: Final = (f"{_GROUP}v1beta1", f"{_GROUP}v1")  # kubectl before 1.19 names none, and wants the first


def reads(words: Sequence[str]) -> bool:
    return False


def question(words: Sequence[str], data: bytes, environment: Mapping[str, str]) -> CredentialRequest | ToolReply:
    try:
        info: Any = json.loads(environment.get("KUBERNETES_EXEC_INFO", "{}"))
        version = info.get("apiVersion", _VERSIONS[0])
        server = (info.get("spec") or {}).get("cluster", {}).get("server", "")
    except ValueError, AttributeError:
        raise ArgumentValueError("invalid $KUBERNETES_EXEC_INFO: expected the JSON object that kubectl sets") from None
    if version not in _VERSIONS:
        raise ArgumentValueError(
            f"unsupported apiVersion: {version}", hint=f"set `apiVersion: {_VERSIONS[0]}` in your kubeconfig"
        )

    name = words[0] if words else server
    if not name:
        raise ArgumentValueError(
            "no secret name specified",
            hint="in your kubeconfig, add the name after `kubectl` in `args`, or set `provideClusterInfo: true`",
        )
    return CredentialRequest("kubectl", "get", (name,), required=True, reply_format=version)


def answer(question: CredentialRequest, credential: FoundCredential | None) -> ToolReply:
    secret = credential.value if credential else None
    text = secret.reveal().strip() if secret else ""
    status = _parse_credentials(text)
    expires = secret.expires if secret else None
    if expires is not None:
        status["expirationTimestamp"] = f"{expires:%Y-%m-%dT%H:%M:%SZ}"
    response = {"apiVersion": question.reply_format, "kind": "ExecCredential", "status": status}
    return ToolReply(json.dumps(response).encode() + b"\n")


def _parse_credentials(text: str) -> dict[str, str]:
    """Return a value as the fields of an ``ExecCredential``'s status."""
    if text.startswith("-----BEGIN "):
        return _certificate(text)
    token, _, rest = text.partition("\n")
    if not rest:
        return {"token": token}
    if not rest.startswith("-----BEGIN "):
        raise CorruptError("the value has multiple lines; expected a token, or a PEM certificate and private key")
    return {"token": token.strip(), **_certificate(rest)}


def _certificate(text: str) -> dict[str, str]:
    """The two halves of a PEM text: certificates in their order, and the key."""
    certificates: list[str] = []
    keys: list[str] = []
    for part in text.split("-----BEGIN ")[1:]:
        (keys if "PRIVATE KEY-----" in part.partition("\n")[0] else certificates).append(f"-----BEGIN {part.strip()}\n")
    if not certificates or not keys:
        raise CorruptError("the value must contain both a certificate and its private key")
    return {"clientCertificateData": "".join(certificates), "clientKeyData": "".join(keys)}


def failed(error: FactoryWagerError) -> ToolReply:
    return ToolReply(b"", error.exit_status)
