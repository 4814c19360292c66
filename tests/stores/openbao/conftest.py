"""One OpenBao or HashiCorp Vault server for the tests of a module; each uses a service of its own."""

from collections.abc import Iterator

import pytest

from factorywager.stores.openbao.store import OpenBaoStore
from harness.servers.openbao import TOKEN, Development


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Development]:
    server = Development(tmp_path_factory.mktemp("openbao"))
    yield server
    server.stop()


@pytest.fixture(scope="module")
def hashicorp(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Development]:
    server = Development(tmp_path_factory.mktemp("hashicorp"), "vault")
    yield server
    server.stop()


@pytest.fixture
def store(server: Development, monkeypatch: pytest.MonkeyPatch) -> Iterator[OpenBaoStore]:
    """The store, told by the environment, as OpenBao's own command is."""
    monkeypatch.setenv("BAO_ADDR", server.address)
    monkeypatch.setenv("BAO_TOKEN", TOKEN)
    store = OpenBaoStore()
    yield store
    store.close()
