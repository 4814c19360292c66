"""A double of a Connect server, and a store that has it."""

from collections.abc import Iterator

import pytest

from factorywager.stores.onepassword.store import OnePasswordStore
from harness.mocks.onepassword import TOKEN, Connect


@pytest.fixture(scope="module")
def server() -> Iterator[Connect]:
    server = Connect()
    yield server
    server.stop()


@pytest.fixture
def store(server: Connect, monkeypatch: pytest.MonkeyPatch) -> Iterator[OnePasswordStore]:
    """The store, told by the environment, as 1Password's own client is."""
    monkeypatch.setenv("OP_CONNECT_HOST", server.url)
    monkeypatch.setenv("OP_CONNECT_TOKEN", TOKEN)
    monkeypatch.delenv("OP_VAULT", raising=False)
    store = OnePasswordStore()
    yield store
    store.close()
