"""A conditional write, as `sync` makes it, fails if somebody else has changed the entry since it was read."""

from contextlib import closing
from unittest.mock import patch

import pytest

from factorywager.errors import ConflictError
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.stores.fields import FieldsStore
from factorywager.stores.memory import MemoryStore
from factorywager.stores.store import PLAIN
from factorywager.stores.vault.store import VaultStore
from harness.store_writes import TERMS, check_stale_writes

REF = Ref("com.example.shop", "key")


class _OneSecret:
    """A server's secret with several fields."""

    def __init__(self):
        self.fields = {"other": "made-up"}

    def is_service(self, fields):
        return True

    def read_fields(self, ref, terms, version=0):
        yield from ()
        return self.fields

    def change_fields(self, ref, terms, change):
        yield from ()
        self.fields = change(self.fields)
        return True


def _open_fields():
    return FieldsStore(MemoryStore(), _OneSecret())


@pytest.mark.parametrize("open_store", [VaultStore, MemoryStore, _open_fields])
def test_conditional_write_or_delete_raises_conflict_if_the_entry_changed_since_it_was_read(open_store):
    with closing(open_store()) as store:
        check_stale_writes(store)


def test_conditional_write_of_a_json_field_raises_conflict_if_a_separate_entry_now_shadows_it():
    paths = MemoryStore()
    store = FieldsStore(paths, _OneSecret())
    first = run(store.revise(REF, Secret("first"), None, TERMS))
    run(paths.set(REF, Secret("newer"), TERMS, PLAIN))
    with patch.object(paths, "revise") as revise, pytest.raises(ConflictError):
        run(store.revise(REF, Secret("ours"), first, TERMS))
    revise.assert_not_called()


def test_purging_a_single_json_field_raises_conflict_error_and_keeps_the_value(monkeypatch):
    monkeypatch.setattr(MemoryStore, "purge", MemoryStore.delete, raising=False)
    store = _open_fields()
    run(store.set(REF, Secret("first"), TERMS, PLAIN))
    with pytest.raises(ConflictError, match="cannot purge one field"):
        run(store.purge(REF, TERMS))
    assert run(store.get(REF, TERMS)).reveal() == "first"
