"""A member of the team who is not in a restricted profile gets one plain error for it, and everything else works."""

import pytest

from .shop_team import DEV, LIVE, PRODUCTION, ShopTeam
from .user import User

pytestmark = pytest.mark.long

ERROR = "error: you are not a member of the profile production"
READERS = ("run -- true", "get API_KEY", "get DB_PASSWORD", "export --secrets", "check", "list", "setup")
EVERYDAY = (
    "run -- true",
    "list",
    "status",
    "status .",
    "check",
    "doctor",
    "setup",
    "scan .",
    "checkup .",
    "project explain API_KEY",
    "agent run -- true",
    "rotate API_KEY --driver generated",
    "export --all --format bitwarden -o ../all.json",
)


@pytest.fixture
def team(tmp_path):
    return ShopTeam(User(tmp_path / "ada"))


def exclude(team, *, user=None, has_copies=True):
    """Return Bob, after production was restricted without him."""
    bob = team.join("bob", user)
    team.restrict()
    bob.shell("git pull -q")
    if has_copies:
        bob.fw("team pull", *DEV)
    return bob


def assert_excluded(done):
    error, hint = done.err.splitlines()
    assert done.out == b""
    assert error == ERROR
    assert "fw team add" in hint


def assert_quiet(done):
    said = done.output
    assert not any(words in said for words in ("not a member", "could not", "did not search", "incomplete")), said


@pytest.mark.parametrize("has_copies", [True, False])
def test_reading_a_restricted_profile_fails_with_one_error_for_a_non_member(team, has_copies):
    manifest = team.ada.directory / "factorywager.toml"
    text = manifest.read_text().replace("DB_PASSWORD = {}", "DB_PASSWORD = { required = false }")
    manifest.write_text(f'{text}\n[profiles.canary]\ninherits = ["production"]\n')
    bob = exclude(team, has_copies=has_copies)
    for line in READERS:
        assert_excluded(bob.fw(line, env={"FACTORYWAGER_PROFILE": "production"}, status=4))
    assert_excluded(bob.fw("run --profile canary -- true", status=4))
    assert_excluded(bob.fw(f"run {PRODUCTION} --only DB_PASSWORD -- true", status=4))
    assert_excluded(bob.fw(f"push command {PRODUCTION} --yes -- tee ../{{name}}", status=4))
    said = bob.fw(f"status {PRODUCTION}", status=21).output
    assert said.count("not a member") == 1
    assert "no problems" not in said
    assert "missing" not in said.lower()


@pytest.mark.parametrize("has_copies", [True, False])
def test_everyday_commands_work_without_warnings_for_a_non_member(team, has_copies):
    bob = exclude(team, has_copies=has_copies)
    for line in EVERYDAY:
        assert_quiet(bob.fw(line))
    assert_quiet(bob.fw("store backup ../backup.age --to", bob.fw("team key").text.strip()))
    assert "no problems found" in bob.show_ui()
    bob.shell("echo NEW_TOKEN=new8Qm2Lp9Rt4Kz >> .env")
    for line in ("import --yes", "import --undo", "scan --install-hook"):
        assert_quiet(bob.fw(line))
    pushed = bob.start("bash", "-ec", "echo a > a; git add a; git commit -qm Add; git push -q origin HEAD")
    assert pushed.status == 0, pushed
    assert_quiet(pushed)


def test_a_non_member_on_the_default_store_is_denied_only_production(user):
    bob = exclude(ShopTeam(User(user.home.parent / "lead")), user=user)
    assert_excluded(bob.fw(f"run {PRODUCTION} -- true", status=4))
    assert bob.fw("run -- printenv API_KEY").text == DEV["API_KEY"] + "\n"
    assert_quiet(bob.fw("status"))


def test_a_non_member_can_use_their_own_values_for_the_profile(team):
    bob = exclude(team)
    for name in LIVE:
        bob.fw(f"set {name} {PRODUCTION}", stdin="own7Hq2Lm9Rt4Kpp")
    assert bob.fw(f"run {PRODUCTION} -- printenv API_KEY").text == "own7Hq2Lm9Rt4Kpp\n"
    for line in ("run -- true", "check", "list", "status"):
        assert_quiet(bob.fw(line, env={"FACTORYWAGER_PROFILE": "production"}))


def test_a_protected_development_copy_is_not_used_for_production(team):
    bob = exclude(team)
    bob.prepare_protection()
    bob.fw("protect API_KEY")
    for line in ("run -- true", "get API_KEY", "check"):
        assert_excluded(bob.fw(line, env={"FACTORYWAGER_PROFILE": "production"}, status=4))
    assert bob.fw("run -- printenv API_KEY").text == DEV["API_KEY"] + "\n"


def test_get_db_does_not_print_the_development_password(team):
    ada = team.ada
    parts = {"HOST": "db.example.com", "PORT": "5432", "USER": "app", "NAME": "shop", "PASSWORD": DEV["DB_PASSWORD"]}
    for part, value in parts.items():
        ada.fw(f"set DATABASE_{part}", stdin=value)
    ada.fw(f"set DATABASE_PASSWORD {PRODUCTION}", stdin=LIVE["DB_PASSWORD"])
    ada.fw(f"team push DATABASE_PASSWORD {PRODUCTION}")
    bob = exclude(team)
    for part, value in parts.items():
        bob.fw(f"set DATABASE_{part}", stdin=value)
    assert DEV["DB_PASSWORD"] in bob.fw("get-db --url").text
    done = bob.fw(f"get-db --url {PRODUCTION}", status=4)
    assert done.out == b""


def test_a_non_member_is_denied_in_an_app_a_worktree_and_an_older_branch(team):
    ada = team.ada
    ada.shell(
        "mkdir -p apps/web; cd apps/web; echo '{}' > package.json\n"
        "echo WEB_TOKEN=devWeb8Qm2Lp9Rt4 > .env; echo WEB_TOKEN=liveWeb3Xn7Kd5Fs > .env.production; cd ../..\n"
        "fw import --yes apps/web/.env apps/web/.env.production\n"
        f"cd apps/web; fw team push WEB_TOKEN; fw team push WEB_TOKEN {PRODUCTION}"
    )
    bob = exclude(team)
    shop = bob.directory
    bob.shell("cd apps/web; fw team pull WEB_TOKEN; git worktree add -q ~/other")
    bob.shell(f"git worktree add -q ~/early -b early before-import; cp {ada.directory}/.env ~/early")
    for folder in (shop, shop / "apps/web", bob.home / "other", bob.home / "early"):
        bob.directory = folder
        assert_excluded(bob.fw(f"get {'API_KEY' if folder.name == 'early' else 'WEB_TOKEN'} {PRODUCTION}", status=4))
        for line in ("list", "status", "scan ."):
            assert_quiet(bob.fw(line))


def test_only_the_deployment_key_reads_production(team):
    job = team.clone("job")
    for name in ("ci", "deploy"):
        job.shell(f"ssh-keygen -q -t ed25519 -N '' -f ~/{name}")
        team.ada.fw("team add", name, job.home / f"{name}.pub")
    team.restrict("deploy")
    job.shell("git pull -q")
    job.env["FACTORYWAGER_TEAM_IDENTITY_FILE"] = str(job.home / "ci")
    for line in ("check", "scan .", "run -- true"):
        assert_quiet(job.fw(line))
    assert_excluded(job.fw(f"run {PRODUCTION} -- true", status=4))
    assert job.fw(f"run {PRODUCTION} -- printenv API_KEY", env=LIVE).text == LIVE["API_KEY"] + "\n"
    job.env["FACTORYWAGER_TEAM_IDENTITY_FILE"] = str(job.home / "deploy")
    assert job.fw(f"run {PRODUCTION} -- printenv API_KEY").text == LIVE["API_KEY"] + "\n"


@pytest.fixture
def member(team):
    """A member of production who has no copies."""
    cy = team.join("cy")
    team.restrict("cy")
    cy.shell("git pull -q")
    return cy


def test_a_member_s_scan_and_git_hooks_detect_production_secrets(member):
    member.fw("scan --install-hook")
    (member.directory / "leak").write_text(LIVE["API_KEY"])
    member.fw("scan .", status=20)
    assert "API_KEY" in member.start("bash", "-c", "git add leak; git commit -m Leak").err
    member.shell("git commit -qm Leak --no-verify")
    assert member.start("git", "push", "origin", "HEAD").status != 0


def test_doctor_and_status_report_a_corrupt_team_file_of_a_restricted_profile(member):
    path = member.directory / "factorywager.production.team"
    assert path.name in member.fw("doctor --json").text
    path.write_text("junk\n")
    done = member.fw("doctor", status=14)
    assert path.name in done.text
    assert f"{path.name} is not a valid team file" in member.fw("status").err


def test_the_warning_about_a_differing_copy_names_the_profile_s_team_file(member):
    member.fw(f"set API_KEY {PRODUCTION} --yes", stdin="own7Hq2Lm9Rt4Kpp")
    assert "differs from factorywager.production.team" in member.fw(f"run {PRODUCTION} -- true").err


def test_a_removed_member_s_development_copies_are_not_used_for_production(team, member):
    member.fw("team pull", *DEV)
    team.ada.fw("team remove cy")
    team.share()
    member.shell("git pull -q")
    explained = member.fw(f"project explain API_KEY {PRODUCTION} --json").json()
    assert explained["status"] == "failed"


def test_shell_hook_reloads_when_a_restricted_profiles_team_file_changes(team, member):
    team.ada.fw(f"set API_KEY {PRODUCTION} --yes", stdin="live2Kd4Fg6Hj8Lp")
    team.ada.fw(f"team push API_KEY {PRODUCTION}")
    team.share()
    member.fw(f"allow --shell {PRODUCTION}")
    prompt = 'eval "$PROMPT_COMMAND"; printenv API_KEY'
    script = f'export FACTORYWAGER_PROFILE=production; eval "$(fw hook bash)"; {prompt}; git pull -q; {prompt}'
    assert member.shell(script).split() == [LIVE["API_KEY"], "live2Kd4Fg6Hj8Lp"]


def test_set_does_not_advise_an_outsider_to_push(team):
    said = exclude(team).fw(f"set API_KEY {PRODUCTION}", stdin="own7Hq2Lm9Rt4Kpp").err
    assert "Stored API_KEY" in said
    assert "team push" not in said
    assert "--to-store team" not in said


@pytest.mark.parametrize("has_copies", [True, False])
def test_status_omits_a_push_target_once_the_user_is_excluded_from_its_profile(team, tmp_path, has_copies):
    bob = team.join("bob")
    if has_copies:
        bob.fw("team pull", *LIVE, *PRODUCTION.split())
    only = [f"--only={name}" for name in LIVE]
    bob.fw(f"push command {PRODUCTION}", *only, "--yes", "--", "tee", tmp_path / "{name}")
    team.ada.fw(f"set API_KEY --store team {PRODUCTION}", stdin="live2Kd4Fg6Hj8Lp")
    team.restrict()
    bob.shell("git pull -q")
    said = bob.fw("status").output
    assert ("no problems found" in said) == (not has_copies)
    assert "tee" not in said
    bob.fw("push --yes", status=22 if has_copies else 4)
    for name in LIVE:
        assert "fw push" not in bob.fw(f"set {name} {PRODUCTION}", stdin="own7Hq2Lm9Rt4Kpp").err
