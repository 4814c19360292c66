"""A checked write fails if the store does not return the value."""

import pytest

from factorywager.errors import PlatformError
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.operations import Operations, checked
from factorywager.stores.memory import MemoryStore

REF = Ref("com.example.shop", "key")


class _TruncatingStore(MemoryStore):
    def _write(self, ref, value, options):
        super()._write(ref, Secret(value.reveal()[:4]), options)


def test_checked_write_fails_verification_if_the_store_truncates_the_value():
    value = Secret("made-up")
    with pytest.raises(PlatformError, match="verification failed"):
        run(checked.overwrite_many(Operations(_TruncatingStore()), REF.service, {REF.name: value}))
    assert value.reveal() == "made-up"


def test_checked_get_or_create_fails_if_another_process_replaces_the_new_value(monkeypatch):
    operations = Operations(MemoryStore())
    get_or_create = Operations.get_or_create

    def create_and_lose(self, ref, make):
        created = yield from get_or_create(self, ref, make)
        yield from self.set(ref, Secret("theirs"))
        return created

    monkeypatch.setattr(Operations, "get_or_create", create_and_lose)
    with pytest.raises(PlatformError, match="verification failed"):
        run(checked.get_or_create(operations, REF, lambda: Secret("ours")))
    assert run(operations.require(REF)).reveal() == "theirs"
