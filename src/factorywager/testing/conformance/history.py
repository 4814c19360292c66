"""Tests of previous versions, kept by the store or by the library, and of conditional writes."""

from datetime import UTC, datetime, timedelta

import pytest

from factorywager import Version
from factorywager.addons.sync.side import ABSENT, SideState, SyncSide
from factorywager.errors import ConflictError, NotFoundError
from factorywager.flow import blocking
from factorywager.model import Secret
from factorywager.operations import Operations
from factorywager.records.fingerprints import Fingerprints
from factorywager.stores.abilities import KeepsVersions, Lists
from factorywager.stores.store import Store
from factorywager.testing.caller import Caller

from .fixtures import Fixtures, needs


class HistoryConformance(Fixtures):
    """Tests of an entry's previous versions."""

    @needs(KeepsVersions)
    def test_every_value_is_a_version(self, keeping: Caller, service: str, store: Store) -> None:
        assert keeping.versions(service, "token") == []
        before = datetime.now(UTC) - timedelta(seconds=2)
        for value in ("one", "two", "three"):
            keeping.set(service, "token", value)

        versions = keeping.versions(service, "token")
        assert all(isinstance(version, Version) for version in versions)
        assert [(version.number, version.current) for version in versions] == [(1, False), (2, False), (3, True)]
        dates = [version.written for version in versions if version.written is not None]
        assert len(dates) >= 2  # the date of the first one may be unknown
        assert all(before <= date <= datetime.now(UTC) + timedelta(seconds=2) for date in dates)
        assert [keeping.get_version(service, "token", number=number) for number in (1, 2, 3, 4)] == [
            "one",
            "two",
            "three",
            None,
        ]

    @needs(KeepsVersions)
    def test_what_is_restored_is_a_new_version(self, keeping: Caller, service: str, store: Store) -> None:
        for value in ("one", "two"):
            keeping.set(service, "token", value)
        assert keeping.restore(service, "token", number=1) is None
        assert keeping.get(service, "token") == "one"
        versions = keeping.versions(service, "token")
        assert [(version.number, version.current) for version in versions] == [(1, False), (2, False), (3, True)]

    @needs(KeepsVersions)
    def test_a_version_that_is_not_there_is_not_found_and_changes_nothing(
        self, keeping: Caller, service: str, store: Store
    ) -> None:
        keeping.set(service, "token", "one")
        with pytest.raises(NotFoundError) as caught:
            keeping.restore(service, "token", number=7)
        assert (caught.value.store, caught.value.service, caught.value.name) == (store.name, service, "token")
        assert keeping.get(service, "token") == "one"
        assert len(keeping.versions(service, "token")) == 1


class RevisingConformance(Fixtures):
    """Tests of conditional writes. On a store without revisions, the value is read and compared instead."""

    @pytest.fixture
    def side(self, store: Store, interactive: bool, service: str) -> SyncSide:
        return SyncSide(Operations(store, interactive=interactive), service, Fingerprints())

    def test_only_a_known_state_is_replaced(self, side: SyncSide, store: Store) -> None:
        def change(value: str | None, state: SideState) -> SideState:
            return blocking.run(side.change("token", None if value is None else Secret(value), state))

        first = change("one", ABSENT)
        for value in ("two", None):
            for stale in (ABSENT, SideState("another", "another")):
                with pytest.raises(ConflictError):
                    change(value, stale)
        second = change("two", first)
        with pytest.raises(ConflictError):
            change("three", first)
        if isinstance(store, Lists):
            assert blocking.run(side.states({})) == {"token": second}
        assert change(None, second) == ABSENT
        again = change("four", ABSENT)
        assert again.revision not in (first.revision, second.revision)
        change(None, again)
