"""One store for each test; the suite's body does not know which."""

import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.stores.store import Store
from harness.stores import KEEPASSXC, KWALLET, STORES, VAULTS, open_store

collect_ignore = [] if hasattr(os, "fork") else ["test_forks.py"]


# Both facades end in the same flows, and a fork is the same to each daemon.  Where another store of the same kind has
# shown that, the rest is `long`.
_ALIKE = (KWALLET, KEEPASSXC, *VAULTS[1:])
_EXTERNAL = set(STORES) - {"memory", VAULTS[0]}  # the quick tests take only these two


@pytest.hookimpl(tryfirst=True)  # before pytest reads the marks
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        parameters = item.callspec.params if isinstance(item, pytest.Function) and hasattr(item, "callspec") else {}
        if parameters.get("store") in _ALIKE and (parameters.get("facade") == "asyncio" or "test_forks" in item.nodeid):
            item.add_marker(pytest.mark.long)
        if item.path.name == "test_stores.py" and parameters.get("store") in _EXTERNAL:
            item.add_marker(pytest.mark.external)


@pytest.fixture(params=STORES)
def store(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Store]:
    store = open_store(request.param, tmp_path, request.getfixturevalue)
    yield store
    store.close()
