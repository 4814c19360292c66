"""Undoing gives back what was there, reaches no other project, and never destroys what is newer."""

import itertools
import os
import signal
from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path

import pytest

from factorywager.errors import AccessDeniedError, ArgumentValueError, ConflictError, NotFoundError
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.flow.progress import OnProgress, Progress
from factorywager.formats.found import FoundValue
from factorywager.migration.leftover_drafts import list_remaining_drafts
from factorywager.migration.migrations import MigrationJob
from factorywager.migration.plan import PrecomputedEdit
from factorywager.migration.runs import MigrationSelector
from factorywager.migration.selection import ChosenValue, MigrationSelection, select_values
from factorywager.migration.transaction import MigrationPhase, MigrationProgress
from factorywager.model import Ref, Secret
from factorywager.project import value_files as source
from factorywager.project.migrated.file_records import FileTreatment
from factorywager.stores.store import Options
from factorywager.system.files import exchange
from harness.forks import fork, status_of
from migration.workshop import Workshop, beside, die_at


def undo(workshop: Workshop, *, force: bool = False) -> list[tuple[str, str]]:
    """Take back the latest migration of the workshop's file; what became of each entry."""
    with workshop.migrations() as migrations:
        _, undone = run(migrations.undo(MigrationSelector(files=(str(workshop.file),)), force=force))
        return [(one.name, one.outcome) for one in undone if one.what == "entry"]


# --- entries ------------------------------------------------------------------------------------


@pytest.mark.external
def test_undo_restores_an_overwritten_entry_for_the_earlier_file_that_refers_to_it(workshop: Workshop) -> None:
    first, second = beside(workshop, "a", "DB_PASSWORD=of-a\n"), beside(workshop, "b", "DB_PASSWORD=of-b\n")
    first.migrate(FileTreatment.REPLACE)
    second.migrate(FileTreatment.REPLACE, force=True)
    assert undo(second) == [("db-password", "restored")]
    assert workshop.held() == {"DB-PASSWORD": "of-a"}
    assert undo(first) == [("db-password", "removed")]
    assert first.file.read_text() == "DB_PASSWORD=of-a\n"
    assert workshop.held() == {}


@pytest.mark.external
def test_an_entry_that_a_third_file_needs_is_restored_by_that_file_s_undo(workshop: Workshop) -> None:
    first, second = beside(workshop, "a", "KEY=of-a\n"), beside(workshop, "b", "KEY=of-b\n")
    third = beside(workshop, "c", "KEY=of-b\n")
    first.migrate(FileTreatment.REPLACE)
    second.migrate(FileTreatment.REPLACE, force=True)
    third.migrate(FileTreatment.REPLACE)
    assert undo(second) == [("key", "kept")]
    assert workshop.held() == {"KEY": "of-b"}
    assert undo(third) == [("key", "restored")]
    assert workshop.held() == {"KEY": "of-a"}
    assert [one.file.read_text() for one in (second, third)] == ["KEY=of-b\n"] * 2


@pytest.mark.external
def test_undo_removes_a_shared_entry_only_with_the_last_file_that_refers_to_it(workshop: Workshop) -> None:
    first, second = beside(workshop, "a", "KEY=same\n"), beside(workshop, "b", "KEY=same\n")
    first.migrate(FileTreatment.REPLACE)
    second.migrate(FileTreatment.REPLACE)
    assert undo(first) == [("key", "kept")]
    assert undo(second) == [("key", "removed")]
    assert workshop.held() == {}


@pytest.mark.external
def test_entries_that_two_files_share_are_removed_by_the_last_undo(workshop: Workshop) -> None:
    first, second = beside(workshop, "a", "KEY=same\nTWO=too\n"), beside(workshop, "b", "KEY=same\nTWO=too\n")
    first.migrate(FileTreatment.REPLACE)
    second.migrate(FileTreatment.REPLACE)
    assert undo(first) == [("key", "kept"), ("two", "kept")]
    assert undo(second) == [("key", "removed"), ("two", "removed")]
    assert workshop.held() == {}


def test_an_entry_stays_while_another_file_refers_to_it(on_vault: Workshop) -> None:
    """The second file had another value, so it does not rely on the first one's. It still needs the entry."""
    first = beside(on_vault, "a", "KEY=of-a\n")
    second = beside(on_vault, "b", "KEY=of-b\n")
    first.migrate(FileTreatment.REPLACE)
    second.migrate(FileTreatment.REPLACE, force=True)
    with on_vault.operations() as operations:
        run(operations.set(Ref(on_vault.service, "key"), Secret("of-a")))
    assert undo(first) == [("key", "kept")]
    assert on_vault.held() == {"KEY": "of-a"}


def test_an_entry_stays_while_another_worktree_uses_it(on_vault: Workshop) -> None:
    main = beside(on_vault, "main", "KEY=made-up\n")
    main.migrate(FileTreatment.REPLACE)
    linked = beside(on_vault, "linked", main.file.read_text())
    # What `git worktree add` writes; see gitrepository-layout(5).
    git_directory = main.file.parent / ".git/worktrees/linked"
    git_directory.mkdir(parents=True)
    (git_directory / "gitdir").write_text(f"{linked.file.parent}/.git\n")
    (linked.file.parent / ".git").write_text(f"gitdir: {git_directory}\n")
    assert undo(main) == [("key", "kept")]
    assert on_vault.held() == {"KEY": "made-up"}


@pytest.mark.parametrize("order", list(itertools.permutations("abc")), ids="".join)
@pytest.mark.parametrize("original", [{}, {"KEY": "original"}], ids=["new", "there before"])
@pytest.mark.parametrize("treatment", [FileTreatment.KEEP, FileTreatment.REPLACE])
def test_overwriting_migrations_are_undone_in_any_order(
    on_vault: Workshop, order: tuple[str, ...], original: dict[str, str], treatment: FileTreatment
) -> None:
    made = {folder: beside(on_vault, folder, f"KEY=of-{folder}\n") for folder in "abc"}
    with on_vault.operations() as operations:
        for value in original.values():
            run(operations.set(Ref(on_vault.service, "key"), Secret(value.encode())))
    for one in made.values():
        one.migrate(treatment, force=True)
    left = list(made)
    for folder in order:
        undo(made[folder])
        left.remove(folder)
        # the latest of those that are left has written the value
        assert on_vault.held() == ({"KEY": f"of-{left[-1]}"} if left else original)
        assert made[folder].file.read_text() == f"KEY=of-{folder}\n"


def test_undo_restores_an_overwritten_value_even_if_the_entry_was_deleted_since(on_vault: Workshop) -> None:
    on_vault.file.write_text("KEY=new\n")
    with on_vault.operations() as operations:
        run(operations.set(Ref(on_vault.service, "key"), Secret(b"original")))
        on_vault.migrate(force=True)
        run(operations.delete(Ref(on_vault.service, "key")))
    assert undo(on_vault) == [("key", "restored")]
    assert on_vault.held() == {"KEY": "original"}


def test_undo_restores_an_overwritten_value_with_its_original_expiry_date(on_vault: Workshop) -> None:
    expires = datetime(2100, 1, 2, 3, 4, 5, tzinfo=UTC)
    first, second = beside(on_vault, "a", "KEY=of-a\n"), beside(on_vault, "b", "KEY=of-b\n")
    with on_vault.operations() as operations:
        run(operations.set(Ref(on_vault.service, "key"), Secret(b"original"), Options(expires)))
    first.migrate(force=True)
    second.migrate(force=True)
    undo(first)
    undo(second)  # which has inherited it
    with on_vault.operations() as operations:
        (info,) = run(operations.list(on_vault.service))
    assert (on_vault.held(), info.expires) == ({"KEY": "original"}, expires)


@pytest.mark.long
def test_undo_removes_a_thousand_entries_in_few_writes(on_vault: Workshop, monkeypatch: pytest.MonkeyPatch) -> None:
    on_vault.file.write_text("".join(f"K{number}=made-up-{number}\n" for number in range(1000)))
    on_vault.migrate()
    writes = _count_writes(monkeypatch)
    on_vault.undo()
    assert on_vault.held() == {}
    assert len(writes) < 15, "each entry was a change of its own"


def _count_writes(monkeypatch: pytest.MonkeyPatch) -> list[object]:
    from factorywager.stores.vault.access import VaultAccess

    writes: list[object] = []
    write = VaultAccess.write

    def counted(self: VaultAccess, *args: object) -> object:
        writes.append(args)
        return write(self, *args)  # type: ignore[arg-type]

    monkeypatch.setattr(VaultAccess, "write", counted)
    return writes


# --- files --------------------------------------------------------------------------------------


def change(path: Path, text: str, when: MigrationPhase) -> Callable[[Progress], None]:
    def meddle(progress: Progress) -> None:
        if progress.what is when:
            path.write_text(text)

    return meddle


@pytest.mark.external
def test_forced_undo_keeps_a_file_edit_that_made_the_migration_fail(workshop: Workshop) -> None:
    workshop.file.write_text("KEY=old\n")
    with pytest.raises(ConflictError) as caught:
        workshop.migrate(progress=change(workshop.file, "KEY=newer\n", MigrationPhase.VERIFYING))
    assert "force" not in (caught.value.hint or "")
    workshop.undo(force=True)
    assert workshop.file.read_text() == "KEY=newer\n"
    assert workshop.held() == {"KEY": "old"}, "the file does not hold it any more, so it is the only copy"


@pytest.mark.external
def test_migrate_can_be_repeated_after_the_file_changed_during_it(workshop: Workshop) -> None:
    workshop.file.write_text("KEY=old\n")
    with pytest.raises(ConflictError):
        workshop.migrate(progress=change(workshop.file, "KEY=old\nTWO=2\n", MigrationPhase.VERIFYING))
    workshop.migrate()
    assert workshop.file.read_text() == "KEY=\nTWO=\n"
    assert workshop.held() == {"KEY": "old", "TWO": "2"}


@pytest.mark.external
def test_undo_of_a_half_failed_migration_restores_only_the_file_that_it_rewrote(workshop: Workshop) -> None:
    one, two = beside(workshop, "a", "ONE=1\n"), beside(workshop, "b", "TWO=2\n")
    with pytest.raises(ConflictError):
        _migrate_both(workshop, one, two, change(two.file, "TWO=2\nNEW=n\n", MigrationPhase.VERIFYING))
    assert one.file.read_text() == "ONE=\n"
    workshop.undo()
    assert (one.file.read_text(), two.file.read_text()) == ("ONE=1\n", "TWO=2\nNEW=n\n")
    assert workshop.held() == {}


def _migrate_both(workshop: Workshop, one: Workshop, two: Workshop, progress: Callable[[Progress], None]) -> None:
    with workshop.migrations() as migrations:
        read = [run(source.read_value_file(str(each.file), None, Deadline(60))) for each in (one, two)]
        job = MigrationJob(
            workshop.service,
            select_values(read, MigrationSelection(include_all=True), workshop.service),
            FileTreatment.BLANK,
        )
        run(migrations.migrate(job, MigrationProgress(), progress=progress))


@pytest.mark.parametrize("treatment", FileTreatment)
def test_migrate_raises_conflict_and_stores_nothing_if_the_file_changed_since_it_was_read(
    on_vault: Workshop, treatment: FileTreatment
) -> None:
    on_vault.file.write_text("KEY=old\n")
    with on_vault.migrations() as migrations:
        read = run(source.read_value_file(str(on_vault.file), None, Deadline(60)))
        on_vault.file.write_text("KEY=newer\n")
        job = MigrationJob(
            on_vault.service, select_values([read], MigrationSelection(include_all=True), on_vault.service), treatment
        )
        with pytest.raises(ConflictError, match="modified by another process"):
            run(migrations.migrate(job, MigrationProgress()))
    assert on_vault.held() == {}
    assert on_vault.file.read_text() == "KEY=newer\n"


def test_migrate_in_keep_mode_raises_conflict_if_the_file_changes_while_storing(on_vault: Workshop) -> None:
    on_vault.file.write_text("KEY=old\n")
    with pytest.raises(ConflictError, match="modified by another process"):
        on_vault.migrate(FileTreatment.KEEP, change(on_vault.file, "KEY=newer\n", MigrationPhase.STORING))
    assert on_vault.file.read_text() == "KEY=newer\n"


@pytest.mark.external
def test_undo_keeps_the_symlink_if_the_migrated_file_was_moved_and_linked_back(
    workshop: Workshop, tmp_path: Path
) -> None:
    workshop.file.write_text("KEY=1\n")
    workshop.migrate(FileTreatment.REPLACE)
    real = tmp_path / "real.env"
    workshop.file.rename(real)
    workshop.file.symlink_to(real)
    workshop.undo()
    assert workshop.file.is_symlink()
    assert real.read_text() == "KEY=1\n"
    assert sorted(os.listdir(tmp_path)) == ["project", "real.env"]


def test_undo_never_writes_through_a_symlink_that_replaced_the_file(on_vault: Workshop, tmp_path: Path) -> None:
    on_vault.file.write_text("KEY=1\n")
    on_vault.migrate(FileTreatment.REPLACE)
    stranger = tmp_path / "stranger"
    stranger.write_text("theirs\n")
    on_vault.file.unlink()
    on_vault.file.symlink_to(stranger)
    with pytest.raises(ConflictError, match="symbolic link"):
        on_vault.undo(force=True)
    assert stranger.read_text() == "theirs\n"
    on_vault.file.unlink()
    on_vault.undo(force=True)
    assert on_vault.file.read_text() == "KEY=1\n"


def test_migrate_raises_conflict_if_the_file_becomes_a_symlink_before_it_is_replaced(
    on_vault: Workshop, tmp_path: Path
) -> None:
    on_vault.file.write_text("KEY=1\n")
    real = tmp_path / "real.env"

    def meddle(progress: Progress) -> None:
        if progress.what is MigrationPhase.VERIFYING:
            on_vault.file.rename(real)
            on_vault.file.symlink_to(real)

    with pytest.raises(ConflictError):
        on_vault.migrate(progress=meddle)
    assert on_vault.file.is_symlink()
    assert real.read_text() == "KEY=1\n"


def test_undo_rejects_a_file_with_hard_links(on_vault: Workshop) -> None:
    on_vault.file.write_text("KEY=1\n")
    on_vault.migrate()
    os.link(on_vault.file, on_vault.file.with_name("second"))
    with pytest.raises(ConflictError, match="hard links"):
        on_vault.undo()
    assert on_vault.held() == {"KEY": "1"}


# --- which --------------------------------------------------------------------------------------


@pytest.mark.external
def test_undo_does_not_revert_a_migration_of_another_folder(workshop: Workshop) -> None:
    mine, theirs = beside(workshop, "mine", "ONE=1\n"), beside(workshop, "theirs", "TWO=2\n")
    mine.migrate()
    theirs.migrate()
    with workshop.migrations() as migrations:
        for folder in (workshop.file.parent, workshop.file.parent / "nowhere"):
            with pytest.raises(NotFoundError) as caught:
                run(migrations.undo(MigrationSelector(folder=str(folder))))
            assert "--list" in (caught.value.hint or "")
        run(migrations.undo(MigrationSelector(folder=str(mine.file.parent))))
    assert workshop.held() == {"TWO": "2"}


def test_undo_selects_a_migration_by_service_or_id(on_vault: Workshop) -> None:
    other = on_vault._replace(service="com.example.other")
    on_vault.file.write_text("ONE=1\n")
    on_vault.migrate(FileTreatment.KEEP)
    other.migrate(FileTreatment.KEEP)
    with on_vault.migrations() as migrations:
        first, second = run(migrations.list_journals())
        with pytest.raises(NotFoundError):
            run(migrations.undo(MigrationSelector(service="com.example.neither")))
        with pytest.raises(NotFoundError):
            run(migrations.undo(MigrationSelector(run="ffff0000")))
        with pytest.raises(ArgumentValueError, match="matches 2"):
            run(migrations.undo(MigrationSelector(run=first.identity[:6])))
        assert run(migrations.undo(MigrationSelector(service=on_vault.service)))[0].identity == first.identity
        assert run(migrations.undo(MigrationSelector(run=second.identity[-8:])))[0].identity == second.identity
    assert on_vault.held() == other.held() == {}


def test_a_migration_whose_folder_is_gone_does_not_block_others(on_vault: Workshop) -> None:
    gone, mine = beside(on_vault, "gone", "ONE=1\n"), beside(on_vault, "mine", "TWO=2\n")
    mine.migrate()
    status_of(fork(lambda: gone.migrate(progress=lambda p: _die(p, MigrationPhase.CHANGING))))
    gone.file.parent.rename(on_vault.file.parent / "moved")
    with on_vault.migrations() as migrations:
        run(migrations.undo(MigrationSelector(folder=str(mine.file.parent))))
        lost = run(migrations.list_journals())[-1]
        with pytest.raises(ConflictError) as caught:
            run(migrations.undo(MigrationSelector(run=lost.identity), force=True))
        assert "--forget" in (caught.value.hint or "")
        assert run(migrations.forget(MigrationSelector(run=lost.identity), force=True)) == [lost]
    assert on_vault.held() == {"ONE": "1"}, "its file, wherever it is, refers to the entry"


def _die(progress: Progress, when: MigrationPhase) -> None:
    if progress.what is when:
        os.kill(os.getpid(), signal.SIGKILL)


# --- what a kill leaves -------------------------------------------------------------------------


@pytest.mark.external
def test_plaintext_temp_file_of_a_killed_migration_is_reported_and_removed_by_forget(workshop: Workshop) -> None:
    workshop.file.write_text("KEY=made-up\n")

    def work() -> None:
        swap = exchange._exchange

        def die(first: str, second: str) -> bool:
            swap(first, second)
            os.kill(os.getpid(), signal.SIGKILL)
            return True

        exchange._exchange = die
        workshop.migrate(FileTreatment.REPLACE)

    assert status_of(fork(work)) == -signal.SIGKILL
    (left,) = workshop.left_over()
    assert "made-up" in (workshop.file.parent / left).read_text()
    with workshop.migrations() as migrations:
        (journal,) = run(migrations.list_journals())
        assert list_remaining_drafts(journal) == [str(workshop.file.parent / left)]
    workshop.file.write_text(workshop.file.read_text() + "TWO=2\n")
    with pytest.raises(ConflictError, match="may contain plaintext secrets"):
        workshop.migrate()
    with workshop.migrations() as migrations:
        run(migrations.forget(force=True))
    assert workshop.left_over() == []


# --- looking ------------------------------------------------------------------------------------


def test_a_dry_run_changes_nothing_and_refuses_what_the_real_one_would(on_vault: Workshop) -> None:
    on_vault.file.write_text("KEY=1\n")
    on_vault.migrate()
    with on_vault.migrations() as migrations:
        _, undone = run(migrations.dry_run_undo())
        assert [(one.name, one.outcome) for one in undone] == [(str(on_vault.file), "restored"), ("key", "removed")]
        assert len(run(migrations.dry_run_forget())) == 1
        with pytest.raises(NotFoundError):
            run(migrations.dry_run_resume())
        assert on_vault.file.read_text() == "KEY=\n"
        assert len(run(migrations.list_journals())) == 1
    os.link(on_vault.file, on_vault.file.with_name("second"))
    with on_vault.migrations() as migrations, pytest.raises(ConflictError, match="hard links"):
        run(migrations.dry_run_undo())


def rehearse(workshop: Workshop) -> None:
    with workshop.migrations() as migrations:
        read = run(source.read_value_file(str(workshop.file), None, Deadline(60)))
        job = MigrationJob(
            workshop.service,
            select_values([read], MigrationSelection(include_all=True), workshop.service),
            FileTreatment.BLANK,
        )
        run(migrations.check_writable(job, MigrationProgress()))


def test_a_dry_run_refuses_hard_links_and_changes_nothing_else(on_vault: Workshop) -> None:
    on_vault.file.write_text("KEY=1\n")
    before = on_vault.file.parent.stat().st_mtime_ns
    rehearse(on_vault)
    assert on_vault.file.parent.stat().st_mtime_ns == before
    assert not Path(os.environ["FACTORYWAGER_HOME"], "migrations").exists()
    os.link(on_vault.file, on_vault.file.with_name("second"))
    with pytest.raises(ConflictError, match="hard links"):
        rehearse(on_vault)


@pytest.mark.external
def test_a_dry_run_refuses_a_folder_that_cannot_be_written_to(on_vault: Workshop, tmp_path: Path) -> None:
    if os.geteuid() != 0:
        pytest.skip("only root may become somebody else")
    place = Path("/var/tmp") / tmp_path.name  # where everybody may look
    place.mkdir(0o755)
    file = place / "public.env"
    file.write_text("KEY=1\n")

    def work() -> None:
        os.seteuid(65534)
        with pytest.raises(AccessDeniedError):
            exchange.FileDraft(str(file), str(place / "draft"), source.CREDENTIALS_FILE).check_writable(b"KEY=\n")

    try:
        assert status_of(fork(work)) == 0
        exchange.FileDraft(str(file), str(place / "draft"), source.CREDENTIALS_FILE).check_writable(b"KEY=\n")
        assert os.listdir(place) == ["public.env"]
    finally:
        file.unlink()
        place.rmdir()


# --- edits --------------------------------------------------------------------------------------


def _apply_edit(workshop: Workshop, progress: OnProgress) -> None:
    """Values that the file does not spell, one of which replaces an entry."""
    read = run(source.read_value_file(str(workshop.file), None, Deadline(60)))
    chosen = [
        ChosenValue(read, FoundValue("A", "made-up-ä\n"), "a"),
        ChosenValue(read, FoundValue("A", "made-up-0"), "a.base"),
    ]
    edit = PrecomputedEdit("batch", {read.path or "": b"A=${FW_A_0123ABCD}\n"}, frozenset({"a"}))
    job = MigrationJob(workshop.service, chosen, FileTreatment.REPLACE, edit=edit)
    with workshop.migrations() as migrations:
        run(migrations.migrate(job, MigrationProgress(), progress=progress))


@pytest.mark.long
def test_an_edit_killed_at_each_step_is_resumed_and_undone(on_vault: Workshop) -> None:
    on_vault.file.write_text("A=made-up-0\n")
    on_vault.migrate(FileTreatment.KEEP)
    on_vault.forget()
    for moment in itertools.count(1):
        status = status_of(fork(lambda moment=moment: _apply_edit(on_vault, die_at(moment))))
        on_vault.resume()
        assert on_vault.held() == {"A": "made-up-ä\n", "A.BASE": "made-up-0"}
        assert on_vault.file.read_text() == "A=${FW_A_0123ABCD}\n"
        on_vault.undo()
        assert (on_vault.file.read_text(), on_vault.held()) == ("A=made-up-0\n", {"A": "made-up-0"})
        if status == 0:
            break
    assert moment > 5
