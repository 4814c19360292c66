"""`status` and `ui` show a project's secrets wherever they are, and agree with `check` about what is missing."""

from contextlib import closing
from typing import Any

import pytest

from factorywager.addons.diagnostics.overview.overview import Overview
from factorywager.addons.ui.actions import ACTIONS, ActionContext
from factorywager.addons.ui.source import OverviewSource
from factorywager.cli.options import CommonOptions
from factorywager.cli.reader import parse_options
from factorywager.model import Ref
from harness.command_line import CommandLine

pytestmark = pytest.mark.external

TOKEN = "madeUp8d7f6g5h4j3k2l1ZxQ"
PROJECT = '[project]\nname = "shop"\nservice = "local.shop"\n'


def _report(command: CommandLine, **env: str) -> dict[str, Any]:
    return command.fw("status --json", env=env).json()


@pytest.fixture
def shared(command: CommandLine) -> CommandLine:
    """Only the team file has the value."""
    (command.directory / ".env").write_text(f"API_TOKEN={TOKEN}\n")
    command.fw("team init alice")
    command.fw("import --store team")
    return command


@pytest.mark.long
def test_status_shows_the_team_s_secrets(shared: CommandLine) -> None:
    done = shared.fw("status")
    assert done.err.splitlines()[0].partition(": ")[2] == "1 secret, no problems found."
    shared.fw("set API_TOKEN --store team --expires 1d", stdin=TOKEN)
    assert shared.fw("status").out.splitlines()[-1].split()[:2] == [b"API_TOKEN", b"due"]


def test_status_fails_if_it_cannot_read_the_team_file(shared: CommandLine) -> None:
    done = shared.fw("status", env={"FACTORYWAGER_HOME": str(shared.directory / "no member")}, status=21)
    assert "no problems" not in done.err
    assert "could not read the team" in done.err


@pytest.mark.parametrize(
    ("declared", "missing"),
    [
        ("[secrets.A]", ["A"]),
        ("[secrets.GIVEN]", []),
        ('[secrets.A]\ndefault = "x"', []),
        ('[secrets.GIVEN]\n[secrets.A]\ncompose = "x${GIVEN}"', []),
        ('[secrets.A]\n[secrets.B]\n[groups.login]\nat_least_one = ["A", "B"]', ["A or B"]),
    ],
)
def test_status_and_check_agree_on_missing_secrets(command: CommandLine, declared: str, missing: list[str]) -> None:
    (command.directory / "factorywager.toml").write_text(f"{PROJECT}{declared}\n")
    command.fw("check", env={"GIVEN": TOKEN}, status=3 if missing else 0)
    assert _report(command, GIVEN=TOKEN)["missing"] == missing
    assert ("no problems found" in command.fw("status", env={"GIVEN": TOKEN}).err) is not bool(missing)


def test_status_reports_an_expiring_secret_of_a_profile_that_is_not_selected(command: CommandLine) -> None:
    (command.directory / "factorywager.toml").write_text(f"{PROJECT}[secrets.A]\n[profiles.staging]\n")
    staging = {"FACTORYWAGER_PROFILE": "staging"}
    command.fw("set A --expires 1d", stdin=TOKEN, env=staging)
    report = _report(command)
    assert (report["missing"], report["found"][0]["service"]) == (["A"], "local.shop/staging")


@pytest.mark.long
@pytest.mark.filterwarnings("ignore:no system keyring")
def test_ui_action_targets_the_store_that_holds_the_selected_secret(
    shared: CommandLine, monkeypatch: pytest.MonkeyPatch
) -> None:
    manifest = shared.directory / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace("API_TOKEN = {}", "API_TOKEN = {}\nGIVEN = {}"))
    monkeypatch.chdir(shared.directory)
    monkeypatch.setenv("GIVEN", TOKEN)
    seen: list[Overview] = []
    with closing(OverviewSource(parse_options(CommonOptions, [], "fw"))) as source:
        source.gather(seen.append, anew=False)
        overview = seen[-1]
        assert source.read_details(overview, Ref(overview.services[0], "api-token")).sources
    words = {
        (variable, action.key): action.words(ActionContext(overview, ref=ref))
        for ref, variable in overview.variables.items()
        for action in ACTIONS
    }
    assert words["API_TOKEN", "d"] == "delete API_TOKEN --store team"
    assert (words["GIVEN", "v"], words["GIVEN", "d"]) == ("get GIVEN", None)
