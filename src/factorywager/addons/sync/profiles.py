"""Keep a profile from starting to sync with entries that are another profile's, which would mix the two."""

import re
from collections.abc import Collection, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.errors import ConflictError
from factorywager.model.ref import variable_to_entry_name
from factorywager.project.manifest.compiled import DEFAULT_PROFILE
from factorywager.project.survey.scripts.modes import normalize_modes

from .places import SyncPlace, has_synced_write
from .side import PER_ENTRY_ERRORS, SideState, SyncSide

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.project import Project

    from .base import SyncBase
    from .remote import SyncRemote


def list_rival_services(project: Project, remote: SyncRemote) -> dict[str, str]:
    """Return the local service of each other profile for which the remote has the same entries, by profile."""
    manifest = project.manifest

    # Without `service`, each profile has its own on the remote. Nothing can get from one profile to another by pulls.
    if "service" not in manifest.sync.get(remote.name, {}) or not remote.pushes:
        return {}
    selected = manifest.profiles[-1]
    default = remote.here if selected == DEFAULT_PROFILE else remote.here.removesuffix(f"/{selected}")
    services = {profile: f"{default}/{profile}" for profile in project.profiles} | {DEFAULT_PROFILE: default}
    return {profile: service for profile, service in services.items() if service != remote.here}


def was_synced_with(rival: SyncBase, store: str, place: SyncPlace, remote: Mapping[str, SideState]) -> Flow[bool]:
    """Whether this machine's last sync of another profile was with these entries."""
    known, recorded = (yield from rival.read()), (yield from rival.place())
    if not known or recorded is None:
        return False
    return has_synced_write(store, known, remote) or place.is_certain_match(SyncPlace.parse(recorded))


def has_values_of(rival: SyncSide, own: Mapping[str, SideState], remote: Mapping[str, SideState]) -> Flow[bool]:
    """Whether the remote has the values of another profile and not of this one, as after a teammate's sync."""
    rival_values: Mapping[str, str | None] = {}
    with suppress(*PER_ENTRY_ERRORS):  # a policy may hide that profile
        rival_values = _map_fingerprints((yield from rival.states({})))
    own_values, remote_values = _map_fingerprints(own), _map_fingerprints(remote)

    # Profiles often have some values in common, so a single difference speaks against it.
    common = remote_values.keys() & rival_values.keys()
    if not _are_equal(remote_values, rival_values, common) or _are_equal(remote_values, own_values, common):
        return False

    # A remote with further values may be this profile's own, and a sync that only pulls exposes nothing.
    return common == remote_values.keys() or not own_values.keys() <= remote_values.keys()


def is_named_after(remote: SyncRemote, profile: str) -> bool:
    """Whether a remote's name or service has a profile's name, as ``[sync.prod]`` and ``shop-staging`` do."""
    wanted = _split_words("development" if profile == DEFAULT_PROFILE else profile)
    return wanted <= _split_words(f"{remote.name} {remote.there}")


def _split_words(text: str) -> set[str]:
    return normalize_modes(re.findall("[a-z0-9]+", text.lower()))


def make_rival_error(remote: SyncRemote, profile: str) -> ConflictError:
    return ConflictError(
        f"sync.{remote.name} has the secrets of the profile {profile}, and syncing another profile would mix the two",
        hint=f"use `--profile {profile}`, or declare a second remote with another `service` for this profile",
    )


def _map_fingerprints(states: Mapping[str, SideState]) -> dict[str, str | None]:
    """Return the fingerprint of each readable value, by a name that is the same for both spellings of a variable."""
    return {variable_to_entry_name(name): state.fingerprint for name, state in states.items() if state.fingerprint}


def _are_equal(first: Mapping[str, str | None], second: Mapping[str, str | None], names: Collection[str]) -> bool:
    return all(first.get(name) == second.get(name) for name in names)
