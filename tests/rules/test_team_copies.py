"""A member's own copy never silently replaces the team's value, and none is created or deleted as a side effect."""

import pytest

from factorywager.errors import ConflictError
from harness.colleagues import DEVELOPMENT, LIVE

from .local_team import CONFLICT, IN_TEAM, NEEDS_ATTENTION, NEW, OTHER, PRODUCTION, load_team, remove_bob

pytestmark = pytest.mark.external

GET = f"get API_KEY {PRODUCTION}"
RENAME = "secret move API_KEY SHOP_KEY"


def change_in_team(team):
    team.carol.fw(f"set API_KEY {IN_TEAM}", stdin=OTHER)


def import_token(team):
    """Alice shares a secret from her dotenv file."""
    (team.directory / ".env").write_text(f"PAY_TOKEN={NEW}\n")
    for line in ("import --yes .env", "team push PAY_TOKEN"):
        team.alice.fw(line)


def add_remote(team):
    team.declare('[sync.team]\nstore = "team"')
    team.alice.fw("allow")


def start_branch(team):
    for line in ("init -qb main", "add -A", "commit -qm first", "switch -qc topic"):
        team.alice.git(line)


@pytest.fixture
def load(tmp_path_factory):
    return lambda *steps: load_team(tmp_path_factory, *steps)


# --- which value is used ---


@pytest.mark.parametrize("line", ["team restrict production", "team remove alice"])
def test_get_warns_of_a_local_copy_once_the_user_can_no_longer_read_the_teams_value(load, line):
    team = load()
    team.carol.fw(line)
    done = team.alice.fw(GET)
    assert done.text.strip() == LIVE
    assert "API_KEY" in done.err
    assert "not a member" in team.alice.fw("status").unwrapped


def test_get_does_not_warn_of_a_value_that_a_non_member_set_for_a_restricted_profile(load):
    team = load()
    team.carol.fw("team restrict production")
    team.alice.fw(f"set API_KEY {PRODUCTION}", stdin=NEW)
    assert team.alice.fw(GET).err == ""


@pytest.mark.parametrize("had_copy", [True, False])
def test_a_user_without_a_team_key_is_warned_only_if_they_have_a_copy(load, had_copy):
    alice = load().alice
    alice.fw("delete identity --service com.factorywager.team --internal --yes")
    if not had_copy:
        alice.forget_copies()
    assert ("API_KEY" in alice.fw(GET).err) == had_copy


def test_a_copy_of_a_replaced_value_is_outdated_even_without_a_sync_record(load):
    alice = load(change_in_team).alice
    alice.forget_copies()
    assert alice.fw(GET).text.strip() == OTHER
    done = alice.fw(f"team push API_KEY {PRODUCTION}", status=NEEDS_ATTENTION)
    assert "team push" not in done.err
    assert alice.read() == OTHER


def test_previous_team_value_that_is_set_again_is_used_and_can_be_force_pushed(load):
    alice = load(change_in_team).alice
    alice.fw(f"set API_KEY {PRODUCTION}", stdin=LIVE)
    assert alice.fw(GET).text.strip() == LIVE
    alice.fw(f"team push API_KEY {PRODUCTION} --force")
    assert alice.read() == LIVE


def test_get_returns_the_teams_current_value_after_importing_one_that_it_replaced(load):
    team = load(import_token)
    team.alice.share(OTHER, "", "PAY_TOKEN")
    (team.directory / ".env").write_text(f"PAY_TOKEN={NEW}\n")
    assert "fw team push" not in team.alice.fw("import --yes --force .env").err
    assert (team.alice.read_own("", "PAY_TOKEN"), team.alice.fw("get PAY_TOKEN").text.strip()) == (NEW, OTHER)


def test_member_without_a_local_copy_gets_the_teams_value_after_importing_an_old_dotenv(load):
    team = load(import_token)
    assert team.carol.fw("get PAY_TOKEN").text.strip() == NEW
    team.alice.share(OTHER, "", "PAY_TOKEN")
    (team.directory / ".env").write_text(f"PAY_TOKEN={NEW}\n")
    team.carol.fw("import --yes .env")
    assert team.carol.fw("get PAY_TOKEN").text.strip() == OTHER


def test_store_restore_does_not_suggest_replacing_the_teams_value_with_the_restored_one(load, tmp_path):
    team = load()
    key = tmp_path / "key"
    key.touch(0o600)
    key.write_text(team.alice.fw("get identity --service com.factorywager.team").text.strip())
    team.alice.fw(f"set API_KEY {PRODUCTION}", stdin=NEW)
    team.alice.fw(f"store backup {tmp_path}/backup --to {team.alice.fw('team key').text.strip()}")
    team.alice.fw(f"delete API_KEY {PRODUCTION}")
    done = team.alice.fw(f"store restore {tmp_path}/backup --key {key} {PRODUCTION}")
    assert "to replace it" not in done.err
    assert team.alice.read_own() == NEW


def test_export_rejects_a_team_value_that_was_replaced_on_another_branch(load):
    team = load()
    export = f"export --secrets --format dotenv {PRODUCTION}"
    assert team.carol.fw(export).err == ""
    with team.on_branch():
        change_in_team(team)
    (team.carol.directory / "template").write_text("{{ API_KEY }}")
    for line, override in ((export, "--only API_KEY --force"), (f"project inject template {PRODUCTION}", "--force")):
        done = team.carol.fw(line, status=ConflictError.exit_status)
        assert "API_KEY was replaced" in done.err
        assert done.text == ""
        assert LIVE in team.carol.fw(f"{line} {override}").text


def test_a_copy_from_a_branch_is_neither_used_nor_pushed_on_main(load):
    team = load(start_branch)
    team.alice.share(NEW)
    team.alice.git("commit -qam change")
    team.alice.git("switch -q main")
    assert team.alice.fw(GET).text.strip() == LIVE
    team.alice.push(status=NEEDS_ATTENTION)
    assert team.deployed == LIVE
    for line in ("team trust --yes", f"team pull API_KEY {PRODUCTION}"):
        team.alice.fw(line)
    assert team.alice.read_own() == LIVE


@pytest.mark.parametrize(("option", "status", "deployed"), [("", NEEDS_ATTENTION, OTHER), ("--dry-run", 0, LIVE)])
def test_push_on_main_does_not_overwrite_a_value_deployed_from_a_branch(load, option, status, deployed):
    team = load(start_branch, change_in_team)
    team.alice.git("commit -qam change")
    team.alice.push(f"{PRODUCTION} {option}")
    team.alice.git("switch -q main")
    team.alice.push(status=status)
    assert team.deployed == deployed


# --- no new copies ---


@pytest.mark.parametrize("line", ["set API_KEY", "set NEW_KEY", "secret edit NEW_KEY"])
def test_setting_a_value_for_the_team_makes_no_personal_copy(load, line):
    carol = load().carol
    name = line.split()[-1]
    carol.env["VISUAL"] = f"""sh -c 'printf {NEW} > "$0"'"""
    assert carol.answer(line, *([NEW] if line.startswith("set") else []), "y").status == 0
    assert carol.fw(f"get {name}").text.strip() == NEW
    carol.fw(f"delete {name}", status=3)


def test_setting_a_new_value_for_the_team_adds_its_dotenv_line(load):
    team = load(import_token)
    assert team.alice.answer("set NEW_KEY", OTHER, "y").status == 0
    assert "NEW_KEY" in (team.directory / ".env").read_text()


def test_set_keeps_the_new_value_locally_if_the_teams_value_changed_during_the_prompt(load):
    team = load()
    done = team.carol.answer("set API_KEY", NEW, lambda: team.alice.share(OTHER, ""), "y")
    assert done.status == CONFLICT
    assert team.carol.read_own("") == NEW
    assert team.carol.read("--store team") == OTHER


# --- renaming ---


@pytest.mark.parametrize(
    ("who", "steps", "options"),
    [
        ("alice", [change_in_team], ""),
        ("alice", [change_in_team], "--store team"),
        ("carol", [], ""),
        ("alice", [lambda team: team.alice.fw(f"delete API_KEY {PRODUCTION}")], ""),
        ("alice", [lambda team: team.alice.fw(f"delete API_KEY {IN_TEAM}")], "--store team"),
        ("alice", [lambda team: team.alice.fw("set API_KEY", stdin=NEW)], "--store team"),
        ("carol", [lambda team: team.alice.fw("team restrict production")], "--store team"),
    ],
    ids=["outdated", "outdated, in the team", "no copies", "one copy", "not shared", "personal", "outsider"],
)
def test_rename_fails_and_keeps_the_manifest_if_it_would_change_a_teams_or_members_value(load, who, steps, options):
    team = load()
    for step in steps:
        step(team)
    manifest = team.manifest.read_text()
    getattr(team, who).fw(f"{RENAME} {options}", status=CONFLICT)
    assert team.manifest.read_text() == manifest


def test_rename_in_the_team_store_works_for_a_member_without_personal_copies(load):
    team = load(change_in_team)
    team.carol.fw(f"{RENAME} --store team")
    for member in (team.alice, team.carol):
        assert [member.read(options, "SHOP_KEY") for options in ("", PRODUCTION)] == [DEVELOPMENT, OTHER]


def test_a_script_with_copies_renames_each_profile_in_the_team_file(load):
    team = load()
    for options in ("", PRODUCTION):
        team.alice.fw(f"{RENAME} --store team {options}")
    assert [team.carol.read(options, "SHOP_KEY") for options in ("", PRODUCTION)] == [DEVELOPMENT, LIVE]
    team.carol.fw(f"get api-key {IN_TEAM}", status=3)


def test_renaming_only_the_personal_copies_advises_team_push(load):
    alice = load().alice
    assert "`fw team push SHOP_KEY`" in alice.fw(RENAME).err
    assert [alice.read(options, "SHOP_KEY") for options in ("", PRODUCTION)] == [DEVELOPMENT, LIVE]


def test_interactive_rename_also_renames_the_secret_in_the_team_file_if_confirmed(load):
    team = load()
    assert team.alice.answer(RENAME, "y").status == 0
    for member in (team.alice, team.carol):
        assert [member.read(options, "SHOP_KEY") for options in ("", PRODUCTION)] == [DEVELOPMENT, LIVE]
    team.carol.fw(f"get api-key {IN_TEAM}", status=3)


def test_secret_copy_warns_if_its_source_is_an_outdated_copy_of_a_team_value(load):
    assert "your copy of" in load(change_in_team).alice.fw(f"secret copy API_KEY spare {PRODUCTION}").err


# --- leaving ---


@pytest.mark.parametrize(
    "lines", [["import --undo"], ["import --undo --all", "delete --all --service local.shop --yes"]]
)
def test_store_sync_with_prune_after_import_undo_does_not_delete_the_teams_secrets(load, lines):
    alice = load(add_remote, import_token).alice
    for line in lines:
        alice.fw(line)
    alice.fw("set spare", stdin=OTHER)  # or an empty side would stop the sync
    alice.fw("allow")
    alice.fw("store sync --prune")
    assert [alice.read("--store team", name) for name in ("api-key", "pay-token")] == [DEVELOPMENT, NEW]
    alice.fw("delete pay-token")
    alice.fw("store sync --prune")
    alice.fw("get pay-token --store team", status=3)


def test_rotate_lists_an_exposed_value_that_remains_in_a_dotenv_file(load):
    team = load(import_token, remove_bob)
    team.alice.fw("import --undo --all")
    team.carol.fw("set PAY_TOKEN --store team", stdin=OTHER)
    steps, problems = team.alice.read_checklist()
    assert steps["pay-token"] == "replace"
    assert ".env" in problems


def test_reports_list_a_member_who_was_added_on_another_branch(load):
    team = load()
    with team.on_branch():
        team.alice.fw(f"team add dave {type(team.alice)(team, 'dave').fw('team key').text.strip()}")
    for line, status in (("status", 0), ("team list", 0), ("rotate --exposed", NEEDS_ATTENTION)):
        assert "dave" in team.alice.fw(line, status=status).err
