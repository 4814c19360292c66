"""Migrations of version 1.3.8 can be listed, undone, resumed and forgotten, whenever they were killed."""

import random
import signal
from itertools import count

import pytest

from factorywager.errors import ConflictError
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.project.migrated import legacy_records
from factorywager.project.migrated.file_records import MIGRATION_JOURNALS, FileTreatment
from factorywager.records.journal import JOURNAL_SERVICE
from factorywager.records.reader import JournalReader
from factorywager.stores import vault
from harness.forks import die_at_line, fork, status_of
from harness.plugin.repeats import stride
from migration.version_1_3_8 import MOMENTS, Moment, leave, left_in_records, vault_of
from migration.workshop import Workshop

VALUES = {"ONE": "made-up-1", "TWO": "made up 2"}
FORMER = {"TWO": "what was there"}


def listed(workshop: Workshop) -> list[str]:
    with workshop.migrations() as migrations:
        return [journal.identity for journal in run(migrations.list_journals())]


@pytest.mark.external
@pytest.mark.parametrize("moment", MOMENTS)
def test_a_legacy_migration_is_undone_byte_for_byte(workshop: Workshop, moment: Moment) -> None:
    before, _ = leave(workshop, moment, values=VALUES, former=FORMER)
    assert workshop.undo()
    assert workshop.file.read_bytes() == before
    assert workshop.file.stat().st_mode & 0o777 == 0o640
    assert workshop.held() == FORMER
    assert workshop.left_over() == []
    assert listed(workshop) == []


@pytest.mark.parametrize("moment", MOMENTS[:-1])
def test_an_interrupted_legacy_migration_can_be_resumed_and_then_undone(on_vault: Workshop, moment: Moment) -> None:
    before, _ = leave(on_vault, moment, values=VALUES, former=FORMER)
    assert on_vault.resume()
    assert on_vault.in_file() == dict.fromkeys(VALUES, "")
    assert on_vault.held() == VALUES
    assert on_vault.left_over() == []
    assert not on_vault.resume()
    assert on_vault.undo()
    assert (on_vault.file.read_bytes(), on_vault.held()) == (before, FORMER)


def test_list_and_dry_run_do_not_modify_legacy_records(on_vault: Workshop) -> None:
    leave(on_vault, "done", values=VALUES, former=FORMER)
    before = vault_of(on_vault)
    with on_vault.migrations() as migrations:
        (journal,) = run(migrations.list_journals())
        _, undone = run(migrations.dry_run_undo())
    assert [one.outcome for one in undone] == ["restored", "removed", "restored"]
    assert journal.items[0].entries[1].name == "two"
    assert vault_of(on_vault) == before


def test_resume_and_undo_reject_a_file_edited_after_the_kill(on_vault: Workshop) -> None:
    """That version did not write down whether it had begun to change the file."""
    leave(on_vault, "recorded", values=VALUES)
    on_vault.file.write_text("ONE=mine\n")
    with pytest.raises(ConflictError, match="was modified after the migration started"):
        on_vault.resume()
    with pytest.raises(ConflictError, match="was modified after the migration; nothing was undone"):
        on_vault.undo()
    assert on_vault.file.read_text() == "ONE=mine\n"
    assert on_vault.undo(force=True)
    assert on_vault.in_file() == VALUES


def test_forget_removes_a_legacy_migration_s_records(on_vault: Workshop) -> None:
    leave(on_vault, "done", values=VALUES)
    assert on_vault.forget() == 1
    assert listed(on_vault) == []
    assert left_in_records(on_vault) == ["fingerprint-key"]


@pytest.mark.parametrize("own_first", [False, True])
def test_undoing_a_legacy_migration_keeps_a_value_that_a_new_one_needs(on_vault: Workshop, own_first: bool) -> None:
    """A file of this version relies on an entry that the earlier one overwrote, so undoing that one keeps the value.

    The two have fingerprints under different keys if this version came first, and the earlier one was used again.
    """
    other = on_vault._replace(file=on_vault.file.with_name("other.env"))
    if own_first:
        other.file.write_text("OTHER=made-up\n")
        other.migrate(FileTreatment.KEEP)
    before, _ = leave(on_vault, "done", values=VALUES, former=FORMER)
    other.file.write_text("TWO='made up 2'\n")
    other.migrate(FileTreatment.REPLACE)
    with on_vault.migrations() as migrations:
        (journal,) = [one for one in run(migrations.list_journals()) if one.items[0].path == str(on_vault.file)]
    undo(on_vault, journal.identity)
    assert on_vault.file.read_bytes() == before
    assert on_vault.held()["TWO"] == "made up 2"
    other.undo()
    assert on_vault.held()["TWO"] == "what was there"


def undo(workshop: Workshop, identity: str) -> None:
    from factorywager.migration.runs import MigrationSelector

    with workshop.migrations() as migrations:
        run(migrations.undo(MigrationSelector(run=identity)))


@pytest.mark.long
def test_a_killed_record_conversion_leaves_exactly_one_usable_record(on_vault: Workshop) -> None:
    _, after = leave(on_vault, "done", values=VALUES, former=FORMER)

    def hold() -> None:
        with on_vault.migrations() as migrations:
            run(migrations.acquire_lock())

    step = stride(10)
    for number in count(random.randint(1, step), step):

        def killed() -> None:
            die_at_line(number, legacy_records, vault)  # noqa: B023
            hold()

        status = status_of(fork(killed))
        assert len(listed(on_vault)) == 1
        if status != -signal.SIGKILL:
            assert status == 0
            break
        assert len(left_in_records(on_vault)) in (1, 4)
    assert number > 1000
    assert left_in_records(on_vault) == ["fingerprint-key"]
    assert on_vault.file.read_bytes() == after
    assert on_vault.undo()
    assert (on_vault.in_file(), on_vault.held()) == (VALUES, FORMER)


def test_a_reader_sees_the_migration_while_another_process_converts_it(on_vault: Workshop) -> None:
    leave(on_vault, "done", values=VALUES, former=FORMER)
    with on_vault.operations() as operations:
        records = JournalReader.from_operations(operations, MIGRATION_JOURNALS)
        run(records.locate())
        ledger = run(JournalReader.from_operations(operations, MIGRATION_JOURNALS).open_writer())
        ledger.close()
        (journal,) = run(records.journals())
        assert run(records.read_saved(journal, "former/two")) == Secret("what was there")
        assert (
            run(records.vault.get(Ref(JOURNAL_SERVICE, f"{journal.identity}/kept/file/0"), records.terms())) is not None
        )
