"""The releases that know no restricted profiles, in a team that has one."""

import subprocess
import sys
from pathlib import Path

import pytest

from harness.colleagues import found_team
from harness.runner import git
from harness.team import SOMEBODY

ROOT = Path(__file__).parents[2]
GET = "get API_KEY --profile production"
NEW = "new8Zx7Cv6Bn5Mq"

pytestmark = [pytest.mark.long, pytest.mark.release]  # it needs the repository's history


@pytest.fixture(params=["3ef5fb5", "0e615b9"], ids=["1.4.0", "1.5.0"])
def run_release(request, tmp_path):
    """Runs the released program in a colleague's checkout. Not every command of 1.4.0 has ``--profile``."""
    packed = git(ROOT, "archive", request.param, "src")
    subprocess.run(["tar", "-x"], input=packed.out, cwd=tmp_path, check=True, timeout=60)

    def run(person, line, stdin="", profile="production"):
        return subprocess.run(
            [sys.executable, "-m", "factorywager", *line.split()],
            input=stdin,
            cwd=person.directory,
            env=person.env | {"PYTHONPATH": str(tmp_path / "src"), "FACTORYWAGER_PROFILE": profile},
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )

    return run


def test_a_release_fails_loudly_after_the_restriction(tmp_path, run_release):
    alice, bob, _ = found_team(tmp_path)
    bob.fw("team pull API_KEY")  # a development copy, which production would inherit
    assert run_release(bob, "get API_KEY", profile="default").returncode == 0
    alice.fw("team restrict production bob")
    alice.share()
    bob.git("pull -q")
    before = bob.read_files()
    for line in ("run -- printenv API_KEY", "get API_KEY", "export", "check"):
        done = run_release(bob, line)
        assert (done.returncode != 0, done.stdout) == (True, ""), done
        assert "requires FactoryWager >=1.6" in done.stderr
    assert run_release(bob, "set API_KEY --store team", NEW).returncode != 0
    assert bob.read_files() == before


@pytest.mark.parametrize("run_release", ["3e949a8"], ids=["2.0.0"], indirect=True)
def test_a_release_is_told_to_upgrade_once_a_key_is_only_in_a_profile(tmp_path, run_release):
    alice, bob, _ = found_team(tmp_path)
    alice.fw("team restrict production bob")
    alice.fw(f"team add server {SOMEBODY} --profile production")
    alice.git("restore factorywager.toml")  # the team file alone must stop it
    alice.share()
    bob.git("pull -q")
    before = bob.read_files()
    for line in ("team list", "team remove server", f"team add server {SOMEBODY}", "set API_KEY --store team", GET):
        done = run_release(bob, line, NEW)
        assert (done.returncode, "upgrade factorywager" in done.stderr) == (10, True), done
    assert bob.read_files() == before


def test_a_release_s_value_in_the_main_file_is_a_conflict(tmp_path, run_release):
    alice, bob, carol = found_team(tmp_path)
    alice.fw("team restrict production bob")
    alice.fw("set API_KEY --profile production --store team --yes", stdin="rotated3Er4Ty5U")
    alice.share()
    done = run_release(carol, "set API_KEY --store team", NEW)
    assert done.returncode == 0, done
    carol.git("commit -qam change")
    carol.git("pull -q --no-edit")
    carol.git("push -q")
    bob.git("pull -q")
    bob.fw(GET, status=12)
    team = bob.read_team()
    assert ([each["by"] for each in team["conflicts"]], len(team["exposed"])) == ([["alice", "carol"]], 1)
    bob.fw("team resolve API_KEY carol --profile production")
    team = bob.read_team()
    assert (bob.fw(GET).text, team["conflicts"], len(team["exposed"])) == (f"{NEW}\n", [], 1)
    bob.share()
    carol.git("pull -q")
    carol.fw(f"{GET} --store team", status=4)


def test_a_release_s_removal_is_listed_as_unfinished(tmp_path, run_release):
    alice, _, carol = found_team(tmp_path)
    alice.fw("team restrict production bob")
    alice.share()
    carol.git("pull -q")
    run_release(carol, "team remove bob")  # which needs no manifest
    carol.share()
    alice.git("pull -q")
    assert alice.read_team()["profiles"][0]["leavers"] == ["bob"]
    alice.fw("set API_KEY --profile production --store team --yes", stdin=NEW, status=12)
    alice.fw("team remove bob")
    alice.fw("set API_KEY --profile production --store team --yes", stdin=NEW)
