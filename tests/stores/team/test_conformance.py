"""The team file store passes the conformance suite."""

from collections.abc import Callable

import pytest

from factorywager.stores.team.store import TeamStore
from factorywager.testing import StoreConformance

pytestmark = pytest.mark.external


class TestTeam(StoreConformance):
    @pytest.fixture
    def store(self, member: Callable) -> TeamStore:  # type: ignore[type-arg]
        alice = member()
        alice.init("alice")
        return alice.store
