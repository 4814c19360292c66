"""The first step of `fw import` in a workspace: give each copied app its own secrets."""

import os
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any, NamedTuple

from factorywager.cli.changes.team_changes import get_team_copy_updater
from factorywager.cli.entries.hints import get_hint_builder
from factorywager.cli.results import Result
from factorywager.cli.secrets.moving import EntryLocation, SourceEntry, copy_leak_records, write_entry_copy
from factorywager.errors import NotFoundError
from factorywager.migration.checkout import load_project
from factorywager.migration.commands import ownership
from factorywager.migration.commands.migrated_document import build_migration_document, describe_step
from factorywager.migration.importing.cautions import join_names
from factorywager.migration.importing.root_manifest import plan_listing
from factorywager.migration.importing.separation import Separation, make_jobs, plan_separation
from factorywager.migration.importing.targets import find_existing_target, find_project
from factorywager.migration.migrations import Migrator
from factorywager.migration.transaction import MigrationProgress
from factorywager.model import Secret
from factorywager.model.paths import format_path, identify_path, make_relative_path
from factorywager.model.plurals import format_count
from factorywager.model.secret import is_protected
from factorywager.model.shell import chain_commands, quote_argument
from factorywager.project.location import is_within
from factorywager.project.ownership.claims import claim_service
from factorywager.project.ownership.owners import strip_profile
from factorywager.project.team.file import list_team_entries
from factorywager.project.team.overrides import copy_choice
from factorywager.project.workspace import find_apps, find_copies
from factorywager.stores.store import Options

from .import_jobs import run_jobs
from .import_report import format_summary

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.migration.commands.documents import Migrated
    from factorywager.migration.importing.copied_values import CopiedValue
    from factorywager.project.project import Project


class _Separated(NamedTuple):
    plans: Sequence[Separation]
    lines: Sequence[str]
    progresses: Sequence[MigrationProgress]


def import_with_copies(session: Session, files: Sequence[str], import_files: Callable[[], Result[Any]]) -> Result[Any]:
    """Separate the copied apps, and then import the dotenv files, of which there may be none.

    Args:
        files: those that the user has named.
    """
    separated = _separate(session, [identify_path(file) for file in files])
    if separated is None:
        return import_files()
    for line in separated.lines:
        session.output.note(line)

    # A dry run has not separated the app, so its plaintext values would seem to overwrite the original's.
    replaced = [name for plan in separated.plans for name in plan.copied.replaced]
    if session.dry_run and replaced:
        session.output.note(f"Would then import the dotenv files, with the copy's own {join_names(replaced)}.")
        return _build_result(session, separated)

    try:
        result = import_files()
    except NotFoundError:
        if files or getattr(session.options, "only", ()):
            raise
    else:
        if result.failure or result.status or result.document is None or result.document()["files"]:
            return result
    return _build_result(session, separated)


def _separate(session: Session, paths: Sequence[str]) -> _Separated | None:
    """Separate the copies that have one of these files; without any, those in and below this folder's project."""
    here = find_project(identify_path(os.curdir))
    if here is None or here.branch or not here.manifest.members:
        return None
    apps = list(filter(None, map(load_project, find_apps(here, is_thorough=True))))
    originals = find_copies(apps)
    copies = [app for app in apps if app.directory in originals and _is_selected(app, here, paths)]
    if not copies:
        return None

    session.allow_protected()
    taken = {service for app in apps for service in app.manifest.document["services"]}
    taken.update(strip_profile(ref.service) for ref in list_team_entries())
    with ExitStack() as resources:
        separations = []
        for app in _spare_originals(copies, originals):
            ownership.check_service(session, app.directory, app.manifest.service)
            separation = session.run(plan_separation(session.operations, app, taken))
            for value in separation.copied.values:
                resources.callback(value.value.wipe)
            taken.add(separation.service)
            separations.append(separation)
        migrations = Migrator(session.operations, session.open_store, int(time.time()))
        resources.callback(migrations.close)
        progresses = _carry_out(session, migrations, separations)

    lines = [line for plan in separations for line in _describe(session, plan, originals[plan.app.directory])]
    return _Separated(separations, lines, progresses)


def _build_result(session: Session, separated: _Separated) -> Result[Migrated]:
    """The result of an import that has done nothing else."""
    steps = [(progress, step) for progress in separated.progresses if progress.plan for step in progress.plan.steps]
    document = build_migration_document(
        session,
        separated.progresses,
        source=None,
        service=separated.plans[0].service,
        treatment="replace",
        files=(),
        entries=[describe_step(progress, step, None, dry_run=session.dry_run) for progress, step in steps if step.name],
        left=(),
    )
    last = f"Commit the changed manifests. To undo: fw import --undo{session.store_option}"
    return Result(lambda: document, text=format_summary(session, [last]))


def _is_selected(app: Project, here: Project, paths: Sequence[str]) -> bool:
    if paths:
        return any(is_within(path, app.directory) for path in paths)
    return is_within(app.directory, here.directory)


def _spare_originals(copies: Sequence[Project], originals: dict[str, str]) -> list[Project]:
    """A renamed app and its copies all count as copies. The one with the oldest manifest keeps the service."""
    folders = {app.directory for app in copies}
    unlisted = [app for app in copies if originals[app.directory] in folders]
    newest_first = sorted(unlisted, key=_read_manifest_time, reverse=True)
    spared = {app.manifest.service: app.directory for app in newest_first}
    for app in unlisted:
        originals[app.directory] = spared[app.manifest.service]
    return [app for app in copies if app.directory not in spared.values()]


def _read_manifest_time(app: Project) -> int:
    file = find_existing_target(app.directory).manifest_file
    assert file is not None
    return os.stat(file.path).st_mtime_ns


def _carry_out(session: Session, migrations: Migrator, separations: Sequence[Separation]) -> list[MigrationProgress]:
    batch = os.urandom(8).hex()
    *others, last = separations
    jobs = [job for separation in others for job in make_jobs(separation, batch, (), dry_run=session.dry_run)]
    listing = plan_listing(last.app.root, [separation.app.directory for separation in separations])
    jobs += make_jobs(last, batch, [listing] if listing else [], dry_run=session.dry_run)
    progresses = [MigrationProgress() for _ in jobs]
    copies = [(plan, value) for plan in separations for value in plan.copied.values]
    session.new_services.update(plan.locate_copy(value).service for plan, value in copies)

    if not session.dry_run:
        for separation, value in copies:
            _keep_personal(session, separation, value)
        for separation in separations:
            for value in separation.list_direct_values():
                _write_directly(session, separation, value)
    run_jobs(session, migrations, jobs, progresses)
    if session.dry_run:
        return progresses

    for separation, value in copies:
        _copy_marks(session, separation, value)
    for separation in separations:
        claim_service(separation.app.directory, separation.service)
    return progresses


def _keep_personal(session: Session, separation: Separation, value: CopiedValue) -> None:
    """The copy of a personal value is marked before it exists, so that no interruption lets a push share it."""
    copy, updater = separation.locate_copy(value), get_team_copy_updater(session)
    if copy_choice(session.operations.name, value.ref, copy) and updater is not None:
        updater.personal.add(copy)


def _write_directly(session: Session, separation: Separation, value: CopiedValue) -> None:
    protected = is_protected(value.value)
    plain = session.run(session.operations.decrypt(value.ref, value.value)) if protected else value.value
    try:
        source = SourceEntry(plain, (), None, value.expires, protected)
        session.run(write_entry_copy(source, EntryLocation(session.operations, separation.locate_copy(value))))
    finally:
        if protected:
            plain.wipe()


def _copy_marks(session: Session, separation: Separation, value: CopiedValue) -> None:
    """A copy expires when its original does, and has leaked if that has."""
    operations, copy = session.operations, separation.locate_copy(value)
    if value.expires is not None and not is_protected(value.value):
        session.run(operations.set(copy, Secret(value.value.bytes), Options(expires=value.expires)))
    session.run(copy_leak_records(EntryLocation(operations, value.ref), EntryLocation(operations, copy)))


def _describe(session: Session, separation: Separation, original: str) -> Iterator[str]:
    app, service, (values, restricted, _) = separation
    folder = format_path(app.directory)
    name, other = (make_relative_path(path, app.root) for path in (app.directory, original))
    verb = "Would give" if session.dry_run else "Gave"
    yield f"{verb} {name} its own service, {service}, with copies of {format_count(len(values), 'secret')} of {other}."

    format_command = get_hint_builder(session).format_store_command
    directory = "" if folder == os.curdir else quote_argument(folder)
    if app.manifest.reads_team and values:
        yield f"To share them: {chain_commands(format_command('team push'), directory=directory)}"
    for profile, names in restricted.items():
        store = chain_commands(format_command("set", names[0], "--profile", profile), directory=directory)
        yield f"You cannot read the profile {profile}, so one of its members must store {join_names(names)}: {store}"
