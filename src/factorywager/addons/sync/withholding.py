"""Withhold the changes to values that the user keeps to themselves, unless the user has named them."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from factorywager.project.team.sharing import find_withheld
from factorywager.stores.team.file import STORE

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.manifest.compiled import Manifest

    from .merging import EntryChange, SyncConsent
    from .remote import SyncRemote
    from .side import SyncSide


def find_withheld_changes(
    changes: Sequence[EntryChange],
    sides: tuple[SyncSide, SyncSide],
    remote: SyncRemote,
    consent: SyncConsent,
    manifest: Manifest | None,
) -> Flow[dict[str, str]]:
    """Return the reason for each such change, by name. A conflict is not among them, because it needs a name anyway."""
    here, there = sides
    outgoing, incoming = _list_unnamed_changes(changes, remote, consent)

    own, other = here, there
    if here.store == STORE:  # the user's own store is the remote
        own, other, outgoing, incoming = there, here, incoming, outgoing
    refs = {name: own.ref(name) for name in (*outgoing, *incoming)}
    withheld = yield from find_withheld(manifest, own.operations, refs.values(), to_team=other.store == STORE)

    reasons = {}
    for name, ref in refs.items():
        why = withheld.get(ref)
        if why is None:
            continue
        if name in outgoing:
            reasons[name] = f"{why.reason}; to share this change, use {outgoing[name]} {name}"
        elif why.kind == "unshared":
            reasons[name] = f"{why.reason}; to take this change, use {incoming[name]} {name}"
    return reasons


def _list_unnamed_changes(
    changes: Sequence[EntryChange], remote: SyncRemote, consent: SyncConsent
) -> tuple[dict[str, str], dict[str, str]]:
    """The pushes and the pulls that the user has not named, each with the option that would name it."""
    pushes, pulls = {}, {}
    for change in changes:
        if not change.will_apply:
            continue
        if change.action.changes_remote:
            if remote.pushes and change.name not in consent.here:
                pushes[change.name] = "--here"
        elif remote.pulls and change.name not in consent.there:
            pulls[change.name] = "--there"
    return pushes, pulls
