"""A personal value stays personal, in a Next.js project whose real loader says what the app gets."""

import subprocess
import sys
from contextlib import chdir, closing
from unittest.mock import patch

import pytest

from factorywager.addons.forwarding.collect import add_variables
from factorywager.addons.forwarding.snapshot import ForwardedSecrets
from factorywager.errors import BestPracticeWarning
from factorywager.flow.blocking import run
from factorywager.migration.checkout import load_project, open_resolver
from factorywager.operations import Operations
from factorywager.stores.registry import open_store
from harness.colleagues import DEVELOPMENT, LIVE
from rules.guards.next_project import import_next_project, read_key, start_app
from rules.local_team import NEW, OTHER, PRODUCTION, load_team

pytestmark = pytest.mark.external

SKIPS = "it is your personal value"


@pytest.fixture
def team(tmp_path_factory):
    return load_team(tmp_path_factory, import_next_project)


def choose_value(member, way):
    if way == "set":
        done = member.answer("set API_KEY", OTHER, "mine")
    elif way == "setup":
        (member.directory / ".env").write_text(f"API_KEY={OTHER}\n")
        done = member.answer("setup", "mine")
    else:
        (member.directory / way).write_text(f"API_KEY={OTHER}\n")
        done = member.fw(f"import --yes {way}")
        assert "imported for you only" in done.err
    assert done.status == 0, done


@pytest.mark.parametrize("way", ["set", "setup", ".env", ".env.local", ".env.production"])
def test_a_personal_value_survives_a_team_change_and_is_pushed_only_with_force(team, way):
    options = PRODUCTION if way == ".env.production" else ""
    choose_value(team.carol, way)
    team.alice.share(NEW, options)
    assert read_key(team.carol, options) == (OTHER, "")
    team.carol.fw(f"team pull API_KEY {options}", status=22)
    assert "to share your personal value" in team.carol.fw(f"team push API_KEY {options}", status=22).unwrapped
    team.carol.fw(f"team push API_KEY --force {options}")
    assert team.alice.read(options) == OTHER


@pytest.mark.parametrize("line", ["team pull API_KEY --force", "set API_KEY", "rotate API_KEY --driver generated"])
def test_a_replaced_personal_value_is_personal_again_after_a_restore(team, line):
    choose_value(team.carol, "set")
    team.carol.fw(line, stdin=NEW)
    assert "team push" not in team.carol.fw("secret restore API_KEY").err
    team.carol.fw("allow")
    assert SKIPS in team.carol.fw("team push --yes", status=22).unwrapped
    assert (read_key(team.carol), team.alice.read("")) == ((OTHER, ""), DEVELOPMENT)


def test_a_replaced_personal_value_is_personal_again_after_a_rename_and_a_restore(team):
    choose_value(team.carol, "set")
    team.carol.fw("team pull API_KEY --force")
    team.carol.answer("rename API_KEY NEW_KEY", "y")
    assert "team push" not in team.carol.fw("secret restore NEW_KEY --dry-run").err
    team.carol.fw("secret restore NEW_KEY")
    team.carol.fw("allow")
    assert SKIPS in team.carol.fw("team push --yes", status=22).unwrapped


def test_a_personal_value_that_was_shared_is_not_personal_after_a_restore(team):
    choose_value(team.carol, "set")
    team.carol.fw("team push API_KEY")
    team.carol.fw("set API_KEY", stdin=NEW)
    team.carol.fw("team push API_KEY")
    assert "fw team push API_KEY" in team.carol.fw("secret restore API_KEY").unwrapped


def test_a_version_from_before_a_personal_value_is_not_personal_after_a_restore(team):
    team.carol.fw("set API_KEY", stdin=NEW)
    choose_value(team.carol, "set")
    team.carol.fw("secret restore API_KEY")
    team.carol.fw("allow")
    team.carol.fw("team push --yes")
    assert team.alice.read("") == NEW


def test_setting_a_personal_value_again_silences_the_warning_about_a_team_change(team):
    team.carol.fw("set API_KEY", stdin=OTHER)
    team.alice.share(NEW, "")
    assert "enter it again at `fw set API_KEY`" in read_key(team.carol)[1]
    team.carol.answer("set API_KEY", OTHER)
    assert read_key(team.carol) == (OTHER, "")


def test_team_push_explains_how_to_share_a_dotenv_value_that_env_local_overrides(team):
    with (team.directory / ".env").open("a") as file:
        file.write(f"MAIL_TOKEN={NEW}\n")
    (team.directory / ".env.local").write_text(f"MAIL_TOKEN={OTHER}\n")
    team.alice.fw("import --yes")
    screen = " ".join(team.alice.answer("team push").err.split())
    team.alice.fw(screen.partition("the value that it overrides")[2].split("`")[1].removeprefix("fw "))
    assert team.carol.read("", "MAIL_TOKEN") == NEW
    seen, messages = start_app(team.alice)
    assert (seen["MAIL_TOKEN"], messages) == (OTHER, "")


def test_dotenv_line_overridden_by_env_local_resolves_to_the_teams_latest_value(team):
    choose_value(team.carol, ".env.local")
    team.alice.share(NEW, "")
    assert read_key(team.carol, NODE_ENV="test") == (NEW, "")
    (team.directory / ".env.local").unlink()
    team.carol.fw("delete API_KEY --yes")
    assert read_key(team.carol) == (NEW, "")


def test_undo_all_writes_the_team_s_value_to_an_overridden_line(team):
    choose_value(team.alice, ".env.local")
    team.carol.fw("set API_KEY --store team", stdin=NEW)
    team.alice.fw("import --undo --all")
    assert NEW in (team.directory / ".env").read_text()
    assert OTHER in (team.directory / ".env.local").read_text()


def test_forwarded_secrets_include_the_teams_value_for_a_line_that_env_local_overrides(team):
    choose_value(team.carol, ".env.local")
    team.alice.share(NEW, "")
    snapshot = ForwardedSecrets()
    with (
        patch.dict("os.environ", team.carol.env, clear=True),
        chdir(team.directory),
        closing(Operations(open_store())) as operations,
        closing(open_resolver(operations, load_project(str(team.directory)))) as resolver,
        pytest.warns(BestPracticeWarning, match="personal"),
    ):
        run(add_variables(snapshot, resolver, ["API_KEY"]))
    assert {value.reveal() for value in snapshot.values.values()} == {OTHER, NEW}


def test_run_warns_if_a_formerly_overridden_line_hides_the_stored_value(team):
    choose_value(team.carol, ".env.local")
    (team.directory / ".env.local").unlink()
    assert "run `fw setup` at a terminal" in read_key(team.carol)[1]
    team.carol.answer("setup", "y")
    assert read_key(team.carol) == (OTHER, "")


def test_the_overridden_line_warning_does_not_raise_under_w_error(team):
    choose_value(team.carol, ".env.local")
    (team.directory / ".env.local").unlink()
    argv = [sys.executable, "-W", "error", "-c", "import factorywager; factorywager.load()"]
    done = subprocess.run(argv, cwd=team.directory, env=team.carol.env, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert "used to override" in done.stderr, done.stderr


def test_a_setting_that_is_made_a_secret_again_is_required_and_shared_as_usual(team):
    with (team.directory / ".env").open("a") as file:
        file.write(f"MAIL_TOKEN={OTHER}\n")
    team.carol.fw("import --except MAIL_TOKEN")
    assert "now requires MAIL_TOKEN" in team.carol.answer("import --only MAIL_TOKEN").unwrapped
    assert "personal" not in team.carol.answer("team push", "y").unwrapped


@pytest.mark.parametrize("way", ["set", "import"])
def test_a_new_personal_secret_is_not_required_of_other_members(team, way):
    if way == "set":
        team.carol.answer("set TUNNEL_TOKEN", OTHER, "mine")
    else:
        (team.directory / ".env.local").write_text(f"TUNNEL_TOKEN={OTHER}\n")
        assert "as optional" in team.carol.answer("import", "y").err
    assert start_app(team.carol)[0]["TUNNEL_TOKEN"] == OTHER
    assert SKIPS in team.carol.answer("team push").unwrapped
    for path in team.directory.glob(".env*"):
        path.unlink()
    (team.directory / ".env.example").write_text("API_KEY=\n")
    team.alice.fw("setup", env={"CI": "true"})
    team.alice.fw("check", env={"CI": "true"})
    assert "warning" not in team.alice.answer("setup").err
    assert read_key(team.alice) == (DEVELOPMENT, "")


def test_a_script_s_import_still_declares_a_required_secret(team):
    (team.directory / ".env.local").write_text(f"TUNNEL_TOKEN={OTHER}\n")
    assert "now requires TUNNEL_TOKEN" in team.carol.fw("import --yes").err
    team.alice.fw("setup", status=8)


@pytest.mark.parametrize("line", ["get API_KEY", "export --secrets", f"export --secrets --format json {PRODUCTION}"])
def test_get_and_export_give_the_team_s_value_despite_a_shell_variable(team, line):
    done = team.carol.fw(line, env={"API_KEY": OTHER})
    assert (LIVE if PRODUCTION in line else DEVELOPMENT) in done.text
    assert OTHER not in done.text
    assert done.err == ""
    assert OTHER in team.carol.fw(line, env={"API_KEY": OTHER, "CI": "true"}).text


def test_a_shell_variable_is_not_replaced_by_a_value_that_production_only_inherits(team):
    team.alice.fw(f"delete API_KEY {PRODUCTION} --store team --yes")
    assert team.carol.fw(f"get API_KEY {PRODUCTION}", env={"API_KEY": OTHER}).text == f"{OTHER}\n"


def test_a_handwritten_chain_keeps_the_shell_variable_with_a_warning(tmp_path_factory):
    team = load_team(tmp_path_factory)
    team.manifest.write_text(team.manifest.read_text().replace('"store", ', '"store", "env", '))
    done = team.carol.fw("get API_KEY", env={"API_KEY": OTHER})
    assert done.text == f"{OTHER}\n"
    assert "your shell's API_KEY" in done.err


def test_a_shell_variable_gets_no_warning_if_it_is_equal_or_passed_by_run(team):
    assert team.carol.fw("get API_KEY", env={"API_KEY": DEVELOPMENT}).err == ""
    assert read_key(team.carol, API_KEY=OTHER) == (OTHER, "")


def test_run_gives_the_team_s_value_despite_a_shell_variable_if_the_loader_prefers_the_file(team):
    team.manifest.write_text(team.manifest.read_text().replace('"next"', '"dotenv-override"'))
    assert read_key(team.carol, API_KEY=OTHER) == (DEVELOPMENT, "")
