"""A machine and another store; both are vaults, unless a test needs a server."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.stores.openbao.store import OpenBaoStore
from factorywager.stores.vault.store import VaultStore
from harness.servers.openbao import TOKEN, Development

from .machines import Machine, fill, held


@pytest.fixture(autouse=True)
def _environment(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("FACTORYWAGER_HOME", str(tmp_path / "home"))  # so that it is put back


@pytest.fixture
def other(tmp_path: Path) -> VaultStore:
    return VaultStore(tmp_path / "other")


@pytest.fixture
def machine(tmp_path: Path, other: VaultStore) -> Machine:
    return Machine(tmp_path / "home", other)


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Development]:
    server = Development(tmp_path_factory.mktemp("openbao"))
    yield server
    server.stop()


@pytest.fixture
def company(server: Development, monkeypatch: pytest.MonkeyPatch) -> Iterator[OpenBaoStore]:
    monkeypatch.setenv("BAO_ADDR", server.address)
    monkeypatch.setenv("BAO_TOKEN", TOKEN)
    store = OpenBaoStore()
    fill(store, dict.fromkeys(held(store)))
    yield store
    store.close()
