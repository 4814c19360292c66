"""`list_named` answers as a listing of the whole service does, on the real GNOME Keyring."""

from __future__ import annotations

from contextlib import closing
from datetime import UTC, datetime

import pytest

from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.operations.named_listing import list_named
from factorywager.stores.registry import open_store
from factorywager.stores.store import Options

pytestmark = pytest.mark.external

SERVICE = "com.example.shop"


def test_a_few_entries_have_the_dates_of_the_whole_listing(keyring, monkeypatch):
    monkeypatch.setenv("DBUS_SESSION_BUS_ADDRESS", keyring.start().bus.address)
    monkeypatch.setenv("FACTORYWAGER_STORE", "secret-service")
    with closing(Operations(open_store())) as operations:
        for name in ("first", "second"):
            run(
                operations.set(Ref(SERVICE, name), Secret("made-up"), Options(expires=datetime(2999, 1, 1, tzinfo=UTC)))
            )
        first, _ = run(operations.list(SERVICE))
        assert None not in (first.modified, first.expires)
        assert run(list_named(operations, SERVICE, ["first", "absent"])) == [first]
        assert run(list_named(operations, SERVICE, [f"name-{number}" for number in range(50)])) is None
