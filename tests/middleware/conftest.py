"""A cache over a watched memory store, with a clock that the test sets."""

from collections.abc import Callable

import pytest

from factorywager.middleware import cache as module
from harness.caller import Caller
from harness.mocks.watched import Clock, Watched


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    clock = Clock()
    monkeypatch.setattr(module, "monotonic", clock)
    return clock


@pytest.fixture
def store() -> Watched:
    store = Watched()
    store.put("token", "one")
    return store


@pytest.fixture
def secrets(store: Watched, open_secrets: Callable[..., Caller]) -> Caller:
    return open_secrets(store, cache=60)
