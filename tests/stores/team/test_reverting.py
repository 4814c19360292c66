"""`git revert` and `git cherry-pick` change exactly the secrets that the commit has changed."""

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import ConflictError
from factorywager.flow import blocking
from factorywager.model import Ref
from factorywager.system.git import run_git
from harness.runner import git
from harness.team import SOMEBODY

from .conftest import MAIN_FILE
from .damage import is_separator

pytestmark = pytest.mark.external

SERVICE = "com.example.shop"


class Repository:
    """Alice's clone, in which `b`, `d`, `f` and `h` have the value `old`."""

    def __init__(self, alice):
        self.alice = alice
        self.git("init -b main")
        alice.init("alice")
        alice.add("bob", SOMEBODY)
        self.change(b="old", d="old", f="old", h="old")

    def git(self, *words):
        git(self.alice.place, *words)
        self.alice.store.close()

    def find_commit(self, revision):
        return run_git(str(self.alice.place), "rev-parse", revision).decode().strip()

    def commit(self):
        self.git("add -A")
        self.git("commit -m change")

    def change(self, **values):
        """An empty value deletes the secret."""
        Secrets(self.alice.store).set_many(SERVICE, values)
        self.commit()

    def drop_separators(self):
        """Make it a file as releases before 2.0.0 write it."""
        rows = self.alice.commit()[MAIN_FILE].splitlines(keepends=True)
        self.alice.check_out({MAIN_FILE: b"".join(row for row in rows if not is_separator(row))})
        self.commit()

    def get(self, name):
        return self.alice.get(Ref(SERVICE, name))


@pytest.fixture
def repository(clone):
    return Repository(clone("alice"))


@pytest.mark.parametrize("value", ["wrong", ""], ids=["change", "deletion"])
@pytest.mark.parametrize("later", "bcefh")
def test_revert_undoes_a_change_and_keeps_a_later_one(repository, later, value):
    repository.change(d=value)
    repository.change(**{later: "new"})
    repository.git("revert --no-edit HEAD~")
    assert repository.get("d") == "old"
    assert repository.get(later) == "new"


@pytest.mark.parametrize("later", "bcefh")
def test_cherry_pick_does_not_bring_an_earlier_change(repository, later):
    repository.git("checkout -b topic")
    repository.change(d="unwanted")
    repository.change(**{later: "new"})
    repository.git("checkout main")
    repository.git("cherry-pick topic")
    assert repository.get("d") == "old"
    assert repository.get(later) == "new"


def test_revert_undoes_a_change_in_a_restricted_profile(repository):
    first, second = (Ref(f"{SERVICE}/production", name) for name in "ab")
    Secrets(repository.alice.store).set_many(first.service, {"a": "old", "b": "old"})
    assert repository.alice.restrict("production") == [first, second]
    repository.commit()
    for ref in (first, second):
        repository.alice.set(ref, "new")
        repository.commit()
    repository.git("revert --no-edit HEAD~")
    assert repository.alice.get(first) == "old"


def test_revert_undoes_a_distant_change_in_a_file_without_separators(repository):
    repository.drop_separators()
    repository.change(b="wrong")
    repository.change(h="new")
    repository.git("revert --no-edit HEAD~")
    assert repository.get("b") == "old"


@pytest.mark.parametrize("value", ["wrong", ""], ids=["change", "deletion"])
def test_revert_that_git_cannot_apply_is_a_conflict_until_it_is_resolved(repository, value):
    repository.drop_separators()
    repository.change(d=value)
    repository.change(f="new")
    repository.git("revert --no-edit HEAD~")
    with pytest.raises(ConflictError, match="git revert"):
        repository.get("d")
    assert repository.get("f") == "new"
    assert [ref.name for ref, _ in repository.alice.team().conflicts] == ["d"]

    alice = repository.alice
    chosen = blocking.run(alice.store.admin.read_value_by_member(Ref(SERVICE, "d"), "alice", alice.terms()))
    repository.change(d=chosen.reveal())
    assert repository.get("d") == "old"


def test_revert_of_a_change_from_before_a_removal_is_a_conflict(repository):
    repository.change(d="wrong")
    repository.alice.remove("bob")
    repository.commit()
    repository.git("revert --no-edit HEAD~")
    with pytest.raises(ConflictError):
        repository.get("d")


def test_revert_that_git_cannot_apply_is_a_conflict_before_it_is_committed(repository):
    repository.drop_separators()
    repository.change(d="wrong")
    repository.change(f="new")
    repository.git("revert --no-commit HEAD~")
    with pytest.raises(ConflictError, match="git revert"):
        repository.get("d")


def test_change_whose_revert_was_reverted_is_no_conflict(repository):
    repository.drop_separators()
    repository.change(d="new")
    repository.change(f="new")
    repository.git("revert --no-edit HEAD~")
    repository.change(b="new", f="newer")
    repository.git("revert --no-edit HEAD~")
    assert repository.get("d") == "new"


def test_revert_of_another_secret_does_not_hide_the_conflict(repository):
    repository.drop_separators()
    repository.change(b="wrong")
    repository.change(d="new")
    repository.git("revert --no-edit HEAD~")
    repository.change(h="wrong")
    repository.git("revert --no-edit HEAD")
    with pytest.raises(ConflictError, match="git revert"):
        repository.get("b")


def test_squash_that_quotes_a_revert_is_no_conflict(repository):
    repository.drop_separators()
    repository.git("checkout -b topic")
    repository.change(d="new")
    repository.git("checkout main")
    repository.change(f="new")
    repository.git("merge --squash topic")
    repository.git("commit -m", f"This reverts commit {repository.find_commit('topic')}.")
    assert repository.get("d") == "new"


def test_change_that_a_revert_has_kept_on_purpose_is_no_conflict_after_a_merge(repository):
    repository.drop_separators()
    repository.git("branch topic")
    repository.change(d="new")
    repository.change(h="wrong")
    repository.git("revert --no-commit HEAD")
    repository.git("commit -m", f"This reverts commit {repository.find_commit('HEAD~')}.")
    repository.git("checkout topic")
    repository.change(b="new")
    repository.git("merge main")
    assert repository.get("d") == "new"


def test_lines_that_a_merge_leaves_are_no_conflict_and_git_is_asked_once(repository, monkeypatch):
    repository.drop_separators()
    repository.git("branch topic")
    repository.change(d="new")
    repository.git("revert --no-edit HEAD")
    repository.git("revert --no-edit HEAD")
    repository.git("checkout topic")
    repository.change(f="new")
    repository.git("merge main")
    assert repository.get("d") == "new"

    repository.alice.store.close()
    monkeypatch.setattr("factorywager.stores.team.history.read_reverts", lambda *_: pytest.fail("git is asked again"))
    assert repository.get("f") == "new"
