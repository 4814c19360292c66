"""A value leaves its file only after a new connection has read it back, and a failed migration leaves no draft."""

import errno
import os
from collections.abc import Mapping, Sequence

import pytest

from factorywager.errors import (
    AccessDeniedError,
    ConflictError,
    DeadlineError,
    PlatformError,
    StoreError,
    TooLongError,
)
from factorywager.flow import Flow
from factorywager.flow.blocking import run
from factorywager.flow.progress import Progress
from factorywager.migration.plan import PrecomputedEdit
from factorywager.migration.runs import MigrationSelector
from factorywager.migration.transaction import MigrationPhase, MigrationProgress, describe_conflicts
from factorywager.model import Ref, Secret
from factorywager.project.manifest_file import ManifestChange
from factorywager.project.migrated.file_records import FileTreatment
from factorywager.stores.memory import MemoryStore
from factorywager.stores.store import LostValueError, Options, Terms
from factorywager.stores.vault.store import VaultStore
from factorywager.system.files import exchange
from harness.protection import make_unlocker, protect
from migration.workshop import MockKeyring, Workshop, beside, interrupt_at

_FILE = "ONE=made-up-1\nTWO=made-up-2\n"


class _TruncatingVault(VaultStore):
    """Stores only the beginning of each value, and reports success."""

    def create_many(
        self, service: str, values: Mapping[str, Secret], terms: Terms, options: Options
    ) -> Flow[Sequence[str]]:
        truncated = {name: Secret(value.reveal()[:4]) for name, value in values.items()}
        return super().create_many(service, truncated, terms, options)


class _UncommittedVault(VaultStore):
    """Keeps new entries in the connection that wrote them, and reports success."""

    def __init__(self, home: str) -> None:
        super().__init__(home)
        self._pending: dict[str, str] = {}

    def create_many(
        self, service: str, values: Mapping[str, Secret], terms: Terms, options: Options
    ) -> Flow[Sequence[str]]:
        self._pending |= {name: value.reveal() for name, value in values.items()}
        return super().create_many(service, {}, terms, options)

    def get_many(self, service: str, names: Sequence[str] | None, terms: Terms) -> Flow[dict[str, Secret]]:
        stored = yield from super().get_many(service, names, terms)
        return stored | {name: Secret(value) for name, value in self._pending.items() if name in (names or ())}


class _BulkKeyring(MockKeyring):
    """Takes many values at once, of which some may fail."""

    def set_each(self, service, values, terms, options):
        results = {}
        for name, value in values.items():
            results[name] = self.write_errors.get(name)
            if results[name] is None:
                yield from self.set(Ref(service, name), value, terms, options)
        return results


class _OneFileStore(MockKeyring):
    """Rewrites a whole file for each change, as a team's store does. ``changes`` has the names of each."""

    def __init__(self) -> None:
        super().__init__()
        self.changes: list[str] = []

    def revise_many(self, service, changes, terms):
        raise NotImplementedError

    def set_many(self, service, values, terms, options):
        self.changes.append("".join(sorted(values)))
        return MemoryStore.set_many(self, service, values, terms, options)

    def create_many(self, service, values, terms, options):
        yield from self.set_many(service, values, terms, options)
        return []


def _on_keyring(workshop: Workshop, keyring: MockKeyring) -> Workshop:
    return workshop._replace(make=lambda: keyring)


@pytest.mark.parametrize("vault", [_TruncatingVault, _UncommittedVault])
def test_migrate_leaves_the_file_unchanged_if_reading_the_stored_values_back_fails(
    on_vault: Workshop, vault: type[VaultStore]
) -> None:
    on_vault.file.write_text(_FILE)
    faulty = on_vault._replace(make=lambda: vault(os.environ["FACTORYWAGER_HOME"]))
    with pytest.raises(PlatformError, match="verification failed"):
        faulty.migrate()
    assert on_vault.file.read_text() == _FILE


@pytest.mark.parametrize("phase", [MigrationPhase.DRAFTING, MigrationPhase.STORING, MigrationPhase.VERIFYING])
def test_an_interrupted_migration_leaves_no_draft(on_vault: Workshop, phase: MigrationPhase) -> None:
    on_vault.file.write_text(_FILE)
    with pytest.raises(KeyboardInterrupt):
        on_vault.migrate(progress=interrupt_at(phase))
    assert on_vault.file.read_text() == _FILE
    assert on_vault.left_over() == []


# --- checks before anything is written ----------------------------------------------------------


@pytest.mark.parametrize(
    ("alternative", "suggested"),
    [(None, "(service=NAME)"), ("local.shop", "(service=local.shop)"), ("com.example.migrated", None)],
)
def test_conflict_hint_suggests_a_service_only_if_it_differs_from_the_current_one(
    on_mock: Workshop, alternative: str | None, suggested: str | None
) -> None:
    on_mock.file.write_text(_FILE)
    on_mock.put("one", "theirs")
    with pytest.raises(ConflictError, match="a different value is already stored for one;") as caught:
        on_mock.run_job(on_mock.make_job(alternative_service=alternative))
    hint = caught.value.hint or ""
    assert "force=True" in hint
    assert suggested in hint if suggested else "service=" not in hint
    assert on_mock.held() == {"ONE": "theirs"}


def test_a_conflict_error_says_that_the_existing_entry_is_protected(on_mock: Workshop) -> None:
    on_mock.file.write_text(_FILE)
    protect(on_mock.make(), on_mock.service, "two", "theirs")
    with pytest.raises(ConflictError, match="a protected value is already stored for two;") as caught:
        on_mock.run_job(on_mock.make_job(conflict_hint="the caller's hint"))
    assert caught.value.hint == "the caller's hint"


def test_conflicts_are_listed_by_kind() -> None:
    assert describe_conflicts({"a": True, "b": False, "c": False}) == (
        "a different value is already stored for b, c, and a protected value is already stored for a"
    )


@pytest.mark.parametrize(
    ("text", "option"), [("A=made-up-1\nB=1\n", "(without=A)"), ("A=made-up-1\nB=made-up-2\n", "(without=VARIABLE)")]
)
def test_a_value_that_is_too_long_fails_the_migration_before_storing(
    on_mock: Workshop, mock_keyring: MockKeyring, text: str, option: str
) -> None:
    on_mock.file.write_text(f"STORED=made-up-0\n{text}")
    on_mock.put("stored", "made-up-0")
    mock_keyring.longest_value = 8
    with pytest.raises(TooLongError, match="cannot store A") as caught:
        on_mock.migrate()
    assert f"{option}, or use the vault" in (caught.value.hint or "")
    assert on_mock.held() == {"STORED": "made-up-0"}


@pytest.mark.parametrize(
    "problem", ["edited file", pytest.param("unwritable manifest", marks=pytest.mark.posix("access(2) for folders"))]
)
def test_a_problem_with_a_file_is_found_before_storing(on_mock: Workshop, problem: str) -> None:
    on_mock.file.write_text(_FILE)
    if problem == "edited file":
        job = on_mock.make_job()
        on_mock.file.write_text("# theirs\n")
    else:
        manifest = ManifestChange(str(on_mock.file.parent / "gone/factorywager.toml"), b"", b"# ours\n")
        job = on_mock.make_job(manifest_changes=[manifest])
    with on_mock.migrations() as migrations, pytest.raises(StoreError):
        run(migrations.check_writable(job, MigrationProgress()))
    with pytest.raises(StoreError):
        on_mock.run_job(job)
    assert on_mock.held() == {}
    assert on_mock.count_journals() == 0


def test_the_manifest_is_written_only_once_the_values_are_stored(on_mock: Workshop) -> None:
    on_mock.file.write_text(_FILE)
    manifest = on_mock.file.with_name("factorywager.toml")
    job = on_mock.make_job(manifest_changes=[ManifestChange(str(manifest), None, b"# ours\n")])
    with on_mock.migrations() as migrations:
        run(migrations.check_writable(job, MigrationProgress()))
    with pytest.raises(KeyboardInterrupt):
        on_mock.run_job(job, interrupt_at(MigrationPhase.VERIFYING))
    assert not manifest.exists()
    on_mock.resume()
    assert manifest.read_text() == "# ours\n"
    assert [item.outcome for item in on_mock.undo_file()] == ["restored", "removed", "removed", "removed"]
    assert not manifest.exists()


def test_migrate_stores_nothing_and_leaves_no_journal_if_the_file_gains_a_hard_link(on_mock: Workshop) -> None:
    def add_link(progress: Progress) -> None:
        os.link(on_mock.file, on_mock.file.with_name("second"))

    on_mock.file.write_text(_FILE)
    with pytest.raises(ConflictError, match="hard links"):
        on_mock.migrate(progress=add_link)
    assert on_mock.held() == {}
    assert on_mock.count_journals() == 0


# --- writing entries ----------------------------------------------------------------------------


@pytest.mark.parametrize("keyring", [None, _BulkKeyring])
def test_new_and_overwritten_entries_get_their_values(on_vault: Workshop, keyring: type[MockKeyring] | None) -> None:
    workshop = on_vault if keyring is None else _on_keyring(on_vault, keyring())
    workshop.file.write_text("A=1\nB=2\nC=3\nD=4\nE=5\n")
    for name, value in {"a": "old", "c": "old", "e": "5"}.items():
        workshop.put(name, value)
    completed = workshop.migrate(force=True)
    assert workshop.held() == {"A": "1", "B": "2", "C": "3", "D": "4", "E": "5"}
    assert completed.stored == {"a", "b", "c", "d"}
    assert completed.changed == {str(workshop.file)}


@pytest.mark.parametrize("keyring", [MockKeyring, _BulkKeyring, _OneFileStore])
def test_new_entries_are_stored_before_any_is_overwritten(on_vault: Workshop, keyring: type[MockKeyring]) -> None:
    """A new entry may be the copy of the one that is overwritten."""
    store = keyring()
    workshop = _on_keyring(on_vault, store)
    workshop.file.write_text(_FILE)
    workshop.put("one", "old")
    store.write_errors["one"] = AccessDeniedError("denied")
    with pytest.raises(AccessDeniedError):
        workshop.migrate(force=True)
    assert workshop.held() == {"ONE": "old", "TWO": "made-up-2"}


def test_migrate_and_undo_batch_their_writes_to_a_single_file_store(on_vault: Workshop) -> None:
    store = _OneFileStore()
    workshop = _on_keyring(on_vault, store)
    workshop.file.write_text("A=1\nB=2\nC=3\nD=4\n")
    workshop.put("a", "old-a")
    workshop.put("c", "old-c")
    workshop.migrate(force=True)
    assert workshop.held() == {"A": "1", "B": "2", "C": "3", "D": "4"}
    workshop.undo()
    assert workshop.held() == {"A": "old-a", "C": "old-c"}
    assert store.changes == ["bd", "ac", "ac"]


def test_a_partly_failed_batch_reports_what_was_stored(on_vault: Workshop) -> None:
    keyring = _BulkKeyring()
    keyring.write_errors["two"] = AccessDeniedError("denied")
    workshop = _on_keyring(on_vault, keyring)
    workshop.file.write_text(_FILE)
    completed = MigrationProgress()
    with pytest.raises(AccessDeniedError):
        workshop.run_job(workshop.make_job(), completed=completed)
    assert completed.stored == {"one"}
    assert workshop.file.read_text() == _FILE


@pytest.mark.parametrize("keyring", [MockKeyring, _BulkKeyring])
def test_an_entry_created_meanwhile_is_not_overwritten(on_vault: Workshop, keyring: type[MockKeyring]) -> None:
    def create_entry(progress: Progress) -> None:
        if progress.what is MigrationPhase.DRAFTING:
            workshop.put("two", "theirs")

    workshop = _on_keyring(on_vault, keyring())
    workshop.file.write_text(_FILE)
    with pytest.raises(ConflictError, match="just stored a different value"):
        workshop.migrate(progress=create_entry)
    assert workshop.held() == {"ONE": "made-up-1", "TWO": "theirs"}
    assert workshop.file.read_text() == _FILE


def test_several_batches_are_stored_and_removed_completely(on_vault: Workshop) -> None:
    workshop = _on_keyring(on_vault, _BulkKeyring())
    values = {f"K{number}": f"made-up-{number}" for number in range(260)}
    workshop.file.write_text("".join(f"{name}={value}\n" for name, value in values.items()))
    workshop.migrate()
    assert workshop.held() == values
    workshop.undo()
    assert workshop.held() == {}


def test_an_entry_that_has_lost_its_value_is_replaced(on_mock: Workshop, mock_keyring: MockKeyring) -> None:
    on_mock.file.write_text(_FILE)
    on_mock.put("one", "remains")
    mock_keyring.read_errors["one"] = LostValueError("the value was lost", service=on_mock.service, name="one")
    on_mock.migrate()
    assert on_mock.held() == {"ONE": "made-up-1", "TWO": "made-up-2"}


@pytest.mark.parametrize("is_unlocked", [False, True])
def test_a_protected_entry_with_the_same_value_is_verified(on_mock: Workshop, is_unlocked: bool) -> None:
    workshop = on_mock._replace(unlocker=make_unlocker())
    workshop.file.write_text(_FILE)
    protect(workshop.make(), workshop.service, "one", "made-up-1")
    job = workshop.make_job(force=not is_unlocked)
    with workshop.operations() as operations:
        if is_unlocked:
            run(operations.require(Ref(workshop.service, "one")))
        workshop.run_job(job)
    assert workshop.file.read_text() == "ONE=\nTWO=\n"


def test_an_import_over_a_protected_entry_can_be_listed(on_mock: Workshop) -> None:
    on_mock.file.write_text(_FILE)
    protect(on_mock.make(), on_mock.service, "one", "old")
    edit = PrecomputedEdit("the-batch", {str(on_mock.file): b""})
    on_mock.run_job(on_mock.make_job(treatment=FileTreatment.REPLACE, force=True, edit=edit))
    with on_mock.migrations() as migrations:
        (journal,) = run(migrations.list_journals())
    assert journal.items[0].batch == "the-batch"


# --- replacing files ----------------------------------------------------------------------------


def _deny(*_: object) -> None:
    raise PermissionError(errno.EACCES, "in use")


def _time_out(*_: object) -> None:
    raise DeadlineError("timed out")


def test_migrate_can_be_rerun_after_replacing_the_file_was_denied(
    on_mock: Workshop, monkeypatch: pytest.MonkeyPatch
) -> None:
    on_mock.file.write_text(_FILE)
    with monkeypatch.context() as patch:
        patch.setattr(exchange, "_exchange", _deny)
        with pytest.raises(AccessDeniedError):
            on_mock.migrate()
    on_mock.migrate()
    assert on_mock.file.read_text() == "ONE=\nTWO=\n"


@pytest.mark.parametrize(
    ("owner", "name", "failure"),
    [(exchange, "sync_directory", _deny), (exchange.FileDraft, "swap", _time_out)],
    ids=["failed afterwards", "still running"],
)
def test_migrate_refuses_to_rerun_if_a_failed_run_may_have_replaced_the_file(
    on_mock: Workshop, monkeypatch: pytest.MonkeyPatch, owner: object, name: str, failure: object
) -> None:
    def break_swap(progress: Progress) -> None:
        if progress.what is MigrationPhase.VERIFYING:
            monkeypatch.setattr(owner, name, failure)

    on_mock.file.write_text(_FILE)
    job = on_mock.make_job()
    with pytest.raises(StoreError):
        on_mock.run_job(job, break_swap)
    assert len(on_mock.left_over()) == (1 if failure is _time_out else 0)
    with pytest.raises(ConflictError, match="interrupted"):
        on_mock.run_job(job)


def test_migration_interrupted_between_two_files_leaves_no_temp_file(on_mock: Workshop) -> None:
    first = beside(on_mock, "a", "ONE=1\n")
    second = beside(on_mock, "b", "TWO=2\n")
    with pytest.raises(KeyboardInterrupt):
        on_mock.run_job(first.make_job(second), interrupt_at(MigrationPhase.CHANGING))
    assert [first.file.read_text(), second.file.read_text()] == ["ONE=\n", "TWO=2\n"]
    assert first.left_over() == second.left_over() == []


def test_progress_counts_each_file_and_entry(on_mock: Workshop) -> None:
    first = beside(on_mock, "a", _FILE)
    second = beside(on_mock, "b", "THREE=3\n")
    on_mock.put("one", "made-up-1")
    reports: list[Progress] = []
    on_mock.run_job(first.make_job(second), reports.append)
    on_mock.undo(reports.append)
    counts: dict[str, list[str]] = {}
    for report in reports:
        counts.setdefault(MigrationPhase(report.what).name, []).append(f"{report.done}/{report.total}")
    assert list(counts.items()) == [
        ("RECORDING", ["1/1"]),
        ("DRAFTING", ["1/2", "2/2"]),
        ("STORING", ["1/2", "2/2"]),
        ("VERIFYING", ["3/3"]),
        ("CHANGING", ["1/2", "2/2"]),
        ("FINISHING", ["1/1", "1/1"]),
        ("UNDOING", ["1/1"]),
        ("RESTORING", ["1/2", "2/2"]),
        ("REVERTING", ["1/3", "2/3", "3/3"]),
    ]


def test_a_migration_is_found_from_the_folder_where_it_began(
    on_mock: Workshop, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(on_mock.file.parent)
    beside(on_mock, "elsewhere", _FILE).migrate()
    with on_mock.migrations() as migrations:
        run(migrations.undo(MigrationSelector(folder=str(on_mock.file.parent))))
    assert on_mock.held() == {}
