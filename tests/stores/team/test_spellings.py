"""The team that was seen in a file is found under every spelling of its path, as any release recorded it."""

import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.errors import AuthenticationError, BestPracticeWarning, ConflictError
from factorywager.flow import blocking
from factorywager.model import Ref, Secret
from factorywager.model.home import records_directory
from factorywager.model.ref import TEAM_KEYS_SERVICE
from factorywager.stores.choice import FixedChoice
from factorywager.stores.store import PLAIN
from factorywager.stores.team.file import TEAM_FILE_NAME, decode_team_file
from factorywager.stores.team.store import TeamStore

from .conftest import Member

Make = Callable[..., Member]
TOKEN = Ref("com.example.shop", "token")


@pytest.fixture
def real(tmp_path: Path) -> Path:
    (tmp_path / "real").mkdir()
    return tmp_path / "real"


@pytest.fixture
def link(real: Path) -> Path:
    real.with_name("link").symlink_to(real)
    return real.with_name("link")


def _enter(person: Member, place: Path) -> None:
    """The next command of this person, who reaches the file by this path."""
    person.store.close()
    person.store = TeamStore(str(place), key_store=lambda: FixedChoice(person.own))


def _store_token(person: Member) -> None:
    blocking.run(person.store.set(TOKEN, Secret("made-up"), person.terms(), PLAIN))


def _use_1_5(person: Member, place: Path, *key_ids: str) -> None:
    """Leave only what 1.5.0 recorded after a write by this path: the file's keys, unless others are given."""
    if not key_ids:
        key_ids = (decode_team_file((place / TEAM_FILE_NAME).read_bytes()).lines["alice",][0].key,)
    shutil.rmtree(records_directory("team-seen", ""))
    for suffix, text in (("", key_ids[0]), (" before", " ".join(key_ids[1:]))):
        if text:
            record = Ref(TEAM_KEYS_SERVICE, f"{place / TEAM_FILE_NAME}{suffix}")
            blocking.run(person.own.set(record, Secret(text), person.terms(), PLAIN))


def _replace_team(place: Path, victim: Member, member: Make) -> None:
    key = victim.key
    (place / TEAM_FILE_NAME).unlink(missing_ok=True)
    stranger = member(place)
    stranger.init("stranger")
    stranger.add("alice", key)


def _require_rejection(person: Member, place: Path) -> AuthenticationError:
    _enter(person, place)
    with pytest.raises(AuthenticationError, match="may have been replaced") as caught:
        person.team()
    return caught.value


def test_replaced_team_file_is_rejected_when_opened_through_a_symlink(member: Make, real: Path, link: Path) -> None:
    alice = member(real)
    alice.init("alice")
    _replace_team(real, alice, member)
    _require_rejection(alice, link)


def test_replaced_team_file_is_rejected_if_release_1_5_recorded_the_original_via_a_symlink(
    member: Make, real: Path, link: Path
) -> None:
    alice = member(link)
    alice.init("alice")
    _use_1_5(alice, link)
    _replace_team(real, alice, member)
    _require_rejection(alice, link)
    _require_rejection(alice, real)


def test_replaced_team_file_is_rejected_after_the_checkout_moved_and_left_a_symlink(member: Make, real: Path) -> None:
    alice = member(real)
    alice.init("alice")
    moved = real.rename(real.with_name("moved"))
    real.symlink_to(moved)
    _replace_team(moved, alice, member)
    _require_rejection(alice, moved)


def test_unrelated_team_file_is_rejected_after_the_checkouts_symlink_is_retargeted_to_it(
    member: Make, real: Path, link: Path
) -> None:
    alice = member(real)
    alice.init("alice")
    _enter(alice, link)
    _store_token(alice)
    other = real.with_name("other")
    other.mkdir()
    _replace_team(other, alice, member)
    link.unlink()
    link.symlink_to(other)
    _require_rejection(alice, link)


def test_team_recorded_for_one_checkout_does_not_block_another_checkout(member: Make, real: Path) -> None:
    alice = member(real)
    alice.init("alice")
    other = real.with_name("other")
    other.mkdir()
    _replace_team(other, alice, member)
    _enter(alice, other)
    _store_token(alice)


@pytest.mark.parametrize("release", ["this", "1.5.0"])
@pytest.mark.parametrize("used", ["real", "link"])
def test_team_trust_applies_to_both_the_real_path_and_a_symlink_to_the_checkout(
    member: Make, real: Path, link: Path, used: str, release: str
) -> None:
    alice = member(link)
    alice.init("alice")
    if release == "1.5.0":
        _use_1_5(alice, link)
    _replace_team(real, alice, member)
    assert "`fw team trust`" in str(_require_rejection(alice, real.with_name(used)).hint)
    differences = blocking.run(alice.store.admin.compare_with_record(alice.terms()))
    assert (differences.foreign_files, differences.new_readers) == ([""], {"": ["stranger"]})
    blocking.run(alice.store.admin.trust(alice.terms()))
    for place in (real, link):
        _enter(alice, place)
        _store_token(alice)


def test_member_removal_recorded_by_release_1_5_blocks_writes_in_an_older_checkout(member: Make, real: Path) -> None:
    alice = member(real)
    alice.init("alice")
    alice.add("bob", member(real).key)
    old = Path(shutil.copytree(real, real.with_name("old")))
    alice.remove("bob")
    files = [decode_team_file((place / TEAM_FILE_NAME).read_bytes()) for place in (real, old)]
    _use_1_5(alice, real, *(file.lines["alice",][0].key for file in files))
    _enter(alice, old)
    with pytest.warns(BestPracticeWarning, match="before a member was removed"), pytest.raises(ConflictError):
        _store_token(alice)


def test_member_removal_via_a_symlink_blocks_writes_to_the_old_team_file_at_the_real_path(
    member: Make, real: Path, link: Path
) -> None:
    alice = member(real)
    alice.init("alice")
    alice.add("bob", member(real).key)
    old = (real / TEAM_FILE_NAME).read_bytes()
    _enter(alice, link)
    alice.remove("bob")
    (real / TEAM_FILE_NAME).write_bytes(old)
    _enter(alice, real)
    with pytest.warns(BestPracticeWarning, match="before a member was removed"), pytest.raises(ConflictError):
        _store_token(alice)
