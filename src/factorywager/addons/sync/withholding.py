"""Withhold the changes to values that the user keeps to themselves, unless the user has named them."""

from __future__ import annotations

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
    pending = [change for change in changes if change.will_apply]
    pushes = [change.name for change in pending if change.action.changes_remote and remote.pushes]
    pulls = [change.name for change in pending if not change.action.changes_remote and remote.pulls]
    # Each change that is not named comes with the option that would name it.
    outgoing = {name: "--here" for name in pushes if name not in consent.here}
    incoming = {name: "--there" for name in pulls if name not in consent.there}

    own, other = here, there
    if here.store == STORE:  # the user's own store is the remote
        own, other, outgoing, incoming = there, here, incoming, outgoing
    refs = {name: own.ref(name) for name in (*outgoing, *incoming)}
    withheld = yield from find_withheld(manifest, own.operations, refs.values(), to_team=other.store == STORE)

    reasons = {}
    for name, option in outgoing.items():
        if (why := withheld.get(refs[name])) is not None:
            reasons[name] = f"{why.reason}; to share this change, use {option} {name}"
    for name, option in incoming.items():
        if (why := withheld.get(refs[name])) is not None and why.kind == "unshared":
            reasons[name] = f"{why.reason}; to take this change, use {option} {name}"
    return reasons
