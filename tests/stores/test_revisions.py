"""A conditional write, as `sync` makes it, fails if somebody else has changed the entry since it was read."""

from __future__ import annotations

from contextlib import closing

import pytest

from factorywager.errors import ConflictError
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.stores.fields import FieldsStore
from factorywager.stores.memory import MemoryStore
from factorywager.stores.store import PLAIN, Terms
from factorywager.stores.vault.store import VaultStore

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
def test_a_newer_value_is_neither_replaced_nor_deleted(open_store):
    terms = Terms(Deadline(None), False)
    with closing(open_store()) as store:
        first = run(store.revise(REF, Secret("first"), None, terms))
        run(store.set(REF, Secret("newer"), terms, PLAIN))
        for value, revision in [(Secret("ours"), first), (Secret("ours"), None), (None, first)]:
            with pytest.raises(ConflictError):
                run(store.revise(REF, value, revision, terms))
            assert run(store.get(REF, terms)).reveal() == "newer"
