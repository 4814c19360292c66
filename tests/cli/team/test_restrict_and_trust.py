"""Each check of `fw team restrict` and `fw team trust`. test_restrict.py and test_members.py have the journeys."""

from pathlib import Path
from unittest.mock import patch

import pytest

from factorywager.errors import AccessDeniedError
from factorywager.project.manifest_file import ManifestChange
from factorywager.project.project import Project
from harness.runner import git
from rules.local_team import CONFLICT, IN_TEAM, NEW, load_team

pytestmark = pytest.mark.external

RESTRICT = "team restrict production"
SHARED = '[secrets.SENTRY]\nchain = ["company"]\n[sources.company]\nkind = "team"\nservice = "company"\n'
LIVE_SERVICE = '[secrets.LIVE.profile.production]\nchain = ["live"]\n[sources.live]\nkind = "team"\nservice = "live"\n'


def remove_bob_on_branch(team):
    with team.on_branch():
        team.alice.fw("team remove bob")


def restrict_on_branch(team):
    with team.on_branch():
        team.alice.fw(RESTRICT)


def change_on_branch(team):
    with team.on_branch():
        team.alice.fw(f"set API_KEY {IN_TEAM}", stdin=NEW)


def replace_file(team):
    key = team.alice.fw("team key").text.strip()
    team.file.unlink()
    team.carol.fw("team init mallory --force")
    team.carol.fw(f"team add alice {key}")


def damage_record(team):
    for path in team.alice.home.rglob("team-seen/*/*"):
        if path.name not in ("lock", "paths"):
            path.write_text("junk")


@pytest.fixture
def shop(tmp_path_factory):
    team = load_team(tmp_path_factory)
    git(team.directory, "init -q")
    return team


def read_files(team) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in team.directory.rglob("factorywager.*")}


def add_project(team, folder: str, text: str) -> Path:
    path = team.directory / folder / "factorywager.toml"
    path.parent.mkdir(parents=True)
    path.write_text(text.replace("[project]", "[project]\nroot = true").replace("shop", path.parent.name))
    return path


@pytest.mark.parametrize(
    ("words", "old", "new", "status"),
    [
        pytest.param("default", "", "", 2, id="default profile"),
        pytest.param("prodution", "", "", 2, id="unknown profile"),
        pytest.param("production dave", "", "", 3, id="unknown member"),
        pytest.param("production --dry-run", "", "", 0, id="dry run"),
        pytest.param("production", '"local.shop"', '"shop/production"', 2, id="the project's service"),
        pytest.param("production", '"team"\n', '"team"\nservice = "company"\n', 2, id="one service"),
        pytest.param("production", "[secrets.", f"{LIVE_SERVICE}[secrets.", 2, id="a service for production"),
    ],
)
def test_team_restrict_changes_no_file_if_it_is_rejected_or_a_dry_run(shop, words, old, new, status):
    shop.manifest.write_text(shop.manifest.read_text().replace(old, new))
    before = read_files(shop)
    shop.alice.fw(f"team restrict {words}", status=status)
    assert read_files(shop) == before


def test_secrets_are_not_moved_to_a_file_that_git_ignores(shop):
    (shop.directory / ".gitignore").write_text("*.production.*\n")
    before = read_files(shop)
    shop.alice.fw(RESTRICT, status=CONFLICT)
    assert read_files(shop) == before


@pytest.mark.parametrize(
    ("owner", "check", "options"),
    [(ManifestChange, "write", ""), (ManifestChange, "write", "--dry-run"), (Project, "require_checked_out", "")],
)
def test_no_secret_moves_if_the_manifest_cannot_be_written(shop, owner, check, options):
    before = read_files(shop)
    with patch.object(owner, check, side_effect=AccessDeniedError("read-only")):
        shop.alice.fw(f"{RESTRICT} {options}", status=4)
        assert read_files(shop) == before


def test_team_restrict_fails_if_another_projects_secrets_would_stay_unrestricted(shop):
    add_project(shop, "web", shop.manifest.read_text() + LIVE_SERVICE)
    shop.alice.fw(RESTRICT, status=2)


def test_restrict_sets_the_required_version_only_in_this_teams_projects(shop):
    text = shop.manifest.read_text()
    texts = {"web": text, "other": text, "plain": '[project]\nname = "plain"\n', "broken": "["}
    texts["newer"] = text.replace("[project]", '[project]\nrequires = ">= 1.6.0"')
    paths = [shop.manifest, *(add_project(shop, *each) for each in texts.items())]
    (shop.directory / "other/factorywager.team").touch()
    said = shop.alice.fw(RESTRICT).err
    assert [path.parent.name for path in paths if '">=1.6"' in path.read_text()] == ["shop", "web"]
    assert "broken" in said


def test_restrict_locks_out_other_members_and_reports_remaining_exposure(shop):
    shop.declare(f'{SHARED}[profiles.europe]\ninherits = ["production"]')
    said = shop.alice.fw(f"{RESTRICT} bob").err
    assert [word for word in ("SENTRY", "europe", "--exposed") if word not in said] == []
    shop.carol.fw(f"get API_KEY {IN_TEAM}", status=4)


@pytest.mark.parametrize(
    ("step", "named"),
    [
        (remove_bob_on_branch, "bob can read"),
        (remove_bob_on_branch, "alice"),
        (restrict_on_branch, "production"),
        (change_on_branch, "API_KEY"),
        (replace_file, "mallory can read"),
        (damage_record, "carol"),
    ],
)
def test_team_trust_shows_how_the_team_file_differs_before_asking_for_confirmation(tmp_path_factory, step, named):
    alice = load_team(tmp_path_factory, step).alice
    done = alice.answer("team trust --quiet", "n")
    assert done.status == 6
    assert named in done.err


def test_team_trust_accepts_an_outdated_team_file_only_after_confirmation(tmp_path_factory):
    alice = load_team(tmp_path_factory, remove_bob_on_branch).alice
    assert "bob" in alice.fw("team trust", status=2).err
    assert "bob" in alice.fw("team trust --dry-run").err
    declined = alice.answer("team trust", "n")
    assert declined.status == 6
    assert "bob" in declined.err
    alice.fw(f"set API_KEY {IN_TEAM}", stdin=NEW, status=CONFLICT)
    alice.answer("team trust", "y")
    alice.fw(f"set API_KEY {IN_TEAM}", stdin=NEW)


def test_team_trust_fails_if_the_team_file_changes_during_the_prompt(tmp_path_factory):
    team = load_team(tmp_path_factory, remove_bob_on_branch)
    assert team.alice.answer("team trust", lambda: replace_file(team), "y").status == CONFLICT


def test_second_team_init_needs_force_at_a_terminal_and_in_a_script(shop):
    for line in ("add *.toml", "commit -qm start", "branch early", "add .", "commit -qm team", "switch -q early"):
        git(shop.directory, line)
    assert shop.carol.answer("team init carol").status == CONFLICT
    shop.carol.fw("team init carol", status=CONFLICT)
    assert shop.file.exists() is False
    assert "already exists" not in shop.carol.fw("team init carol --force").err
