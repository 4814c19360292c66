"""A store that has every optional feature."""

import pytest

from harness.mocks.full_store import FullStore


@pytest.fixture
def full() -> FullStore:
    return FullStore()
