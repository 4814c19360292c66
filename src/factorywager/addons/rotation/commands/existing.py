"""`rotate --status`, `--resume` and `--undo`, for the rotations of the command's store and of the team file."""

from contextlib import ExitStack, closing, suppress
from typing import TYPE_CHECKING

from factorywager.addons.rotation.copies import strip_profile
from factorywager.cli.changes.team_changes import get_team_copy_updater
from factorywager.cli.entries.hints import format_entry_command
from factorywager.cli.entries.labels import label_secret
from factorywager.cli.entries.naming import find_manifest, find_project, resolve_for_changing, select_writable_service
from factorywager.errors import ConflictError, FactoryWagerError, NotFoundError
from factorywager.model.plurals import format_count
from factorywager.project.team.file import TeamFileIndex

from .app_entries import list_app_services
from .host_question import HostQuestion
from .opening import open_team_rotations
from .report import build_rotations_result, label_rotated
from .team_mirror import TeamStores, is_team_selected
lazy from .due import report_hosts, resume_rotations

if TYPE_CHECKING:
    from factorywager.addons.rotation.record import RotationRecord
    from factorywager.addons.rotation.rotations import Rotations
    from factorywager.cli.results import Result
    from factorywager.cli.session import Session
    from factorywager.records.journal import Journal

    from .documents import RotationsShown
    from .rotate import Options

    type _Found = list[tuple[Journal[RotationRecord], Rotations]]  # each with the rotations of its store


def manage_existing(session: Session, options: Options, rotations: Rotations) -> Result[RotationsShown]:
    """Show, resume or undo rotations: those of the services in use, or of the named entry."""
    journals = [(journal, rotations) for journal in session.run(rotations.journals())]
    with ExitStack() as cleanup:
        if options.store is None and not is_team_selected(session) and get_team_copy_updater(session) is not None:
            guard = session.get_cached(HostQuestion).guard
            team = cleanup.enter_context(closing(open_team_rotations(session, guard=guard)))
            with suppress(FactoryWagerError):  # a user who is no member has none there
                journals += [(journal, team) for journal in session.run(team.journals())]

        journals.sort(key=lambda pair: pair[0].identity)
        if options.resume:
            journals = [pair for pair in journals if pair[0].is_unfinished]
        selected, others = _select_journals(session, options, journals)

        if options.status:
            notes = _point_to_others(session, others, "--status")
            if not selected and not others:
                notes = ["No rotations in progress, and none to undo."]
            return build_rotations_result(session, [journal for journal, _ in selected], notes, listed=True)
        if options.resume:
            _remind_to_commit(session, selected, rotations)
            return _resume(session, options, selected, others)

        _check_undo_target(session, options, selected, others)
        _remind_to_commit(session, selected[-1:], rotations)
        journal, owner = selected[-1]
        view = session if owner is rotations else session.get_cached(TeamStores).view_team()
        return _undo(view, options, journal, owner)


def _select_journals(session: Session, options: Options, every: _Found) -> tuple[_Found, list[Journal[RotationRecord]]]:
    """Return the selected rotations, and those of the project's other profiles and apps."""
    selected_services = session.services
    if options.undo:
        selected_services = [select_writable_service(session, service) for service in selected_services]
    services = {*selected_services, session.shared_service, *list_app_services(session)}

    if options.name is not None:
        names = {options.name, resolve_for_changing(session, options.name).name}
        every = [pair for pair in every if any(ref.name in names for ref in pair[0].items[0].refs)]

    selected = []
    others = []
    for journal, rotations in every:
        record = journal.items[0]
        if record.changes_any(services):
            selected.append((journal, rotations))
        elif _is_in_project(session, record.service):
            others.append(journal)
    return selected, others


def _is_in_project(session: Session, service: str) -> bool:
    """Also true for a profile that only another branch has."""
    if find_manifest(session) is None:
        return False
    return bool(find_project(session, service) or find_project(session, strip_profile(service)))


def _point_to_others(session: Session, others: list[Journal[RotationRecord]], option: str) -> list[str]:
    """Return a sentence for the latest rotation of each secret that is not selected."""
    notes = []
    for ref, journal in {journal.items[0].ref: journal for journal in others}.items():
        state = "is not finished" if journal.is_unfinished else "is done"
        command = format_entry_command(session, "rotate", ref, option)
        notes.append(f"The rotation of {label_secret(session, ref)} {state}; run `{command}`.")
    return notes


def _check_undo_target(
    session: Session, options: Options, selected: _Found, others: list[Journal[RotationRecord]]
) -> None:
    """Without a name or a profile, the user means the project's latest rotation, which must be a selected one."""

    def advise_undoing(journal: Journal[RotationRecord]) -> str:
        ref = journal.items[0].ref
        command = format_entry_command(session, "rotate", ref, "--undo")
        return f"to undo that of {label_secret(session, ref)}, run `{command}`"

    if not selected:
        hint = advise_undoing(others[-1]) if others else None
        raise NotFoundError("no rotation to undo", hint=hint, service=session.service, name=options.name)
    is_selected = options.name is not None or bool(session.settings.profiles)
    if others and not is_selected and others[-1].identity > selected[-1][0].identity:
        hint = f"{advise_undoing(others[-1])}; {advise_undoing(selected[-1][0])}"
        raise ConflictError(
            "the project's latest rotation is in another profile or app; nothing was changed", hint=hint
        )


def _remind_to_commit(session: Session, selected: _Found, own: Rotations) -> None:
    """Teammates keep a revoked value until they get the team file. With a name, `choose_session` says so."""
    for ref in (journal.items[0].ref for journal, owner in selected if owner is not own):
        file = TeamFileIndex("").name_file(ref.service)
        session.output.note(f"{label_secret(session, ref)} is stored in {file}. Commit that file after it changes.")


def _resume(
    session: Session, options: Options, selected: _Found, others: list[Journal[RotationRecord]]
) -> Result[RotationsShown]:
    notes = _point_to_others(session, others, "--resume")
    if not selected:
        return build_rotations_result(session, [], notes or "No rotations to resume.")
    if options.dry_run:
        report_hosts(session, selected)
        notes.insert(0, f"Would resume {format_count(len(selected), 'rotation')}.")
        return build_rotations_result(session, [journal for journal, _ in selected], notes)
    result = resume_rotations(session, selected, waits=not options.no_wait, force=options.force)
    result.notes = (*result.notes, *notes)
    return result


def _undo(
    session: Session, options: Options, journal: Journal[RotationRecord], rotations: Rotations
) -> Result[RotationsShown]:
    name = label_rotated(session, journal.items[0].refs)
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
