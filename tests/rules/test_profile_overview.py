"""`fw list` has a column for each profile, and `fw set` and `fw check` name the deployments that lack a secret."""

import re
import sys
from pathlib import Path

import pytest

from harness.terminal import Terminal

from .server_clone import DEV_KEY, DEV_SESSION, FILES, LIVE_KEY, LIVE_SESSION, PRODUCTION, clone, share_project
from .situations import write_project
from .user import User

pytestmark = pytest.mark.external

LACKS = "The profile {0} lacks {1}; run `fw set {1} --profile {0}`."


def show_list(user, *options, width=120):
    argv = [str(Path(sys.executable).with_name("fw")), "list", *options]
    env = user.env | {"NO_COLOR": "1", "FACTORYWAGER_READY": "0"}
    terminal = Terminal(argv, env=env, directory=user.directory, size=(width, 40))
    assert terminal.end() == 0, terminal.screen
    return terminal.screen


def read_cells(screen):
    """Return the table's rows by name, each by header."""
    lines = [re.split(r"  +", line) for line in screen.splitlines()]
    headers = next(line for line in lines if "NAME" in line)
    rows = [dict(zip(headers, line, strict=True)) for line in lines if len(line) == len(headers)]
    return {row["NAME"]: row for row in rows[1:]}


def add_to_manifest(user, text):
    with (user.directory / "factorywager.toml").open("a") as manifest:
        manifest.write(text)


@pytest.fixture
def alice(tmp_path):
    return share_project(tmp_path)


def test_the_list_shows_each_secrets_state_in_each_profile_and_no_value(alice):
    alice.fw("set SESSION_SECRET --profile eu", stdin=LIVE_SESSION)
    alice.fw("project add SENTRY_DSN --optional")
    screen = show_list(alice)
    cells = {name: [row["default"], row["production"], row["eu"]] for name, row in read_cells(screen).items()}
    assert cells == {
        "API_KEY": ["set", "set", "missing"],
        "SESSION_SECRET": ["set", "missing", "not shared"],
        "SENTRY_DSN": ["optional", "optional", "optional"],
    }
    assert LACKS.format("production", "SESSION_SECRET") in screen
    assert not any(value in screen for value in (DEV_KEY, LIVE_KEY, DEV_SESSION, LIVE_SESSION))

    # Scripts get only the selected profile's entries.
    assert [entry["name"] for entry in alice.fw("list --json").json()] == ["api-key", "session-secret"]
    assert "missing" not in alice.fw("list").text


@pytest.mark.long
def test_a_narrow_terminal_keeps_the_selected_profile_and_those_that_lack_a_value(alice):
    screen = show_list(alice, width=46)
    assert list(read_cells(screen)["API_KEY"]) == ["NAME", "default", "production", "eu"]
    assert "No room for test, ci" in screen


def test_a_project_without_profiles_gets_no_column(tmp_path):
    user = User(tmp_path / "ada")
    write_project(user, user.home / "shop", FILES)
    user.fw("import .env")
    assert list(read_cells(show_list(user))["API_KEY"]) == ["NAME", "MODIFIED", "AGE", "EXPIRES"]


def test_somebody_outside_a_restricted_profile_sees_what_it_lacks(alice):
    alice.fw("team restrict production")
    bob = clone(alice)
    screen = show_list(bob)
    assert {name: row["production"] for name, row in read_cells(screen).items()} == {
        "API_KEY": "no access",
        "SESSION_SECRET": "missing",
    }
    assert "You may not read production." in screen
    assert "production lacks SESSION_SECRET; ask a member of production to run `fw set" in bob.fw("check").err


def test_other_profiles_run_no_command_and_unlock_no_secret(alice):
    add_to_manifest(alice, '[sources.issuer]\nkind = "command"\ncommand = ["touch", "asked"]\n')
    add_to_manifest(alice, '[secrets.ISSUED]\nrequired = ["production"]\nprofile.production.chain = ["issuer"]\n')
    alice.fw(f"allow {PRODUCTION}")
    alice.fw("set SESSION_SECRET --profile eu", stdin=LIVE_SESSION)
    alice.prepare_protection()
    alice.fw("protect SESSION_SECRET --profile eu")
    (alice.home / "bin/pinentry").write_text("#!/bin/sh\ntouch asked\n")

    cells = read_cells(show_list(alice))
    assert (cells["ISSUED"]["production"], cells["SESSION_SECRET"]["eu"]) == ("?", "not shared")
    assert "ISSUED" not in alice.fw("check").err
    assert not (alice.directory / "asked").exists()


def test_a_plain_check_names_each_lacking_deployment_and_keeps_its_status(alice):
    lines = alice.fw("check").err.splitlines()
    assert lines[1] == LACKS.format("production", "SESSION_SECRET")
    assert lines[2].startswith("The profile eu lacks API_KEY, SESSION_SECRET;")
    assert len(lines) == 3

    # A job's variables are for its own profile.
    assert lines[1] in alice.fw("check", env={"CI": "true"}).err
    assert "lacks SESSION_SECRET" in alice.fw("check", env={"CI": "true", "SESSION_SECRET": DEV_SESSION}).err

    for profile, name in (("production", "SESSION_SECRET"), ("eu", "API_KEY"), ("eu", "SESSION_SECRET")):
        alice.fw(f"set {name} --profile {profile} --store team", stdin=LIVE_SESSION)
    assert alice.fw("check").err == "shop: 2 variables, no problems found.\n"


@pytest.mark.parametrize(
    "line",
    [
        "set LLM_KEY",
        pytest.param("set LLM_KEY --generate", marks=pytest.mark.long),
        pytest.param("set LLM_KEY --store team", marks=pytest.mark.long),
        pytest.param("project add LLM_KEY", marks=pytest.mark.long),
        pytest.param("import .env", marks=pytest.mark.long),
    ],
)
def test_declaring_a_secret_names_the_deployments_that_lack_it(alice, line):
    if line.startswith("import"):
        alice.shell(f"echo LLM_KEY={LIVE_SESSION} >> .env")
        line += " --only LLM_KEY"
    notes = alice.fw(line, stdin="" if "generate" in line else LIVE_SESSION).err.splitlines()
    assert [note.replace(" --store team", "") for note in notes if "The profile" in note] == [
        LACKS.format(profile, "LLM_KEY") for profile in ("production", "eu")
    ]


@pytest.mark.long
def test_a_changed_secret_and_one_for_a_single_profile_name_no_deployment(alice):
    assert "The profile" not in alice.fw("set SESSION_SECRET", stdin=LIVE_SESSION).err
    assert "The profile" not in alice.fw(f"set PAGER_KEY {PRODUCTION}", stdin=LIVE_SESSION).err
