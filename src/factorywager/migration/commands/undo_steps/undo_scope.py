"""The options of `import --undo`, and the imports that it is about."""

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple, Protocol

from factorywager.project.migrated import file_records

if TYPE_CHECKING:
    from factorywager.migration.checkout import Checkout
    from factorywager.migration.migrations import Migrator
    from factorywager.migration.runs import MigrationSelector
    from factorywager.project.migrated.file_records import FileRecord
    from factorywager.records.journal import Journal


class UndoOptions(Protocol):
    """The options of `import` that apply to ``--undo``."""

    files: tuple[str, ...]
    all: bool
    force: bool
    yes: bool
    dry_run: bool
    json: bool
    service: str | None


class UndoScope(NamedTuple):
    """A project and its imports.

    Attributes:
        selector: knows the service that the user has named, and the files that have moved.
        own_journals: those of the project, the earliest first.
        chosen: those to undo, the latest first.
    """

    migrations: Migrator
    checkout: Checkout
    selector: MigrationSelector
    own_journals: Sequence[Journal[FileRecord]]
    chosen: Sequence[Journal[FileRecord]]

    def select(self, journal: Journal[FileRecord]) -> MigrationSelector:
        return self.selector._replace(run=journal.identity)

    def list_paths(self) -> list[str]:
        """The files of all these imports."""
        return [path for journal in (*self.own_journals, *self.chosen) for path in file_records.list_paths(journal)]

    def list_others(self) -> list[Journal[FileRecord]]:
        """The project's imports that are not undone."""
        chosen = {journal.identity for journal in self.chosen}
        return [journal for journal in self.own_journals if journal.identity not in chosen]
