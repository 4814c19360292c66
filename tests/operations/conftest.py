"""A store that has every optional feature."""

from __future__ import annotations

import pytest

from harness.mocks.full_store import FullStore


@pytest.fixture
def full() -> FullStore:
    return FullStore()
