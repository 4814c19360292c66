"""Move the secrets of a misfiled file, such as ``.env.prod.db``, from the default profile to its own.

The entries are copied and compared before any is deleted, and the manifest is written after that. So an interruption
loses nothing, `check` goes on warning, and the same command finishes the job.
"""

from collections.abc import Iterator, Sequence
from contextlib import ExitStack, suppress
from typing import TYPE_CHECKING

from factorywager.cli.entries.hints import get_hint_builder
from factorywager.cli.secrets.moving import (
    EntryLocation,
    copy_leak_records,
    fit_to_store,
    read_source_entry,
    remove_source,
    write_entry_copy,
)
from factorywager.errors import ArgumentValueError, ConflictError, CorruptError
from factorywager.migration.commands import ownership
from factorywager.migration.importing.cautions import join_names
from factorywager.migration.importing.manifests import record_file_profile
from factorywager.migration.importing.targets import find_existing_target
from factorywager.model import Ref
from factorywager.model.paths import format_path
from factorywager.model.reference import format_reference, parse
from factorywager.model.shell import chain_commands, quote_argument
from factorywager.project.dotenv.editing.linking import plan_edit
from factorywager.project.dotenv.editing.rewriting import replace_lines
from factorywager.project.dotenv.layout import DotenvLayout
from factorywager.project.dotenv.misfiled import MisfiledFile, find_misfiled
from factorywager.project.dotenv.syntax.lines import get_shadowed_entry_name
from factorywager.project.manifest.compiled import DEFAULT_PROFILE
from factorywager.project.team.file import list_team_entries

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.migration.importing.gathering import ImportInput
    from factorywager.migration.importing.targets import ImportTarget


def refile_secrets(session: Session, gathered: ImportInput, selected: str | None, *, force: bool) -> list[str]:
    """Give each named file that is misfiled its profile, and return the lines of the report.

    Args:
        selected: the profile that the user has named, which may be the default one.

    Raises:
        ArgumentValueError: a file's profile is unclear.
        ConflictError: the profile has another value, or only the team has the one to move.
    """
    lines: list[str] = []
    for first_target, files in gathered.folders:
        for path in [file.path for file in files if file.is_selected]:
            target = find_existing_target(first_target.folder)  # the previous file may have changed the manifest
            if target.project is None or not target.dotenv_table.files:
                break
            layout = DotenvLayout(target.dotenv_table, gathered.survey.top)
            for misfiled in find_misfiled(layout, selected):
                if misfiled.file.path == path:
                    lines += _refile(session, target, misfiled, selected or misfiled.profile, force=force)
    return lines


def _refile(session: Session, target: ImportTarget, misfiled: MisfiledFile, profile: str, *, force: bool) -> list[str]:
    path = format_path(misfiled.file.path)
    if not profile:
        raise ArgumentValueError(f"the name of {path} does not show its profile", hint=misfiled.advise())
    ownership.check_service(session, target.folder, target.service)
    is_default = profile == DEFAULT_PROFILE
    change = record_file_profile(target, misfiled.listed_path, profile, () if is_default else misfiled.exclusive)
    change.write(dry_run=True)
    if is_default:
        change.write(dry_run=session.dry_run)
        return [f"Recorded in factorywager.toml that {path} is development's."]

    service = target.get_profile_service(profile)
    entries = {name: _find_entry(target, misfiled, name) for name in misfiled.names}
    team_entries = set(list_team_entries())
    shared = [name for name, entry in entries.items() if entry in team_entries]
    session.new_services.add(service)
    _move_entries(session, misfiled, entries, service, shared, force=force)

    change.write(dry_run=session.dry_run)
    if comments := _draft_comments(misfiled, service):
        edit = plan_edit(misfiled.file, lambda raw: replace_lines(raw, comments))
        if edit is not None:
            edit.write(dry_run=session.dry_run)
    return list(_describe_move(session, target, misfiled, profile, shared))


def _find_entry(target: ImportTarget, misfiled: MisfiledFile, name: str) -> Ref:
    entry = target.declarations[name].entry
    return Ref(target.service, get_shadowed_entry_name(entry) if misfiled.file.lines[name].is_shadowed else entry)


def _move_entries(
    session: Session,
    misfiled: MisfiledFile,
    entries: dict[str, Ref],
    service: str,
    shared: Sequence[str],
    *,
    force: bool,
) -> None:
    operations = session.operations
    with ExitStack() as resources:
        transfers = []
        for name, entry in entries.items():
            old, new = EntryLocation(operations, entry), EntryLocation(operations, Ref(service, entry.name))
            is_in_profile = session.run(operations.exists(new.ref))
            # The file may have been imported with --profile, beside a .env that has development's own value.
            if is_in_profile and name not in misfiled.exclusive:
                continue
            if not session.run(operations.exists(old.ref)):
                if name in shared and not is_in_profile:
                    pull = get_hint_builder(session).format_store_command("team pull", name)
                    raise ConflictError(
                        f"only the team file has {name}; nothing was changed",
                        hint=f"run `{pull}`, and then this command again",
                    )
                continue

            source = session.run(read_source_entry(old))
            resources.callback(source.wipe)
            if is_in_profile and not force:
                existing = session.run(operations.require(new.ref))
                resources.callback(existing.wipe)
                if existing != source.value:
                    raise ConflictError(
                        f"the profile {service.rpartition('/')[2]} has another value for {name}; nothing was changed",
                        hint="overwrite it (force=True); `fw secret restore` can bring it back afterwards",
                    )
            transfers.append((name, old, new, source))
        if session.dry_run:
            return

        for _, old, new, source in transfers:
            kept, _lost = session.run(fit_to_store(source, operations))
            session.run(write_entry_copy(kept, new))
            session.run(copy_leak_records(old, new))
        for name, old, new, source in transfers:
            if name in misfiled.exclusive:
                session.run(remove_source(old, source, new))


def _draft_comments(misfiled: MisfiledFile, service: str) -> dict[str, str]:
    """Return the new addresses for the file's comments. A reference has none."""
    comments = {}
    for name in misfiled.names:
        line = misfiled.file.lines[name]
        if line.form == "comment":
            with suppress(CorruptError):  # `run` does not depend on the address
                reference = parse(line.text)
                comments[name] = format_reference(Ref(service, reference.ref.name), reference.provider)
    return comments


def _describe_move(
    session: Session, target: ImportTarget, misfiled: MisfiledFile, profile: str, shared: Sequence[str]
) -> Iterator[str]:
    format_command = get_hint_builder(session).format_store_command
    store = format_command("set", "NAME", "--profile", profile)
    path = format_path(misfiled.file.path)
    yield f"Moved {join_names(misfiled.names)} of {path} to the profile {profile}. Commit factorywager.toml."
    if common := [name for name in misfiled.names if name not in misfiled.exclusive]:
        yield f"Development has the same value for {join_names(common)}."
    if not shared:
        yield f"If you have shared or synced a value, replace it, and store the new one: {store}"
        return

    folder = format_path(target.folder)
    directory = "" if folder == "." else quote_argument(folder)
    steps = [("Replace each value at its provider, then store it", store)]
    if withdrawn := [name for name in shared if name in misfiled.exclusive]:
        steps.append(
            ("Remove the old one from the team file", format_command("team push", *withdrawn, "--prune", "--force"))
        )
    steps.append(("Share the new one with the profile", format_command("team push", *shared, "--profile", profile)))
    yield f"Every team member could read {join_names(shared)}, and git's history keeps that value."
    for label, command in steps:
        yield f"  {label}: {chain_commands(command, directory=directory)}"
