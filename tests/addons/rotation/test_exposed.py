"""`rotate --exposed`: replace, push, and only then revoke what a removed member or an outsider knows."""

import itertools
import shutil
from pathlib import Path

import pytest

from addons.rotation.offboarding import EXPOSED, PRODUCTION, Offboarding, answer, read_steps, read_value, run_killed
from harness.colleagues import DEVELOPMENT, LIVE
from harness.command_line import CommandLine
from harness.team import begin

pytestmark = pytest.mark.external

NEW = "next3Bv7Xc1Zq9Wd"
FINISHED = "Nothing is left to rotate."
FINISH = f"{EXPOSED} --yes --no-wait"
IN_TEAM = f"{PRODUCTION} --store team"


@pytest.fixture
def team(tmp_path: Path) -> Offboarding:
    team = Offboarding(tmp_path)
    team.declare_drivers()
    team.remove_bob()
    team.push(team.alice)
    return team


def is_in_status(user) -> bool:
    return b"`fw rotate --exposed`" in user.fw("status").out


@pytest.mark.parametrize("name", ["alice", "carol"])
@pytest.mark.long
def test_rotate_exposed_with_yes_flag_replaces_and_pushes_but_revokes_only_with_no_wait_flag(
    team: Offboarding, name: str
) -> None:
    user = getattr(team, name)
    team.push(user)
    assert is_in_status(user)
    done = user.fw(f"{EXPOSED} --yes", status=22)
    new = read_value(user, IN_TEAM)
    assert team.deployed == new, done
    assert team.valid == {LIVE, new}, done
    assert read_value(user, "") == read_value(user, "--store team") != DEVELOPMENT
    assert is_in_status(user)
    done = user.fw(FINISH)
    assert team.valid == {new}, done
    assert FINISHED in done.err, done
    assert "warning" not in done.err, done
    assert read_value(user) == new
    assert not is_in_status(user)
    assert user.fw("run -- true").err == ""


@pytest.mark.long
def test_exposed_only_lists_secrets_without_a_terminal_or_yes(team: Offboarding) -> None:
    files = team.alice.read_files()
    for options, status in (("", 22), ("--no-wait", 22), ("--dry-run", 0), ("--dry-run --yes --no-wait", 0)):
        done = team.alice.fw(f"{EXPOSED} {options}", status=status)
        assert done.out.count(b"to replace") == 2
        assert "Nothing was changed" in done.err
    assert (team.alice.read_files(), team.valid) == (files, {LIVE})


@pytest.mark.long
def test_a_failed_push_keeps_the_old_value_valid(team: Offboarding) -> None:
    (team.root / "down").touch()
    assert read_steps(team.alice, "--yes --no-wait", status=22) == {"default": "done", "production": "deploy"}
    for line, status in (
        (f"rotate --resume {PRODUCTION}", 0),
        (f"rotate --due {IN_TEAM}", 0),
        (f"rotate API_KEY --leaked {PRODUCTION}", 12),
    ):
        assert "`fw rotate --exposed`" in team.alice.fw(line, status=status).err
    assert team.deployed == LIVE in team.valid
    (team.root / "down").unlink()
    team.alice.fw(FINISH)
    assert {team.deployed} == team.valid != {LIVE}


@pytest.mark.parametrize("value", [NEW, LIVE], ids=["another", "exposed"])
@pytest.mark.long
def test_rotate_exposed_does_not_push_a_value_from_a_shell_variable(team: Offboarding, value: str) -> None:
    manifest = team.alice.directory / "factorywager.production.toml"
    manifest.write_text(f'{manifest.read_text()}chain = ["env", "store", "team"]\n')
    team.alice.fw(f"allow {PRODUCTION}")
    team.alice.fw(FINISH, env={"API_KEY": value})
    assert team.valid == {team.deployed} == {read_value(team.alice)}
    assert team.deployed not in (NEW, LIVE)


@pytest.mark.long
def test_rotate_exposed_keeps_a_personal_override_and_does_not_push_it(team: Offboarding) -> None:
    team.alice.fw(f"set API_KEY {PRODUCTION} --yes", stdin=NEW)
    assert b"gets your own value" in team.alice.fw(FINISH, status=22).out
    assert read_value(team.alice) == NEW
    assert team.deployed == LIVE
    assert LIVE in team.valid
    team.alice.fw(f"team pull API_KEY --force {PRODUCTION}")
    team.alice.fw(FINISH)


@pytest.mark.long
def test_rotate_exposed_does_not_revoke_a_value_that_a_second_secret_still_has(team: Offboarding) -> None:
    team.alice.fw(f"set SECOND_KEY {IN_TEAM}", stdin=LIVE)
    assert b"has the old value too" in team.alice.fw(FINISH, status=22).out
    assert LIVE in team.valid


@pytest.mark.long
def test_interactive_run_continues_after_a_declined_push(manual: Offboarding) -> None:
    first = [("[1/2] API_KEY:", "g"), ("session key?", "y")]
    first += [("[2/2]", "e"), ("New value for API_KEY (", NEW), ("Make 1 change", "n")]
    status, screen = answer(manual.alice, EXPOSED, *first, ("Revoke the old value", "y"))
    assert status == 22
    assert manual.deployed == LIVE
    assert NEW not in screen
    assert read_steps(manual.alice) == {"production": "deploy"}
    second = [("Make 1 change", "y"), ("Revoke the old value", "y"), ("revoked it?", "n")]
    assert (answer(manual.alice, EXPOSED, *second)[0], manual.deployed) == (22, NEW)
    manual.alice.fw(FINISH, status=22)  # only the user knows whether it is revoked
    status, screen = answer(manual.alice, EXPOSED, ("Revoke the old value", "y"), ("revoked it?", "y"))
    assert "from this computer.\nRevoke the old values of API_KEY (production)?" in screen
    assert status == 0
    assert FINISHED in screen
    assert is_in_status(manual.alice) is False


@pytest.mark.long
def test_rotate_exposed_rejects_a_new_value_that_is_exposed_too(manual: Offboarding) -> None:
    line = f"{EXPOSED} API_KEY {PRODUCTION} --yes"
    for value in (LIVE, DEVELOPMENT):
        assert "that value is exposed too" in manual.alice.fw(line, stdin=value, status=22).err
        assert read_steps(manual.alice) == {"default": "replace", "production": "replace"}
    manual.alice.fw(line, stdin=NEW, status=22)
    assert (read_steps(manual.alice), manual.deployed) == ({"default": "replace", "production": "revoke"}, NEW)
    manual.alice.fw(f"secret revoke API_KEY {PRODUCTION} --done")
    done = manual.alice.fw(f"{line} --no-wait")
    assert FINISHED not in done.err, done


@pytest.mark.long
def test_rotate_exposed_is_limited_by_the_profile_option_but_not_by_the_profile_variable(team: Offboarding) -> None:
    done = team.alice.fw(f"{FINISH} {PRODUCTION}")
    assert FINISHED not in done.err
    assert read_steps(team.alice) == {"default": "replace"}
    assert FINISHED in team.alice.fw(FINISH, env={"FACTORYWAGER_PROFILE": "production"}).err


@pytest.mark.long
def test_exposed_asks_before_a_rotation_that_causes_downtime(team: Offboarding) -> None:
    (team.root / "single").touch()
    assert "cannot be rotated without downtime" in team.alice.fw(FINISH, status=22).err
    assert answer(team.alice, FINISH, ("now?", "n"))[0] == 22
    assert team.valid == {LIVE}
    assert answer(team.alice, FINISH, ("now?", "y"))[0] == 0
    assert team.valid == {team.deployed} != {LIVE}


@pytest.mark.long
def test_rotate_exposed_updates_a_passphrase_protected_local_copy_and_keeps_it_protected(team: Offboarding) -> None:
    team.alice.prepare_protection()
    team.alice.fw(f"protect API_KEY {PRODUCTION}")
    team.push(team.alice)
    done = team.alice.fw(FINISH)
    assert "warning" not in done.err, done
    assert {read_value(team.alice, f"{PRODUCTION} --store vault")} == {team.deployed} == team.valid != {LIVE}
    assert b"your copy only" in team.alice.fw(f"list {PRODUCTION}").out


@pytest.mark.long
def test_rotate_undo_puts_the_secret_back_on_the_exposed_checklist(team: Offboarding) -> None:
    team.alice.fw(f"{EXPOSED} --yes", status=22)
    team.alice.fw(f"rotate --undo --yes {PRODUCTION}")
    assert (read_value(team.alice), read_value(team.alice, IN_TEAM), team.valid) == (LIVE, LIVE, {LIVE})
    assert read_steps(team.alice) == {"production": "replace"}


@pytest.mark.long
def test_rotate_exposed_can_finish_after_git_checkout_discards_its_team_file_change(team: Offboarding) -> None:
    team.alice.fw(f"{EXPOSED} --yes", status=22)
    team.alice.git("checkout factorywager.team")
    done = team.alice.fw(FINISH, status=22)
    assert LIVE in team.valid, done
    assert "fw team trust" in done.err, done
    team.alice.fw("team trust --yes")
    team.alice.fw(FINISH)
    assert team.valid == {team.deployed} == {read_value(team.alice, IN_TEAM)}


@pytest.mark.long
def test_exposed_finishes_after_a_teammate_has_rotated_again(team: Offboarding) -> None:
    team.alice.fw(f"{EXPOSED} --yes", status=22)
    team.alice.share()
    team.carol.git("pull -q")
    team.carol.fw(f"rotate API_KEY {PRODUCTION}")
    team.carol.share()
    team.alice.git("pull -q")
    team.alice.fw(FINISH)
    assert team.valid == {team.deployed} == {read_value(team.carol)}


@pytest.mark.parametrize("is_hidden", [pytest.param(False, marks=pytest.mark.smoke), True])
@pytest.mark.long
def test_exposed_is_unfinished_until_the_teammates_own_hosts_are_updated(team: Offboarding, is_hidden: bool) -> None:
    if is_hidden:  # her copy then counts as a value of her own, which wins over the team's
        shutil.rmtree(next(team.alice.home.rglob("team-copies")))
    team.carol.fw(FINISH)
    team.carol.share()
    team.alice.git("pull -q")
    done = team.alice.fw(FINISH, status=22)
    assert FINISHED not in done.err
    assert "(profile production" in done.err


@pytest.mark.long
def test_exposed_suggests_resume_for_a_waiting_ordinary_rotation(team: Offboarding) -> None:
    team.alice.fw(f"rotate API_KEY {PRODUCTION} --overlap 12h")
    team.push(team.alice)
    done = team.alice.fw(FINISH, status=22)
    assert f"`fw rotate API_KEY --resume {PRODUCTION}`" in done.err, done


@pytest.mark.long
def test_rotate_exposed_also_pushes_a_url_composed_from_the_rotated_secret(team: Offboarding) -> None:
    manifest = team.alice.directory / "factorywager.production.toml"
    manifest.write_text(f'{manifest.read_text()}[secrets.API_URL]\ncompose = "https://app:${{API_KEY}}@example.com"\n')
    team.alice.fw(f"allow {PRODUCTION}")
    team.push(team.alice)
    team.alice.fw(FINISH)
    assert (team.root / "host/API_URL").read_text() == f"https://app:{team.deployed}@example.com"


@pytest.mark.long
def test_exposed_fails_on_an_older_branch_and_suggests_a_merge(team: Offboarding) -> None:
    team.alice.git("checkout -qb old HEAD~1")
    done = team.alice.fw(FINISH, status=12)
    assert FINISHED not in done.err
    assert "git merge" in done.err
    assert team.valid == {LIVE}


@pytest.mark.long
def test_merge_conflict_is_reported_and_the_secret_stays_listed_once_resolved(team: Offboarding) -> None:
    team.carol.fw("set API_KEY --store team", stdin=DEVELOPMENT)
    team.carol.share()
    team.alice.fw("set API_KEY --store team", stdin=NEW)
    team.alice.git("commit -qam change")
    team.alice.git("pull -q --no-edit")
    done = team.alice.fw(FINISH, status=22)
    assert "`fw team resolve API_KEY MEMBER`" in done.output, done
    team.alice.fw("team resolve API_KEY carol")
    assert read_steps(team.alice) == {"default": "replace"}


@pytest.mark.long
def test_rotate_exposed_lists_a_secret_that_was_copied_from_an_exposed_one(team: Offboarding) -> None:
    team.alice.fw(f"secret copy API_KEY SECOND_KEY {IN_TEAM}")
    names = [each["name"] for each in team.alice.fw(f"{EXPOSED} --dry-run --json").json()["checklist"]]
    assert sorted(names) == ["api-key", "api-key", "second-key"]


@pytest.mark.long
def test_exposed_lists_the_members_who_can_rotate_a_restricted_profile(team: Offboarding) -> None:
    team.alice.fw("team restrict production")
    team.alice.share()
    team.carol.git("pull -q")
    team.carol.fw("allow")
    done = team.carol.fw(FINISH, status=22)
    assert FINISHED not in done.err, done
    assert "one of its members (alice)" in done.err, done
    assert read_value(team.carol, "") != DEVELOPMENT
    assert team.valid == {LIVE}
    team.carol.share()
    team.alice.git("pull -q")
    team.alice.fw(f"allow {PRODUCTION}")
    assert FINISHED in team.alice.fw(FINISH).err
    assert team.valid == {team.deployed} != {LIVE}


@pytest.mark.long
def test_member_who_lost_profile_access_can_finish_rotate_exposed_once_added_again(team: Offboarding) -> None:
    team.carol.fw(f"{EXPOSED} --yes", status=22)
    team.carol.share()
    team.alice.git("pull -q")
    team.alice.fw("team restrict production")
    team.alice.share()
    team.carol.git("pull -q")
    for done in (team.carol.fw("status"), team.carol.fw(FINISH, status=22)):
        assert "may still be valid; to finish, ask a member of production (alice) to add you" in done.unwrapped
        assert "error:" not in done.unwrapped
    team.alice.fw(f"team add carol {PRODUCTION}")
    team.alice.share()
    team.carol.git("pull -q")
    team.carol.fw(f"allow {PRODUCTION}")
    team.carol.fw(FINISH, status=22)
    assert LIVE not in team.valid
    assert FINISHED in team.carol.fw(FINISH).err  # the restriction has exposed her first new value too
    assert team.valid == {read_value(team.carol)}


@pytest.mark.long
def test_exposed_reports_an_unfinished_member_removal(tmp_path: Path) -> None:
    team = Offboarding(tmp_path)
    team.alice.fw("team restrict production bob")
    team.alice.share()
    team.carol.git("pull -q")
    team.carol.fw("team remove bob", status=22)
    team.carol.share()
    team.alice.git("pull -q")
    team.alice.fw(f"{EXPOSED} API_KEY {PRODUCTION} --yes", stdin=NEW, status=22)
    assert read_value(team.alice) == LIVE
    assert "`fw team remove bob`" in team.alice.fw(FINISH, status=22).err


@pytest.mark.long
def test_rotate_exposed_in_one_monorepo_app_rotates_the_secrets_of_every_app(tmp_path: Path) -> None:
    team = Offboarding(tmp_path)
    alice = team.alice
    root = alice.directory
    for app in ("web", "api"):
        (root / "apps" / app).mkdir(parents=True)
        (root / "apps" / app / ".env").write_text(f"SESSION_SECRET={app}8Hq2Lm5Rt1xq\n")
    alice.fw("import --yes apps/web/.env apps/api/.env")
    for app in ("web", "api"):
        alice.directory = root / "apps" / app
        manifest = alice.directory / "factorywager.toml"
        generated = 'SESSION_SECRET = { rotate = { driver = "generated" } }'
        manifest.write_text(manifest.read_text().replace("SESSION_SECRET = {}", generated))
        alice.fw("team push SESSION_SECRET")
        alice.fw(f"push command --profile default --only SESSION_SECRET --yes -- tee {tmp_path}/host/{app}-{{name}}")
    alice.fw("team remove bob")
    assert sorted(read_steps(alice, "--yes", status=22).values()) == ["done", "replace"]
    for app in ("web", "api"):
        alice.directory = root / "apps" / app
        deployed = (tmp_path / "host" / f"{app}-SESSION_SECRET").read_text()
        assert alice.fw("get SESSION_SECRET --store vault").text.strip() == deployed != f"{app}8Hq2Lm5Rt1xq"


@pytest.mark.release
@pytest.mark.long
def test_exposed_can_be_resumed_after_a_kill_at_any_write(team: Offboarding, tmp_path_factory) -> None:
    saved = shutil.copytree(team.root, tmp_path_factory.mktemp("saved") / "root", symlinks=True)
    for writes in itertools.count(1):
        if not run_killed(team.alice, f"{FINISH} {PRODUCTION}", writes):
            break
        assert team.deployed in team.valid, writes
        assert LIVE not in team.valid or is_in_status(team.alice), writes
        done = team.alice.fw(f"{FINISH} {PRODUCTION}")
        values = {team.deployed, read_value(team.alice, IN_TEAM), read_value(team.alice, f"{PRODUCTION} --store vault")}
        assert values == team.valid, (writes, done)
        assert LIVE not in values, (writes, done)
        shutil.rmtree(team.root)
        shutil.copytree(saved, team.root, symlinks=True)
    assert writes > 3


@pytest.mark.parametrize("options", ["--leaked", "--all", "--undo", "--due", "--overlap 1h", "--driver generated"])
def test_exposed_rejects_incompatible_options(command: CommandLine, options: str) -> None:
    command.fw("rotate --exposed", *options.split(), status=2)


@pytest.mark.long
def test_exposed_works_on_a_team_file_without_a_manifest(command: CommandLine) -> None:
    begin(command)
    command.fw("team remove bob")
    command.fw("rotate --exposed", status=22)
    done = command.fw("rotate --exposed token --driver generated --yes --store team")
    assert FINISHED in done.err, done
