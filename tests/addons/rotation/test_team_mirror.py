"""A rotation changes both the team file and the user's copy, and an undo picks the rotation that the user means."""

from unittest.mock import patch

import pytest

from factorywager.addons.rotation.copies import Copies, find_password_copies
from factorywager.cli.session import Session
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.stores.vault.store import VaultStore
from harness.colleagues import DEVELOPMENT, LIVE
from rules.local_team import (
    CONFLICT,
    FINISH,
    IN_TEAM,
    NEW,
    OTHER,
    PRODUCTION,
    declare_drivers,
    load_team,
    remove_bob,
    replace_values,
)

pytestmark = pytest.mark.external

ROTATE = f"rotate API_KEY {PRODUCTION} --yes"
UNDO = f"rotate --undo {PRODUCTION} --yes"


def rotate_both(team) -> None:
    team.alice.fw("rotate API_KEY")
    team.alice.fw(ROTATE)


def change_in_team(team) -> None:
    team.carol.fw("set API_KEY --store team", stdin=NEW)


def rotate_as_carol(team) -> None:
    team.carol.fw(ROTATE)


@pytest.fixture
def load(tmp_path_factory):
    return lambda *steps: load_team(tmp_path_factory, remove_bob, declare_drivers, *steps)


@pytest.mark.parametrize("store", ["vault", "team"])
def test_rotate_and_undo_change_both_the_team_file_and_the_local_copy(load, store):
    team = load()
    team.alice.fw(f"{ROTATE} --store {store}")
    assert team.valid == {team.alice.read(), team.alice.read_own()} != {LIVE}
    team.alice.fw(f"{UNDO} --store {store}")
    assert team.valid == {team.alice.read(), team.alice.read_own()} == {LIVE}


@pytest.mark.long
@pytest.mark.smoke
def test_teammates_later_change_takes_precedence_over_a_rotated_local_copy(load):
    team = load()
    team.alice.protect()
    team.alice.fw(f"{FINISH} {PRODUCTION}")
    team.carol.fw(f"set API_KEY {IN_TEAM}", stdin=NEW)
    assert (team.alice.read_own(), team.alice.read(PRODUCTION)) == (team.deployed, NEW)


def test_personal_override_and_team_value_are_rotated_independently(load):
    alice = load().alice
    alice.fw("set API_KEY", stdin=NEW)
    alice.fw("rotate API_KEY")
    assert alice.read("--store team") == DEVELOPMENT
    own = alice.read_own("")
    alice.fw("rotate API_KEY --store team")
    assert alice.read_own("") == own


def test_rotation_creates_no_local_copy_for_a_member_without_one(load):
    carol = load().carol
    assert "own value" not in carol.fw(f"{FINISH} {PRODUCTION}").err
    assert carol.read() != LIVE
    carol.fw("get api-key --service local.shop/production", status=3)


@pytest.mark.parametrize("store", ["vault", "team"])
def test_a_rotation_starts_from_the_team_s_value_not_an_old_copy(load, store):
    team = load(rotate_as_carol)
    team.alice.fw(f"{ROTATE} --store {store}")
    assert team.valid == {team.alice.read()} == {team.alice.read_own()}


def test_a_dry_run_checks_the_team_s_value_and_does_not_update_an_outdated_copy(load):
    alice = load(rotate_as_carol).alice
    done = alice.fw(f"{ROTATE} --dry-run")
    assert "already rejects" not in done.err
    assert "Updated" not in done.err
    assert alice.read_own() == LIVE


@pytest.mark.parametrize("line", [FINISH, "rotate --store team"])
def test_rotate_updates_an_outdated_local_copy_even_if_it_is_not_recorded_as_a_copy(tmp_path_factory, line):
    alice = load_team(tmp_path_factory, declare_drivers, change_in_team, remove_bob).alice
    alice.forget_copies()
    alice.fw(f"{line} API_KEY")
    assert alice.read_own("") == alice.read("--store team")


@pytest.mark.parametrize("line", [f"{ROTATE} --store team", f"{FINISH} {PRODUCTION}"], ids=["plain", "exposed"])
@pytest.mark.long
@pytest.mark.smoke
def test_rotate_at_a_terminal_updates_a_passphrase_protected_local_copy(load, line):
    alice = load().alice
    alice.protect()
    alice.forget_copies()
    alice.answer(line)
    assert alice.read_own() == alice.read() != LIVE


def test_rotating_a_secret_read_only_from_the_personal_store_keeps_the_team_file_unchanged(tmp_path_factory):
    team = load_team(tmp_path_factory)
    team.declare('chain = ["store"]')
    before = team.file.read_bytes()
    team.alice.fw("rotate API_KEY --driver generated")
    assert team.file.read_bytes() == before


def test_team_rotation_does_not_update_another_repositorys_entry(load):
    alice = load().alice
    with patch.object(Session, "is_foreign", lambda session, service, store=None: store == "vault"):
        alice.fw("rotate API_KEY --store team")
    assert alice.read_own("") == DEVELOPMENT != alice.read("--store team")


@pytest.mark.parametrize("store", ["vault", "team"])
def test_rotate_fails_on_a_branch_whose_team_file_is_outdated(load, store):
    team = load()
    with team.on_branch():
        team.alice.fw(f"set API_KEY {IN_TEAM}", stdin=NEW)
    team.alice.fw(f"{ROTATE} --store {store}", status=CONFLICT)
    assert team.valid == {LIVE}


@pytest.mark.parametrize("store", ["vault", "team"])
def test_rotate_fails_if_the_team_file_cannot_be_written(tmp_path_factory, store):
    team = load_team(tmp_path_factory, declare_drivers)
    team.alice.fw("team restrict production bob")
    team.carol.fw("team remove bob", status=22)
    team.alice.fw(f"allow {PRODUCTION}")
    team.alice.fw(f"{ROTATE} --store {store}", status=CONFLICT)
    assert team.valid == {LIVE}


@pytest.mark.parametrize(("first", "second"), [("vault", "team"), ("team", "vault")])
def test_unfinished_rotation_in_the_vault_or_team_store_blocks_a_new_rotation_in_the_other(load, first, second):
    team = load()
    team.alice.fw(f"{ROTATE} --overlap 12h --store {first}")
    valid = team.valid
    team.alice.fw(f"{ROTATE} --store {second}", status=CONFLICT)
    assert team.valid == valid


def test_rotate_undo_finds_a_team_file_rotation_without_the_store_option(load):
    team = load(rotate_as_carol)
    team.carol.fw(f"{UNDO} --store vault", status=3)
    assert "Commit that file" in team.carol.fw(UNDO).err
    assert {team.carol.read()} == team.valid == {LIVE}


@pytest.mark.long
@pytest.mark.smoke
def test_rotate_undo_picks_the_latest_rotation_across_the_vault_and_the_team_store(load):
    team = load()
    team.alice.fw(f"{ROTATE} --store team")
    between = team.alice.read()
    team.alice.fw(ROTATE)
    team.alice.fw(UNDO)
    assert team.valid == {team.alice.read()} == {between}


@pytest.mark.long
@pytest.mark.smoke
def test_undo_does_not_skip_another_profiles_later_rotation(load):
    alice = load(rotate_both).alice
    assert alice.answer("rotate --undo").status == CONFLICT
    assert f"fw rotate API_KEY --undo {PRODUCTION}" in alice.fw("rotate --undo", status=CONFLICT).err
    alice.fw("rotate API_KEY --undo")
    assert alice.read_own("") == DEVELOPMENT
    assert alice.read() != LIVE


@pytest.mark.parametrize("selection", ["API_KEY", "--profile default"])
def test_an_undo_changes_only_the_selected_profile(load, selection):
    alice = load(rotate_both).alice
    alice.answer(f"rotate --undo {selection}")
    assert alice.read_own("") == DEVELOPMENT
    assert alice.read() != LIVE


def test_rotate_undo_exits_with_3_if_only_a_different_profile_or_secret_was_rotated(load):
    alice = load().alice
    alice.fw("rotate API_KEY")
    alice.fw(UNDO, status=3)
    alice.fw("rotate other --undo", status=3)


@pytest.mark.parametrize("verb", ["--undo", "--resume --no-wait"])
def test_a_dry_run_of_undo_or_resume_changes_nothing(load, verb):
    team = load()
    team.alice.fw(f"{ROTATE} --overlap 12h")
    valid = team.valid
    team.alice.fw(f"rotate {verb} {PRODUCTION} --yes --dry-run")
    assert team.valid == valid


def test_rotate_resume_keeps_the_old_value_valid_during_the_overlap_or_while_it_is_deployed(load):
    team = load()
    team.alice.fw(f"{ROTATE} --overlap 12h --store team")
    team.alice.fw(f"rotate --resume {PRODUCTION} --yes")
    team.alice.answer(f"rotate --resume {PRODUCTION} --no-wait", "n")
    assert LIVE in team.valid
    assert "tee" in team.alice.fw(f"rotate --resume {PRODUCTION} --no-wait --dry-run").err
    assert PRODUCTION in team.alice.fw("rotate --resume").err


def test_rotate_undo_fails_and_keeps_a_value_that_was_set_after_the_rotation(load):
    alice = load(rotate_both).alice
    alice.share(OTHER, "")
    for options in ("--dry-run", ""):
        alice.fw(f"rotate API_KEY --undo {options}", status=CONFLICT)
    assert alice.read_own("") == OTHER


def test_rotate_undo_to_an_exposed_value_warns_that_the_host_has_the_undone_value(load):
    assert "that you have just replaced" in load(replace_values).alice.fw(UNDO).err


@pytest.mark.parametrize("is_replaced", [False, True])
def test_copies_of_a_password_are_found_in_every_service(tmp_path, is_replaced):
    rotated, old_copy, new_copy = Ref("a.shop", "url"), Ref("a.blog", "old"), Ref("a.shop", "new")
    url = "postgresql://app:{}@db.test/shop".format
    operations = Operations(VaultStore(tmp_path / "vault"))
    try:
        for ref, value in {rotated: url(NEW), old_copy: LIVE, new_copy: NEW, Ref("a.shop", "other"): OTHER}.items():
            run(operations.set(ref, Secret(value)))
        old = {rotated: Secret(url(LIVE))}
        found = run(find_password_copies([operations], [rotated], old, is_replaced=is_replaced))
        unchanged = run(find_password_copies([operations], [rotated], {rotated: Secret(url(NEW))}, is_replaced=True))
    finally:
        operations.close()
    assert found == (Copies({old_copy}, {new_copy}) if is_replaced else Copies({new_copy}, set()))
    assert unchanged == Copies(set(), set())
