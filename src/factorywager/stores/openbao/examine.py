"""The `fw doctor` checks for an OpenBao server."""

import os

from factorywager.errors import FactoryWagerError
from factorywager.flow import Flow
from factorywager.stores.abilities import Diagnosis
from factorywager.stores.store import Terms

from .access import find_address
from .session import OpenBaoSession


def examine(session: OpenBaoSession, place: str, version: str, terms: Terms) -> Flow[list[Diagnosis]]:
    """Findings about the server, the token and the engine; none if nothing names a server."""
    if not place and find_address(os.environ) is None:
        return []

    findings: list[Diagnosis] = []
    try:
        location = session.access.location
        health = yield from session.request("GET", "sys/seal-status", terms, token=None)
        detail = f"connected to {', '.join(location.nodes)}, version {health.body.get('version')}"
        findings.append(Diagnosis("ok", "server", detail))

        token = yield from session.request("GET", "auth/token/lookup-self", terms)
        ttl = token.data.get("ttl")
        findings.append(Diagnosis("ok", "token", f"valid for {ttl} s" if ttl else "valid, never expires"))

        yield from session.check_engine(version, terms)
        findings.append(Diagnosis("ok", "engine", f"KV version {version}, mounted at {location.mount}"))
    except FactoryWagerError as error:
        findings.append(Diagnosis("problem", "OpenBao", error.message, error.hint))
    return findings
