"""`import --undo --only`: move variables back into their dotenv files, and mark them as not secret.

It writes the files, then the manifest, and deletes the stored values last. So an interruption loses nothing, and the
same command finishes the job.
"""

import os
import time
from collections.abc import Sequence
from contextlib import closing
from typing import TYPE_CHECKING, Any, Final

from factorywager.cli.entries.labels import label_service
from factorywager.cli.results import Result
from factorywager.errors import ArgumentValueError, ConflictError, NotFoundError
from factorywager.migration.checkout import find_checkout, list_worktrees, open_resolver
from factorywager.migration.commands.import_steps.import_report import format_summary
from factorywager.migration.commands.migrate import check_interrupted
from factorywager.migration.importing.cautions import join_names
from factorywager.migration.importing.kept import can_keep
from factorywager.migration.importing.manifests import declare_settings
from factorywager.migration.importing.targets import find_existing_target
from factorywager.migration.merging_edits import split_statements
from factorywager.migration.migrations import Migrator
from factorywager.migration.moves import select_project_journals
from factorywager.migration.placeholder_values import PlaceholderValues
from factorywager.migration.undo_files import LoaderFinder
from factorywager.migration.write_back import find_line_entry, has_value, plan_write_back, read_dotenvs
from factorywager.model.paths import format_path, get_current_directory
from factorywager.model.suggestions import suggest_name
from factorywager.project.deployment.pushed_copies import locate_records
from factorywager.project.inventory import take_inventory
from factorywager.project.team.file import list_team_entries
from factorywager.system.repositories import find_worktree_root

from .undo_exposure import warn_of_committable

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.migration.checkout import Checkout
    from factorywager.migration.commands.documents import RevertedPart, UndoneImport
    from factorywager.migration.commands.import_steps.import_report import ImportOptions
    from factorywager.migration.importing.targets import ImportTarget
    from factorywager.migration.write_back import FileWithPlaceholders, WriteBack
    from factorywager.model import Ref, Secret
    from factorywager.project.resolver import Resolver

_PLAIN_KEYS: Final = frozenset({"about", "docs", "type", "name", "required", "secret"})  # those that suit a setting


def keep_in_files(session: Session, options: ImportOptions) -> Result[Any]:
    """Run the command.

    Raises:
        NotFoundError: no dotenv file of the project has one of the variables.
        ConflictError: one cannot be moved back safely; nothing was changed.
    """
    if options.files:
        raise ArgumentValueError("FILES cannot be used with --undo --only", hint="omit them; it changes every file")
    names = list(dict.fromkeys(options.only))
    checkout = find_checkout(get_current_directory())
    target = find_existing_target(checkout.folder)
    if target.project is None or not target.dotenv_table.files:
        raise NotFoundError(
            "no import to undo in this project", hint="run `fw import --except NAME` to keep a variable"
        )

    with closing(Migrator(session.operations, session.open_store, int(time.time()))) as migrations:
        journals = session.run(migrations.list_journals() if session.dry_run else migrations.acquire_lock())
        files = _find_files(checkout, names)
        check_interrupted(session, {file.path for file in files}, journals)
        _check_declarations(checkout, target, names)
        with closing(open_resolver(session.operations, target.project)) as resolver:
            _check_not_shared(session, resolver, names)
            entries = _find_entries(session, resolver, names)

        # Check that every file can be written before changing any.
        writes = [write for write in _plan_writes(session, files, entries) if write.written]
        manifest_change = declare_settings(target, names)
        for write in writes:
            write.check_writable()
        if manifest_change:
            manifest_change.write(dry_run=True)
        warn_of_committable(session, {write.file.path: write.after for write in writes})

        # The files of other git worktrees may still refer to the stored values.
        has_worktrees = any(list_worktrees(find_worktree_root(target.folder) or target.folder))
        removed = [] if has_worktrees else list(entries)

        # The entries are deleted last, so that an interruption loses no value.
        if not session.dry_run:
            for write in writes:
                write.remove_draft()
                write.write()
            if manifest_change:
                manifest_change.write()
            for ref in removed:
                session.run(session.operations.delete(ref))

    lines = [_describe_outcome(names, sorted(_format_paths(writes)))]
    if len(removed) < len(entries):
        lines.append("The stored values stay, because other git worktrees may use them.")
    earlier = len(select_project_journals(journals, checkout, checkout.folder))
    document = _build_document(session, target, writes, removed, earlier=earlier)
    return Result(lambda: document, text=format_summary(session, lines))


def _format_paths(writes: Sequence[WriteBack]) -> list[str]:
    return [format_path(write.file.path) for write in writes]


def _build_document(
    session: Session, target: ImportTarget, writes: Sequence[WriteBack], removed: Sequence[Ref], *, earlier: int
) -> UndoneImport:
    paths = _format_paths(writes)
    undone: list[RevertedPart] = [
        {"what": "file", "name": path, "outcome": "restored", "reason": None, "needed_by": None} for path in paths
    ]
    undone += [
        {"what": "entry", "name": ref.name, "outcome": "removed", "reason": None, "needed_by": None} for ref in removed
    ]

    return {
        "service": target.service,
        "store": session.store,
        "run": "",
        "runs": [],
        "dry_run": session.dry_run,
        "outcome": "would-be-undone" if session.dry_run else "undone",
        "files": [*paths],
        "undone": undone,
        "written": list(dict.fromkeys(name for write in writes for name in write.written)),
        "earlier": earlier,
        "remaining": [],
    }


def _describe_outcome(names: Sequence[str], paths: Sequence[str]) -> str:
    if not paths:
        return f"Marked {join_names(names)} as not secret."
    pronoun = "it" if len(names) == 1 else "them"
    return f"Moved {join_names(names)} back to {join_names(paths)}, and marked {pronoun} as not secret."


def _make_rejection(name: str, reason: str) -> ConflictError:
    return ConflictError(
        f"cannot move {name} back: {reason}; nothing was changed",
        hint='to do it by hand, see "If it is not a secret" in the import guide',
    )


def _find_files(checkout: Checkout, names: Sequence[str]) -> list[FileWithPlaceholders]:
    """The project's dotenv files with only these variables' placeholders, each before the files that it inherits from.

    A value in ``.env`` would hide the stored one of a profile from a command that is repeated after an interruption.
    """
    files = [file for file in read_dotenvs(checkout, (), {}) if file.project is not None]
    known = {statement.line.name for file in files for statement in file.statements if statement.line}
    for name in names:
        if name not in known:
            suggestion = suggest_name(name, sorted(known))
            raise NotFoundError(
                f"no dotenv file of this project has {name}; nothing was changed",
                hint=f"did you mean {suggestion}?" if suggestion else "run `fw list` to see the secrets",
            )
    files.sort(key=lambda file: len(os.path.basename(file.path)), reverse=True)
    return [
        file._replace(placeholders=[mark for mark in file.placeholders if mark.variable in names]) for file in files
    ]


def _check_declarations(checkout: Checkout, target: ImportTarget, names: Sequence[str]) -> None:
    declared = target.manifest_tables.get("secrets", {})
    for name in names:
        if len(checkout.own_folders) > 1:
            raise _make_rejection(name, "this is the root of a monorepo, whose apps share its secrets")
        is_elsewhere = name in target.declarations and name not in declared
        if is_elsewhere or not can_keep(name) or not _PLAIN_KEYS.issuperset(declared.get(name, ())):
            raise _make_rejection(name, "it has rules of its own, or another manifest declares it")


def _check_not_shared(session: Session, resolver: Resolver, names: Sequence[str]) -> None:
    """Reject a variable that others get from a team file or a host."""
    manifest = resolver.manifest
    pushed = {name for record in session.run(locate_records(resolver)).read() for name in record.secrets}
    shared = {ref.name for ref in list_team_entries() if _is_within_service(ref, manifest.service)}
    for name in names:
        if name in pushed or find_line_entry(manifest, name).name in shared:
            raise _make_rejection(name, "a team file or a host has it")


def _find_entries(session: Session, resolver: Resolver, names: Sequence[str]) -> dict[Ref, str]:
    """The variable of each entry to delete, in all profiles."""
    with closing(session.run(take_inventory(resolver, names, callers_first=False, follows_main="never"))) as inventory:
        places = [place for place in inventory.places if place.kind not in ("dotenv", "env")]
    entries = {}
    for place in places:
        if place.error is not None:
            raise place.error
        if place.is_protected:
            raise _make_rejection(place.variable, "it is protected")
        is_own_store = place.operations is not None and place.operations.store is session.operations.store
        if place.ref is None or not is_own_store or not _is_within_service(place.ref, resolver.manifest.service):
            raise _make_rejection(place.variable, "it has a value outside this project's part of your store")
        entries[place.ref] = place.variable
    return entries


def _is_within_service(ref: Ref, service: str) -> bool:
    return f"{ref.service}/".startswith(f"{service}/")


def _plan_writes(session: Session, files: Sequence[FileWithPlaceholders], entries: dict[Ref, str]) -> list[WriteBack]:
    """Plan the files, and make sure that they will have the value of every entry."""
    finder = LoaderFinder()
    values = PlaceholderValues(session.operations, session.open_store, is_needed=True)
    try:
        session.run(values.resolve(files))
        session.run(values.follow_references(files))
        writes = [
            plan_write_back(file, values.delivered[file.path], values.reference_values, finder.find_loaders(file))
            for file in files
        ]

        for write in writes:
            for name, problem in write.problems.items():
                raise _make_rejection(name, f"{format_path(write.file.path)}: {problem}")

        stored = session.run(values.read_entries(entries))
        for ref, name in entries.items():
            if not any(_has_entry(write, name, ref, stored.get(ref), finder) for write in writes):
                profile = label_service(session, ref.service)
                raise _make_rejection(name, f"no dotenv file would have its stored value for the profile {profile}")
        return writes
    finally:
        values.wipe()


def _has_entry(write: WriteBack, name: str, ref: Ref, value: Secret | None, finder: LoaderFinder) -> bool:
    """Whether a file is one of an entry's profile, and will have its value."""
    assert write.file.project is not None  # see `_find_files`
    if value is None or find_line_entry(write.file.project.manifest, name).service != ref.service:
        return False
    lines = [
        statement
        for statement in split_statements(write.after)
        if statement.line and statement.line.name == name and statement.has_value
    ]
    return any(has_value(statement, value, finder.find_loaders(write.file)) for statement in lines[-1:])
