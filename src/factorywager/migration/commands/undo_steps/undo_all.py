"""`import --undo --all`: write what `run` delivers into the project's files, then remove what the imports have made."""

import os
import stat
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.cli.changes.team_changes import find_outdated_copies
from factorywager.cli.terminal import progress as line
from factorywager.errors import FactoryWagerError
from factorywager.migration.checkout import Checkout, find_checkout
from factorywager.migration.commands.old_values import warn_of_old_lines
from factorywager.migration.leaving.planning import LeavingPlanner
from factorywager.migration.undo_entries import DryRunState, UndoneItem
from factorywager.migration.undo_files import read_files
from factorywager.model import Ref
from factorywager.model.paths import format_path, identify_path
from factorywager.project.location import MANIFEST_NAME, PYPROJECT
from factorywager.project.manifest.compiled import DEFAULT_PROFILE
from factorywager.project.ownership.guard import find_ownership
from factorywager.project.start_hooks.checkouts import list_former_services
from factorywager.project.start_hooks.python_hooks import list_python_hooks
from factorywager.project.workspace import find_original
from factorywager.records.deletions import record_released
from factorywager.stores.registry import share_team_stores
from factorywager.system.files.exchange import Permissions

from .undo_exposure import warn_of_committable
from .undo_report import UndoReport
from .undo_stored import list_stored_entries, report_remote_entries

if TYPE_CHECKING:
    from factorywager.cli.results import Result
    from factorywager.cli.session import Session
    from factorywager.migration.commands.documents import UndoneImport
    from factorywager.migration.leaving.cleanup import Cleanup
    from factorywager.migration.placeholder_values import PlaceholderValues
    from factorywager.migration.write_back import WriteBack
    from factorywager.project.migrated.file_records import FileRecord
    from factorywager.records.journal import Journal

    from .undo_scope import UndoOptions, UndoScope


@share_team_stores()
def undo_all(
    session: Session, options: UndoOptions, scope: UndoScope, dry_run_state: DryRunState, values: PlaceholderValues
) -> Result[UndoneImport] | None:
    """Return ``None`` if the project has no import, nothing to write and no hook to turn off."""
    report = UndoReport(session, scope.chosen, dry_run=options.dry_run, is_all=True)
    try:
        scope = _undo_interrupted(session, options, scope, dry_run_state, report)
        planner = _plan_files(session, options, scope, dry_run_state, values)
        if not options.dry_run:
            for write in planner.writes:
                write.remove_draft()  # a killed attempt may have left one

        writes = [write for write in planner.writes if write.after != write.file.raw]
        is_unfinished = _has_problems(planner) or (not options.files and _has_python_hook(scope.checkout))
        warn_of_old_lines(session, [write.file._replace(raw=write.after) for write in planner.writes])
        if not (report.undone or scope.chosen or writes or is_unfinished):
            return None
        for write in writes:
            write.check_writable()

        # With FILES, the project's other entries are not looked at.
        entries = [] if options.files else _list_entries(session, scope.checkout)
        report.deleted = planner.find_deleted_secrets()
        only_copies, cleanup = _plan_cleanup(session, scope, planner, entries, dry_run_state)
        _add_remaining(session, scope, planner, only_copies, cleanup, values, report)
        report.stored = _list_kept_entries(entries, cleanup, dry_run_state)

        writes = _protect_committable(session, writes)
        if not options.dry_run:  # the report says how to delete the entries that stay
            record_released(session.store, entries)
        _carry_out(session, scope, writes, cleanup, report, dry_run=options.dry_run)
    except BaseException as error:  # Ctrl-C too: the report must say what was changed
        if options.dry_run or not (report.undone or report.writes):
            raise
        return report.result(error)
    return report.result()


def _plan_files(
    session: Session, options: UndoOptions, scope: UndoScope, dry_run_state: DryRunState, values: PlaceholderValues
) -> LeavingPlanner:
    """Return a planner that has the new content of each file. Nothing is written yet."""
    imports = [file for journal in scope.chosen for file in session.run(scope.migrations.read_imported_files(journal))]
    # The values that a copied app has got are recorded with its manifest, which never had them.
    imports = [
        file for file in imports if os.path.basename(file.path) not in (MANIFEST_NAME, PYPROJECT) or file.original
    ]
    planner = LeavingPlanner(
        session.operations, scope.checkout, imports, values, service=options.service, force=options.force
    )
    with line.show_search_progress(session.output):
        session.run(planner.plan(options.files, dry_run_state.files))
    return planner


def _has_problems(planner: LeavingPlanner) -> bool:
    """Whether a value cannot be written into its file."""
    return any(write.problems for write in planner.writes)


def _plan_cleanup(
    session: Session, scope: UndoScope, planner: LeavingPlanner, entries: Sequence[Ref], dry_run_state: DryRunState
) -> tuple[Sequence[Ref], Cleanup]:
    """Return the entries whose values no file will have, and a cleanup that spares them."""
    only_copies = session.run(planner.list_only_copies(ref for ref in entries if ref not in dry_run_state.entries))

    # The entries stay as long as the records do: from a record, --force would put their placeholders back.
    spared = planner.recorded if planner.find_deleted_secrets() else set(only_copies)

    # A line that cannot get its value back still depends on the manifest.
    planning = scope.migrations.plan_cleanup(
        scope.selector, scope.chosen, spared, needs_manifests=_has_problems(planner)
    )
    return only_copies, session.run(planning)


def _list_kept_entries(entries: Sequence[Ref], cleanup: Cleanup, dry_run_state: DryRunState) -> list[Ref]:
    return [ref for ref in entries if ref not in cleanup.removed and ref not in dry_run_state.entries]


def _protect_committable(session: Session, writes: Sequence[WriteBack]) -> list[WriteBack]:
    """Warn of secrets that git could commit, and return the writes with tracked files made private."""
    tracked = warn_of_committable(session, {write.file.path: write.after for write in writes})
    return [_make_private(write) if write.file.path in tracked else write for write in writes]


def _has_python_hook(checkout: Checkout) -> bool:
    """Whether a project with dotenv files has the hook. It may be all that an earlier attempt has left."""
    projects = filter(None, map(checkout.projects.get, checkout.own_folders))
    with suppress(FactoryWagerError):
        return any(project.manifest.dotenvs and list_python_hooks(project.root) for project in projects)
    return False


def _undo_interrupted(
    session: Session, options: UndoOptions, scope: UndoScope, dry_run_state: DryRunState, report: UndoReport
) -> UndoScope:
    """Undo the imports that never finished, since `run` may deliver the wrong value until then; return the others."""
    interrupted = [journal for journal in scope.chosen if journal.is_unfinished]
    if not interrupted:
        return scope

    migrations = scope.migrations
    for journal in interrupted:
        if options.dry_run:
            undo = migrations.dry_run_undo(scope.select(journal), force=options.force, state=dry_run_state)
        else:
            undo = migrations.undo(scope.select(journal), force=options.force)
        report.add_undone(*session.run(undo))

    journals = {journal.identity: journal for journal in scope.selector.select(session.run(migrations.list_journals()))}
    return scope._replace(
        checkout=find_checkout(scope.checkout.folder),
        own_journals=scope.list_others(),
        chosen=[journals[journal.identity] for journal in scope.chosen if not journal.is_unfinished],
    )


def _carry_out(
    session: Session,
    scope: UndoScope,
    writes: Sequence[WriteBack],
    cleanup: Cleanup,
    report: UndoReport,
    *,
    dry_run: bool,
) -> None:
    """Write all files before anything is removed, so that the command can be repeated if it is killed."""
    for write in writes:
        if not dry_run:
            write.write()
        report.writes.append(write)
    with line.make_step_progress(session.output) as progress:
        for journal in scope.chosen:
            items = cleanup.items[journal.identity]
            # The records stay while one has the last copy of a value that a line still needs.
            if not (dry_run or report.deleted):
                items = session.run(scope.migrations.clean_up(scope.select(journal), cleanup, progress))
            report.add_undone(journal, [*_list_restored(journal, writes), *items])


def _list_restored(journal: Journal[FileRecord], writes: Sequence[WriteBack]) -> list[UndoneItem]:
    written = {write.file.path for write in writes}
    paths = [identify_path(file.path) for file in journal.items if file.path is not None]
    return [UndoneItem("file", format_path(path), "restored") for path in paths if path in written]


def _list_entries(session: Session, checkout: Checkout) -> list[Ref]:
    """The entries of the project and its apps, in every profile."""
    services = {
        project.manifest.services[0] + ("" if profile == DEFAULT_PROFILE else f"/{profile}")
        for project in filter(None, map(checkout.projects.get, checkout.own_folders))
        if find_original(project) is None
        for profile in project.profiles
    }
    return list_stored_entries(session, services | _list_services_of_deleted_apps(checkout))


def _list_services_of_deleted_apps(checkout: Checkout) -> set[str]:
    root = checkout.projects.get(checkout.folder)
    if root is None or not root.manifest.members:
        return set()
    former = list_former_services(checkout.folder)
    deleted = [service for service in former if checkout.find_service_folder(service) is None]
    own = [service for service in deleted if find_ownership(root.root, service).relation != "foreign"]
    return {*own, *(f"{service}/{profile}" for service in own for profile in root.profiles)}


def _add_remaining(
    session: Session,
    scope: UndoScope,
    planner: LeavingPlanner,
    only_copies: Sequence[Ref],
    cleanup: Cleanup,
    values: PlaceholderValues,
    report: UndoReport,
) -> None:
    """Report each secret that will not be in a file, once."""
    checkout = scope.checkout
    planned = {write.file.path: write.after for write in planner.writes}
    others = [file for file in read_files(checkout, (), {}, scope.list_paths()) if file.path not in planned]
    report.add_remaining(others, planner.writes, cleanup.removed, values.absent, scope.list_others())

    # An entry that a placeholder names, or that could not be written, has just been reported with its file.
    files = [*others, *(write.file for write in planner.writes)]
    reported = {mark.entries[0].ref for file in files for mark in file.placeholders if mark.entries}
    unreported = [ref for ref in only_copies if ref not in reported and ref not in planner.failed]
    outdated = find_outdated_copies(session, unreported)
    report.add_store_only_entries([ref for ref in unreported if ref not in outdated])

    contents = [planned.get(file.path, file.raw) for file in files if file.is_dotenv]
    report_remote_entries(session, checkout, contents, report, excluded=planner.failed)

    report.invalid_manifests = _list_invalid_manifests(checkout)
    report.lost = planner.lost
    report.commented = planner.commented
    report.unshared = planner.unshared
    report.manifests = checkout.own_folders


def _list_invalid_manifests(checkout: Checkout) -> list[str]:
    """The manifests that exist but cannot be loaded."""
    paths = []
    for folder in checkout.own_folders:
        path = os.path.join(folder, MANIFEST_NAME)
        if checkout.projects.get(folder) is None and os.path.exists(path):
            paths.append(path)
    return paths


def _make_private(write: WriteBack) -> WriteBack:
    """Return a plan that makes a tracked file readable only by its owner: git checks it out readable by all."""
    if write.is_new and write.permissions is None:  # it is private anyway
        return write
    before = write.permissions or Permissions(stat.S_IRWXU)
    return write._replace(permissions=before._replace(mode=before.mode & stat.S_IRWXU))
