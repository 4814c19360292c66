"""Records on a member's machine about a team's entries: for each team its own, whatever git does to the file."""

import os
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.addons.rotation import drivers
from factorywager.addons.rotation.rotations import Rotations, RotationTask
from factorywager.blocking import Secrets
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.model.ref import VAULT_KEYS_SERVICE
from factorywager.operations import Operations
from factorywager.stores.store import Options, Terms
from factorywager.stores.team.file import TEAM_FILE_NAME

from .conftest import Member

REF = Ref("com.example.shop", "token")


@pytest.fixture
def teams(member: Callable[..., Member], own_environment: None, tmp_path: Path) -> list[Member]:
    """One person in two teams."""
    places = [tmp_path / "one", tmp_path / "two"]
    for place in places:
        place.mkdir()
    both = [member(place) for place in places]
    both[1].own = both[0].own
    for each in both:
        each.init("alice")
        Secrets(each.store).set(*REF, "made-up")
    return both


def _rotations(member: Member) -> Rotations:
    return Rotations(Operations(member.store), drivers.make, os.environ, 1_800_000_000)


def test_creating_the_encryption_key_for_local_records_leaves_the_team_file_unchanged(teams: list[Member]) -> None:
    store, ref, terms = teams[0].store, Ref(VAULT_KEYS_SERVICE, "records"), Terms(Deadline(60), False)
    before = (teams[0].place / TEAM_FILE_NAME).read_bytes()
    assert not run(store.exists(ref, terms))
    assert [run(store.create(ref, Secret(value), terms, Options())) for value in ("one", "two")] == [True, False]
    assert run(store.exists(ref, terms)) is True
    assert run(store.get(ref, terms)) == Secret("one")
    assert (teams[0].place / TEAM_FILE_NAME).read_bytes() == before


def test_each_team_has_a_separate_rotation_journal(teams: list[Member]) -> None:
    for each in teams:
        mine = _rotations(each)
        run(mine.rotate(RotationTask(REF, "generated", {})))
        mine.close()
    for each in teams:
        mine = _rotations(each)
        (journal,) = run(mine.journals())
        run(mine.undo(journal))
        mine.close()
        assert Secrets(each.store).get(*REF) == "made-up"


def test_rotation_journal_is_still_found_after_switching_branches(teams: list[Member]) -> None:
    file = teams[0].place / TEAM_FILE_NAME
    before = file.read_bytes()
    mine = _rotations(teams[0])
    run(mine.rotate(RotationTask(REF, "generated", {})))
    mine.close()
    file.write_bytes(before)  # as `git switch` does
    (journal,) = run(_rotations(teams[0]).journals())
    assert journal.items[0].ref == REF
