"""Add the entries to turbo.json with which Turborepo passes the secrets on, and notices when one changes."""

import os
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Final

from factorywager.errors import ConflictError, FactoryWagerError
from factorywager.formats.structured.json_editing import append_value
from factorywager.model.paths import format_path, identify_path
from factorywager.model.plurals import join_with_and
from factorywager.project.dotenv.syntax.loaders import TURBO
from factorywager.project.location import is_within
from factorywager.project.manifest.compiled import DotenvTable
from factorywager.project.manifest_file import ManifestChange
from factorywager.project.survey.files import read_text
from factorywager.project.survey.scripts.workspaces import list_packages
from factorywager.project.survey.turbo_config import (
    CONFIG_NAMES,
    TurboConfig,
    TurboEntry,
    drops_references,
    find_root_config,
    has_global_digest,
    list_missing_digest,
    list_missing_passes,
    locate_digest,
)
from factorywager.system.files.reading import read_regular_file
from factorywager.system.git import is_ignored
from factorywager.system.repositories import find_worktree_root

if TYPE_CHECKING:
    from factorywager.flow import Deadline, Flow
    from factorywager.migration.migrations import MigrationJob

    from .reading import ImportFile

_MAX_BYTES: Final = 1 << 20  # bytes of a configuration


def plan_turbo_changes(tables: Sequence[DotenvTable], top: str, deadline: Deadline) -> Flow[list[ManifestChange]]:
    """Return the edits that the files of these tables need, as far as they can be made."""
    missing = [*_list_missing_entries(tables, top, if_unsure=True)]
    for table in tables:
        missing += yield from _list_default_entries(table, top, deadline)

    changes = []
    for path, entries in _group_by_file(dict.fromkeys(missing)).items():
        try:
            changes.append(_plan_change(path, entries, top))
        except ConflictError:  # `exclude_unserved` has kept the new secrets, and `check` reports the earlier ones
            continue
    return changes


def exclude_unserved(files: Sequence[ImportFile], top: str) -> list[ImportFile]:
    """Return one folder's files, each with an ``exclusion`` if it needs an edit that cannot be made."""
    return [file._replace(exclusion=file.exclusion or _find_obstacle(file, top)) for file in files]


def find_turbo_problem(tables: Iterable[DotenvTable], top: str) -> ConflictError | None:
    """Return the error of `check` if an entry is missing."""
    entries_by_path = _group_by_file(_list_missing_entries(tables, top, if_unsure=False))
    if not entries_by_path:
        return None
    lacks = [f"{format_path(path)} lacks {_describe_entries(entries)}" for path, entries in entries_by_path.items()]
    return ConflictError(
        f"Turborepo may drop a secret, or replay a task that ran with another value: {'; '.join(lacks)}",
        hint="run `fw import` to add that, or add it by hand",
    )


def describe_turbo_changes(jobs: Iterable[MigrationJob]) -> Iterator[str]:
    """Yield the sentence about the configurations that an import edits."""
    paths = [change.path for job in jobs for change in job.manifest_changes]
    if edited := [format_path(path) for path in paths if os.path.basename(path) in CONFIG_NAMES]:
        files = join_with_and(edited)
        yield f"Added TURBO_FW_ variables to {files}, so that Turborepo follows your secrets. Commit that edit."


def _find_obstacle(file: ImportFile, top: str) -> str:
    """Return why Turborepo would drop or ignore a file's secrets, as a clause; nothing if it would not."""
    folder, name = os.path.split(file.path)
    root = find_root_config(folder, top)
    if root is None:
        return ""
    table = DotenvTable(folder, [name], [reader.loader for reader in file.readers])
    if not root.document:
        text = read_text(identify_path(root.path))
        may_drop = TURBO in table.loaders and "tasks" in text and drops_references(root.folder) is not False
        is_at_stake = may_drop or ".env" in text
        return f"{format_path(root.path)} needs an edit, but is not valid JSON; fix it first" if is_at_stake else ""

    try:
        for path, entries in _group_by_file(_list_missing_entries([table], top, if_unsure=True)).items():
            _plan_change(path, entries, top)
    except ConflictError as error:
        return error.message
    return ""


def _list_missing_entries(tables: Iterable[DotenvTable], top: str, *, if_unsure: bool) -> Iterator[TurboEntry]:
    """Yield what the workspaces of these tables lack.

    Args:
        if_unsure: whether to assume an old Turborepo, if nothing shows its version.
    """
    roots: dict[str, TurboConfig] = {}
    tables_by_root: dict[str, list[DotenvTable]] = {}
    for table in tables:
        if root := find_root_config(table.directory, top):
            roots[root.path] = root
            tables_by_root.setdefault(root.path, []).append(table)

    for path, own_tables in tables_by_root.items():
        root = roots[path]
        files = [os.path.normpath(os.path.join(table.directory, name)) for table in own_tables for name in table.files]
        yield from list_missing_digest(root, files)

        is_old = drops_references(root.folder)
        is_strict = any(TURBO in table.loaders for table in own_tables)
        if is_strict and (if_unsure if is_old is None else is_old):
            yield from list_missing_passes(root)


def _list_default_entries(table: DotenvTable, top: str, deadline: Deadline) -> Flow[list[TurboEntry]]:
    """Return the digest's entry if git does not ignore one of a package's files, which every task then hashes."""
    root = find_root_config(table.directory, top)
    if root is None or not root.document or has_global_digest(root) or find_worktree_root(table.directory) is None:
        return []
    if table.directory == root.folder and list_packages(root.folder):
        return []
    for name in table.files:
        if not (yield from is_ignored(os.path.join(table.directory, name), deadline)):
            return [locate_digest(root)]
    return []


def _group_by_file(entries: Iterable[TurboEntry]) -> dict[str, list[TurboEntry]]:
    entries_by_path: dict[str, list[TurboEntry]] = {}
    for entry in entries:
        entries_by_path.setdefault(entry.path, []).append(entry)
    return entries_by_path


def _plan_change(path: str, entries: Sequence[TurboEntry], top: str) -> ManifestChange:
    """Return the edit of one file.

    Raises:
        ConflictError: it cannot be made.
    """
    refusal = ConflictError(f"{format_path(path)} cannot be edited; add {_describe_entries(entries)}, and import again")
    real_path = identify_path(path)
    if not is_within(real_path, top):  # a link in a clone may lead to any of the user's files
        raise refusal
    try:
        before = read_regular_file(real_path, _MAX_BYTES)
        text = before.decode()
        for entry in entries:
            text = append_value(text, entry.keys, entry.text)
        change = ManifestChange(real_path, before, text.encode())
        change.write(dry_run=True)
    except OSError, ValueError, LookupError, FactoryWagerError:
        raise refusal from None
    return change


def _describe_entries(entries: Iterable[TurboEntry]) -> str:
    return join_with_and([f'"{entry.text}" in {".".join(entry.keys)}' for entry in entries])
