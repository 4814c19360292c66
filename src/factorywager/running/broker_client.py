"""Exchange a tool's credentials for a placeholder, from the broker that this process runs behind.

The value is sent in an HTTPS request to a host name that only the broker answers, using the session's password and
certificate. Every process of the run has both in its environment, whereas tools close inherited pipes and sockets.
No value can leak: the broker responds only with placeholders, and a program that takes over its port lacks the
certificate.
"""

import json
import os
from collections.abc import Mapping
from typing import Final

from factorywager.detection.login import strip_login
from factorywager.errors import AccessDeniedError, PlatformError
from factorywager.flow import Deadline, Flow
from factorywager.model.settings import BROKER
from factorywager.system.http_network import matches_no_proxy, parse_proxy_url
lazy from factorywager.system.http import HttpClient, HttpRequest

BROKER_HOST: Final = "broker.invalid"  # which nobody else can have (RFC 6761, 6.4)
OUTSIDE_BROKER_HINT: Final = "run it in another terminal, outside `fw agent run`"
# Where the images of Docker Hub are (distribution's reference/normalize.go, and `dockerRegistry` in containers/image)
_DOCKER_HUB_ALIASES: Final = {"docker.io": "registry-1.docker.io", "index.docker.io": "registry-1.docker.io"}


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
    server = parse_server(place)
    host, _, port = server.partition(":")
    address = environment[BROKER]
    if environment.get("HTTPS_PROXY") != address:
        raise AccessDeniedError(
            "cannot use these credentials: HTTPS_PROXY no longer points to the broker",
            hint="keep the HTTPS_PROXY value that `fw agent run` sets",
        )
    if matches_no_proxy(host, int(port or 443), environment.get("no_proxy") or environment.get("NO_PROXY", "")):
        raise AccessDeniedError(
            f"cannot use these credentials: NO_PROXY makes requests to {host} bypass the broker",
            hint=f"remove {host} from NO_PROXY, then restart `fw agent run`",
        )
    client = HttpClient(ca_certs=environment.get("SSL_CERT_FILE"), proxy=parse_proxy_url(address, BROKER))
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
            hint=OUTSIDE_BROKER_HINT,
        )
    return _DOCKER_HUB_ALIASES.get(server, server)
