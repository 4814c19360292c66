"""Find a project's migrations from any of its folders, even after the project was moved or renamed.

A journal follows the project only if its files are gone from their old location.  Otherwise this folder is a copy, and
the journal belongs to the original.
"""

import os
from collections.abc import Iterator, Mapping, Sequence
from pathlib import PurePath

from factorywager.errors import FactoryWagerError
from factorywager.model.paths import make_relative_path
from factorywager.project.dotenv.syntax.lines import index_lines
from factorywager.project.location import is_within
from factorywager.project.migrated import file_records
from factorywager.project.migrated.file_records import FileRecord, FileTreatment
from factorywager.records.journal import Journal
from factorywager.system.files.reading import decode_losslessly
from factorywager.system.repositories import list_search_path

from . import drafts
from .checkout import Checkout
from .runs import belongs_to_folder


def find_relocated_migrations(
    journals: Sequence[Journal[FileRecord]], checkout: Checkout
) -> dict[str, Mapping[str, str]]:
    """The migrations whose files have moved into this checkout: by identity, the new path of each old one."""
    moves: dict[str, Mapping[str, str]] = {}
    for journal in journals:
        paths = file_records.list_paths(journal)
        if (
            all(map(os.path.lexists, paths))
            or (project_folder := checkout.find_service_folder(journal.items[0].service)) is None
        ):
            continue

        for old in _list_origins(journal):
            if old == project_folder:
                break
            move = _map_paths([*paths, *journal.items[0].manifests], old, project_folder)
            if _matches_move(journal, move):
                moves[journal.identity] = move
                break
    return moves


def select_project_journals(
    journals: Sequence[Journal[FileRecord]], checkout: Checkout, start: str
) -> list[Journal[FileRecord]]:
    """The migrations of the project around a folder and of its apps, the earliest first."""
    folders = _list_project_folders(journals, checkout, start)
    batch_by_own_identity = {
        journal.identity: journal.items[0].batch for journal in journals if _is_own(journal, checkout, folders)
    }
    own_batches = set(batch_by_own_identity.values()) - {None}

    selected = []
    for journal in journals:
        if journal.identity in batch_by_own_identity:
            selected.append(journal)
        elif journal.items[0].batch in own_batches and _has_file_within(journal, folders[0]):
            # One import makes a batch of several migrations, which are undone together.
            selected.append(journal)
    return selected


def _list_project_folders(journals: Sequence[Journal[FileRecord]], checkout: Checkout, start: str) -> Sequence[str]:
    """Return the project's folder, followed by those of its apps."""
    if checkout.folder in checkout.projects:
        return checkout.own_folders

    # The manifest was deleted, or is not written yet, but the journals tell where it belongs.
    manifest_folders = {os.path.dirname(path) for journal in journals for path in journal.items[0].manifests}
    for folder in list_search_path(start):
        if folder in manifest_folders:
            return [folder]
    return [start]


def _is_own(journal: Journal[FileRecord], checkout: Checkout, folders: Sequence[str]) -> bool:
    """Return whether a migration belongs to the project that has these folders."""
    # Comparing the paths is quicker than `belongs_to_folder`, which follows links.
    if any(os.path.dirname(path) in folders for path in file_records.list_paths(journal)):
        return True
    if any(belongs_to_folder(journal, folder) for folder in folders):
        return True
    if not _has_file_within(journal, folders[0]):
        return False

    # A file further down, such as `config/.env`, counts if its migration used the project's manifest or service.
    first = journal.items[0]
    if any(os.path.dirname(path) in folders for path in first.manifests):
        return True
    return checkout.find_service_folder(first.service) in folders


def _has_file_within(journal: Journal[FileRecord], folder: str) -> bool:
    return any(is_within(path, folder) for path in file_records.list_paths(journal))


def _list_origins(journal: Journal[FileRecord]) -> Iterator[str]:
    """The folders in which the project's manifest may have been, the likeliest first."""
    yield from sorted((os.path.dirname(path) for path in journal.items[0].manifests), key=len, reverse=True)
    for path in sorted(file_records.list_paths(journal)):
        yield from map(str, PurePath(path).parents)


def _map_paths(paths: Sequence[str], old: str, new: str) -> dict[str, str]:
    """The new paths.  A file outside of the folder has moved with it only if it is gone from its old place."""
    move = {}
    for path in paths:
        target = os.path.normpath(os.path.join(new, make_relative_path(path, old)))
        if is_within(path, old) or (os.path.lexists(target) and not os.path.lexists(path)):
            move[path] = target
    return move


def _matches_move(journal: Journal[FileRecord], move: Mapping[str, str]) -> bool:
    """Whether the migration's files have left their old place, and look like its own at the new one."""
    files = [file for file in journal.items if file.path in move]
    if any(os.path.lexists(file.path or "") for file in files):
        return False
    return any(_looks_migrated(journal, file, move[file.path or ""]) for file in files)


def _looks_migrated(journal: Journal[FileRecord], file: FileRecord, path: str) -> bool:
    try:
        raw = drafts.read(path)
    except FactoryWagerError:
        return False
    if raw is None or journal.is_unfinished or file.after is None or file.treatment is not FileTreatment.REPLACE:
        return raw is not None
    lines = index_lines(decode_losslessly(raw))
    return b"fw://" in raw or any(lines[entry.key].form != "value" for entry in file.entries if entry.key in lines)
