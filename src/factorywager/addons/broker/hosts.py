"""`HostPolicy`: which servers a command may reach without a rule, and what it is told about the others."""

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from factorywager.model.fields import InvalidValueError
from factorywager.project.manifest.compiled import Manifest
from factorywager.project.manifest.requests import AllowedRequest, parse_host

from .rejection import Rejection, format_rule_command

HTTP, HTTPS = 80, 443
LOOPBACK_NAMES: Final = ("localhost", "127.0.0.1", "::1")

_LOOPBACK_ADDRESS: Final = re.compile(r"127(\.[0-9]{1,3}){3}")


class HostPolicy:
    """The default policy, which lets every server pass."""

    suggests_rules = True  # whether a rejection has the command that allows the server

    @property
    def reload_failure(self) -> str:
        """Why the last reload failed, so that the rules may be outdated; empty if it did not."""
        return ""

    def may_have_other_rules(self) -> bool:
        """Whether the allowed rules may differ from those at the start. This works even if a reload does not."""
        return True

    def allows(self, host: str, port: int) -> bool:
        """Whether a server that no rule names may be reached."""
        return True

    def must_be_public(self, host: str, port: int) -> bool:
        """Whether a server may be reached only at a public address."""
        return False

    def list_hosts(self) -> Sequence[str]:
        """The servers that are allowed by name, in the form of ``hosts``."""
        return ()

    def has_changed(self) -> bool:
        """Whether `refresh` may find something new since this was last asked.  Cheap enough for every request."""
        return False

    def refresh(self) -> None:
        """Read the rules again.  Called on a worker thread."""

    def record_blocked(self, host: str, port: int) -> str:
        """Record a blocked connection, and return the server's name for messages.  Called on a worker thread."""
        return format_server(host, port)

    def report_closed_ports(self, ports: Sequence[int]) -> None:
        """Tell the user that these local ports cannot be forwarded into the sandbox."""


class BlockedHostRejection(Rejection):
    """The policy does not let the command reach a server."""

    def __init__(self, server: str, why: str = "is not an allowed host", *, suggests_rule: bool = True) -> None:
        super().__init__(403, f"{server} {why}", format_host_command(server) if suggests_rule else "")


def format_server(host: str, port: int) -> str:
    """The entry of ``hosts`` that allows a server."""
    name = f"[{host}]" if ":" in host else host.removesuffix(".")
    return name if port in (HTTP, HTTPS) else f"{name}:{port}"


def format_host_command(server: str) -> str:
    """The command that allows a server; empty if ``hosts`` cannot express it, or only with a whole top-level domain."""
    try:
        host = parse_host(server).host
    except InvalidValueError:
        return ""
    return "" if host.startswith("*.") and "." not in host[2:] else format_rule_command("--host", server)


def list_allowed_hosts(manifest: Manifest, handover: Mapping[str, Any]) -> list[str]:
    """The project's ``hosts``, and the ``extra_hosts`` of the document that `run` hands to the broker."""
    return [*manifest.agents.get("hosts", ()), *handover.get("extra_hosts", ())]


def is_listed(hosts: Iterable[str], host: str, port: int) -> bool:
    """Whether a list such as ``hosts`` has a server."""
    host = host.removesuffix(".")
    for text in hosts:
        entry = parse_host(text)
        name = entry.host if entry.host in LOOPBACK_NAMES and host in LOOPBACK_NAMES else host
        if port in _list_ports(text, entry.port) and entry.matches_server(name, entry.port):
            return True
    return False


def is_allowed(hosts: Iterable[str], rules: Iterable[AllowedRequest], host: str, port: int) -> bool:
    """Whether a server that was blocked no longer is.  A rule allows only TLS, which other ports may not speak."""
    return is_listed(hosts, host, port) or (port == HTTPS and any(rule.matches_server(host, port) for rule in rules))


def list_loopback_ports(hosts: Iterable[str]) -> list[tuple[str, int]]:
    """Return the addresses and ports that clients use for the local servers among these."""
    endpoints = []
    for text in hosts:
        entry = parse_host(text)
        if entry.host in LOOPBACK_NAMES or _LOOPBACK_ADDRESS.fullmatch(entry.host):
            addresses = LOOPBACK_NAMES[1:] if entry.host in LOOPBACK_NAMES else (entry.host,)
            endpoints += [(address, port) for address in addresses for port in _list_ports(text, entry.port)]
    return endpoints


def _list_ports(text: str, port: int) -> tuple[int, ...]:
    """An entry without a port stands for HTTPS and HTTP."""
    return (HTTPS, HTTP) if port == HTTPS and not text.endswith(f":{port}") else (port,)
