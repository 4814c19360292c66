"""`HostPolicy`: which servers a command may reach without a rule, and what it is told about the others."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from ..project.manifest.requests import parse_host
from .refusal import Refusal, name_command

HTTP, HTTPS = 80, 443
LOOPBACK_NAMES: Final = ("localhost", "127.0.0.1", "::1")


class HostPolicy:
    """The default policy, which lets every server pass."""

    def passes(self, host: str, port: int) -> bool:
        """Whether a server that no rule names may be reached."""
        return True

    def must_be_public(self, host: str, port: int) -> bool:
        """Whether a server may be reached only at a public address."""
        return False


class BlockedHost(Refusal):
    """The policy does not let the command reach a server."""

    def __init__(self, host: str, port: int, why: str = "is not an allowed host") -> None:
        fix = f"add it to `hosts` under [agents] in factorywager.toml, then run `{name_command()} allow`"
        super().__init__(403, f"{host} {why}; {fix}")


def is_listed(hosts: Iterable[str], host: str, port: int) -> bool:
    """Whether a list such as ``hosts`` has a server.  An entry without a port stands for HTTPS and HTTP."""
    for text in hosts:
        entry = parse_host(text)
        name = entry.host if entry.host in LOOPBACK_NAMES and host in LOOPBACK_NAMES else host
        if entry.reaches(name, HTTPS if port == HTTP and not text.endswith(f":{entry.port}") else port):
            return True
    return False
