"""The forwarding protocol: one connection carries one request and one response, each a line of JSON.

Every message has ``version``. The requests and their responses are::

    {"op": "get", "service": S, "names": [N, …] or null}
        {"values": {N: {"value": BASE64, "expires": ISO or null}, …}, "refused": [N, …], "held_back": [N, …]}
    {"op": "list", "service": S or null}
        {"entries": [{"service": S, "name": N, "expires": ISO or null}, …]}

``held_back`` has the variables of another mode file; version 1.4 neither sends nor reads it. A name that is in none of
the three does not exist. Any request may get ``{"error": TEXT}`` instead.
"""

import json
from collections.abc import Mapping, Sequence
from typing import Any, Final

VERSION: Final = 1
MAX_REQUEST: Final = 1 << 20  # bytes
MAX_RESPONSE: Final = 1 << 25

VARIABLES_PREFIX: Final = "variables:"  # the prefix of the services that hold a project's resolved variables


class VersionError(ValueError):
    """The other side uses a different version of the protocol."""


def format_variables_service(services: Sequence[str]) -> str:
    """Return the service that holds the variables of a project with these services, which include its profiles."""
    return VARIABLES_PREFIX + ",".join(services)


def encode_message(fields: Mapping[str, object]) -> bytes:
    return json.dumps({"version": VERSION, **fields}).encode() + b"\n"


def decode_message(line: bytes) -> dict[str, Any]:
    """Parse a request or a response.

    Raises:
        ValueError: it is malformed, or has another version.
    """
    try:
        message = json.loads(line)
    except RecursionError:
        raise ValueError from None
    if not isinstance(message, dict) or "version" not in message:
        raise ValueError
    if message["version"] != VERSION:
        raise VersionError
    return message
