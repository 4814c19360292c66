"""A team's file in a folder of the test's own, and members who each have a store of their own for their keys."""

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from factorywager import Secrets
from factorywager.flow import Deadline, blocking
from factorywager.model import Ref, Secret
from factorywager.stores.choice import FixedChoice
from factorywager.stores.memory import ProcessMemory
from factorywager.stores.store import Terms
from factorywager.stores.team.admin import Removal, TeamStatus
from factorywager.stores.team.store import TeamStore

MAIN_FILE = "factorywager.team"
PROFILE_FILE = "factorywager.production.team"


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

    def add(self, name: str, key: str | None, profile: str | None = None) -> None:
        blocking.run(self.store.admin.add(name, key, self.terms(), profile))

    def remove(self, name: str, profile: str | None = None) -> Removal:
        return blocking.run(self.store.admin.remove(name, self.terms(), profile))

    def restrict(self, profile: str, *names: str) -> list[Ref]:
        return blocking.run(self.store.admin.restrict(profile, names, self.terms()))

    def trust(self) -> None:
        blocking.run(self.store.admin.trust(self.terms()))

    def get(self, ref: Ref) -> str | None:
        return Secrets(self.store).get(*ref)

    def set(self, ref: Ref, value: str) -> None:
        Secrets(self.store).set(*ref, value)

    def find_older(self, *refs: Ref) -> dict[Ref, str]:
        return blocking.run(self.store.checkout.find_older_entries(refs, self.terms()))

    def find_replaced(self, ref: Ref, value: str | None) -> str | None:
        """Why this value is not the team's newest."""
        values = {ref: None if value is None else Secret(value)}
        return blocking.run(self.store.checkout.find_replaced_values(values, "compare", self.terms())).get(ref)

    def commit(self) -> dict[str, bytes]:
        """The team files in the clone."""
        return {file.name: file.read_bytes() for file in self.place.glob("*.team")}

    def check_out(self, *commits: dict[str, bytes]) -> None:
        """Check out one commit, or the union merge of several, and start a new process."""
        for file in self.place.glob("*.team"):
            file.unlink()
        for name in {name for commit in commits for name in commit}:
            rows = [row for commit in commits for row in commit.get(name, b"").splitlines(keepends=True)]
            (self.place / name).write_bytes(b"".join(dict.fromkeys(rows)))
        self.store.close()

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


@pytest.fixture
def clone(member: Callable[..., Member], tmp_path: Path) -> Callable[[str], Member]:
    """Makes members who each have a folder of their own."""

    def make(name: str) -> Member:
        (tmp_path / name).mkdir()
        return member(tmp_path / name)

    return make
