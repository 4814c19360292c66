"""The merge of two branches by git: every entry can be read that only one of them has changed, and no change is
lost."""

from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import AccessDeniedError, ConflictError, CorruptError, UnreadableWarning
from factorywager.flow import blocking
from factorywager.model import Ref
from factorywager.stores.team.file import TEAM_FILE_NAME, decode_team_file
from harness.runner import git

from .conftest import Member

pytestmark = pytest.mark.external

SERVICE = "com.example.shop"
Make = Callable[..., Member]


class Team:
    """Alice and Bob, each with a clone."""

    def __init__(self, member: Make, folder: Path) -> None:
        for name in ("alice", "bob"):
            (folder / name).mkdir()
        self.alice, self.bob = member(folder / "alice"), member(folder / "bob")
        self.alice.init("alice")
        self.alice.add("bob", self.bob.key)
        self.set(self.alice, one="1", two="2", three="3")
        self.base = folder / "base"
        self.base.write_bytes(self.file(self.alice).read_bytes())
        self.file(self.bob).write_bytes(self.base.read_bytes())

    @staticmethod
    def file(member: Member) -> Path:
        return member.place / TEAM_FILE_NAME

    @staticmethod
    def set(member: Member, **values: str) -> None:
        Secrets(member.store).set_many(SERVICE, values)

    @staticmethod
    def get(member: Member, name: str) -> str | None:
        return Secrets(member.store).get(SERVICE, name)

    def merge(self, how: str = "--union") -> None:
        """Give both clones what git makes of them; ``--diff3`` leaves the marks of a conflict."""
        alice, bob = self.file(self.alice), self.file(self.bob)
        conflicts = range(128) if how == "--diff3" else 0  # the status is their number
        git(alice.parent, "merge-file", how, alice, self.base, bob, status=conflicts)
        bob.write_bytes(alice.read_bytes())


@pytest.fixture
def team(member: Make, tmp_path: Path) -> Team:
    return Team(member, tmp_path)


@pytest.mark.parametrize("how", ["--union", "--diff3"])
def test_merge_keeps_the_changes_of_both_branches(team: Team, how: str) -> None:
    team.set(team.alice, one="alice's", new_a="a")
    team.set(team.bob, two="bob's", new_b="b")
    Secrets(team.bob.store).delete(SERVICE, "three")
    team.merge(how)
    for member in (team.alice, team.bob):
        found = {name: team.get(member, name) for name in ("one", "two", "three", "new_a", "new_b")}
        assert found == {"one": "alice's", "two": "bob's", "three": None, "new_a": "a", "new_b": "b"}


@pytest.mark.parametrize("how", ["--union", "--diff3"])
def test_get_raises_conflict_error_until_resolved_if_both_branches_changed_the_entry(team: Team, how: str) -> None:
    team.set(team.alice, one="alice's")
    team.set(team.bob, one="bob's first")
    team.set(team.bob, one="bob's second")
    team.merge(how)
    with pytest.raises(ConflictError, match="alice and bob") as caught:
        team.get(team.alice, "one")
    assert "team resolve" in str(caught.value.hint)
    assert team.get(team.alice, "two") == "2"
    assert [(ref.name, by) for ref, by in team.alice.team().conflicts] == [("one", ["alice", "bob"])]
    value = blocking.run(team.alice.store.admin.read_value_by_member(Ref(SERVICE, "one"), "bob", Member.terms()))
    team.set(team.alice, one=value.reveal())
    assert team.get(team.alice, "one") == "bob's second"
    assert team.alice.team().conflicts == []


def test_merge_conflict_in_one_entry_leaves_the_others_readable(team: Team) -> None:
    """Also where several are read at once, as `run` does, or all are compared, as `sync` does."""
    secrets = Secrets(team.alice.store)
    before = blocking.run(team.alice.store.revisions(SERVICE, Member.terms()))
    team.set(team.alice, one="alice's")
    team.set(team.bob, one="bob's")
    team.merge()
    with pytest.warns(UnreadableWarning, match="has a merge conflict"):
        assert secrets.get_many(SERVICE) == {"two": "2", "three": "3"}
    with pytest.warns(UnreadableWarning):
        assert secrets.get_many(SERVICE, ["one", "two"]) == {"two": "2"}
    after = blocking.run(team.alice.store.revisions(SERVICE, Member.terms()))
    assert after.keys() == before.keys()
    assert {name for name in after if after[name] != before[name]} == {"one"}


def test_merge_keeps_an_entry_deleted_on_one_branch_and_changed_on_the_other(team: Team) -> None:
    Secrets(team.alice.store).delete(SERVICE, "one")
    team.set(team.bob, one="still needed")
    team.merge()
    assert team.get(team.alice, "one") == "still needed"


def test_merge_keeps_the_members_added_on_both_branches(team: Team, member: Make) -> None:
    erin, frank = member(team.alice.place), member(team.alice.place)
    team.alice.add("erin", erin.key)
    team.bob.add("frank", frank.key)
    team.merge()
    assert len(decode_team_file(team.file(team.alice).read_bytes()).envelopes) == 2
    for each in (team.alice, erin, frank):
        assert team.get(each, "one") == "1"
    team.set(frank, one="frank's")
    assert len(decode_team_file(team.file(team.alice).read_bytes()).envelopes) == 1
    assert [team.get(each, "one") for each in (team.alice, erin, frank)] == ["frank's"] * 3


def test_value_merged_from_a_branch_that_predates_a_member_removal_raises_conflict_error(team: Team) -> None:
    """It could as well be from the one who left, who knows the earlier key."""
    team.alice.add("carol", "age1usduegqzu3meqlw2w6jzq7rlp0y0c542jse9409zyvk03fvjqdasutzyyr")
    team.alice.remove("carol")
    team.set(team.bob, one="bob's", new="new")
    team.merge()
    for name in ("one", "new"):
        with pytest.raises(ConflictError, match="bob"):
            team.get(team.alice, name)
    assert [ref.name for ref in team.alice.team().exposed] == ["new", "one", "three", "two"]
    assert team.get(team.alice, "two") == "2"
    value = blocking.run(team.alice.store.admin.read_value_by_member(Ref(SERVICE, "one"), "bob", Member.terms()))
    assert value.reveal() == "bob's"


def test_member_removed_on_the_other_branch_gets_access_denied_after_a_merge(team: Team) -> None:
    """The error must not say that the file is damaged, or users would restore it from git."""
    team.set(team.bob, two="bob's")
    team.alice.remove("bob")
    team.merge()
    for act in (lambda: team.get(team.bob, "one"), team.bob.team):
        with pytest.raises(AccessDeniedError, match="you do not have the current team key"):
            act()


def test_get_raises_corrupt_error_after_merging_two_branches_that_each_removed_a_member(
    team: Team, member: Make
) -> None:
    """Each has a key that the other's former member must not get."""
    carol, dave = member(team.alice.place), member(team.alice.place)
    team.alice.add("carol", carol.key)
    team.alice.add("dave", dave.key)
    team.base.write_bytes(team.file(team.alice).read_bytes())
    team.file(team.bob).write_bytes(team.base.read_bytes())
    team.alice.remove("carol")
    team.bob.remove("dave")
    team.merge()
    team.alice.store.close()
    with pytest.raises(CorruptError) as caught:
        team.get(team.alice, "one")
    assert "remove" in str(caught.value.hint)


def test_git_merges_team_file_changes_to_different_secrets_without_a_conflict(member: Make, tmp_path: Path) -> None:
    """The whole way: `team init` has told git how."""
    alice = member()

    git(tmp_path, "init -b main")
    alice.init("alice")
    git(tmp_path, "add .")
    git(tmp_path, "commit -m", "a team")
    git(tmp_path, "checkout -b other")
    Team.set(alice, b="b")
    git(tmp_path, "commit -a -m b")
    git(tmp_path, "checkout main")
    Team.set(alice, a="a")
    git(tmp_path, "commit -a -m a")
    git(tmp_path, "merge other")
    assert (Team.get(alice, "a"), Team.get(alice, "b")) == ("a", "b")
