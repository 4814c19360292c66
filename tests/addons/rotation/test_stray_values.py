"""Exposed values that this checkout's team file does not have: on a branch, in the user's store, or on a host."""

import re
from pathlib import Path

import pytest

from addons.rotation.offboarding import EXPOSED, PRODUCTION, Offboarding, answer, read_value
from harness.colleagues import LIVE, Colleague

pytestmark = [pytest.mark.long, pytest.mark.external]

PAY = "pay8Kd2Wq5Zr7Tn"
NEW = "next3Bv7Xc1Zq9Wd"
FINISH = f"{EXPOSED} --yes --no-wait"
FINISHED = "Nothing is left to rotate."
KNOWN = "a removed team member or an outsider knows this value of API_KEY"


@pytest.fixture
def team(tmp_path: Path) -> Offboarding:
    team = Offboarding(tmp_path)
    team.declare_drivers()
    team.alice.share()
    return team


def deploy_token(team: Offboarding) -> None:
    alice = team.alice
    alice.fw("project add PAY_TOKEN --optional")
    alice.fw(f"set PAY_TOKEN {PRODUCTION} --yes", stdin=PAY)
    alice.fw(f"team push PAY_TOKEN {PRODUCTION}")
    alice.fw(f"allow {PRODUCTION}")
    team.push(alice)
    alice.share()


def offboard_beside_branch(team: Offboarding) -> None:
    team.alice.git("checkout -qb pay")
    deploy_token(team)
    team.alice.git("checkout -q main")
    team.remove_bob()


def read_advice(user: Colleague) -> str:
    """Run the checklist, which must not be finished, and return what it says is left."""
    done = user.fw(f"{FINISH} --json", status=22)
    assert FINISHED not in done.err, done.err
    return "\n".join(done.json()["problems"])


def follow(user: Colleague, advice: str, command: str, stdin: str = "") -> None:
    user.fw(re.findall(rf"`fw ({command} [^`]*)`", advice)[0], stdin=stdin)


def check_finished(user: Colleague) -> None:
    done = user.fw(FINISH)
    assert FINISHED in done.err, done
    assert b"exposed" not in user.fw("status").out


def test_rotate_exposed_lists_a_value_on_another_git_branch_until_it_is_rotated(team: Offboarding) -> None:
    alice = team.alice
    offboard_beside_branch(team)
    for _ in range(2):
        assert "the branch pay;" in read_advice(alice)
    assert b"another branch has an exposed value" in alice.fw("status").out
    alice.share()
    alice.git("merge -q --no-edit pay")
    alice.fw(f"allow {PRODUCTION}")
    alice.fw(f"team resolve PAY_TOKEN alice {PRODUCTION}")
    alice.fw(f"rotate PAY_TOKEN {PRODUCTION} --exposed --yes --no-wait --driver generated")
    assert (team.root / "host/PAY_TOKEN").read_text() != PAY
    check_finished(alice)


@pytest.mark.parametrize("command", ["rotate", "delete"])
def test_rotate_exposed_still_lists_a_value_after_its_git_branch_is_deleted(team: Offboarding, command: str) -> None:
    alice = team.alice
    offboard_beside_branch(team)
    alice.git("branch -qD pay")
    alice.git("push -q origin :pay")
    assert "`fw team trust`" in read_advice(alice)
    alice.fw("team trust --yes")
    advice = read_advice(alice)
    assert "your vault has an exposed value" in advice
    assert b"your vault has an exposed value" in alice.fw("status").out
    assert f"`fw delete pay-token {PRODUCTION}`".encode() in alice.fw(f"{EXPOSED} --store team", status=22).out
    follow(alice, advice.replace("fw delete", "fw delete --yes"), command, NEW)
    advice = read_advice(alice)
    assert re.search("exposed.* still has PAY_TOKEN", advice)
    assert b"an exposed value is deployed" in alice.fw("status").out
    alice.fw(f"push command --forget --only PAY_TOKEN {PRODUCTION}")
    check_finished(alice)


def test_rotate_exposed_stops_listing_a_secret_on_a_git_branch_once_it_is_revoked_and_unused(team: Offboarding) -> None:
    alice = team.alice
    offboard_beside_branch(team)
    alice.fw(f"set pay-token {PRODUCTION} --yes", stdin=NEW)
    alice.fw(f"push command --forget --only PAY_TOKEN {PRODUCTION}")
    assert "the branch pay;" in read_advice(alice)
    alice.fw(f"secret revoke pay-token {PRODUCTION} --done")
    check_finished(alice)


def test_deleted_secret_is_listed_while_a_host_has_it(team: Offboarding) -> None:
    alice, carol = team.alice, team.carol
    deploy_token(team)
    carol.git("pull -q")
    carol.fw(f"allow {PRODUCTION}")
    team.push(carol)
    alice.fw(f"delete PAY_TOKEN {PRODUCTION} --store team --yes")
    alice.fw(f"delete PAY_TOKEN {PRODUCTION} --yes")
    team.remove_bob()
    assert "an exposed value is deployed" in read_advice(alice)
    alice.share()
    carol.git("pull -q")
    assert re.search("is deployed: .* still has PAY_TOKEN", read_advice(carol))  # she never had a copy
    assert b"an exposed value is deployed" in carol.fw("status").out


def test_deployed_secret_that_was_never_shared_is_not_listed(team: Offboarding) -> None:
    alice = team.alice
    alice.fw("project add PAY_TOKEN --optional")
    alice.fw(f"set PAY_TOKEN {PRODUCTION} --yes", stdin=PAY)
    team.remove_bob()
    team.push(alice)
    alice.fw(f"set PAY_TOKEN {PRODUCTION} --yes", stdin=NEW)
    check_finished(alice)


def test_exposed_stays_unfinished_if_a_host_cannot_be_checked(team: Offboarding) -> None:
    team.remove_bob()
    team.push(team.alice)
    team.alice.fw(FINISH)
    (path,) = team.alice.home.rglob("pushes/*/*.json")
    path.write_text(re.sub(r'"folder": ?"[^"]*"', '"folder": "gone"', path.read_text()))
    assert "the folder gone does not exist" in read_advice(team.alice)


def test_status_lists_exposed_values_beside_a_damaged_push_record(team: Offboarding) -> None:
    team.remove_bob()
    team.push(team.alice)
    (path,) = team.alice.home.rglob("pushes/*/*.json")
    path.write_text("{")
    assert b"`fw rotate --exposed`" in team.alice.fw("status").out


def test_rotate_exposed_lists_an_exposed_personal_override_but_not_an_outdated_local_copy(team: Offboarding) -> None:
    alice = team.alice
    team.remove_bob()
    team.carol.fw(FINISH)
    team.carol.share()
    alice.git("pull -q")
    check_finished(alice)
    alice.fw(f"team pull {PRODUCTION}")
    assert KNOWN in alice.fw(f"set API_KEY {PRODUCTION} --yes", stdin=LIVE).err
    follow(alice, read_advice(alice), "team pull")
    check_finished(alice)


def test_exposed_does_not_suggest_pushing_a_personal_value(team: Offboarding) -> None:
    team.remove_bob()
    team.push(team.alice)
    team.alice.fw(f"set API_KEY {PRODUCTION} --yes", stdin=NEW)
    done = team.alice.fw(FINISH, status=22)
    assert team.deployed == LIVE, done
    assert b"gets your own value" in done.out, done
    assert "`fw push" not in done.err + team.alice.fw("status").err


def test_restoring_an_exposed_value_with_undo_or_set_warns_and_does_not_suggest_fw_push(team: Offboarding) -> None:
    alice = team.alice
    team.remove_bob()
    team.push(alice)
    alice.fw(FINISH)
    done = alice.fw(f"rotate --undo --yes {PRODUCTION}")
    assert read_value(alice) == LIVE, done
    assert KNOWN in done.err, done
    assert "`fw push" not in done.err, done
    assert "`fw push" not in alice.fw("status").err
    alice.fw(FINISH)
    status, screen = answer(alice, f"set API_KEY {PRODUCTION}", ("Value for", LIVE), ("Change it", "y"))
    assert status == 0, screen
    assert KNOWN in screen, screen
    assert "`fw push" not in screen, screen
    done = alice.fw(f"set API_KEY {PRODUCTION} --yes", stdin=NEW)
    assert KNOWN not in done.err, done
    assert "`fw push" in done.err, done


@pytest.mark.parametrize("second", [NEW, ""])
def test_rotate_exposed_prompts_again_if_the_typed_value_is_exposed_too(tmp_path: Path, second: str) -> None:
    team = Offboarding(tmp_path)
    team.remove_bob()
    dialogue = [("[s]kip", "e"), ("value for", LIVE), ("exposed too", None), ("value for", second)]
    dialogue += [("Revoke the old value", "n")] if second else []
    status, screen = answer(team.alice, f"{EXPOSED} {PRODUCTION}", *dialogue)
    assert (status, read_value(team.alice)) == (22, second or LIVE), screen
