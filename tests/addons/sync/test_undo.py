"""Undoing a sync never deletes the last copy of a value."""

from factorywager.stores.vault.store import VaultStore

from .machines import Machine, fill, held


def test_undo_keeps_a_pushed_secret_if_the_original_was_deleted(machine: Machine, other: VaultStore) -> None:
    fill(machine.store, {"deleted": "1", "kept": "2"})
    machine.apply()
    fill(machine.store, {"deleted": None})

    assert machine.undo() == {"deleted": False, "kept": True}
    assert held(other) == {"deleted": "1"}
    assert machine.entries() == {"kept": "2"}


def test_undo_keeps_a_pulled_secret_if_the_original_was_deleted(machine: Machine, other: VaultStore) -> None:
    fill(other, {"deleted": "1"})
    machine.apply()
    fill(other, {"deleted": None})

    assert machine.undo() == {"deleted": False}
    assert machine.entries() == {"deleted": "1"}


def test_undo_removes_a_pushed_secret_if_the_original_was_renamed_or_replaced(
    machine: Machine, other: VaultStore
) -> None:
    fill(machine.store, {"old-name": "1", "replaced": "2"})
    machine.apply()
    fill(machine.store, {"old-name": None, "new-name": "1", "replaced": "3"})

    assert machine.undo() == {"old-name": True, "replaced": True}
    assert held(other) == {}


def test_undo_restores_an_overwritten_value_if_the_original_was_deleted(machine: Machine, other: VaultStore) -> None:
    fill(machine.store, {"token": "1"})
    machine.apply()
    fill(machine.store, {"token": "2"})
    machine.apply()
    fill(machine.store, {"token": None})

    assert machine.undo() == {"token": True}
    assert held(other) == {"token": "1"}
