"""`rotate` in a project with several profiles."""

from pathlib import Path

import pytest

from addons.rotation.offboarding import PRODUCTION, Offboarding, read_value
from harness.colleagues import DEVELOPMENT, LIVE, Colleague, import_project

pytestmark = [pytest.mark.long, pytest.mark.external]

ROTATE = "rotate API_KEY --driver generated"
UNDO_PRODUCTION = "`fw rotate API_KEY --undo --profile production`"


@pytest.fixture
def alice(tmp_path: Path) -> Colleague:
    return import_project(tmp_path)


def test_undo_fails_if_another_profile_was_rotated_later(alice: Colleague) -> None:
    alice.fw(ROTATE)
    alice.fw(f"{ROTATE} {PRODUCTION}")
    before = (read_value(alice, ""), read_value(alice))
    text = alice.fw("rotate --undo", status=12).err
    assert UNDO_PRODUCTION in text
    assert "`fw rotate API_KEY --undo`" in text
    assert (read_value(alice, ""), read_value(alice)) == before
    assert "value of API_KEY (production)." in alice.fw(UNDO_PRODUCTION[4:-1]).err
    alice.fw("rotate --undo")
    assert (read_value(alice, ""), read_value(alice)) == (DEVELOPMENT, LIVE)


@pytest.mark.parametrize("selection", ["API_KEY", "--profile default"])
def test_rotate_undo_with_a_secret_name_or_profile_option_undoes_only_that_rotation(
    alice: Colleague, selection: str
) -> None:
    alice.fw(ROTATE)
    alice.fw(f"{ROTATE} {PRODUCTION}")
    assert "old value of API_KEY." in alice.fw(f"rotate --undo {selection}").err
    assert read_value(alice, "") == DEVELOPMENT
    assert read_value(alice) != LIVE
    done = alice.fw("rotate --undo", status=3)
    assert UNDO_PRODUCTION in done.err, done


def test_status_and_resume_report_another_profiles_rotation(tmp_path: Path) -> None:
    team = Offboarding(tmp_path)
    team.declare_drivers()
    team.remove_bob()
    team.alice.fw(f"rotate API_KEY {PRODUCTION} --overlap 1h")
    for option in ("--status", "--resume"):
        done = team.alice.fw(f"rotate {option}")
        assert "No rotations" not in done.err, done
        assert f"; run `fw rotate API_KEY {option} {PRODUCTION}`" in done.err
    assert b"draining" in team.alice.fw(f"rotate API_KEY --status {PRODUCTION}").out


def test_rotate_reports_the_team_file_of_a_restricted_profile(tmp_path: Path) -> None:
    alice = Offboarding(tmp_path).alice
    alice.fw("team restrict production carol")
    for line in (ROTATE, "rotate --undo"):
        done = alice.fw(f"{line} {PRODUCTION}")
        assert "Also updated API_KEY (production) in factorywager.production.team;" in done.err
    alice.fw("delete API_KEY --yes")
    alice.fw(f"delete API_KEY {PRODUCTION} --yes")
    assert "only the team file has it" in alice.fw(f"secret history API_KEY {PRODUCTION}", status=3).err
    assert "git" in alice.fw(f"secret history API_KEY {PRODUCTION} --store team", status=2).err


@pytest.mark.parametrize("name", ["alice", "carol"])
def test_rotate_fails_for_a_secret_of_development_and_suggests_the_profile_that_stores_it(
    tmp_path: Path, name: str
) -> None:
    team = Offboarding(tmp_path)
    team.alice.fw("project add NEW_TOKEN")
    team.alice.fw("set NEW_TOKEN --yes", stdin="new4Gh7Jk2Lp9Sd")
    team.alice.fw("team push NEW_TOKEN")
    team.alice.fw("team restrict production carol")
    team.alice.share()
    team.carol.git("pull -q")
    user = getattr(team, name)
    done = user.fw(f"rotate NEW_TOKEN --driver generated {PRODUCTION}", status=3)
    assert "is stored in" not in done.err, done
    assert "only the default profile has a value" in done.err, done
    assert "pass `--profile default`" in done.err
    user.fw("rotate NEW_TOKEN --driver generated --profile default")
