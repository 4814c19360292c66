"""`import --undo`: choose a project's imports, undo the latest one, and find out what remains in the store."""

import os
import time
from collections.abc import Container, Mapping, Sequence
from contextlib import closing
from typing import TYPE_CHECKING

from factorywager.cli.terminal import progress as line
from factorywager.errors import NotFoundError
from factorywager.migration.checkout import Checkout, find_checkout
from factorywager.migration.commands.old_values import warn_of_old_lines
from factorywager.migration.commands.ownership import check_journals
from factorywager.migration.commands.runs import ask_for_migration
from factorywager.migration.migrations import Migrator
from factorywager.migration.moves import find_relocated_migrations, select_project_journals
from factorywager.migration.placeholder_values import PlaceholderValues
from factorywager.migration.runs import MigrationSelector, belongs_to_folder, list_known_paths, select_latest_batch
from factorywager.migration.undo_entries import DryRunState
from factorywager.migration.undo_files import LoaderFinder, filter_by_service, read_files
from factorywager.migration.write_back import FileWithPlaceholders, find_outdated_lines
from factorywager.model import Ref, Secret
from factorywager.model.paths import format_path, get_current_directory, identify_path
from factorywager.model.ref import variable_to_entry_name

from .undo_all import undo_all
from .undo_exposure import warn_of_committable
from .undo_report import UndoReport
from .undo_scope import UndoOptions, UndoScope
from .undo_stored import list_stored_entries, report_remote_entries
from .undo_timers import warn_of_rotation_timers

if TYPE_CHECKING:
    from factorywager.cli.results import Result
    from factorywager.cli.session import Session
    from factorywager.migration.commands.documents import UndoneImport
    from factorywager.project.manifest.compiled import Manifest
    from factorywager.project.migrated.file_records import FileRecord
    from factorywager.records.journal import Journal


def undo_import(session: Session, options: UndoOptions) -> Result[UndoneImport]:
    """Undo this project's latest import, or with ``--all`` write every value back.  A dry run precedes any change.

    Raises:
        NotFoundError: there is nothing to undo, or only ``--all`` can do it.
        ConflictError: a file cannot be restored; nothing was changed.
    """
    start = os.path.dirname(identify_path(options.files[0])) if options.files else get_current_directory()
    result = _undo_in_folder(session, options, start)
    warn_of_rotation_timers(session, start)
    return result


def _undo_in_folder(session: Session, options: UndoOptions, start: str) -> Result[UndoneImport]:
    dry_run_state = DryRunState()
    session.allow_protected()
    values = PlaceholderValues(session.operations, session.open_store, is_needed=options.all)
    with closing(Migrator(session.operations, session.open_store, int(time.time()))) as migrations:
        try:
            checkout = find_checkout(start)
            journals = session.run(migrations.list_journals() if options.dry_run else migrations.acquire_lock())
            selector = MigrationSelector(service=options.service, moves=find_relocated_migrations(journals, checkout))
            journals = selector.select(journals)
            own_journals = select_project_journals(journals, checkout, start)
            chosen = _choose_journals(options, journals, own_journals, start)
            check_journals(session, chosen)

            scope = UndoScope(migrations, checkout, selector, own_journals, chosen)
            if options.all:
                result = undo_all(session, options, scope, dry_run_state, values)
                if result is not None:
                    return result

            if not chosen:
                marked = [file for file in read_files(checkout, options.files, {}) if file.placeholders]
                scope = scope._replace(chosen=[_ask_or_fail(session, options, journals, marked)])
            return _undo_latest(session, options, scope, dry_run_state, values)
        finally:
            dry_run_state.wipe()
            values.wipe()


def _undo_latest(
    session: Session, options: UndoOptions, scope: UndoScope, dry_run_state: DryRunState, values: PlaceholderValues
) -> Result[UndoneImport]:
    report = _rehearse_undo(session, options, scope, dry_run_state, values)
    if options.dry_run:
        return report.result()

    # From here on, the report lists only what was really undone.
    report.undone.clear()
    try:
        with line.make_step_progress(session.output) as progress:
            for journal in scope.chosen:
                undo = scope.migrations.undo(scope.select(journal), force=options.force, progress=progress)
                report.add_undone(*session.run(undo))
    except BaseException as error:  # Ctrl-C too: the report must say what was changed
        if not report.undone:
            raise
        return report.result(error)
    return report.result()


def _rehearse_undo(
    session: Session, options: UndoOptions, scope: UndoScope, dry_run_state: DryRunState, values: PlaceholderValues
) -> UndoReport:
    """Undo the imports in memory, print the warnings, and return the report of what will come back or remain."""
    checkout = scope.checkout._replace(profiles=session.settings.profiles)
    chosen = scope.chosen
    report = UndoReport(session, chosen, dry_run=options.dry_run)
    for journal in chosen:
        dry_run = scope.migrations.dry_run_undo(scope.select(journal), force=options.force, state=dry_run_state)
        report.add_undone(*session.run(dry_run))

    known = scope.list_paths()
    planned = dry_run_state.files
    files_after = read_files(checkout, (), planned, known)
    named = read_files(checkout, options.files, planned) if options.files else files_after
    named = [_distrust_interrupted_imports(filter_by_service(file, options.service), chosen) for file in named]
    files_now = [file for file in read_files(checkout, options.files, {}, known) if file.path in planned]

    # A line gets its imported value back. After `fw set STRIPE_KEY`, that is older than what `run` delivers now.
    before = {file.path: _distrust_interrupted_imports(file, chosen) for file in files_now if file.statements}
    session.run(values.resolve([*before.values(), *files_after]))
    session.run(values.follow_references(files_after))
    report.add_commented(files_now, planned)
    report.lost = dry_run_state.lost
    report.outdated = _list_outdated(named, before, values, report.list_changed())

    # The report also names each secret that no file will have.
    absent = {place for place in values.absent if place.ref not in dry_run_state.entries}
    removed = {ref for ref, value in dry_run_state.entries.items() if value is None}
    removed -= _list_copied_entries(chosen, planned)
    report.add_remaining(files_after, [], removed, absent, scope.list_others())
    report.add_store_only_entries(_find_store_only_entries(session, checkout, chosen, files_after, dry_run_state))
    report_remote_entries(session, checkout, [file.raw for file in files_after if file.is_dotenv], report)

    _warn_of_restored_files(session, report, files_after, planned)
    return report


def _list_copied_entries(journals: Sequence[Journal[FileRecord]], planned: Mapping[str, bytes | None]) -> set[Ref]:
    """Return a copied app's entries. Once its manifest is restored, its lines refer to the original's again."""
    files = [file for journal in journals for file in journal.items if file.path and file.after is None]
    manifests = [file for file in files if identify_path(file.path or "") in planned]
    return {Ref(file.service, entry.name) for file in manifests for entry in file.entries}


def _warn_of_restored_files(
    session: Session, report: UndoReport, files: Sequence[FileWithPlaceholders], planned: Mapping[str, bytes | None]
) -> None:
    # A copied app's values are recorded with its manifest, from which the import took nothing.
    edited = [file for journal, _ in report.undone for file in journal.items if file.after is not None]
    imported = {identify_path(file.path) for file in edited if file.path}
    restored = {path: raw for path, raw in planned.items() if path in imported and raw is not None}
    warn_of_committable(session, restored)
    warn_of_old_lines(session, [file for file in files if file.path in restored])


def _choose_journals(
    options: UndoOptions,
    journals: Sequence[Journal[FileRecord]],
    own_journals: Sequence[Journal[FileRecord]],
    start: str,
) -> list[Journal[FileRecord]]:
    """The migrations to undo, the latest first."""
    candidates: Sequence[Journal[FileRecord]]
    if options.files:
        paths = set(map(identify_path, options.files))
        candidates = [journal for journal in journals if not paths.isdisjoint(list_known_paths(journal))]
        if candidates and not options.all:
            MigrationSelector(files=options.files).select(journals)  # raises if one of the files has no migration
    elif options.all:
        candidates = own_journals
    else:
        candidates = _select_nearest_journals(journals, own_journals, start)

    if options.all or not candidates:
        return list(reversed(candidates))
    return select_latest_batch(candidates)


def _select_nearest_journals(
    journals: Sequence[Journal[FileRecord]], own_journals: Sequence[Journal[FileRecord]], start: str
) -> Sequence[Journal[FileRecord]]:
    """The migrations that a bare `--undo` in the folder ``start`` can mean."""
    of_files_here = [journal for journal in journals if belongs_to_folder(journal, start)]
    begun_here = [journal for journal in journals if journal.items[0].folder == start]

    # Beside a manifest that an import has written, it means the whole project. Elsewhere, the folder comes first.
    manifest_folders = {os.path.dirname(path) for journal in own_journals for path in journal.items[0].manifests}
    if start in manifest_folders:
        return own_journals
    return of_files_here or begun_here or own_journals


def _ask_or_fail(
    session: Session,
    options: UndoOptions,
    journals: Sequence[Journal[FileRecord]],
    marked: Sequence[FileWithPlaceholders],
) -> Journal[FileRecord]:
    """The migration of another folder that the user picks at a terminal, as this one has none.

    Raises:
        NotFoundError: none was picked.
    """
    if marked:
        raise NotFoundError(
            f"no record of an import of {format_path(marked[0].path)} in this folder",
            hint="run `fw import --undo --all` to write the stored values back into the file",
        )
    if options.files:
        MigrationSelector(files=options.files).select(journals)
    if journals and session.can_prompt_at_terminal and not (options.json or options.all or options.yes):
        return MigrationSelector(run=ask_for_migration(session, journals)).select(journals)[0]
    limit = ", and --all does not replace a line that has a value" if options.all else ""
    raise NotFoundError(
        f"no import to undo in this project{limit}",
        hint="run `fw secret migrate --list` to see imports in other folders, or `fw list` to see the stored secrets",
    )


def _list_outdated(
    files: Sequence[FileWithPlaceholders],
    before: Mapping[str, FileWithPlaceholders],
    values: PlaceholderValues,
    changed: Container[Ref],
) -> list[str]:
    """The variables whose lines get another value than the one that `run` delivers now.

    Args:
        files: as the undo would leave them.
        before: those of them that it restores, as they are now.
        changed: the entries that no longer have the imported value.
    """
    finder = LoaderFinder()
    outdated = []
    for file in files:
        delivered = values.delivered.get(file.path)
        if delivered and file.path in before:
            marks = find_outdated_lines(file, before[file.path], delivered, finder.find_loaders(file), changed)
            outdated += [mark.variable for mark in marks if isinstance(delivered[mark.variable], Secret)]
    return outdated


def _distrust_interrupted_imports(
    file: FileWithPlaceholders, journals: Sequence[Journal[FileRecord]]
) -> FileWithPlaceholders:
    """Return the file with an interrupted import's placeholders as undeclared: `run` may give another line's value."""
    files = (file for journal in journals if journal.is_unfinished for file in journal.items)
    refs = {Ref(file.service, note.name) for file in files for note in file.entries}
    marks = [
        mark._replace(is_declared=False) if any(place.ref in refs for place in mark.entries) else mark
        for mark in file.placeholders
    ]
    return file._replace(placeholders=marks)


def _find_store_only_entries(
    session: Session,
    checkout: Checkout,
    undone: Sequence[Journal[FileRecord]],
    files: Sequence[FileWithPlaceholders],
    dry_run_state: DryRunState,
) -> list[Ref]:
    """The project's entries for which no file has a line: nothing can put them back, so the store has the only copy."""
    projects = map(checkout.projects.get, checkout.own_folders)
    manifests = [project.manifest for project in projects if project is not None]

    # The report has other sentences for an entry that a placeholder names, or that one of these imports stored.
    reported = {place.ref for file in files for mark in file.placeholders for place in mark.entries}
    for journal in undone:
        for record in journal.items:
            reported.update(Ref(record.service, entry.name) for entry in record.entries)

    names_with_value = _list_assigned_entry_names(files, manifests)
    services = {manifest.services[0] for manifest in manifests} | {ref.service for ref in reported}

    store_only = []
    for ref in list_stored_entries(session, services):
        if ref in reported or ref in dry_run_state.entries:
            continue
        if ref.name not in names_with_value:
            store_only.append(ref)
    return store_only


def _list_assigned_entry_names(files: Sequence[FileWithPlaceholders], manifests: Sequence[Manifest]) -> set[str]:
    """Every name under which the store may have a variable to which one of these files gives a value."""
    variables = set()
    for file in files:
        for statement in file.statements:
            if statement.line and statement.has_value:
                variables.add(statement.line.name)

    # STRIPE_KEY may be stored as STRIPE_KEY, as stripe-key, or under the name that its declaration gives.
    names = variables | set(map(variable_to_entry_name, variables))
    for manifest in manifests:
        names.update(declaration.entry for name, declaration in manifest.declarations.items() if name in variables)
    return names
