"""Placeholders for the credentials of tools that run under the broker.

The broker puts the real value into requests to the server that the tool asked about, so no rule is needed. The value
reaches the broker in a request to a host name that only the broker answers, with the session's password and
certificate: every process of the run has both in its environment, while tools close the pipes and sockets that they
inherit. This reveals no value: the broker answers only with placeholders, and another program that has taken over its
port has no certificate.
"""

from __future__ import annotations

import json
import os
from collections.abc import Mapping
from typing import Final

from ...detection.login import strip_login
from ...errors import AccessDeniedError, PlatformError
from ...flow import Deadline, Flow
from ...model import Secret
from ...model.settings import BROKER
from ...system.http_network import matches_no_proxy, parse_proxy_url
from .helpers.request import CredentialRequest, FoundCredential, entry_name

BROKER_HOST: Final = "broker.invalid"  # which nobody else can have (RFC 6761, 6.4)

_PLACEHOLDER_TOOLS: Final = (
    "git",
    "docker",
    "cargo",
    "npm",
    "terraform",
)  # they send a login to the server that they have named
_OUTSIDE_BROKER_HINT: Final = "run it in another terminal, outside `fw run --broker`"
# Where the images of Docker Hub are (distribution's reference/normalize.go, and `dockerRegistry` in containers/image)
_HUB: Final = {"docker.io": "registry-1.docker.io", "index.docker.io": "registry-1.docker.io"}


def should_answer(question: CredentialRequest, program: str) -> bool:
    """Whether a question is answered; git tells after each request that a login has worked, and needs no answer.

    Args:
        program: the name of the one that asks.

    Raises:
        AccessDeniedError: the tool cannot use a placeholder, or wants to change a login.
    """
    if question.act in ("store", "erase"):
        if question.tool != "git":
            reject_changes()
        return False
    if question.tool not in _PLACEHOLDER_TOOLS:
        raise AccessDeniedError(
            f"{question.tool} needs the real credentials, which are not available under the broker",
            hint=_OUTSIDE_BROKER_HINT,
        )
    if question.act == "get" and program.startswith("docker"):
        raise AccessDeniedError(
            "docker cannot use a placeholder, because the Docker daemon sends credentials without going through the "
            "broker",
            hint=_OUTSIDE_BROKER_HINT,
        )
    return True


def reject_changes() -> None:
    """Refuse to store or remove a login, which could be a placeholder.

    Raises:
        AccessDeniedError: always.
    """
    raise AccessDeniedError(
        "credentials cannot be stored or deleted under `fw run --broker`", hint=_OUTSIDE_BROKER_HINT
    )


def swap_for_placeholder(
    question: CredentialRequest, found: FoundCredential, deadline: Deadline
) -> Flow[FoundCredential]:
    """The store's answer, with a placeholder in the place of the value.

    Raises:
        AccessDeniedError, StoreError: see `request_placeholder`.
    """
    if found.value is None:
        return found
    with found.value.bytes as view:
        value, *attributes = bytes(view).split(b"\n") if question.tool == "git" else [bytes(view)]
    found.value.wipe()
    place = question.places[0]
    mark = yield from request_placeholder(entry_name(question.tool, place, found.user), value, place, deadline)
    kept = [
        each for each in attributes if not each.startswith(b"oauth_refresh_token=")
    ]  # it is for no request of git's
    return found._replace(value=Secret(b"\n".join([mark.encode(), *kept])))


def request_placeholder(
    name: str, value: bytes, place: str, deadline: Deadline, environment: Mapping[str, str] = os.environ
) -> Flow[str]:
    """The text that stands for a login in requests to a server.

    Args:
        name: of the entry; the same one has the same placeholder.
        place: the URL or the host that the tool has named.
        environment: the tool's.

    Raises:
        AccessDeniedError: the tool's requests to this place do not pass the broker.
        StoreError: the broker did not answer.
    """
    from ...system.http import HttpClient, HttpRequest  # the broker needs none of it

    server = parse_server(place)
    host, _, port = server.partition(":")
    address = environment[BROKER]
    if environment.get("HTTPS_PROXY") != address:
        raise AccessDeniedError(
            "cannot use these credentials: HTTPS_PROXY no longer points to the broker",
            hint="keep the HTTPS_PROXY value that `fw run --broker` sets",
        )
    if matches_no_proxy(host, int(port or 443), environment.get("no_proxy") or environment.get("NO_PROXY", "")):
        raise AccessDeniedError(
            f"cannot use these credentials: NO_PROXY makes requests to {host} bypass the broker",
            hint=f"remove {host} from NO_PROXY, then restart `fw run --broker`",
        )
    client = HttpClient(authorities=environment.get("SSL_CERT_FILE"), proxy=parse_proxy_url(address, BROKER))
    body = json.dumps({"name": name, "server": server, "value": value.decode("latin-1")}).encode()
    try:
        reply = yield HttpRequest(client, "POST", f"https://{BROKER_HOST}/", deadline, body=body)
    finally:
        client.close()
    if reply.status != 200:
        raise PlatformError("the broker rejected the credentials", hint=reply.body.decode(errors="replace").strip())
    return str(reply.body, "ascii")


def parse_server(place: str) -> str:
    """``HOST[:PORT]`` of a place.

    Raises:
        AccessDeniedError: it names no server, or one that is reached without TLS.
    """
    scheme, mark, rest = place.removeprefix("sparse+").rpartition("://")
    server = rest.partition("/")[0].rpartition("@")[2].lower()
    if scheme not in ("", "https") or not (server if mark else "." in server):
        raise AccessDeniedError(
            f"the broker can only send credentials to HTTPS servers, not to {strip_login(place)}",
            hint=_OUTSIDE_BROKER_HINT,
        )
    return _HUB.get(server, server)
