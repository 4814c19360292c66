"""What the tests of migrations share: a file of many values, the verbs on any store, and how a process dies."""

from __future__ import annotations

import os
import signal
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from dotenv import dotenv_values

from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.flow.progress import OnProgress, Progress, ignore_progress
from factorywager.migration.migrations import MigrationJob, Migrator
from factorywager.migration.selection import MigrationSelection, select_values
from factorywager.migration.transaction import MigrationProgress
from factorywager.operations import Operations
from factorywager.project import value_files as source
from factorywager.project.migrated.file_records import FileTreatment
from factorywager.stores.store import Store

NOW = 1_800_000_000


def text(entries: int, salt: str) -> str:
    """A .env file of so many values, written in every way, with comments that must stay."""
    ways = ("K{0}={1}\n", "export K{0}='{1} q'  # kept\n", '\nK{0}="{1}\\nsecond line"\n', "# K{0}\nK{0} = {1}\n")
    return "".join(ways[n % 4].format(n, f"made-up-{salt}-{n}-" + "x" * (n % 7)) for n in range(entries))


class Workshop(NamedTuple):
    """Migrations of one file into one store.

    Attributes:
        make: opens the store, anew each time.
        kills: how many the long selection makes: what fits into its time.
        alive, revive: whether the store's daemon runs, and how it is started again.
    """

    make: Callable[[], Store]
    file: Path
    service: str = "com.example.migrated"
    kills: int = 300
    alive: Callable[[], bool] = lambda: True
    revive: Callable[[], object] = lambda: None

    # --- the verbs ----------------------------------------------------------------------------

    def migrate(
        self,
        treatment: FileTreatment = FileTreatment.BLANK,
        progress: OnProgress = ignore_progress,
        *,
        force: bool = False,
    ) -> MigrationProgress:
        completed = MigrationProgress()
        with self.migrations() as migrations:
            read = run(source.read_value_file(str(self.file), None, Deadline(60)))
            job = MigrationJob(
                self.service,
                select_values([read], MigrationSelection(include_all=True), self.service),
                treatment,
                force,
            )
            run(migrations.migrate(job, completed, progress=progress))
        return completed

    def resume(self, progress: OnProgress = ignore_progress) -> bool:
        """Whether there was anything to resume."""
        with self.migrations() as migrations:
            if not any(journal.is_unfinished for journal in run(migrations.list_journals())):
                return False
            run(migrations.resume(progress=progress))
            return True

    def undo(self, progress: OnProgress = ignore_progress, *, force: bool = False) -> bool:
        """Whether there was anything to take back."""
        with self.migrations() as migrations:
            if not run(migrations.list_journals()):
                return False
            run(migrations.undo(force=force, progress=progress))
            return True

    def forget(self) -> int:
        with self.migrations() as migrations:
            return len(run(migrations.forget()))

    @contextmanager
    def migrations(self, now: int = NOW) -> Iterator[Migrator]:
        with self.operations() as operations:
            migrations = Migrator(operations, lambda _: Operations(self.make(), timeout=60), now)
            try:
                yield migrations
            finally:
                migrations.close()

    @contextmanager
    def operations(self) -> Iterator[Operations]:
        operations = Operations(self.make(), timeout=60)
        try:
            yield operations
        finally:
            operations.close()

    # --- what there is ------------------------------------------------------------------------

    def held(self) -> dict[str, str]:
        """The store's entries, by variable."""
        with self.operations() as operations:
            found = run(operations.get_many(self.service))
            return {name.upper(): secret.reveal() for name, secret in found.items()}

    def in_file(self) -> dict[str, str]:
        return {name: value or "" for name, value in dotenv_values(self.file).items()}

    def lost(self, values: dict[str, str]) -> list[str]:
        """Names of the values that are neither in the file nor in the store."""
        file, held = self.in_file(), self.held()
        return [name for name, value in values.items() if value not in (file.get(name), held.get(name))]

    def left_over(self) -> list[str]:
        return [name for name in os.listdir(self.file.parent) if name != self.file.name]


# --- dying ---------------------------------------------------------------------------------------


def die_at(number: int) -> OnProgress:
    """Kills this process at the ``number``-th report of progress."""
    left = number

    def report(progress: Progress) -> None:
        nonlocal left
        left -= 1
        if left == 0:
            os.kill(os.getpid(), signal.SIGKILL)

    return report
