"""`import --undo`: undo the latest import of a project, or all of them, and find out what remains in the store."""

from __future__ import annotations

import os
import time
from collections.abc import Container, Mapping, Sequence
from contextlib import closing
from functools import cache
from typing import TYPE_CHECKING, Protocol

from ...cli.terminal import progress as line
from ...errors import FactoryWagerError, NotFoundError
from ...model import Ref
from ...model.ref import variable_to_entry_name
from ...project.dotenv.file_names import is_dotenv_name
from ...project.dotenv.loaders import LOADERS, UNKNOWN, DotenvLoader
from ...project.inventory import take_inventory
from ...project.migrated import file_records
from ...system.repositories import find_worktree_root
from ..checkout import Checkout, find_checkout, open_resolver
from ..config_write_back import plan_config_write_back, read_config_files
from ..mcp.configs import is_mcp_file
from ..mcp.undoing import plan_mcp_write_back, read_mcp_files
from ..migrations import Migrator
from ..moves import find_relocated_migrations, select_project_journals
from ..placeholder_values import PlaceholderValues
from ..runs import MigrationSelector, belongs_to_folder, get_real_cwd, list_known_paths
from ..undo_entries import DryRunState
from ..write_back import (
    FileWithPlaceholders,
    StoredEntry,
    WriteBack,
    find_outdated_lines,
    plan_write_back,
    read_dotenvs,
)
from .runs import ask_for_migration
from .undo_report import UndoReport

if TYPE_CHECKING:
    from ...cli.results import Result
    from ...cli.session import Session
    from ...project.migrated.file_records import FileRecord
    from ...records.journal import Journal
    from ..importing.readers import RepositorySurvey
    from .documents import UndoneImport


class UndoOptions(Protocol):
    """The options of `import` that apply to ``--undo``."""

    files: tuple[str, ...]
    all: bool
    force: bool
    dry_run: bool
    json: bool
    service: str | None


def undo_import(session: Session, options: UndoOptions) -> Result[UndoneImport]:
    """Undo this project's latest import, or with ``--all`` each one.  A dry run precedes any change.

    Raises:
        NotFoundError: there is nothing to undo, or only ``--all`` can do it.
        ConflictError: a file cannot be restored; nothing was changed.
    """
    dry_run_state = DryRunState()
    session.allow_protected()
    values = PlaceholderValues(session.operations, session.open_store, is_needed=options.all)
    with closing(Migrator(session.operations, session.open_store, int(time.time()))) as migrations:
        try:
            return _undo(session, options, migrations, dry_run_state, values)
        finally:
            dry_run_state.wipe()
            values.wipe()


def _undo(
    session: Session, options: UndoOptions, migrations: Migrator, dry_run_state: DryRunState, values: PlaceholderValues
) -> Result[UndoneImport]:
    start = os.path.dirname(os.path.realpath(options.files[0])) if options.files else get_real_cwd()
    checkout = find_checkout(start)._replace(profiles=session.settings.profiles)
    journals = session.run(migrations.list_journals() if options.dry_run else migrations.acquire_lock())
    selector = MigrationSelector(service=options.service, moves=find_relocated_migrations(journals, checkout))
    journals = selector.select(journals)
    own_journals = select_project_journals(journals, checkout, start)
    chosen = _choose_journals(options, journals, own_journals, start)
    if not chosen:
        marked = [file for file in _read_files(checkout, options.files, {}) if file.placeholders]
        if not (marked and options.all):
            chosen = [_ask_or_fail(session, options, journals, marked)]
    report = UndoReport(session, chosen, dry_run=options.dry_run)
    for journal in chosen:
        one = selector._replace(run=journal.identity)
        report.add_undone(*session.run(migrations.dry_run_undo(one, force=options.force, state=dry_run_state)))
    known = [path for journal in (*own_journals, *chosen) for path in file_records.list_paths(journal)]
    files = _read_files(checkout, (), dry_run_state.files, known)
    named = _read_files(checkout, options.files, dry_run_state.files) if options.files else files
    named = [_distrust_interrupted_imports(_filter_by_service(file, options.service), chosen) for file in named]
    current_files = [
        file for file in _read_files(checkout, options.files, {}, known) if file.path in dry_run_state.files
    ]
    changed = report.list_changed()
    before = {file.path: _distrust_interrupted_imports(file, chosen) for file in current_files if file.statements}
    # --force may restore an MCP file whose arguments are in other places than they are now
    updated = [_filter_by_refs(file, changed) for file in current_files if not (file.statements or options.force)]
    wanted = [*named, *updated] if options.all else files
    session.run(values.resolve([*before.values(), *wanted]))
    session.run(values.follow_references(wanted))
    report.add_commented(current_files, dry_run_state.files)
    writes = _plan_writes(
        session, named, before | {file.path: file for file in updated}, values, dry_run_state, changed
    )
    if not options.all:
        report.add_outdated(writes)
        writes = []
    absent = {place for place in values.absent if place.ref not in dry_run_state.entries}
    removed = {ref for ref, value in dry_run_state.entries.items() if value is None}
    report.add_remaining(
        files, writes, removed, absent, [one for one in own_journals if one.identity not in dry_run_state.undone]
    )
    report.add_store_only_entries(_find_store_only_entries(session, checkout, chosen, files, dry_run_state))
    for store, refs in _find_remote_only_entries(session, checkout, files).items():
        report.add_store_only_entries(refs, store)
    report.manifests = [folder for folder in checkout.own_folders if checkout.projects.get(folder) is not None]
    writes = [write for write in writes if write.after != write.file.raw or write.written]
    for write in writes:
        write.check_writable()
    if options.dry_run:
        report.writes = writes
        return report.result()
    report.undone.clear()
    try:
        # these come first, as their references mean nothing once the manifest is removed
        _write_files([write for write in writes if write.file.path not in dry_run_state.files], report)
        with line.make_step_progress(session.output) as progress:
            for journal in chosen:
                one = selector._replace(run=journal.identity)
                report.add_undone(*session.run(migrations.undo(one, force=options.force, progress=progress)))
        _write_files([write for write in writes if write.file.path in dry_run_state.files], report)
    except BaseException as error:  # Ctrl-C too: the report must say what was changed
        if not (report.undone or report.writes):
            raise
        return report.result(error)
    return report.result()


def _write_files(writes: Sequence[WriteBack], report: UndoReport) -> None:
    for write in writes:
        write.write()
        report.writes.append(write)


def _read_files(
    checkout: Checkout, named: Sequence[str], contents: Mapping[str, bytes | None], known: Sequence[str] = ()
) -> list[FileWithPlaceholders]:
    """The dotenv files and the configuration files with their references; see `read_dotenvs`."""
    configs = read_config_files([path for path in named or known if not is_mcp_file(path)], contents)
    taken = {file.path for file in configs}
    others = [path for path in named if not is_mcp_file(path) and os.path.realpath(path) not in taken]
    imported = [path for path in known if is_dotenv_name(os.path.basename(path))]
    dotenvs = read_dotenvs(checkout, others, contents, imported) if others or not named else []
    return [*dotenvs, *configs, *read_mcp_files(checkout, named, contents, known)]


def _choose_journals(
    options: UndoOptions,
    journals: Sequence[Journal[FileRecord]],
    own_journals: Sequence[Journal[FileRecord]],
    start: str,
) -> list[Journal[FileRecord]]:
    """The migrations to undo, the latest first."""
    if options.files:
        paths = {os.path.realpath(file) for file in options.files}
        own_journals = [journal for journal in journals if not paths.isdisjoint(list_known_paths(journal))]
        if own_journals and not options.all:
            MigrationSelector(files=options.files).select(journals)  # each file must have one
    elif not options.all:
        nearby = [journal for journal in journals if belongs_to_folder(journal, start)]
        begun_here = [journal for journal in journals if journal.items[0].folder == start]
        is_project = any(
            os.path.dirname(path) == start for journal in own_journals for path in journal.items[0].manifests
        )
        own_journals = own_journals if own_journals and is_project else nearby or begun_here or own_journals
    if options.all or not own_journals:
        return [*reversed(own_journals)]
    batch = own_journals[-1].items[0].batch
    return [
        journal
        for journal in reversed(own_journals)
        if journal is own_journals[-1] or (batch and journal.items[0].batch == batch)
    ]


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
        services = {place.ref.service for file in marked for mark in file.placeholders for place in mark.entries}
        others = [
            path
            for journal in journals
            if journal.items[0].service in services
            for path in sorted(file_records.list_paths(journal))
        ]
        elsewhere = f" (the import of {others[-1]} belongs to another checkout)" if others else ""
        raise NotFoundError(
            f"no record of an import of {os.path.relpath(marked[0].path)} in this folder{elsewhere}",
            hint="run `fw import --undo --all` to write the stored values back into the file",
        )
    if options.files:
        MigrationSelector(files=options.files).select(journals)
    if journals and session.can_prompt_at_terminal and not (options.json or options.all):
        return MigrationSelector(run=ask_for_migration(session, journals)).select(journals)[0]
    raise NotFoundError(
        "no import to undo in this project",
        hint="run `fw secret migrate --list` to see imports in other folders, or `fw list` to see the stored secrets",
    )


def _plan_writes(
    session: Session,
    files: Sequence[FileWithPlaceholders],
    before: Mapping[str, FileWithPlaceholders],
    values: PlaceholderValues,
    dry_run_state: DryRunState,
    changed: Container[Ref],
) -> list[WriteBack]:
    """Plan the files after the simulated undo, with the values that `run` delivers now.

    Args:
        before: those of them that the undo restores, as they are now.
        changed: the entries that no longer have the imported value.
    """
    restored = {
        StoredEntry(store, ref): value
        for ref, value in dry_run_state.entries.items()
        for store in (None, session.store)
        if value
    }
    referred, writes = values.reference_values | restored, []

    @cache
    def survey(top: str) -> RepositorySurvey:
        from ..importing.readers import RepositorySurvey

        return RepositorySurvey(top)

    def find_loaders(file: FileWithPlaceholders) -> list[DotenvLoader]:
        folder, names = os.path.dirname(file.path), file.loaders
        if names is None:
            names = [reader.loader for reader in survey(find_worktree_root(folder) or folder).find_readers(file.path)]
        return [LOADERS[name] for name in names if name in LOADERS] or [LOADERS[UNKNOWN]]

    for file in files:
        delivered, old = values.delivered.get(file.path, {}), before.get(file.path)
        if not file.statements:
            if file.placeholders or (old and old.placeholders and not old.statements):
                plan = plan_mcp_write_back if is_mcp_file(file.path) else plan_config_write_back
                writes.append(plan(file, old, referred))
        else:
            loaders = find_loaders(file) if file.placeholders or delivered else []
            outdated = [] if old is None else find_outdated_lines(file, old, delivered, loaders, changed)
            writes.append(
                plan_write_back(
                    file._replace(placeholders=[*file.placeholders, *outdated]), delivered, referred, loaders
                )
            )
    return writes


def _distrust_interrupted_imports(
    file: FileWithPlaceholders, journals: Sequence[Journal[FileRecord]]
) -> FileWithPlaceholders:
    """Return the file with an interrupted import's placeholders as undeclared: `run` may give another line's value."""
    files = (each for journal in journals if journal.is_unfinished for each in journal.items)
    refs = {Ref(each.service, note.name) for each in files for note in each.entries}
    marks = [
        mark._replace(is_declared=False) if any(place.ref in refs for place in mark.entries) else mark
        for mark in file.placeholders
    ]
    return file._replace(placeholders=marks)


def _filter_by_refs(file: FileWithPlaceholders, refs: Container[Ref]) -> FileWithPlaceholders:
    """The file with only the marks of these entries, which its own import has stored."""
    return file._replace(
        placeholders=[
            mark._replace(is_foreign=False)
            for mark in file.placeholders
            if mark.entries and mark.entries[0].ref in refs
        ]
    )


def _filter_by_service(file: FileWithPlaceholders, service: str | None) -> FileWithPlaceholders:
    """The file with only the marks of a service, if the user has named one."""
    if service is None:
        return file
    marks = [mark for mark in file.placeholders if any(place.ref.service == service for place in mark.entries)]
    return file._replace(
        placeholders=[mark._replace(is_foreign=False, is_declared=False) if mark.is_foreign else mark for mark in marks]
    )


def _find_remote_only_entries(
    session: Session, checkout: Checkout, files: Sequence[FileWithPlaceholders]
) -> dict[str, list[Ref]]:
    """By store, the entries in the team file and in remote sources for which no file has a line."""
    lines = {statement.line.name for file in files for statement in file.statements if statement.line}
    found: dict[str, list[Ref]] = {}
    for project in filter(None, map(checkout.projects.get, checkout.own_folders)):
        with closing(open_resolver(session.operations, project)) as resolver:
            names = project.manifest.declarations.keys() - lines
            for place in session.run(take_inventory(resolver, names, everywhere=False)).places:
                if place.is_used and place.ref and place.operations and place.operations.name != session.store:
                    found.setdefault(place.operations.name, []).append(place.ref)
    return found


def _find_store_only_entries(
    session: Session,
    checkout: Checkout,
    undone: Sequence[Journal[FileRecord]],
    files: Sequence[FileWithPlaceholders],
    dry_run_state: DryRunState,
) -> list[Ref]:
    """The project's entries for which no file has a line: nothing can put them back, so the store has the only copy."""
    manifests = [one.manifest for folder in checkout.own_folders if (one := checkout.projects.get(folder)) is not None]
    listed = {place.ref for file in files for mark in file.placeholders for place in mark.entries}
    listed |= {Ref(file.service, each.name) for one in undone for file in one.items for each in file.entries}
    assigned = {one.line.name for file in files for one in file.statements if one.line and one.has_value}
    entries = {variable_to_entry_name(name) for name in assigned} | assigned
    entries |= {one.entry for each in manifests for name, one in each.declarations.items() if name in assigned}
    services = {each.services[0] for each in manifests} | {ref.service for ref in listed}
    found = []
    for service in sorted(services - {session.settings.service}):  # all projects share that one
        try:
            infos = session.run(session.operations.list(service))
        except FactoryWagerError:  # a store that cannot list must not prevent the undoing
            session.output.warning(f"could not check {service} for secrets that are only in the store")
            continue
        found += [Ref(service, info.name) for info in infos if info.name not in entries]
    return [ref for ref in found if ref not in listed and ref not in dry_run_state.entries]
