"""One double of Doppler for the tests of a module; each uses a service of its own."""

from collections.abc import Iterator

import pytest

from factorywager.stores.doppler.store import DopplerStore
from harness.mocks.doppler import TOKEN, DopplerApi


@pytest.fixture(scope="module")
def server() -> Iterator[DopplerApi]:
    server = DopplerApi()
    yield server
    server.stop()


@pytest.fixture
def store(server: DopplerApi, monkeypatch: pytest.MonkeyPatch) -> Iterator[DopplerStore]:
    """The store, told by the environment, as Doppler's own command line is."""
    monkeypatch.setenv("DOPPLER_TOKEN", TOKEN)
    monkeypatch.setenv("DOPPLER_API_HOST", server.url)
    store = DopplerStore()
    yield store
    store.close()
