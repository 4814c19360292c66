"""At a terminal, `fw set` and `fw secret edit` ask once whether a value is for the team too."""

import pytest

from .team_offer import LIVE, NEW, OLD, OTHER, PRODUCTION, REPLACE, commit, read_value, send, start

pytestmark = pytest.mark.long

ADD = "for the team (alice, bob)? [y/n/mine]: "
SHARE = "fw team push"  # in the advice to share a value


def answer(user, line, question, typed, value=NEW):
    """Run a command that must succeed after exactly one question, and return the screen as one line."""
    terminal = start(user, line, value)
    terminal.expect(question)
    terminal.type(f"{typed}\n")
    assert terminal.end() == 0, terminal.screen
    assert value not in terminal.screen
    return " ".join(terminal.screen.split())


def finish(user, line, value=NEW):
    """Run a command that must succeed without a question, and return the screen as one line."""
    terminal = start(user, line, value)
    assert terminal.end() == 0, terminal.screen
    return " ".join(terminal.screen.split())


def read_team_files(user):
    return {path.name: path.read_bytes() for path in user.directory.glob("factorywager.*")}


def check_in_sync(user):
    assert user.fw("check --json").json()["differs_from_team"] == []
    for verb in ("push", "pull"):
        secrets = user.fw(f"team {verb} --dry-run --json").json()["secrets"]
        assert {each["result"] for each in secrets} <= ({"unchanged", "add"} if verb == "pull" else {"unchanged"})


@pytest.mark.smoke
def test_answering_yes_changes_the_value_for_both_members(alice, bob):
    screen = answer(alice, "set API_KEY", REPLACE, "y")
    assert screen.endswith("Changed API_KEY for the team. Commit factorywager.team.")
    send(alice, bob)
    assert read_value(bob) == NEW
    answer(bob, "set API_KEY", REPLACE, "y", OTHER)
    check_in_sync(bob)
    send(bob, alice)
    assert read_value(alice) == OTHER
    alice.fw("team pull API_KEY")
    check_in_sync(alice)
    assert read_value(alice, options=PRODUCTION) == LIVE


@pytest.mark.parametrize("line", ["set API_KEY --generate", "secret edit API_KEY"])
@pytest.mark.parametrize("has_copy", [True, False])
def test_set_generate_and_edit_also_offer_to_change_the_team_s_value(alice, bob, line, has_copy):
    user, mate = (alice, bob) if has_copy else (bob, alice)
    screen = answer(user, line, REPLACE, "y")
    assert screen.endswith("for the team. Commit factorywager.team.")
    send(user, mate)
    assert read_value(mate) == read_value(user) != OLD


@pytest.mark.parametrize("line", ["set API_KEY", "secret edit API_KEY"])
def test_answering_mine_stores_an_override_that_team_push_can_share(bob, line):
    before = read_team_files(bob)
    answer(bob, line, REPLACE, "mine")
    assert read_team_files(bob) == before
    assert read_value(bob) == NEW
    answer(bob, line, REPLACE, "mine", OTHER)
    bob.fw("team push API_KEY")
    assert bob.fw("get API_KEY --store team").text.strip() == OTHER


@pytest.mark.parametrize("typed", ["\nn\n", "n\n", "\x03", "\x04"])
def test_answering_no_or_canceling_changes_nothing(alice, bob, typed):
    before = read_team_files(alice)
    for line, question in (("set API_KEY", REPLACE), ("secret edit API_KEY", REPLACE), ("set NEW_KEY", ADD)):
        terminal = start(alice, line)
        for keys in typed.splitlines(keepends=True):
            terminal.expect(question)
            terminal.type(keys)
        assert terminal.end() != 0
    assert read_team_files(alice) == before
    assert read_value(alice) == OLD
    alice.fw("get NEW_KEY", status=3)


@pytest.mark.parametrize("line", ["set NEW_KEY", "secret edit NEW_KEY"])
def test_set_and_edit_add_a_new_variable_to_the_team_file_if_confirmed(alice, bob, line):
    screen = answer(alice, line, f"Add NEW_KEY {ADD}", "y")
    assert "team push" not in screen
    send(alice, bob)
    assert read_value(alice, "NEW_KEY") == read_value(bob, "NEW_KEY") == NEW
    alice.fw("team pull NEW_KEY")
    bob.fw("delete NEW_KEY --store team")
    send(bob, alice)
    skipped = alice.fw("team push NEW_KEY", status=22).err
    assert "the team does not have it" in skipped
    assert "to share it, run `fw team push NEW_KEY --force`" in skipped
    alice.fw("team push NEW_KEY --force")
    send(alice, bob)
    assert read_value(bob, "NEW_KEY") == NEW


@pytest.mark.smoke
def test_a_value_that_run_would_reject_is_warned_of_once_and_before_the_question(alice, bob):
    (alice.directory / "package.json").write_text('{"dependencies": {"next": "15"}}')
    alice.fw("import")
    screen = answer(alice, "set API_KEY", REPLACE, "y", value="pa$&word-7Qx2")
    assert screen.count("`fw run` will fail") == 1
    assert screen.index("`fw run` will fail") < screen.index("for the team (")


def test_answering_mine_keeps_a_new_variable_out_of_the_team_file(alice, bob):
    assert "for you only" in answer(alice, "set NEW_KEY", ADD, "mine")
    assert read_value(alice, "NEW_KEY") == NEW
    finish(alice, "set NEW_KEY", OTHER)
    alice.fw("get NEW_KEY --store team", status=3)


def test_set_and_edit_keep_the_expiry_date_when_they_update_the_teams_value(alice, bob):
    def read_expiry(store):
        return alice.fw(f"list api-key --json --store {store}").json()[0]["expires"]

    answer(alice, "set API_KEY --expires 90d", REPLACE, "y")
    expires = read_expiry("vault")
    assert expires is not None
    answer(alice, "secret edit API_KEY", REPLACE, "y", OTHER)
    assert read_expiry("vault") == read_expiry("team") == expires
    answer(alice, "set API_KEY", REPLACE, "y")
    assert read_expiry("team") == expires


def test_set_with_a_profile_changes_the_teams_value_only_for_that_profile(alice, bob):
    assert "profile production" in answer(bob, f"set API_KEY {PRODUCTION}", REPLACE, "y")
    alice.shell("printf '[profiles.qa]\\ninherits = [\"default\"]\\n' >> factorywager.toml")
    answer(alice, "set API_KEY --profile qa", ADD, "y", OTHER)
    commit(alice)
    send(bob, alice)
    values = [read_value(alice, options=f"--profile {each}") for each in ("default", "production", "qa")]
    assert values == [OLD, NEW, OTHER]


def test_deleting_a_profile_s_copy_points_to_the_team_s_value(alice):
    warnings = alice.fw(f"delete API_KEY {PRODUCTION}").err
    assert f"`fw delete API_KEY {PRODUCTION} --store team`" in warnings
    assert "`fw delete API_KEY`" not in warnings


def test_an_app_of_a_monorepo_shares_its_own_and_the_root_s_values(alice, bob):
    alice.shell(f"mkdir web; echo python-dotenv > web/requirements.txt; echo WEB_SECRET={OLD} > web/.env")
    alice.fw("import web/.env")
    alice.directory /= "web"
    alice.fw("team push WEB_SECRET")
    assert "Commit ../factorywager.team." in answer(alice, "set WEB_SECRET", REPLACE, "y")
    answer(alice, "set API_KEY", REPLACE, "y", OTHER)
    answer(alice, "set MAIL_KEY", ADD, "y", LIVE)
    check_in_sync(alice)
    alice.directory = alice.directory.parent
    send(alice, bob)
    assert read_value(bob) == OTHER
    bob.directory /= "web"
    assert [read_value(bob, name) for name in ("WEB_SECRET", "MAIL_KEY")] == [NEW, LIVE]


def test_set_generate_does_not_replace_a_multiline_team_value(alice, bob):
    bob.fw("set API_KEY --store team", stdin=f"{OTHER}\nlogin: shop")
    before = read_team_files(bob)
    assert start(bob, "set API_KEY --generate").end() == 0
    assert read_team_files(bob) == before


def test_set_does_not_share_a_profiles_value_if_the_team_source_has_a_fixed_service(alice, bob):
    alice.shell("""sed -i 's/^kind = "team"/&\\nservice = "local.shop"/' factorywager.toml""")
    before = read_team_files(alice)
    finish(alice, f"set API_KEY {PRODUCTION}")
    assert read_team_files(alice) == before


@pytest.mark.parametrize("option", ["--yes", "--quiet", "--json"])
def test_set_with_yes_quiet_or_json_flag_changes_only_the_personal_copy(bob, option):
    before = read_team_files(bob)
    assert start(bob, f"set API_KEY {option}").end() == 0
    assert read_team_files(bob) == before
    assert read_value(bob) == NEW


def test_set_by_an_agent_does_not_offer_to_change_the_team_s_value(alice, bob):
    before = read_team_files(alice)
    alice.env["FACTORYWAGER_BROKER_ENV"] = ""
    finish(alice, "set API_KEY")
    assert read_team_files(alice) == before


def test_set_does_not_offer_to_share_a_variable_with_a_personal_chain(alice, bob):
    local = alice.directory / "factorywager.local.toml"
    local.write_text('[secrets.API_KEY]\nchain = ["store"]\n')
    assert "team" not in finish(alice, "set API_KEY")
    local.write_text('[defaults]\nchain = ["store"]\n')
    finish(alice, "set NEW_KEY")


def test_set_does_not_offer_to_share_a_protected_value(alice, bob):
    alice.prepare_protection()
    alice.fw("protect API_KEY")
    before = read_team_files(alice)
    finish(alice, "set API_KEY")
    assert read_team_files(alice) == before


def test_set_and_edit_do_not_offer_to_overwrite_a_team_value_that_a_teammate_changed(alice, bob):
    bob.fw("set API_KEY --store team", stdin=OTHER)
    send(bob, alice)
    before = read_team_files(alice)
    assert start(alice, "secret edit API_KEY").end() == 0  # of her outdated copy
    bob.fw("set API_KEY --store team", stdin=LIVE)
    assert read_team_files(alice) == before
    send(bob, alice)
    finish(alice, "set API_KEY", OLD)


def test_set_fails_if_the_team_s_value_changes_during_the_prompt(alice, bob):
    terminal = start(alice, "set API_KEY")
    terminal.expect(REPLACE)
    bob.fw("set API_KEY --store team", stdin=OTHER)
    send(bob, alice)
    terminal.type("y\n")
    assert terminal.end() != 0
    assert "Changed API_KEY for the team" not in terminal.screen
    assert "error: the team's value was not changed" in terminal.screen
    assert [alice.fw(f"get API_KEY --store {each}").text.strip() for each in ("vault", "team")] == [NEW, OTHER]


def test_set_advises_team_resolve_instead_of_sharing_during_a_merge_conflict(alice, bob):
    alice.fw("set API_KEY --store team", stdin=OTHER)
    commit(alice)
    bob.fw("set API_KEY --store team", stdin=LIVE)
    send(bob, alice)
    screen = finish(alice, "set API_KEY")
    assert "fw team resolve API_KEY" in screen
    assert SHARE not in screen


@pytest.mark.parametrize(
    "line",
    [
        "set API_KEY",
        "delete API_KEY",
        "secret restore API_KEY",
        "secret move API_KEY OLD_KEY",
        "secret purge API_KEY --yes",
    ],
)
def test_commands_on_an_outdated_branch_suggest_git_merge_instead_of_team_commands(alice, bob, line):
    alice.shell("git branch old; git branch -M main")
    alice.fw("set API_KEY", stdin=LIVE)
    answer(alice, "set API_KEY", REPLACE, "y", OTHER)
    commit(alice)
    alice.shell("git switch -q old")
    status = 12 if line.startswith("secret move") else 0
    text = finish(alice, line) if line.startswith("set") else alice.fw(line, status=status).err
    assert "this checkout is older than one that you have used or fetched; run `git merge main`" in text
    assert not any(advice in text for advice in ("team push API_KEY", "team pull", "--store team", SHARE))


def test_set_in_a_restricted_profile_names_its_members_and_team_file_and_warns_non_members(alice, bob):
    alice.fw("team restrict production")
    screen = answer(alice, f"set API_KEY {PRODUCTION}", "for the team (alice)? [y/n/mine]: ", "y")
    assert "for the team. Commit factorywager.production.team." in screen
    send(alice, bob)
    assert "production (restricted)" in bob.fw("status").err
    for name in ("API_KEY", "NEW_KEY"):
        done = bob.fw(f"set {name} {PRODUCTION}", stdin=OTHER)
        assert "not a member of the profile production" in done.err
        assert "team push" not in done.err
        assert SHARE not in done.err
    finish(bob, f"set API_KEY {PRODUCTION}")
