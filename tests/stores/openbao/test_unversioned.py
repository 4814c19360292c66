"""An engine of version 1 passes the suite of every store, and has no ability that it lacks."""

import json
from collections.abc import Iterator

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import ArgumentValueError, ConflictError, UnavailableError
from factorywager.model.settings import Settings
from factorywager.stores import abilities
from factorywager.stores.registry import open_store
from factorywager.stores.store import Store
from factorywager.testing import StoreConformance
from harness.servers.openbao import TOKEN, Development

pytestmark = pytest.mark.external

NAME = "openbao:///old/kv?version=1"
SERVICE = "com.example.old"


@pytest.fixture
def store(server: Development, monkeypatch: pytest.MonkeyPatch) -> Iterator[Store]:
    server.api("POST", "sys/mounts/old/kv", {"type": "kv"})  # once; then it is there
    monkeypatch.setenv("BAO_ADDR", server.address)
    monkeypatch.setenv("BAO_TOKEN", TOKEN)
    store = open_store(Settings({"flag": {"store": NAME}})).chosen
    assert not hasattr(store, "versions")
    yield store
    store.close()


@pytest.mark.long  # the tests of version 2 run the same lines often enough
class TestUnversioned(StoreConformance):
    """The fixture ``store`` is the one above."""


def test_kv_v1_store_has_no_versioning_capabilities(store: Store) -> None:
    for lacking in (abilities.KeepsVersions, abilities.Creates, abilities.Revises, abilities.KnowsOwners):
        assert not isinstance(store, lacking)
    with pytest.raises(ArgumentValueError, match="does not keep previous versions"):
        Secrets(store, interactive=False).versions(SERVICE, "db")


@pytest.mark.long
def test_openbaos_own_command_reads_and_writes_the_same_entries(store: Store, server: Development) -> None:
    secrets = Secrets(store, interactive=False)
    path = f"old/kv/{SERVICE}/db"
    secrets.set(SERVICE, "db", "öne\ntwo")
    assert server.cli("kv", "get", "-field=value", path) == "öne\ntwo"
    server.cli("kv", "put", path, "value=three", "owner=ops")
    secrets.set(SERVICE, "db", "four")  # and other fields stay
    assert json.loads(server.cli("kv", "get", "-format=json", path))["data"] == {"value": "four", "owner": "ops"}
    server.cli("kv", "put", path, "user=app")
    assert secrets.get(SERVICE, "db") == '{"user": "app"}'
    with pytest.raises(ConflictError, match="no field named 'value'"):
        secrets.set(SERVICE, "db", "five")


@pytest.mark.parametrize(
    ("name", "found", "hint"),
    [("openbao:///old/kv", "1", "old/kv?version=1"), ("openbao:///secret?version=1", "2", "secret")],
)
def test_wrong_kv_version_error_gives_the_correct_store_url(store: Store, name: str, found: str, hint: str) -> None:
    """An engine answers the paths of the other version as if nothing were there."""
    secrets = Secrets(name, interactive=False)
    asks = [lambda: secrets.set(SERVICE, "none", "one"), lambda: secrets.delete(SERVICE, "none")]
    if found == "2":  # version 1 can be read without the option
        asks.append(lambda: secrets.get(SERVICE, "none"))
    for ask in asks:
        with pytest.raises(UnavailableError, match=f"is KV version {found}") as caught:
            ask()
        assert f"specify the store as openbao://HOST/{hint}" in str(caught.value.hint)
    secrets.close()
