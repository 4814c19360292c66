"""Select earlier migrations: by default those of this folder's files, never another project's."""

import os
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from factorywager.errors import ArgumentValueError, NotFoundError
from factorywager.model.paths import identify_path
from factorywager.project.migrated import file_records
from factorywager.project.migrated.file_records import FileRecord
from factorywager.project.migrated.journals import apply_move
from factorywager.records.journal import Journal

NOTHING_TO_UNDO = "no migration to undo"

_MIN_ID_LENGTH = 4  # characters that may abbreviate an id


class MigrationSelector(NamedTuple):
    """A selection of migrations.

    Attributes:
        run: an id, or the end or the beginning of one; decides instead of files and folder.
        files: as the user names them: the migrations that one of them took part in.
        folder: if no file is given: the migrations of files in this folder, or named from it; if there are none,
            those that were begun in it.  ``None`` for every folder.
        service: only those into this service; ``None`` for any.
        moves: by identity, the new paths of migrations whose folder has moved; see `moves.find_relocated_migrations`.
        project_runs: the identities of the project's migrations, for a folder that has none itself.
    """

    run: str | None = None
    files: Sequence[str] = ()
    folder: str | None = None
    service: str | None = None
    moves: Mapping[str, Mapping[str, str]] | None = None
    project_runs: frozenset[str] = frozenset()

    def update_moved_paths(self, journals: Sequence[Journal[FileRecord]]) -> list[Journal[FileRecord]]:
        """Return these journals with their files' current paths."""
        return [apply_move(journal, (self.moves or {}).get(journal.identity, {})) for journal in journals]

    def select(self, journals: Sequence[Journal[FileRecord]]) -> list[Journal[FileRecord]]:
        """Return the journals that match, in the same order.

        Raises:
            NotFoundError: there is no migration with this id, or of a file that was named.
            ArgumentValueError: the id fits several.
        """
        candidates = [
            journal for journal in self.update_moved_paths(journals) if self.service in (None, journal.items[0].service)
        ]
        if self.run is not None:
            return [self._by_id(self.run, candidates)]
        if self.files:
            return self._select_by_files(candidates)
        if self.folder is not None:
            return self._select_by_folder(self.folder, candidates)
        return candidates

    def require(self, journals: Sequence[Journal[FileRecord]], message: str) -> list[Journal[FileRecord]]:
        """Like `select`, but raise `NotFoundError` if none matches.

        Args:
            message: the error's message.
        """
        selected = self.select(journals)
        if selected:
            return selected

        if not journals:
            raise NotFoundError(
                message,
                hint="migrations are kept for at least 30 days; "
                "if you migrated to another store, select it (FACTORYWAGER_STORE)",
            )
        in_folder = "" if self.folder is None else " in this folder"
        for_service = "" if self.service is None else f" for the service {self.service}"
        raise NotFoundError(
            f"{message}{in_folder}{for_service}",
            hint="run `fw secret migrate --list` to see migrations in other folders, then select one (run=ID)",
        )

    def _select_by_files(self, journals: Sequence[Journal[FileRecord]]) -> list[Journal[FileRecord]]:
        """Return the migrations that one of the named files took part in. Each file must have one."""
        files_by_path = {identify_path(file): file for file in self.files}
        absent = []
        for path, file in files_by_path.items():
            if not any(path in list_known_paths(journal) for journal in journals):
                absent.append(file)
        if absent:
            raise NotFoundError(
                f"no migration found for {', '.join(absent)}",
                hint="run `fw secret migrate --list` to see all migrations",
            )
        return [journal for journal in journals if not list_known_paths(journal).isdisjoint(files_by_path)]

    def _select_by_folder(self, folder: str, journals: Sequence[Journal[FileRecord]]) -> list[Journal[FileRecord]]:
        """Return the migrations of a folder's files, or else those begun in it, or else those of its project."""
        of_own_files = [journal for journal in journals if belongs_to_folder(journal, folder)]
        if of_own_files:
            return of_own_files

        begun_here = [journal for journal in journals if journal.items[0].folder == folder]
        if begun_here:
            return begun_here

        return [journal for journal in journals if journal.identity in self.project_runs]

    def _by_id(self, run: str, journals: Sequence[Journal[FileRecord]]) -> Journal[FileRecord]:
        matching = [journal for journal in journals if run == journal.identity]
        if not matching and len(run) >= _MIN_ID_LENGTH:
            matching = [
                journal for journal in journals if journal.identity.endswith(run) or journal.identity.startswith(run)
            ]
        if not matching:
            raise NotFoundError(f"migration not found: {run}", hint="run `fw secret migrate --list` to see the IDs")
        if len(matching) > 1:
            raise ArgumentValueError(
                f"ambiguous ID: {run} matches {len(matching)} migrations", hint="use more characters of the ID"
            )
        return matching[0]


def select_latest_batch(journals: Sequence[Journal[FileRecord]]) -> list[Journal[FileRecord]]:
    """The migrations of the last command, the latest first. An import makes one for each app and profile."""
    latest = journals[-1]
    batch = latest.items[0].batch
    if not batch:
        return [latest]
    return [journal for journal in reversed(journals) if journal.items[0].batch == batch]


def list_known_paths(journal: Journal[FileRecord]) -> set[str]:
    """The files of a migration, by the paths that it used, and by those to which links lead now."""
    paths = file_records.list_paths(journal)
    return paths | {identify_path(path) for path in paths}


def belongs_to_folder(journal: Journal[FileRecord], folder: str) -> bool:
    """Whether a migration is of files in this folder, or of files that a name from this folder leads to.

    Args:
        folder: absolute, free of symbolic links.
    """
    return any(
        os.path.dirname(file.path) == folder
        or (
            file.given is not None
            and not os.path.isabs(file.given)
            and identify_path(os.path.join(folder, file.given)) == identify_path(file.path)
        )
        for file in journal.items
        if file.path is not None
    )


ANY_MIGRATION = MigrationSelector()
