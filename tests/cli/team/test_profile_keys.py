"""`fw team add NAME KEY --profile P` gives a server that profile, and nothing else."""

import pytest

from harness.colleagues import LIVE
from harness.team import SOMEBODY
from rules.local_team import PRODUCTION, Member, load_team

pytestmark = pytest.mark.external


def restrict_production(team):
    team.alice.fw("team restrict production")


def add_server(team):
    team.alice.fw(f"team add server {Member(team, 'server').fw('team key').text} {PRODUCTION}")


def read_files(team):
    return {path.name: path.read_bytes() for path in team.directory.iterdir() if path.is_file()}


@pytest.fixture
def team(tmp_path_factory):
    return load_team(tmp_path_factory, restrict_production, add_server)


@pytest.mark.parametrize("is_other_restricted", [False, True])
def test_team_add_to_an_unrestricted_profile_changes_nothing(tmp_path_factory, is_other_restricted):
    team = load_team(tmp_path_factory, *[restrict_production] * is_other_restricted)
    team.declare("[profiles.staging]")
    before = read_files(team)
    assert "fw team restrict" in team.alice.fw(f"team add server {SOMEBODY} --profile staging", status=2).err
    assert read_files(team) == before


def test_only_a_profile_key_raises_the_required_version(tmp_path_factory):
    team = load_team(tmp_path_factory, restrict_production)
    before = team.manifest.read_text()
    team.alice.fw(f"team add carol {PRODUCTION}")
    team.alice.fw(f"team add server {SOMEBODY} {PRODUCTION}", status=12)  # the key is Bob's
    line = f"team add server {Member(team, 'server').fw('team key').text} {PRODUCTION}"
    team.alice.fw(f"{line} --dry-run")
    assert team.manifest.read_text() == before
    assert "needs fw 3.0" in team.alice.fw(line).err
    assert 'requires = ">=3.0"' in team.manifest.read_text()
    assert [key["name"] for key in team.alice.fw("team list --json").json()["profile_keys"]] == ["server"]


def test_server_gets_its_profile_also_with_optional_and_default_values(team):
    team.declare('[secrets.OPTIONAL]\nrequired = false\n[secrets.PORT]\nsecret = false\ndefault = "80"')
    server = Member(team, "server")
    done = server.fw(f"run {PRODUCTION} -- printenv API_KEY PORT")
    assert (done.text, done.err) == (f"{LIVE}\n80\n", "")
    server.fw(f"check {PRODUCTION}")


def test_only_a_value_that_the_main_file_still_has_stops_a_server(team):
    team.declare("[secrets.DEV_TOKEN]\nrequired = false")
    team.alice.fw("set DEV_TOKEN --store team", stdin="made-up")
    server = Member(team, "server")
    refused = server.fw(f"run {PRODUCTION} -- true", status=4).err
    assert "inherits DEV_TOKEN" in refused
    assert f"fw check {PRODUCTION}" in refused

    team.alice.fw("delete DEV_TOKEN --store team --yes")
    server.fw(f"run {PRODUCTION} -- true")


def test_server_without_its_profile_stops_although_development_needs_nothing(team):
    team.alice.fw("delete API_KEY --store team --yes")
    team.declare('required = ["production"]')
    assert PRODUCTION in Member(team, "server").fw("run -- true", status=4).err
    team.carol.fw("run -- true")


def test_server_pulls_the_teams_value_over_its_own(team):
    server = Member(team, "server")
    server.fw(f"set API_KEY {PRODUCTION}", stdin="own-4Rt9Kp7Zx2Qw")
    server.fw(f"team pull API_KEY --force {PRODUCTION}")
    assert server.fw(f"get API_KEY {PRODUCTION}").text.strip() == LIVE
    assert "Nothing to pull" in server.fw(f"team pull {PRODUCTION}").err
    server.fw("team pull", status=4)


def test_server_without_its_profile_exports_no_line_of_its_dotenv(team):
    team.declare('[dotenv]\nfiles = [".env"]')
    (team.directory / ".env").write_text("API_KEY=own-4Rt9Kp7Zx2Qw\n")
    assert Member(team, "server").fw("export --secrets --format dotenv", status=4).text == ""


def test_push_with_a_profile_key_skips_an_inherited_value_unless_it_is_named(team):
    team.declare("[secrets.DEV_TOKEN]\nrequired = false")
    team.alice.fw("set DEV_TOKEN --store team", stdin="made-up")
    (team.root / "other").mkdir()
    server = Member(team, "server")
    server.push(f"{PRODUCTION} --only DEV_TOKEN", "other", status=4)
    server.push(host="other")
    assert {path.name: path.read_text() for path in (team.root / "other").iterdir()} == {"API_KEY": LIVE}


@pytest.mark.parametrize("line", ["run -- true", "get API_KEY", "check", "export --secrets", "setup"])
def test_server_without_its_profile_stops_and_changes_nothing(team, line):
    before = read_files(team)
    done = Member(team, "server").fw(line, status=4)
    assert done.text == ""
    assert "--profile" in done.err
    assert read_files(team) == before


@pytest.mark.parametrize("line", ["status", f"status {PRODUCTION}", f"list {PRODUCTION}", "team list"])
def test_server_sees_no_problem(team, line):
    output = Member(team, "server").fw(line).output
    assert [text for text in ("factorywager.team", "could not", "issing", "rotate", "warning") if text in output] == []


def test_outsider_is_never_told_to_ask_a_server(team):
    assert "members (alice)" in team.carol.fw(f"get API_KEY {PRODUCTION}", status=4).err
    assert "no other member can" in team.carol.fw("team remove alice", status=22).err
