"""A rotation in a team starts from the team's current value, and only if its result can reach the team."""

import itertools
import shutil
from pathlib import Path

import pytest

from addons.rotation.offboarding import PRODUCTION, Offboarding, read_value, run_killed
from harness.colleagues import LIVE, Colleague

pytestmark = [pytest.mark.long, pytest.mark.external]

ROTATE = f"rotate API_KEY {PRODUCTION}"


@pytest.fixture
def team(tmp_path: Path) -> Offboarding:
    team = Offboarding(tmp_path)
    team.declare_drivers()
    team.remove_bob()
    return team


def read_both(user: Colleague) -> set[str]:
    return {read_value(user, f"{PRODUCTION} --store {store}") for store in ("vault", "team")}


def rotate_as_carol(team: Offboarding) -> str:
    team.carol.git("pull -q")
    team.carol.fw(ROTATE)
    team.carol.share()
    team.alice.git("pull -q")
    return read_value(team.carol)


@pytest.mark.parametrize("name", ["alice", "carol"])
@pytest.mark.parametrize("change", ["key", "line"])
def test_rotate_fails_in_an_older_checkout(team: Offboarding, name: str, change: str) -> None:
    user = getattr(team, name)
    if change == "line":
        rotate_as_carol(team)
        team.alice.fw(f"team pull {PRODUCTION}")
    valid = team.valid
    user.git("checkout -qb old")
    user.git("checkout HEAD~1 -- factorywager.team")
    for options in ("", "--dry-run", "--leaked"):
        done = user.fw(f"{ROTATE} {options}", status=12)
        assert "older" in done.err, done
        assert team.valid == valid, done


def test_rotate_starts_from_the_team_value_if_the_local_copy_is_outdated(team: Offboarding) -> None:
    current = rotate_as_carol(team)
    team.alice.fw(ROTATE)
    assert read_both(team.alice) == team.valid != {current}
    team.alice.fw(f"rotate --undo {PRODUCTION}")
    assert read_both(team.alice) == team.valid == {current}


def test_undo_needs_force_after_a_teammates_later_rotation(team: Offboarding) -> None:
    team.alice.fw(f"{ROTATE} --driver generated")
    team.alice.share()
    team.carol.git("pull -q")
    team.carol.fw(f"{ROTATE} --driver generated")
    team.carol.share()
    team.alice.git("pull -q")
    team.alice.fw(f"rotate --undo {PRODUCTION}", status=12)
    assert read_value(team.alice) == read_value(team.carol)
    team.alice.fw(f"rotate --undo --force {PRODUCTION}")
    assert read_both(team.alice) == {LIVE}


def test_rotate_undo_needs_no_secret_name_for_a_member_without_local_copies(team: Offboarding) -> None:
    team.carol.fw(ROTATE)
    team.carol.fw(f"rotate --undo {PRODUCTION}")
    assert {read_value(team.carol)} == team.valid == {LIVE}
    assert len(team.carol.read_team()["exposed"]) == 2


def test_rotate_resume_updates_the_team_file_after_a_kill_at_any_write(team: Offboarding, tmp_path_factory) -> None:
    saved = shutil.copytree(team.root, tmp_path_factory.mktemp("saved") / "root", symlinks=True)
    for writes in itertools.count(1):
        if not run_killed(team.alice, ROTATE, writes):
            break
        team.alice.fw(f"rotate --resume {PRODUCTION}")
        assert read_both(team.alice) == team.valid, writes
        shutil.rmtree(team.root)
        shutil.copytree(saved, team.root, symlinks=True)
    assert writes > 3
