"""One double of Infisical for the tests of a module; each uses a service of its own."""

from collections.abc import Iterator

import pytest

from factorywager.stores.infisical.store import InfisicalStore
from harness.mocks.infisical import CLIENT, PASSWORD, PROJECT, InfisicalApi


@pytest.fixture(scope="module")
def server() -> Iterator[InfisicalApi]:
    server = InfisicalApi()
    yield server
    server.stop()


@pytest.fixture
def store(server: InfisicalApi, monkeypatch: pytest.MonkeyPatch) -> Iterator[InfisicalStore]:
    """The store, told by the environment, as Infisical's own command line is."""
    monkeypatch.delenv("INFISICAL_TOKEN", raising=False)
    monkeypatch.setenv("INFISICAL_UNIVERSAL_AUTH_CLIENT_ID", CLIENT)
    monkeypatch.setenv("INFISICAL_UNIVERSAL_AUTH_CLIENT_SECRET", PASSWORD)
    monkeypatch.setenv("INFISICAL_PROJECT_ID", PROJECT)
    monkeypatch.setenv("INFISICAL_DOMAIN", server.url)
    store = InfisicalStore()
    yield store
    store.close()
