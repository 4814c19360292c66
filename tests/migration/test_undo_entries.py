"""An undo removes or restores an entry only if no value is lost and no other file needs it, and says which it did."""

from __future__ import annotations

from datetime import UTC, datetime

import pytest

from factorywager.errors import AccessDeniedError, ConflictError, CorruptError, SecretReleasedError, StoreError
from factorywager.flow.blocking import run
from factorywager.flow.progress import Progress
from factorywager.migration.transaction import MigrationPhase
from factorywager.migration.undo_entries import DryRunState, UndoneItem
from factorywager.model import Ref, Secret
from factorywager.project.migrated.file_records import FileTreatment
from factorywager.stores.store import Options
from harness.protection import make_unlocker, protect, read_stored, reveal
from migration.workshop import MockKeyring, Workshop, beside

_NOT_THE_OWNER = -25244  # errSecInvalidOwnerEdit


def _undo_entry(workshop: Workshop) -> tuple[str | None, ...]:
    """Undo the file's migration, and return the outcome, reason and dependent file of its last entry."""
    item = workshop.undo_file()[-1]
    return item.outcome, item.reason, item.needed_by


def _migrate_in(workshop: Workshop, folder: str, text: str) -> Workshop:
    migrated = beside(workshop, folder, text)
    migrated.migrate(force=True)
    return migrated


@pytest.mark.parametrize(
    ("before", "later", "outcome", "reason", "after"),
    [
        (None, "moved", "removed", None, None),
        (None, "rotated", "kept", "changed", "rotated"),
        (None, None, "untouched", None, None),
        ("old", "moved", "restored", None, "old"),
        ("old", "rotated", "kept", "changed", "rotated"),
        ("old", "old", "kept", None, "old"),
        ("old", None, "restored", None, "old"),
        ("moved", "moved", "untouched", None, "moved"),
        ("moved", "rotated", "untouched", "changed", "rotated"),
    ],
)
def test_undo_removes_restores_or_keeps_an_entry_depending_on_later_changes(
    on_mock: Workshop, before: str | None, later: str | None, outcome: str, reason: str | None, after: str | None
) -> None:
    on_mock.put("key", before)
    migrated = _migrate_in(on_mock, "a", "KEY=moved\n")
    on_mock.put("key", later)
    assert _undo_entry(migrated) == (outcome, reason, None)
    assert on_mock.held().get("KEY") == after


def test_an_entry_that_cannot_be_read_is_kept(on_mock: Workshop, mock_keyring: MockKeyring) -> None:
    migrated = _migrate_in(on_mock, "a", "KEY=moved\nOTHER=moved-too\n")
    mock_keyring.read_errors["key"] = CorruptError("damaged", service=on_mock.service, name="key")
    assert migrated.undo_file()[1:] == [
        UndoneItem("entry", "key", "kept", "needed"),
        UndoneItem("entry", "other", "removed"),
    ]
    mock_keyring.read_errors.clear()
    assert on_mock.held() == {"KEY": "moved"}


@pytest.mark.parametrize(
    ("edited", "stored", "outcome", "after"),
    [
        ('{"key": "newer"}', "moved", "kept", "moved"),
        ("{ damaged", "moved", "kept", "moved"),
        ("{}", None, "untouched", None),
        ('{"key": "moved", "port": "80"}', "moved", "restored", "old"),
    ],
)
def test_the_only_copy_of_a_value_is_kept(
    on_mock: Workshop, edited: str, stored: str | None, outcome: str, after: str | None
) -> None:
    """The user edits the file while the values are being stored, so the undo leaves that file alone."""

    def edit(progress: Progress) -> None:
        if progress.what is MigrationPhase.VERIFYING:
            workshop.file.write_text(edited)

    workshop = on_mock._replace(file=on_mock.file.with_name("secrets.json"))
    workshop.file.write_text('{"key": "moved"}')
    workshop.put("key", "old")
    with pytest.raises(ConflictError):
        workshop.migrate(progress=edit, force=True)
    workshop.put("key", stored)
    assert [item.outcome for item in workshop.undo_file()] == [outcome]
    assert workshop.held().get("KEY") == after
    assert workshop.file.read_text() == edited


def test_a_keyring_entry_gets_its_expiry_date_back(on_mock: Workshop) -> None:
    expires = datetime(2100, 1, 2, tzinfo=UTC)
    with on_mock.operations() as operations:
        run(operations.set(Ref(on_mock.service, "key"), Secret("old"), Options(expires)))
        _migrate_in(on_mock, "a", "KEY=moved\n").undo()
        assert [info.expires for info in run(operations.list(on_mock.service))] == [expires]


# --- other migrations ---------------------------------------------------------------------------


def test_the_last_migration_that_needs_an_entry_restores_it(on_mock: Workshop) -> None:
    on_mock.put("key", "old")
    on_mock.put("own", "there-before")
    first = _migrate_in(on_mock, "a", "NEW=created\nKEY=moved\n")
    second = beside(on_mock, "b", "OWN=there-before\nLATE=second\nKEY=moved\n")
    third = beside(on_mock, "c", "NEW=created\n")
    on_mock.run_job(third.make_job(second))
    assert _undo_entry(first) == ("kept", "needed", str(second.file))
    assert on_mock.held() == {"KEY": "moved", "NEW": "created", "LATE": "second", "OWN": "there-before"}
    second.undo_file()
    assert on_mock.held() == {"KEY": "old", "OWN": "there-before"}


def test_the_last_of_several_undos_restores_the_previous_value(on_mock: Workshop) -> None:
    on_mock.put("key", "old")
    for migrated in [_migrate_in(on_mock, folder, "KEY=moved\n") for folder in "abc"]:
        assert on_mock.held() == {"KEY": "moved"}
        migrated.undo_file()
    assert on_mock.held() == {"KEY": "old"}


def test_an_earlier_migration_of_the_same_value_does_not_keep_it(on_mock: Workshop) -> None:
    _migrate_in(on_mock, "a", "KEY=leaked\n")
    on_mock.put("key", "rotated")
    assert _undo_entry(_migrate_in(on_mock, "b", "KEY=leaked\n")) == ("restored", None, None)
    assert on_mock.held() == {"KEY": "rotated"}


def test_a_value_stays_for_the_middle_one_of_three_migrations(on_mock: Workshop) -> None:
    on_mock.put("key", "old")
    first, second, third = (_migrate_in(on_mock, folder, "KEY=moved\n") for folder in "abc")
    for migrated in (first, third, second):
        assert on_mock.held() == {"KEY": "moved"}
        migrated.undo_file()
    assert on_mock.held() == {"KEY": "old"}


def test_a_deleted_entry_is_left_to_the_migration_that_needs_it(on_mock: Workshop) -> None:
    on_mock.put("key", "old")
    first = _migrate_in(on_mock, "a", "KEY=moved\n")
    second = _migrate_in(on_mock, "b", "KEY=moved\n")
    on_mock.put("key", None)
    assert _undo_entry(first) == ("untouched", None, None)
    assert _undo_entry(second) == ("restored", None, None)
    assert on_mock.held() == {"KEY": "old"}


def test_files_that_do_not_need_an_entry_do_not_keep_it(on_mock: Workshop) -> None:
    migrated = _migrate_in(on_mock, "a", "KEY=moved\n")
    _migrate_in(on_mock._replace(service="com.example.other"), "other-service", "KEY=moved\n")
    beside(on_mock, "has-its-value", "KEY=moved\n").migrate(FileTreatment.KEEP)
    assert _undo_entry(migrated) == ("removed", None, None)


def test_the_file_that_relies_on_the_value_is_the_one_reported(on_mock: Workshop) -> None:
    _migrate_in(on_mock, "a", "KEY=of-a\n")
    second = _migrate_in(on_mock, "b", "KEY=of-b\n")
    third = _migrate_in(on_mock, "c", "KEY=of-b\n")
    assert _undo_entry(second) == ("kept", "needed", str(third.file))


def test_an_entry_without_a_previous_value_stays_for_any_file(on_mock: Workshop) -> None:
    first = _migrate_in(on_mock, "a", "KEY=of-a\n")
    on_mock.put("key", None)
    second = _migrate_in(on_mock, "b", "KEY=of-b\n")
    assert _undo_entry(second) == ("kept", "needed", str(first.file))


def test_a_value_set_between_two_migrations_comes_back(on_mock: Workshop) -> None:
    first = _migrate_in(on_mock, "a", "KEY=of-a\n")
    on_mock.put("key", "by-hand")
    second = _migrate_in(on_mock, "b", "KEY=of-b\n")
    first.undo_file()
    second.undo_file()
    assert on_mock.held() == {"KEY": "by-hand"}


def test_undoing_two_overwrites_oldest_first_restores_the_original_value(on_mock: Workshop) -> None:
    """Another migration, which wrote nothing, comes between the two."""
    on_mock.put("key", "old")
    first = _migrate_in(on_mock, "a", "KEY=of-a\n")
    beside(on_mock, "between", "KEY=of-a\nOTHER=1\n").migrate(FileTreatment.KEEP)
    last = _migrate_in(on_mock, "b", "KEY=of-b\n")
    first.undo_file()
    last.undo_file()
    assert on_mock.held()["KEY"] == "old"


@pytest.mark.parametrize("order", ["abc", "cab"])
def test_the_original_survives_a_value_that_was_written_twice(on_mock: Workshop, order: str) -> None:
    on_mock.put("key", "original")
    values = {"a": "twice", "b": "between", "c": "twice"}
    migrated = {folder: _migrate_in(on_mock, folder, f"KEY={value}\n") for folder, value in values.items()}
    for folder in order:
        migrated[folder].undo_file()
    assert on_mock.held() == {"KEY": "original"}


def test_consecutive_dry_runs_account_for_each_other_s_results(on_mock: Workshop) -> None:
    _migrate_in(on_mock, "a", "KEY=first\nOTHER=same\n")
    _migrate_in(on_mock, "a", "KEY=second\nOTHER=same\n")
    state = DryRunState()
    with on_mock.migrations() as migrations:
        outcomes = [[item.outcome for item in run(migrations.dry_run_undo(state=state))[1]] for _ in range(2)]
    assert outcomes == [["restored", "restored", "untouched"], ["restored", "removed", "removed"]]
    assert on_mock.held() == {"KEY": "second", "OTHER": "same"}


def test_wiping_a_dry_run_zeroes_its_values() -> None:
    value = Secret("made-up")
    state = DryRunState()
    state.entries = {Ref("shop", "removed"): None, Ref("shop", "restored"): value}
    state.wipe()
    with pytest.raises(SecretReleasedError):
        value.reveal()


# --- protected entries --------------------------------------------------------------------------


def test_a_protected_value_comes_back_protected(on_vault: Workshop) -> None:
    workshop = on_vault._replace(unlocker=make_unlocker())
    store = workshop.make()
    for name in ("one", "two"):
        protect(store, workshop.service, name, f"old-{name}")
    workshop.put("plain", "old-plain")
    migrated = _migrate_in(workshop, "a", "ONE=1\nTWO=2\nPLAIN=3\n")
    workshop.put("two", None)
    migrated.undo()
    for name in ("one", "two"):
        assert reveal(store, workshop.service, name) == f"old-{name}"
        assert read_stored(store, workshop.service, name) != f"old-{name}"
    assert read_stored(store, workshop.service, "plain") == "old-plain"
    store.close()


def test_the_backup_of_a_protected_value_needs_unlocking(on_mock: Workshop) -> None:
    protect(on_mock.make(), on_mock.service, "key", "old")
    migrated = _migrate_in(on_mock, "a", "KEY=moved\n")
    with pytest.raises(StoreError, match="protected"):
        migrated.undo()
    assert migrated.file.read_text() == "KEY=\n"


# --- the Keychain -------------------------------------------------------------------------------


def test_an_item_of_another_application_stays_with_a_warning(on_mock: Workshop, mock_keyring: MockKeyring) -> None:
    mock_keyring.name = "keychain"
    _migrate_in(on_mock, "a", "ONE=1\nTWO=2\n")
    mock_keyring.delete_errors["one"] = AccessDeniedError("not the owner", native=_NOT_THE_OWNER)
    with on_mock.migrations() as migrations, pytest.warns(UserWarning, match="one is still in the Keychain"):
        _, undone = run(migrations.undo())
    assert [item.outcome for item in undone] == ["restored", "kept", "removed"]
    assert on_mock.held() == {"ONE": "1"}


@pytest.mark.parametrize(("store", "status"), [("keychain", -25243), ("secret-service", _NOT_THE_OWNER)])
def test_any_other_denied_removal_fails_and_can_be_resumed(
    on_mock: Workshop, mock_keyring: MockKeyring, store: str, status: int
) -> None:
    mock_keyring.name = store
    _migrate_in(on_mock, "a", "KEY=moved\n")
    mock_keyring.delete_errors["key"] = AccessDeniedError("denied", native=status)
    with pytest.raises(AccessDeniedError):
        on_mock.undo()
    mock_keyring.delete_errors.clear()
    assert on_mock.resume()
    assert on_mock.held() == {}
