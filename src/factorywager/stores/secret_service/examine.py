"""The `fw doctor` checks for the Secret Service."""

from __future__ import annotations

from ...errors import FactoryWagerError
from ...flow import Deadline, Flow
from ...transports.bus.address import session_bus_addresses
from ..abilities import Diagnosis
from ..store import Terms
from . import messages as api
from .link import SessionLink, SessionLinks
from .translate import StaleSessionError, VanishedError
from .writes import way_to_default


def examine(links: SessionLinks, terms: Terms) -> Flow[list[Diagnosis]]:
    """Findings from the bus upwards; stops at the first thing that hides the rest."""
    findings: list[Diagnosis] = []
    try:
        address = session_bus_addresses()[0].path.replace("\0", "@")
        findings.append(Diagnosis("ok", "session bus", address))
        link = yield from links.obtain(terms.deadline)
        findings.append(Diagnosis("ok", "session", f"encrypted (Diffie-Hellman, AES-128), connected to {link.owner}"))
        findings.append(_daemon(link))
        findings += yield from _collections(link, terms.deadline)
    except FactoryWagerError as error:
        findings.append(Diagnosis("problem", "secret service", error.message, error.hint))
    except (StaleSessionError, VanishedError) as error:
        findings.append(
            Diagnosis("problem", "secret service", f"the keyring reported an error: {error}", "run `fw doctor` again")
        )
    return findings


def _daemon(link: SessionLink) -> Diagnosis:
    daemon = link.daemon
    if not daemon.title:
        return Diagnosis("note", "daemon", "cannot be identified, because it runs in another PID namespace")
    # The process is the one that the bus names, which may be any: its program is never started to ask for a version.
    return Diagnosis("ok", "daemon", f"{daemon.title} (PID {daemon.pid})" if daemon.name else daemon.title)


def _collections(link: SessionLink, deadline: Deadline) -> Flow[list[Diagnosis]]:
    daemon = link.daemon
    default = yield from link.default_collection(deadline)
    if default is None:
        hint = daemon.default_hint or (yield from way_to_default(link, deadline))
        return [Diagnosis("problem", "default collection", "not found, so secrets cannot be stored", hint)]
    locked = api.property_value((yield from link.ask(api.collection_locked(default), deadline)), "b")
    if locked:
        return [Diagnosis("note", "default collection", f"{default} is locked", daemon.unlock_hint)]
    search = yield from link.ask(api.search(api.attributes_of_service(None)), deadline)
    count = sum(map(len, api.found(search)))
    return [
        Diagnosis(
            "ok",
            "default collection",
            f"{default} is unlocked, {count} {'secret' if count == 1 else 'secrets'} stored by FactoryWager or Bun",
        )
    ]
