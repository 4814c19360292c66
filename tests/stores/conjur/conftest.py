"""A double of a Conjur server, and a store that has it."""

from collections.abc import Iterator

import pytest

from factorywager.stores.conjur.store import ConjurStore
from harness.mocks.conjur import ACCOUNT, KEY, LOGIN, Conjur


@pytest.fixture(scope="module")
def server() -> Iterator[Conjur]:
    server = Conjur()
    yield server
    server.stop()


@pytest.fixture
def store(server: Conjur, monkeypatch: pytest.MonkeyPatch) -> Iterator[ConjurStore]:
    """The store, told by the environment, as Conjur's own clients are."""
    monkeypatch.setenv("CONJUR_APPLIANCE_URL", f"{server.url}/api")
    monkeypatch.setenv("CONJUR_ACCOUNT", ACCOUNT)
    monkeypatch.setenv("CONJUR_AUTHN_LOGIN", LOGIN)
    monkeypatch.setenv("CONJUR_AUTHN_API_KEY", KEY)
    monkeypatch.delenv("CONJUR_CERT_FILE", raising=False)
    store = ConjurStore()
    yield store
    store.close()
