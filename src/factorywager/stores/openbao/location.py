"""`OpenBaoLocation`: a parsed store address, ``openbao://HOST[:PORT][,HOST[:PORT]…][/MOUNT]``."""

import os
import re
from typing import Final

from factorywager.errors import ArgumentValueError
from factorywager.model.named_tuple import NamedTuple
from factorywager.stores.origin import parse_base_url, parse_origin

SCHEME: Final = "openbao"
ADDRESS_SYNTAX: Final = f"{SCHEME}://HOST[:PORT][,HOST[:PORT]…][/MOUNT]"
KV_V1_SUFFIX: Final = "?version=1"  # after the mount, for a KV engine that keeps no versions
DEFAULT_MOUNT: Final = "secret"  # where a server in development mode has it, and most others

UNIX_PREFIX: Final = "unix://"

_PORT: Final = 8200  # of openbao://HOST; a URL in BAO_ADDR has the default port of its scheme
_MAX_NODES: Final = 32
_MOUNT: Final = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_.-]*(?:/[A-Za-z0-9_][A-Za-z0-9_.-]*)*")


class OpenBaoLocation(NamedTuple):
    """The servers of a cluster and the mount path of its KV engine.

    Attributes:
        nodes: the base URL of each server of one cluster, such as ``https://bao.example:8200``, or one ``unix://PATH``.
        mount: the engine's path, without slashes around it.
    """

    nodes: tuple[str, ...]
    mount: str


def parse_location(text: str, address: str | None, variable: str = "BAO_ADDR") -> OpenBaoLocation:
    """Parse the address after ``openbao://``. If it has no hosts, they come from ``address``.

    Args:
        address: ``BAO_ADDR``: a URL, or several with commas between them.
        variable: where the address came from, for errors.

    Raises:
        ArgumentValueError: a host is missing or invalid, or secrets would cross a network unencrypted.
    """
    hosts, _, mount = text.partition("/")
    mount = mount.strip("/") or DEFAULT_MOUNT
    if not _MOUNT.fullmatch(mount):
        raise ArgumentValueError("invalid KV mount path", hint=f"expected {ADDRESS_SYNTAX}")

    if hosts:
        nodes = [
            parse_origin(f"https://{host}", _PORT, "the OpenBao server address", f"expected {ADDRESS_SYNTAX}")
            for host in hosts.split(",")
        ]
    elif address and address.startswith(UNIX_PREFIX) and (path := address.removeprefix(UNIX_PREFIX)):
        nodes = [
            UNIX_PREFIX + (path if path.startswith("@") or os.path.isabs(path) else os.path.join(os.getcwd(), path))  # noqa: TID251
        ]
    elif address:
        nodes = [parse_address(url, variable) for url in address.split(",")]
    else:
        raise ArgumentValueError(
            "no OpenBao server is configured", hint=f"set BAO_ADDR, or specify the store as {ADDRESS_SYNTAX}"
        )

    if len(nodes) > _MAX_NODES:
        raise ArgumentValueError(
            f"too many servers: at most {_MAX_NODES} are supported", hint=f"expected {ADDRESS_SYNTAX}"
        )
    return OpenBaoLocation(tuple(dict.fromkeys(nodes)), mount)


def parse_address(url: str, variable: str = "BAO_ADDR") -> str:
    """The base URL of a server, always written in the same way.

    Raises:
        ArgumentValueError: it is not such a URL, or one without TLS to another machine.
    """
    hint = "expected https://HOST[:PORT][/PATH] or unix://PATH"
    if "@" in url.partition("://")[2].partition("/")[0]:
        hint = "a user name and password in the URL are not supported; set an Authorization header in VAULT_HEADERS"
    # A URL without a port does not mean 8200, or `fw` would reach another server than the `bao` and `vault` CLIs.
    return parse_base_url(url, f"the server address in {variable}", hint)
