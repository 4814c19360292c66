"""The partial listings answer as a listing of the whole service does, on the real GNOME Keyring."""

from contextlib import closing
from datetime import UTC, datetime
from unittest.mock import Mock

import pytest

from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.operations.named_listing import list_modified_times, list_named, list_names
from factorywager.stores.registry import open_store
from factorywager.stores.secret_service import listing, messages
from factorywager.stores.store import Options
from harness.servers.raw_service import bun_attributes

pytestmark = pytest.mark.external

SERVICE = "com.example.shop"
NAMES = [f"name-{number}" for number in range(10)]  # too many for `list_named`


def test_list_named_returns_the_same_dates_as_a_full_listing(keyring, monkeypatch):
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


@pytest.fixture
def operations(keyring, monkeypatch):
    """On a keyring in which another program has stored the names, the first one twice."""
    monkeypatch.setenv("DBUS_SESSION_BUS_ADDRESS", keyring.start().bus.address)
    monkeypatch.setenv("FACTORYWAGER_STORE", "secret-service")
    with keyring.raw() as raw:
        for name in (*NAMES, NAMES[0]):
            raw.create(bun_attributes(SERVICE, name), b"made-up")
        raw.create(bun_attributes("com.example.other", "other"), b"made-up")
    with closing(Operations(open_store())) as operations:
        yield operations


def test_list_names_and_list_modified_times_do_not_fetch_all_keyring_item_properties(operations, monkeypatch):
    whole = {info.name: info.modified for info in run(operations.list(SERVICE))}
    monkeypatch.setattr(messages, "item_properties", Mock(side_effect=AssertionError))
    assert run(list_names(operations, SERVICE)) == NAMES
    assert run(list_modified_times(operations, SERVICE, NAMES)) == whole
    assert None not in whole.values()


@pytest.mark.parametrize("change", ["delete", "rename"])
def test_list_modified_times_omits_a_keyring_item_deleted_or_renamed_during_the_call(
    operations, keyring, monkeypatch, change
):
    identify_items = listing.identify_items

    def identify_then_change(*arguments):
        refs = yield from identify_items(*arguments)
        with keyring.raw() as raw:
            (item,) = raw.search(bun_attributes(SERVICE, NAMES[-1]))
            if change == "delete":
                raw.delete(item)
            else:
                raw.set_attributes(item, bun_attributes(SERVICE, "renamed"))
        return refs

    monkeypatch.setattr(listing, "identify_items", identify_then_change)
    assert run(list_modified_times(operations, SERVICE, NAMES)).keys() - {"renamed"} == {*NAMES[:-1]}
