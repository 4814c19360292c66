"""A user who cannot read a profile's value in the team file gets an error, never a development value."""

import sys

import pytest

from .shop_team import DEV, LIVE, PRODUCTION, ShopTeam, format_lines
from .user import User

pytestmark = pytest.mark.long

LOAD = "import os, factorywager.blocking as fw; fw.load(); print(os.environ['API_KEY'])"
READERS = ("run -- printenv API_KEY", "get API_KEY", "export --secrets", "check", "project inject template")


@pytest.fixture
def team(tmp_path):
    return ShopTeam(User(tmp_path / "ada"))


def store_copies(user):
    for name, value in DEV.items():
        user.fw(f"set {name}", stdin=value)
    return user


def edit_team_file(user, change):
    path = user.directory / "factorywager.team"
    path.write_text(change(path.read_text()))


def make_leaver(team):
    bob = store_copies(team.join("bob"))
    team.ada.fw("team remove bob")
    team.share()
    bob.shell("git pull -q")
    return bob


def make_keyless(team):
    return store_copies(team.clone("bob"))


def make_damaged(team):
    bob = store_copies(team.join("bob"))
    edit_team_file(bob, lambda text: text.replace('/production",', "/produc"))
    return bob


def make_newer(team):
    bob = store_copies(team.join("bob"))
    edit_team_file(bob, lambda text: text.replace('"factorywager-team":1', '"factorywager-team":99'))
    return bob


def make_foreign(team):
    """A stranger has replaced the file with that of a new, empty team, of which Bob is a member too."""
    bob = store_copies(team.join("bob"))
    bob.fw("team list")
    stranger = User(bob.home.parent / "stranger")
    stranger.fw("project init")
    stranger.fw("team init eve")
    stranger.fw("team add bob", bob.fw("team key").text.strip())
    edit_team_file(bob, lambda _: (stranger.directory / "factorywager.team").read_text())
    return bob


def make_deleted(team):
    bob = store_copies(team.join("bob"))
    (bob.directory / "factorywager.team").unlink()
    bob.shell("rm -rf .git")
    return bob


def assert_fails_for_production(user, status):
    (user.directory / "template").write_text("{{ API_KEY }}\n")
    results = [user.fw(line, env={"FACTORYWAGER_PROFILE": "production"}, status=status) for line in READERS]
    loaded = user.start("env", "FACTORYWAGER_PROFILE=production", sys.executable, "-c", LOAD)
    assert loaded.status != 0, loaded
    for done in (*results, loaded):
        assert "team" in done.output
        assert DEV["API_KEY"] not in done.output


STATUSES = {make_leaver: 4, make_keyless: 3, make_damaged: 14, make_newer: 10, make_foreign: 7, make_deleted: 10}


@pytest.mark.parametrize(
    "make", [pytest.param(make, marks=[pytest.mark.smoke] if make is make_damaged else []) for make in STATUSES]
)
def test_development_copies_are_not_used_for_production(team, make):
    bob = make(team)
    assert_fails_for_production(bob, STATUSES[make])
    assert bob.fw("run -- printenv API_KEY").text == DEV["API_KEY"] + "\n"


def test_explain_status_and_push_do_not_choose_the_development_copy(team):
    bob = make_leaver(team)
    explained = bob.fw(f"project explain API_KEY {PRODUCTION} --json").json()
    assert explained["status"] == "failed"
    assert any("not used here" in each["state"] for each in explained["others"])
    bob.fw(f"status {PRODUCTION}", status=21)
    bob.fw(f"push command {PRODUCTION} --yes --only API_KEY -- tee", bob.home / "{name}", status=4)
    assert not (bob.home / "API_KEY").exists()


def test_a_former_member_still_gets_a_value_that_production_inherits(team):
    assert make_leaver(team).fw("get MAIL_TOKEN --profile default,production").text == DEV["MAIL_TOKEN"] + "\n"


@pytest.mark.parametrize("make", [make_leaver, make_keyless])
def test_user_without_team_access_gets_production_values_from_the_shell_or_their_own_store(team, make):
    bob = make(team)
    bob.fw("setup")
    own = DEV | LIVE
    assert bob.fw(f"run {PRODUCTION} -- printenv API_KEY", env=own).text == LIVE["API_KEY"] + "\n"
    assert bob.fw(f"get API_KEY {PRODUCTION}", env=own).text == LIVE["API_KEY"] + "\n"
    bob.fw(f"run -- fw run {PRODUCTION} -- true", status=STATUSES[make])  # those are not the user's own variables
    for name, value in own.items():
        bob.fw(f"set {name} {PRODUCTION}", stdin=value)
    assert bob.fw(f"run {PRODUCTION} -- printenv API_KEY").text == LIVE["API_KEY"] + "\n"


def test_a_job_without_a_team_key_works_from_its_environment(team):
    job, values = team.clone("job"), DEV | LIVE
    assert job.fw(f"run {PRODUCTION} -- printenv API_KEY", env=values).text == LIVE["API_KEY"] + "\n"
    for line in (f"check {PRODUCTION}", "scan .", f"scan . {PRODUCTION}"):
        job.fw(line, env=values)


@pytest.mark.parametrize("inherits", ['["default"]', "[]"])
def test_a_development_dotenv_line_is_not_used_for_production(team, inherits):
    bob = team.clone("bob")
    manifest = bob.directory / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace('["default"]', inherits))
    (bob.directory / ".env").write_text(format_lines(DEV))
    assert_fails_for_production(bob, 3)


def test_a_line_in_env_local_is_not_used_for_production(team):
    bob = team.clone("bob")
    (bob.directory / "package.json").write_text('{"dependencies": {"next": "15"}}')
    (bob.directory / ".env").write_text(format_lines(DEV))
    (bob.directory / ".env.local").write_text(format_lines(DEV))
    bob.fw(f"run {PRODUCTION} -- true", status=3)


def test_a_default_and_values_built_from_it_are_not_used_for_production(team):
    bob = make_keyless(team)
    bob.fw("setup")
    declarations = (
        'DB_PASSWORD = { secret = false, default = "dev-default" }\n'
        'DB_URL = { compose = "postgres://app:${DB_PASSWORD}@db/shop" }\n'
        "QUEUE_URL = { expand = true }"
    )
    manifest = bob.directory / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace("DB_PASSWORD = {}", declarations))
    bob.fw("set QUEUE_URL", stdin="amqp://app:${DB_PASSWORD:-dev-fallback}@queue")
    for name in ("DB_PASSWORD", "DB_URL", "QUEUE_URL"):
        done = bob.fw(f"get {name} {PRODUCTION}", status=3)
        assert done.out == b"", name
        assert ("only development's value" if name == "QUEUE_URL" else "team key") in done.err


def test_the_shell_hook_loads_no_development_value(team):
    bob = make_leaver(team)
    bob.fw(f"allow --shell {PRODUCTION}")
    script = 'export FACTORYWAGER_PROFILE=production; eval "$(fw hook bash)"; eval "$PROMPT_COMMAND"; env'
    done = bob.start("bash", "-c", script)
    assert "not a member" in done.err
    assert DEV["API_KEY"] not in done.text
