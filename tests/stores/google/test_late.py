"""Google's lists, and what it calls the latest version, may be hours behind; what was written is there all the same."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from addons.sync.machines import SERVICE, Machine
from factorywager.addons.sync.merging import SyncConsent
from factorywager.blocking import Secrets
from factorywager.stores.google.store import GoogleStore
from harness.mocks.google import SecretManager

PARENT = "projects/made-up/secrets"


@pytest.fixture
def late(server: SecretManager, store: GoogleStore) -> Iterator[SecretManager]:
    with Secrets(store, service=SERVICE, interactive=False, timeout=60) as secrets:
        for name in secrets.get_many():
            secrets.delete(name)
        secrets.set("old", "one")
    server.stand_still()
    yield server
    server.seen = None


def test_own_writes_are_read_back_despite_stale_listings(store: GoogleStore, late: SecretManager) -> None:
    with Secrets(store, service=SERVICE, interactive=False, timeout=60) as secrets:
        secrets.set("old", "two")
        assert secrets.get_or_create("new", lambda: "three") == "three"
        assert secrets.get_or_create("new", lambda: "four") == "three"
        assert secrets.get_many() == {"old": "two", "new": "three"}
        assert [len(late.versions[name]) for name in sorted(late.versions) if "shop" in name] == [1, 2]
        assert secrets.delete("new")
        assert secrets.get("new") is None


def test_get_or_create_keeps_a_secret_just_created_by_another_process(store: GoogleStore, late: SecretManager) -> None:
    with (
        Secrets(store, service=SERVICE, interactive=False, timeout=60) as secrets,
        Secrets(GoogleStore(), service=SERVICE, interactive=False, timeout=60) as others,
    ):
        others.set("theirs", "one")
        assert secrets.get("theirs") == "one"
        others.set("created", "zero")
        others.set("created", "one")
        assert secrets.get_or_create("created", lambda: "two") == "one"


def test_sync_neither_deletes_nor_reverts_secrets_if_listings_are_stale(
    store: GoogleStore, late: SecretManager, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("FACTORYWAGER_HOME", str(tmp_path / "home"))
    machine = Machine(tmp_path / "home", store)
    machine.secrets.set("old", "two")
    machine.secrets.set("pushed", "one")
    machine.apply()  # "old" is a conflict
    machine.apply(SyncConsent(here=["old"]))
    for _ in range(2):  # as other processes do, which have written nothing
        again = Machine(tmp_path / "home", GoogleStore())
        assert again.actions() == {}
        assert again.apply().done == []
    assert machine.entries() == {"old": "two", "pushed": "one"}
