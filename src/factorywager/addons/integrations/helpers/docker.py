"""The Docker credential helper protocol, also used by podman, skopeo and buildah (docker-credential-helpers,
``client/``).

Three fixed messages have a meaning for callers, and any other text is an error. Docker itself treats an error as
"not found" anyway.
"""

import json
from collections.abc import Mapping, Sequence
from typing import Any, Final

from factorywager.errors import ArgumentValueError, FactoryWagerError
from factorywager.model import Secret, __version__
from factorywager.model.credential_request import CredentialRequest, FoundCredential, ToolReply

# docker-credential-helpers, credentials/error.go
_NOT_FOUND: Final = "credentials not found in native keychain"
_NO_SERVER: Final = "no credentials server URL"
_NO_USER: Final = "no credentials username"

# Docker Hub is known by the first, and podman calls it the last.
_HUB: Final = ("https://index.docker.io/v1/", "index.docker.io", "docker.io")
HUB_SERVER: Final = "registry-1.docker.io"  # podman also takes a login for this host as Docker Hub's


def reads(words: Sequence[str]) -> bool:
    return not words or words[-1] != "version"


def question(words: Sequence[str], data: bytes, environment: Mapping[str, str]) -> CredentialRequest | ToolReply:
    action = words[-1] if words else ""
    if action == "list":
        return CredentialRequest("docker", "list")
    if action == "store":
        return _parse_store_request(data)
    if action == "version":
        return ToolReply(f"docker-credential-factorywager (factorywager) {__version__}\n".encode())
    if action not in ("get", "erase"):
        raise ArgumentValueError("invalid Docker request: expected get, store, erase, list or version")

    server = data.decode("utf-8", "surrogateescape").strip()
    if not server:
        return _error_reply(_NO_SERVER)
    places = _registry_aliases(server)
    if action == "get" and server == _HUB[-1]:
        places += (HUB_SERVER,)
    return CredentialRequest("docker", "get" if action == "get" else "erase", places, None, single_user=True)


def _parse_store_request(data: bytes) -> CredentialRequest | ToolReply:
    try:
        request: dict[str, Any] = json.loads(data)
        server, user, value = (str(request.get(name) or "") for name in ("ServerURL", "Username", "Secret"))
    except ValueError, AttributeError:
        request = {}
    if not request:  # outside of the handler: the error of `json` holds the text, and with it the secret
        raise ArgumentValueError("invalid Docker request: no credentials provided")
    if not server:
        return _error_reply(_NO_SERVER)
    if not user:
        return _error_reply(_NO_USER)
    return CredentialRequest("docker", "store", _registry_aliases(server), user, Secret(value), single_user=True)


def _registry_aliases(server: str) -> tuple[str, ...]:
    """The server as docker writes it, then without scheme and version: docker has several spellings for a registry."""
    bare = server.partition("://")[2] or server
    bare = bare.rstrip("/")
    for version in ("/v1", "/v2"):
        bare = bare.removesuffix(version)
    return tuple(dict.fromkeys((server, bare, *(_HUB if bare in _HUB else ()))))


def answer(question: CredentialRequest, credential: FoundCredential | None) -> ToolReply:
    if question.action == "list":
        return ToolReply(_encode_json(dict(credential.users) if credential else {}))
    if question.action != "get":
        return ToolReply()
    if credential is None or credential.value is None:
        return _error_reply(_NOT_FOUND)
    server = question.places[0]
    return ToolReply(
        _encode_json({"ServerURL": server, "Username": credential.user, "Secret": credential.value.reveal()})
    )


def _encode_json(document: Mapping[str, str]) -> bytes:
    return json.dumps(document).encode() + b"\n"


def _error_reply(sentence: str) -> ToolReply:
    return ToolReply(sentence.encode() + b"\n", 1)


def failed(error: FactoryWagerError) -> ToolReply:
    return _error_reply(str(error))
