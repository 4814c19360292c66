"""An undo removes or restores an entry only if no value is lost and no other file needs it, and says which it did."""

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


def test_undo_keeps_a_store_entry_that_it_cannot_read(on_mock: Workshop, mock_keyring: MockKeyring) -> None:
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
def test_undo_keeps_a_store_entry_whose_value_is_no_longer_in_the_file(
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


def test_undo_keeps_every_entry_of_a_file_that_was_emptied_during_the_migration(on_mock: Workshop) -> None:
    workshop = on_mock._replace(file=on_mock.file.with_name("secrets.json"))

    def empty_file(progress: Progress) -> None:
        if progress.what is MigrationPhase.VERIFYING:
            workshop.file.write_text("{}")

    workshop.file.write_text('{"first": "one", "second": "two"}')
    with pytest.raises(ConflictError):
        workshop.migrate(progress=empty_file)
    assert [item.outcome for item in workshop.undo_file()] == ["kept", "kept"]
    assert workshop.held() == {"FIRST": "one", "SECOND": "two"}


def test_a_keyring_entry_gets_its_expiry_date_back(on_mock: Workshop) -> None:
    expires = datetime(2100, 1, 2, tzinfo=UTC)
    with on_mock.operations() as operations:
        run(operations.set(Ref(on_mock.service, "key"), Secret("old"), Options(expires)))
        _migrate_in(on_mock, "a", "KEY=moved\n").undo()
        assert [info.expires for info in run(operations.list(on_mock.service))] == [expires]


# --- other migrations ---------------------------------------------------------------------------


def test_undo_restores_an_overwritten_entry_only_once_no_other_migration_needs_it(on_mock: Workshop) -> None:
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


def test_undo_restores_the_overwritten_value_even_if_an_older_migration_had_the_new_one(on_mock: Workshop) -> None:
    _migrate_in(on_mock, "a", "KEY=leaked\n")
    on_mock.put("key", "rotated")
    assert _undo_entry(_migrate_in(on_mock, "b", "KEY=leaked\n")) == ("restored", None, None)
    assert on_mock.held() == {"KEY": "rotated"}


def test_value_shared_by_three_migrations_stays_stored_until_all_are_undone(on_mock: Workshop) -> None:
    on_mock.put("key", "old")
    first, second, third = (_migrate_in(on_mock, folder, "KEY=moved\n") for folder in "abc")
    for migrated in (first, third, second):
        assert on_mock.held() == {"KEY": "moved"}
        migrated.undo_file()
    assert on_mock.held() == {"KEY": "old"}


def test_undo_leaves_restoring_a_deleted_entry_to_the_last_migration_that_shares_it(on_mock: Workshop) -> None:
    on_mock.put("key", "old")
    first = _migrate_in(on_mock, "a", "KEY=moved\n")
    second = _migrate_in(on_mock, "b", "KEY=moved\n")
    on_mock.put("key", None)
    assert _undo_entry(first) == ("untouched", None, None)
    assert _undo_entry(second) == ("restored", None, None)
    assert on_mock.held() == {"KEY": "old"}


def test_undo_removes_an_entry_if_other_files_use_another_service_or_kept_their_value(on_mock: Workshop) -> None:
    migrated = _migrate_in(on_mock, "a", "KEY=moved\n")
    _migrate_in(on_mock._replace(service="com.example.other"), "other-service", "KEY=moved\n")
    beside(on_mock, "has-its-value", "KEY=moved\n").migrate(FileTreatment.KEEP)
    assert _undo_entry(migrated) == ("removed", None, None)


def test_undo_reports_which_migrated_file_still_needs_a_kept_entry(on_mock: Workshop) -> None:
    _migrate_in(on_mock, "a", "KEY=of-a\n")
    second = _migrate_in(on_mock, "b", "KEY=of-b\n")
    third = _migrate_in(on_mock, "c", "KEY=of-b\n")
    assert _undo_entry(second) == ("kept", "needed", str(third.file))


def test_undo_keeps_an_entry_that_it_created_if_another_migrated_file_refers_to_it(on_mock: Workshop) -> None:
    first = _migrate_in(on_mock, "a", "KEY=of-a\n")
    on_mock.put("key", None)
    second = _migrate_in(on_mock, "b", "KEY=of-b\n")
    assert _undo_entry(second) == ("kept", "needed", str(first.file))


def test_undoing_two_migrations_restores_a_value_that_was_set_between_them(on_mock: Workshop) -> None:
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
def test_undoing_three_overwrites_restores_the_original_if_two_wrote_the_same_value(
    on_mock: Workshop, order: str
) -> None:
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


def test_dry_run_state_wipe_releases_its_secret_values() -> None:
    value = Secret("made-up")
    state = DryRunState()
    state.entries = {Ref("shop", "removed"): None, Ref("shop", "restored"): value}
    state.wipe()
    with pytest.raises(SecretReleasedError):
        value.reveal()


# --- protected entries --------------------------------------------------------------------------


def test_undo_restores_an_overwritten_protected_secret_with_its_protection(on_vault: Workshop) -> None:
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


def test_undo_fails_and_keeps_the_file_if_an_overwritten_protected_secret_stays_locked(on_mock: Workshop) -> None:
    protect(on_mock.make(), on_mock.service, "key", "old")
    migrated = _migrate_in(on_mock, "a", "KEY=moved\n")
    with pytest.raises(StoreError, match="protected"):
        migrated.undo()
    assert migrated.file.read_text() == "KEY=\n"


# --- the Keychain -------------------------------------------------------------------------------


def test_undo_warns_and_keeps_a_keychain_item_that_another_application_owns(
    on_mock: Workshop, mock_keyring: MockKeyring
) -> None:
    mock_keyring.name = "keychain"
    _migrate_in(on_mock, "a", "ONE=1\nTWO=2\n")
    mock_keyring.delete_errors["one"] = AccessDeniedError("not the owner", native=_NOT_THE_OWNER)
    with on_mock.migrations() as migrations, pytest.warns(UserWarning, match="one is still in the Keychain"):
        _, undone = run(migrations.undo())
    assert [item.outcome for item in undone] == ["restored", "kept", "removed"]
    assert on_mock.held() == {"ONE": "1"}


@pytest.mark.parametrize(("store", "status"), [("keychain", -25243), ("secret-service", _NOT_THE_OWNER)])
def test_undo_raises_a_denied_delete_unrelated_to_keychain_ownership_and_can_be_resumed(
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
