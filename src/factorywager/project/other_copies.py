"""`name_other_copies`: after a change to an entry, tell the user where its old value remains."""

from __future__ import annotations

from contextlib import suppress
from shlex import quote
from typing import TYPE_CHECKING

from ..errors import FactoryWagerError
from . import current

if TYPE_CHECKING:
    from ..cli.session import Session
    from ..model import Ref


def name_other_copies(session: Session, ref: Ref, *, deleted: bool = False) -> None:
    """Name the copy in the team file (or in the user's store, if the entry is the team's), and the sync remotes."""
    if current.team_manifest(session) is not None:
        from .team_changes import find_other_copies

        if (other := find_other_copies(session)) is not None:
            other.warn(ref, deleted=deleted)
    if not deleted:
        name_remotes(session, ref)


def name_remotes(session: Session, ref: Ref) -> None:
    """Name the remotes that get an entry's new value only with the next sync; none of them is contacted."""
    manifest = None
    with suppress(FactoryWagerError):  # a command with --service works in spite of a broken manifest
        manifest = current.manifest(session)
    if manifest is None or ref.service != manifest.services[0] or session.dry_run or session.other_store is not None:
        return
    for name, said in manifest.sync.items():
        if said.get("direction") != "pull" and not (said["store"] == "team" and manifest.reads_team):
            session.output.note(f"the remote {name} is unchanged: `fw sync apply {quote(name)}` updates it")
