"""`rotate --status`, `--resume` and `--undo`, for the rotations of the command's store and of the team file."""

from __future__ import annotations

from contextlib import ExitStack, closing, suppress
from typing import TYPE_CHECKING

from ....cli.secrets.labels import label_secret
from ....cli.secrets.naming import resolve_for_changing, select_writable_service
from ....cli.secrets.team_changes import get_team_copy_updater
from ....errors import FactoryWagerError, NotFoundError
from ....model.plurals import format_count
from .opening import open_team_rotations
from .report import build_rotations_result
from .team_mirror import TeamStores, is_team_selected

if TYPE_CHECKING:
    from ....cli.results import Result
    from ....cli.session import Session
    from ....records.journal import Journal
    from ..record import RotationRecord
    from ..rotations import Rotations
    from .documents import RotationsShown
    from .rotate import Options


def manage_existing(session: Session, options: Options, rotations: Rotations) -> Result[RotationsShown]:
    """Show, resume or undo rotations: those of the services in use, or of the named entry."""
    found = [(journal, rotations) for journal in _select_journals(session, options, rotations)]
    with ExitStack() as cleanup:
        if options.store is None and not is_team_selected(session) and get_team_copy_updater(session) is not None:
            team = cleanup.enter_context(closing(open_team_rotations(session)))
            with suppress(FactoryWagerError):  # a user who is no member has none there
                found += [(journal, team) for journal in _select_journals(session, options, team)]
        found.sort(key=lambda each: each[0].identity)
        if options.status:
            note = () if found else "No rotations in progress, and none to undo."
            return build_rotations_result(session, [journal for journal, _ in found], note, listed=True)
        if options.resume:
            return _resume(session, options, [each for each in found if each[0].is_unfinished])
        if not found:
            raise NotFoundError("no rotation to undo", service=session.service, name=options.name)
        journal, owner = found[-1]
        view = session if owner is rotations else session.get_cached(TeamStores).view_team()
        return _undo(view, options, journal, owner)


def _select_journals(session: Session, options: Options, rotations: Rotations) -> list[Journal[RotationRecord]]:
    selected_services = (
        [select_writable_service(session, each) for each in session.services] if options.undo else session.services
    )
    services = {*selected_services, session.shared_service}
    names = None if options.name is None else {options.name, resolve_for_changing(session, options.name).name}
    return [
        journal
        for journal in session.run(rotations.journals())
        if journal.items[0].service in services and (names is None or not names.isdisjoint(journal.items[0].names))
    ]


def _resume(
    session: Session, options: Options, found: list[tuple[Journal[RotationRecord], Rotations]]
) -> Result[RotationsShown]:
    from .due import resume_rotations

    if options.dry_run or not found:
        note = f"Would resume {format_count(len(found), 'rotation')}." if found else "No rotations to resume."
        return build_rotations_result(session, [journal for journal, _ in found], note)
    return resume_rotations(session, found, waits=not options.no_wait, force=options.force)


def _undo(
    session: Session, options: Options, journal: Journal[RotationRecord], rotations: Rotations
) -> Result[RotationsShown]:
    name = label_secret(session, journal.items[0].ref)
    if options.dry_run:
        session.run(rotations.check_undo(journal, force=options.force))
        return build_rotations_result(session, [journal], f"Would undo the rotation of {name}.")
    is_back = session.run(rotations.undo(journal, force=options.force))
    note = (
        f"Restored the old value of {name}."
        if is_back
        else f"Canceled the rotation of {name} and kept the newer value that was stored after it started."
    )
    return build_rotations_result(session, [journal], note, state="undone")
