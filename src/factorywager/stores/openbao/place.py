"""`OpenBaoPlace`: the servers, and the engine on them: ``openbao://HOST[:PORT][,HOST[:PORT]…][/MOUNT]``."""

from __future__ import annotations

import re
from typing import Final

from ...errors import ArgumentValueError
from ...model.named_tuple import NamedTuple
from ..origin import origin as usable

SCHEME: Final = "openbao"
FORM: Final = f"{SCHEME}://HOST[:PORT][,HOST[:PORT]…][/MOUNT]"
UNVERSIONED: Final = "?version=1"  # after the mount, for a KV engine that keeps no versions
MOUNT: Final = "secret"  # where a server in development mode has it, and most others

_PORT: Final = 8200
_MOST_NODES: Final = 32
_MOUNT: Final = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_.-]*(?:/[A-Za-z0-9_][A-Za-z0-9_.-]*)*")


class OpenBaoPlace(NamedTuple):
    """The place of entries.

    Attributes:
        nodes: the origin of each server of one cluster: ``https://bao.example:8200``.
        mount: the engine's path, without slashes around it.
    """

    nodes: tuple[str, ...]
    mount: str


def place(text: str, address: str | None) -> OpenBaoPlace:
    """The place in a store's name, after ``openbao://``; the environment may name the hosts instead.

    Args:
        address: ``BAO_ADDR``: a URL, or several with commas between them.

    Raises:
        ArgumentValueError: there is no host, or one that cannot be; or secrets would cross a network in the clear.
    """
    hosts, _, mount = text.partition("/")
    mount = mount.strip("/") or MOUNT
    if not _MOUNT.fullmatch(mount):
        raise ArgumentValueError("invalid KV mount path", hint=f"expected {FORM}")
    if hosts:
        nodes = [f"https://{host}" for host in hosts.split(",")]
    elif address:
        nodes = address.split(",")
    else:
        raise ArgumentValueError(
            "no OpenBao server is configured", hint=f"set BAO_ADDR, or specify the store as {FORM}"
        )
    if len(nodes) > _MOST_NODES:
        raise ArgumentValueError(f"too many servers: at most {_MOST_NODES} are supported", hint=f"expected {FORM}")
    return OpenBaoPlace(tuple(dict.fromkeys(map(origin, nodes))), mount)


def origin(url: str) -> str:
    """Scheme, host and port of a server's URL, always written in the same way.

    Raises:
        ArgumentValueError: it is not such a URL, or one without TLS to another machine.
    """
    return usable(url, _PORT, "the OpenBao server address", f"expected https://HOST[:PORT] or {FORM}")
