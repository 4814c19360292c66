"""A member stops using `fw`, comes back, or keeps a value that a removed member knows."""

import re
import stat
import venv

import pytest

from addons.rotation.offboarding import EXPOSED, PRODUCTION, Offboarding, answer, read_steps, read_value
from harness.colleagues import LIVE, Colleague, found_team, import_project

pytestmark = pytest.mark.external

NEW = "next3Bv7Xc1Zq9Wd"
NEWEST = "last8Kd2Pw6Ym4Hr"
LEAVE = "import --undo --all"
UNQUOTABLE = "a'b\"c`d$e\\ #${X}\nz\r"
IN_TEAM = f"{PRODUCTION} --store team"


@pytest.mark.long
def test_a_member_who_left_and_came_back_gets_the_team_s_changes(tmp_path):
    alice, bob, _ = found_team(tmp_path)
    alice.fw("team restrict production alice bob")
    alice.share()
    done = alice.fw(LEAVE)
    said = done.unwrapped
    assert not re.search("--prune|Delete it", said)
    assert "Kept factorywager.toml, for anybody who still uses" in said
    alice.fw("import --yes")
    bob.git("pull -q")
    bob.fw(f"set API_KEY {IN_TEAM} --yes", stdin=NEW)
    bob.share()
    alice.git("pull -q")
    assert alice.fw(f"run {PRODUCTION} -- printenv API_KEY").text.strip() == NEW


@pytest.mark.long
def test_undo_all_lists_the_remaining_secrets_and_how_to_delete_them(tmp_path):
    alice = import_project(tmp_path)
    alice.fw(f"set API_KEY {PRODUCTION} --yes", stdin=NEW)
    alice.fw("set MAIL_TOKEN --yes", stdin=NEWEST)
    alice.git("add -f .env.production")
    file = alice.directory / ".env.production"
    file.chmod(0o644)
    said = alice.fw(LEAVE).text
    assert "The store still has 2 secrets" in said
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    files = alice.read_files()
    for line in re.findall("fw (delete .*)", said):
        alice.fw(f"{line} --yes")
    assert (alice.fw("list --all").text, alice.read_files()) == ("", files)


def test_undo_all_does_not_advise_deleting_an_only_copy(tmp_path):
    alice = import_project(tmp_path)
    alice.fw("set undeclared --service local.shop", stdin=NEW)
    assert "fw delete" not in alice.fw(LEAVE).text


@pytest.mark.long
def test_undo_all_advises_removing_the_node_hook_although_a_reference_stays(tmp_path):
    alice = import_project(tmp_path)
    (alice.directory / "package.json").write_text("{}")
    alice.fw("integrate node")
    alice.fw("secret migrate --forget --all")
    (alice.directory / ".env").write_text("PORT=3000\n")
    (alice.directory / ".env.production").write_text("PORT=80\n")
    assert "`fw integrate node --undo`" in alice.fw(LEAVE).err


def turn_on_hook(user):
    venv.create(user.directory / ".venv", symlinks=True)
    assert "`python -c`" in user.fw("integrate python").err


def has_hook(user):
    return any(user.directory.rglob("factorywager_start.pth"))


@pytest.mark.long
@pytest.mark.parametrize("keeps_header", [True, False])
def test_a_second_undo_all_removes_the_hook_that_the_first_kept(tmp_path, keeps_header):
    alice = import_project(tmp_path)
    turn_on_hook(alice)
    alice.fw("set ODD_TOKEN --yes", stdin=UNQUOTABLE)
    first = alice.fw(LEAVE, status=20)
    assert b"add it yourself" in first.out
    assert has_hook(alice) is True
    file = alice.directory / ".env"
    text = re.sub(".*ODD_TOKEN=.*", f"ODD_TOKEN={NEW}", file.read_text())
    file.write_text(text if keeps_header else re.sub("#.*\n", "", text))
    second = alice.fw(LEAVE)
    assert has_hook(alice) is False, second


def test_undo_all_exits_with_3_and_keeps_the_start_hook_in_a_project_without_dotenv_files(tmp_path):
    alice = Colleague(tmp_path, "alice")
    (alice.directory / "factorywager.toml").write_text('[project]\nname = "shop"\n[secrets]\nAPI_KEY = {}\n')
    alice.fw("set API_KEY --yes", stdin=NEW)
    turn_on_hook(alice)
    done = alice.fw(LEAVE, status=3)
    assert has_hook(alice) is True, done


@pytest.mark.long
def test_a_removed_member_can_finish_leaving(team):
    bob = team.bob
    turn_on_hook(bob)
    bob.git("pull -q")
    done = bob.fw(LEAVE, status=20)
    assert b"fw get" not in done.out
    assert has_hook(bob) is True
    assert b"add it yourself" in done.out
    for name in (".env", ".env.production"):
        (bob.directory / name).write_text(f"API_KEY={NEW}\n")
    again = bob.fw(LEAVE)
    assert has_hook(bob) is False, again


@pytest.mark.long
def test_undo_all_treats_a_restricted_profiles_values_as_optional_for_a_non_member(tmp_path):
    alice, _, carol = found_team(tmp_path)
    alice.fw("team restrict production alice bob")
    alice.git("add -f .env.production")
    alice.share()
    carol.git("pull -q")
    done = carol.fw(LEAVE, status=20)
    assert b"If you need such a value" in done.out, done


@pytest.mark.long
def test_team_push_does_not_report_copies_that_undo_all_removed(tmp_path):
    alice, _, _ = found_team(tmp_path)
    alice.fw(LEAVE)
    assert "skipped" not in alice.fw("team push").err


@pytest.mark.long
@pytest.mark.smoke
def test_undo_all_does_not_report_an_outdated_copy_as_the_only_one(tmp_path):
    alice, bob, _ = found_team(tmp_path)
    for options in ("", PRODUCTION):
        bob.fw(f"team pull API_KEY {options}")
        alice.fw(f"set API_KEY {options} --store team --yes", stdin=NEW + options[-1:])
    alice.share()
    bob.git("pull -q")
    assert "No dotenv file has" not in bob.fw(LEAVE).text
    assert (bob.directory / ".env").read_text() == f"API_KEY={NEW}\n"
    bob.fw("set API_KEY --yes", stdin=NEWEST)
    (bob.directory / ".env").write_text(f"API_KEY={NEW}\n")
    (bob.directory / ".env.production").unlink()
    assert re.findall(r"No dotenv file has the stored value of (\w+)", bob.fw(LEAVE).text) == ["API_KEY"]


@pytest.mark.long
def test_delete_commands_suggested_by_undo_all_do_not_advise_deleting_further_copies(tmp_path):
    team = Offboarding(tmp_path)
    alice = team.alice
    team.push(alice)
    for value, options in ((NEW, ""), (NEWEST, PRODUCTION)):
        alice.fw(f"set API_KEY {options} --yes", stdin=value)
    lines = re.findall("fw (delete .*)", alice.fw(LEAVE).text)
    assert len(lines) == 2
    for line in lines:
        _, kept = alice.fw(f"{line} --yes").err.splitlines()
        assert kept.startswith("Any copies")


@pytest.fixture
def team(tmp_path):
    """Alice's own production value and her host's is an earlier one of the team. Bob knows both, and is removed."""
    team = Offboarding(tmp_path)
    alice = team.alice
    team.push(alice)
    alice.fw(f"set API_KEY {IN_TEAM} --yes", stdin=NEW)
    for value in (NEWEST, LIVE):
        alice.fw(f"set API_KEY {PRODUCTION} --yes", stdin=value)
    team.remove_bob()
    return team


@pytest.mark.long
def test_hints_never_suggest_team_push_for_a_value_that_a_removed_member_knows(team):
    alice = team.alice
    push = f"push command {PRODUCTION} --yes -- {team.root}/deploy {{name}}"
    said = [alice.fw(f"run {PRODUCTION} -- true"), alice.fw(push, status=22)]
    alice.fw(f"set API_KEY {PRODUCTION} --yes", stdin=NEWEST)
    said.append(alice.fw(f"set API_KEY {PRODUCTION} --yes", stdin=LIVE))
    alice.fw(f"set API_KEY {IN_TEAM} --yes", stdin=NEWEST)
    alice.fw(f"set API_KEY {PRODUCTION} --yes", stdin=NEW)
    said.append(alice.fw(f"team pull API_KEY {PRODUCTION}", status=22))
    for done in said:
        text = done.output
        assert re.search("fw team pull|--store team", text), text
        assert not re.search("fw team push|--to-store team", text), text


@pytest.mark.long
def test_team_push_warns_of_an_exposed_value_before_it_writes(team):
    alice = team.alice
    push = f"team push API_KEY {PRODUCTION} --force"
    warning = "knows this value of API_KEY"
    assert warning in alice.fw(f"{push} --dry-run").err
    answer(alice, push, ("a removed team member", None), ("Push 1 change", "n"))
    assert read_value(alice, IN_TEAM) == NEW
    done = alice.fw(push)
    assert done.err.count(warning) == 1
    assert read_value(alice, IN_TEAM) == LIVE
    alice.fw(f"set API_KEY {PRODUCTION} --yes", stdin="mine4Fg7Tq2Ns8Lb")
    assert warning not in alice.fw(push).err


@pytest.mark.long
def test_rotating_an_exposed_secret_updates_the_personal_copy_team_file_and_host(team):
    team.alice.fw(f"{EXPOSED} API_KEY {PRODUCTION} --yes", stdin=NEWEST, status=22)  # the old value is left to revoke
    assert read_value(team.alice) == read_value(team.alice, IN_TEAM) == team.deployed == NEWEST


@pytest.mark.long
def test_rotating_says_that_it_keeps_a_personal_value(team):
    alice = team.alice
    alice.fw(f"set API_KEY {PRODUCTION} --yes", stdin="mine4Fg7Tq2Ns8Lb")
    said = alice.fw(f"{EXPOSED} API_KEY {PRODUCTION} --yes --driver generated", status=22).err
    assert said.count("your own value of API_KEY (production) in your vault was not replaced") == 1
    assert read_steps(alice)["production"] == "deploy"
    alice.fw(re.search("was not replaced.*`fw (.*)`", said)[1])
    assert read_value(alice) == read_value(alice, IN_TEAM)


@pytest.mark.long
def test_rotate_explains_that_generating_revokes_nothing_before_storing(tmp_path):
    team = Offboarding(tmp_path)
    team.remove_bob()
    dialogue = [("[g]enerate", "g"), ("Generating revokes nothing", None), ("session key?", ""), ("[s]kip", "s")]
    status, screen = answer(team.alice, f"{EXPOSED} {PRODUCTION}", *dialogue)
    assert (status, read_value(team.alice), read_steps(team.alice)["production"]) == (22, LIVE, "replace"), screen


@pytest.mark.long
def test_rotate_does_not_generate_a_replacement_for_a_provider_issued_token(tmp_path):
    team = Offboarding(tmp_path)
    team.alice.push_value("MTA5ODc2NTQzMjEwOTg3NjU0Mw" + ".Gx7Kq2." + "Zt4p7Rw2nXc9Lk4Hs8Dq1FzB6vJ3mY5aE0uWgT")
    team.remove_bob()
    dialogue = [("[g]enerate", "g"), ("session key?", "y"), ("value, [s]kip", "g")]
    answer(team.alice, EXPOSED, *dialogue, ("value, [s]kip", "q"))
    assert read_steps(team.alice)["production"] == "replace"
