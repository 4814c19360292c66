"""What the tests of migrations share: a file of many values, the verbs on any store, and how a process dies."""

import os
import signal
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, NamedTuple

from dotenv import dotenv_values

from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.flow.progress import OnProgress, Progress, ignore_progress
from factorywager.middleware.stack import Unlocker
from factorywager.migration.migrations import MigrationJob, Migrator
from factorywager.migration.runs import MigrationSelector
from factorywager.migration.selection import MigrationSelection, select_values
from factorywager.migration.transaction import MigrationProgress
from factorywager.migration.undo_entries import UndoneItem
from factorywager.model import Ref, Secret
from factorywager.model.partial_values import PartialValues
from factorywager.operations import Operations
from factorywager.project import value_files as source
from factorywager.project.migrated.file_records import FileTreatment
from factorywager.stores.memory import MemoryStore
from factorywager.stores.store import Store

NOW = 1_800_000_000


def text(entries: int, salt: str) -> str:
    """A .env file of so many values, written in every way, with comments that must stay."""
    ways = ("K{0}={1}\n", "export K{0}='{1} q'  # kept\n", '\nK{0}="{1}\\nsecond line"\n', "# K{0}\nK{0} = {1}\n")
    return "".join(ways[n % 4].format(n, f"made-up-{salt}-{n}-" + "x" * (n % 7)) for n in range(entries))


class MockKeyring(MemoryStore):
    """A store that outlives its connections and writes one entry at a time, as the system's keyrings do.

    Attributes:
        read_errors, write_errors, delete_errors: what those operations raise, by the entry's name.
    """

    name = "secret-service"
    lasting = True
    set_many = None

    def __init__(self) -> None:
        super().__init__()
        self.read_errors: dict[str, Exception] = {}
        self.write_errors: dict[str, Exception] = {}
        self.delete_errors: dict[str, Exception] = {}

    def get(self, ref, terms):
        if ref.name in self.read_errors:
            raise self.read_errors[ref.name]
        return super().get(ref, terms)

    def get_many(self, service, names, terms):
        values = yield from super().get_many(service, names, terms)
        unreadable = {name: error for name, error in self.read_errors.items() if name in values}
        return PartialValues({name: values[name] for name in values if name not in unreadable}, unreadable)

    def set(self, ref, value, terms, options):
        if ref.name in self.write_errors:
            raise self.write_errors[ref.name]
        return super().set(ref, value, terms, options)

    def delete(self, ref, terms):
        if ref.name in self.delete_errors:
            raise self.delete_errors[ref.name]
        self.read_errors.pop(ref.name, None)
        return super().delete(ref, terms)

    def close(self) -> None:
        pass


class Workshop(NamedTuple):
    """Migrations of one file into one store.

    Attributes:
        make: opens the store, anew each time.
        kills: how many the long selection makes: what fits into its time.
        alive, revive: whether the store's daemon runs, and how it is started again.
        unlocker: unlocks protected entries.
    """

    make: Callable[[], Store]
    file: Path
    service: str = "com.example.migrated"
    kills: int = 300
    alive: Callable[[], bool] = lambda: True
    revive: Callable[[], object] = lambda: None
    unlocker: Unlocker | None = None

    # --- the verbs ----------------------------------------------------------------------------

    def migrate(
        self,
        treatment: FileTreatment = FileTreatment.BLANK,
        progress: OnProgress = ignore_progress,
        *,
        force: bool = False,
    ) -> MigrationProgress:
        return self.run_job(self.make_job(treatment=treatment, force=force), progress)

    def make_job(
        self, *others: Workshop, treatment: FileTreatment = FileTreatment.BLANK, **fields: Any
    ) -> MigrationJob:
        """Return a job for all values of this file, and of those of other workshops."""
        files = [run(source.read_value_file(str(one.file), None, Deadline(60))) for one in (self, *others)]
        chosen = select_values(files, MigrationSelection(include_all=True), self.service)
        return MigrationJob(self.service, chosen, treatment, **fields)

    def run_job(
        self, job: MigrationJob, progress: OnProgress = ignore_progress, completed: MigrationProgress | None = None
    ) -> MigrationProgress:
        completed = completed or MigrationProgress()
        with self.migrations() as migrations:
            run(migrations.migrate(job, completed, progress=progress))
        return completed

    def undo_file(self, *, force: bool = False, **selection: Any) -> list[UndoneItem]:
        """Undo the latest migration of this file, and check that a dry run predicts the outcomes."""
        selector = MigrationSelector(files=(str(self.file),), **selection)
        with self.migrations() as migrations:
            _, predicted = run(migrations.dry_run_undo(selector, force=force))
            _, undone = run(migrations.undo(selector, force=force))
        assert undone == predicted
        return undone

    def put(self, name: str, value: str | None) -> None:
        """Store a value as another program would, or delete the entry for ``None``."""
        ref = Ref(self.service, name)
        with self.operations() as operations:
            run(operations.delete(ref) if value is None else operations.set(ref, Secret(value)))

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
        operations = Operations(self.make(), timeout=60, unlocker=self.unlocker)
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

    def count_journals(self) -> int:
        with self.migrations() as migrations:
            return len(run(migrations.list_journals()))

    def in_file(self) -> dict[str, str]:
        return {name: value or "" for name, value in dotenv_values(self.file).items()}

    def lost(self, values: dict[str, str]) -> list[str]:
        """Names of the values that are neither in the file nor in the store."""
        file, held = self.in_file(), self.held()
        return [name for name, value in values.items() if value not in (file.get(name), held.get(name))]

    def left_over(self) -> list[str]:
        return [name for name in os.listdir(self.file.parent) if name != self.file.name]


def beside(workshop: Workshop, folder: str, text: str) -> Workshop:
    """The same store, and a file in another folder."""
    file = workshop.file.parent / folder / ".env"
    file.parent.mkdir(exist_ok=True)
    file.write_text(text)
    return workshop._replace(file=file)


def interrupt_at(phase: str) -> OnProgress:
    """Return a progress callback that acts like Ctrl-C at the first report of a phase."""

    def report(progress: Progress) -> None:
        if progress.what == phase:
            raise KeyboardInterrupt

    return report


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
