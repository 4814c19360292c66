"""Adding and removing members changes all the files that it must, or none."""

from collections.abc import Callable
from types import SimpleNamespace

import pytest

from factorywager import Secrets
from factorywager.errors import AccessDeniedError, ArgumentValueError, ConflictError, NotFoundError
from factorywager.flow import blocking
from factorywager.model import Ref
from factorywager.system.files.exchange import FileDraft
from harness.team import SOMEBODY

from .conftest import MAIN_FILE, PROFILE_FILE, Member

TOKEN = Ref("com.example.shop", "token")
LIVE = Ref("com.example.shop/production", "token")


@pytest.fixture
def pair(clone: Callable[[str], Member]) -> SimpleNamespace:
    """Alice and Bob, each with a clone of the commit ``first``."""
    alice, bob = map(clone, ("alice", "bob"))
    alice.init("alice")
    alice.add("bob", bob.key)
    bob.check_out(alice.commit())
    return SimpleNamespace(alice=alice, bob=bob, first=alice.commit())


def test_team_init_dry_run_creates_neither_a_member_key_nor_a_team_file(clone) -> None:
    alice = clone("alice")
    admin = alice.store.dry_run_admin
    blocking.run(admin.init("alice", alice.terms()))
    assert blocking.run(admin.key(alice.terms())) is None
    key = alice.key
    blocking.run(admin.init("alice", alice.terms()))
    assert blocking.run(admin.key(alice.terms())) == key
    assert list(alice.place.iterdir()) == []
    alice.init("alice")
    with pytest.raises(ConflictError, match="a team file already exists"):
        blocking.run(admin.init("alice", alice.terms()))


def test_dry_runs_of_team_add_remove_and_trust_change_nothing(pair) -> None:
    admin = pair.alice.store.dry_run_admin
    terms = pair.alice.terms()
    blocking.run(admin.add("carol", SOMEBODY, terms))
    assert blocking.run(admin.remove("bob", terms)) == ([""], [])
    with pytest.raises(ConflictError, match="already a member"):
        blocking.run(admin.add("bob", SOMEBODY, terms))
    assert pair.alice.commit() == pair.first
    pair.alice.remove("bob")
    pair.alice.check_out(pair.first)
    blocking.run(admin.trust(terms))
    with pytest.raises(ConflictError, match="before a member was removed"):
        pair.alice.set(TOKEN, "made-up")


def test_team_add_dry_run_fails_if_the_team_file_is_not_writable(pair, monkeypatch: pytest.MonkeyPatch) -> None:
    def deny(draft: FileDraft, data: bytes) -> None:
        raise AccessDeniedError("read-only file system")

    monkeypatch.setattr(FileDraft, "check_writable", deny)
    with pytest.raises(AccessDeniedError, match="read-only"):
        blocking.run(pair.alice.store.dry_run_admin.add("carol", SOMEBODY, pair.alice.terms()))


def test_team_remove_dry_run_does_not_complete_an_interrupted_profile_restriction(pair) -> None:
    pair.alice.restrict("production", "bob")
    interrupted = {**pair.alice.commit(), **pair.first}
    pair.alice.check_out(interrupted)
    blocking.run(pair.alice.store.dry_run_admin.remove("bob", pair.alice.terms(), "production"))
    assert pair.alice.commit() == interrupted


def test_team_add_and_remove_reject_a_wrong_member_name_with_a_hint_and_change_nothing(pair) -> None:
    alice = pair.alice
    alice.add("alicia", SOMEBODY)
    alice.restrict("production")
    before = alice.commit()
    for attempt, message, hint in (
        (lambda: alice.add("bbo", None, "production"), "public key is needed", "`bob`"),
        (lambda: alice.remove("alcie", "production"), "not a member of the profile production", "`alice`"),
        (lambda: alice.remove("alicia", "production"), "not a member of the profile production", "`fw team list`"),
        (lambda: alice.remove("nobody"), "nobody is not a member", "`fw team list`"),
    ):
        with pytest.raises(NotFoundError, match=message) as caught:
            attempt()
        assert hint in caught.value.hint
    with pytest.raises(ArgumentValueError, match="last member"):
        alice.remove("alice", "production")
    with pytest.raises(ArgumentValueError, match="not a restricted profile"):
        alice.remove("bob", "")
    assert alice.commit() == before


def test_team_add_rejects_and_remove_ignores_the_profile_argument_if_no_profile_is_restricted(pair) -> None:
    with pytest.raises(ArgumentValueError, match="not a restricted profile"):
        pair.alice.add("carol", SOMEBODY, "production")
    assert pair.alice.commit() == pair.first
    pair.alice.add("carol", SOMEBODY)
    assert pair.alice.remove("bob", "production") == ([""], [])
    assert [line.names[0] for line in pair.alice.team().members] == ["alice", "carol"]


def test_team_add_to_a_profile_fails_on_a_branch_from_before_the_profile_was_restricted(pair) -> None:
    pair.alice.restrict("production", "bob")
    pair.alice.check_out(pair.first)
    with pytest.raises(ConflictError, match="before the profile production was restricted"):
        pair.alice.add("carol", SOMEBODY, "production")
    assert pair.alice.commit() == pair.first


def test_team_remove_changes_no_team_file_if_one_profile_file_is_outdated(pair) -> None:
    pair.alice.add("carol", SOMEBODY)
    pair.alice.restrict("production", "bob")
    pair.alice.restrict("staging", "bob", "carol")
    older = pair.alice.commit()["factorywager.staging.team"]
    pair.alice.remove("carol", "staging")
    before = {**pair.alice.commit(), "factorywager.staging.team": older}
    pair.alice.check_out(before)
    with pytest.raises(ConflictError, match="before a member was removed"):
        pair.alice.remove("bob")
    assert pair.alice.commit() == before


def test_team_remove_reports_as_unfinished_only_profiles_that_the_removed_member_could_read(pair) -> None:
    pair.alice.restrict("production", "bob")
    pair.alice.restrict("staging")
    files = pair.alice.commit()
    del files[PROFILE_FILE]
    pair.alice.check_out(files)
    with pytest.raises(NotFoundError, match="nobody is not a member"):
        pair.alice.remove("nobody")
    removal = pair.alice.remove("bob")
    assert (removal.files, [each.name for each in removal.unfinished]) == ([""], ["production"])


def test_adding_to_a_profile_fails_while_a_removal_from_it_is_unfinished(pair) -> None:
    pair.alice.add("carol", SOMEBODY)
    pair.alice.restrict("production", "carol")
    pair.bob.check_out(pair.alice.commit())
    pair.bob.remove("carol")
    again = pair.bob.remove("carol")
    assert (again.files, [each.name for each in again.unfinished]) == ([], ["production"])
    pair.alice.check_out(pair.bob.commit())
    with pytest.raises(ConflictError, match="carol has left the team") as caught:
        pair.alice.add("bob", None, "production")
    assert "`fw team remove carol --profile production`" in caught.value.hint
    assert pair.alice.commit() == pair.bob.commit()


def test_member_removed_from_a_profile_sees_its_current_members_and_cannot_write_to_it(pair) -> None:
    pair.alice.restrict("production", "bob")
    pair.alice.set(LIVE, "made-up")
    pair.alice.remove("bob", "production")
    pair.bob.check_out(pair.alice.commit())
    assert pair.bob.team().profiles[0].members == ["alice"]
    with pytest.raises(AccessDeniedError) as caught:
        pair.bob.set(LIVE, "made-up")
    assert "members (alice)" in caught.value.hint


def test_team_status_reports_a_damaged_member_line_and_still_recognizes_intact_members(pair) -> None:
    pair.alice.restrict("production", "bob")
    pair.alice.set(LIVE, "made-up")
    files = pair.alice.commit()
    forged = (b'"member":"bob","by":"alice"', b'"member":"bob","by":"carol"')
    for name in (MAIN_FILE, PROFILE_FILE):
        pair.alice.check_out({**files, name: files[name].replace(*forged)})
        status = pair.alice.team()
        assert (status.me, status.damaged) == ("alice", ["bob is damaged"])
        assert status.profiles[0].is_member is True
        assert status.profiles[0].problem is None


def test_forged_member_removal_is_reported_as_damage_and_marks_no_secret_as_exposed(pair) -> None:
    pair.alice.set(TOKEN, "made-up")
    pair.alice.add("carol", SOMEBODY)
    forged = pair.alice.commit()[MAIN_FILE].replace(b'"member":"carol",', b'"member":"carol","gone":true,')
    pair.alice.check_out({MAIN_FILE: forged})
    status = pair.alice.team()
    assert (status.former, status.exposed, status.damaged) == ([], [], ["carol is damaged"])


def test_read_value_by_member_returns_that_members_latest_value_in_a_merge_conflict(pair) -> None:
    def choose(name: str) -> str:
        return blocking.run(pair.alice.store.admin.read_value_by_member(TOKEN, name, pair.alice.terms())).reveal()

    branches = []
    for person, value in ((pair.alice, "made-up-first"), (pair.alice, "made-up-last"), (pair.bob, "made-up-bob")):
        person.check_out(pair.first)
        person.set(TOKEN, value)
        branches.append(person.commit())
    pair.alice.check_out(*branches)
    assert (choose("alice"), choose("bob")) == ("made-up-last", "made-up-bob")
    Secrets(pair.alice.store).delete(*TOKEN)
    for name in ("alice", "bob"):
        with pytest.raises(NotFoundError, match=f"{name} has not written a value"):
            choose(name)
