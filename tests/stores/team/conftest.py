"""A team's file in a folder of the test's own, and members who each have a store of their own for their keys."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from factorywager.flow import Deadline, blocking
from factorywager.stores.choice import FixedChoice
from factorywager.stores.memory import ProcessMemory
from factorywager.stores.store import Terms
from factorywager.stores.team.admin import TeamStatus
from factorywager.stores.team.store import TeamStore


class Member:
    """A person with a clone of the repository.

    Args:
        place: the clone.
    """

    def __init__(self, place: Path) -> None:
        self.place = place
        self.own = ProcessMemory()  # which closing leaves as it is, as any store that lasts
        self.store = TeamStore(str(place), key_store=lambda: FixedChoice(self.own))

    @staticmethod
    def terms() -> Terms:
        return Terms(Deadline(60), False)

    @property
    def key(self) -> str:
        """His public key."""
        key = blocking.run(self.store.admin.key(self.terms()))
        assert key is not None
        return key

    def init(self, name: str) -> None:
        blocking.run(self.store.admin.init(name, self.terms()))

    def add(self, name: str, key: str) -> None:
        blocking.run(self.store.admin.add(name, key, self.terms()))

    def remove(self, name: str) -> None:
        blocking.run(self.store.admin.remove(name, self.terms()))

    def team(self) -> TeamStatus:
        return blocking.run(self.store.admin.status(self.terms()))


@pytest.fixture
def member(tmp_path: Path) -> Iterator[Callable[..., Member]]:
    """Makes members; those of one place work on one file."""
    made = []

    def make(place: Path | None = None) -> Member:
        made.append(Member(place or tmp_path))
        return made[-1]

    yield make
    for each in made:
        each.store.close()
        each.own.clear()
