"""What `fw setup` writes on a server and in a job."""

import pytest

from harness.parts import require

from .server_clone import DEV_KEY, FILES, LIVE_KEY, LIVE_SESSION, PRODUCTION, SHOW, clone, share_project
from .situations import write_project
from .team_offer import commit, start
from .user import User

pytestmark = pytest.mark.external

MAKEFILE = {"Makefile": "-include .env\nexport\nshow:\n\t@echo $(API_KEY) $$SESSION_SECRET\n"}
OLD_SESSION = "old-Vt52hKq8Zc3Mw7"


@pytest.fixture
def author(tmp_path):
    author = share_project(tmp_path)
    author.fw(f"set SESSION_SECRET {PRODUCTION} --store team", stdin=LIVE_SESSION)
    return author


@pytest.mark.parametrize("options", ["", PRODUCTION])
def test_no_sample_replaces_a_jobs_variables(tmp_path, options):
    require("make")
    alice, job = User(tmp_path / "alice"), User(tmp_path / "job")
    write_project(alice, alice.home / "shop", FILES | MAKEFILE)
    alice.fw("import .env")
    with (alice.directory / "factorywager.toml").open("a") as manifest:
        manifest.write('[profiles.production]\ninherits = ["default"]\n')
    commit(alice)
    job.shell(f"git clone -q {alice.directory} shop")
    job.directory = job.home / "shop"
    job.env |= {"CI": "true", "API_KEY": LIVE_KEY, "SESSION_SECRET": LIVE_SESSION}

    job.fw(f"setup {options}")
    assert job.fw(f"run {options} -- make -s show").text.split() == [LIVE_KEY, LIVE_SESSION]
    assert LIVE_KEY not in (job.directory / ".env").read_text()


def test_setup_changes_nothing_on_a_server_that_forgets_its_profile(author):
    author.fw("team restrict production")
    server = clone(author, PRODUCTION)
    for options in ("", "--profile test"):
        assert "--profile" in server.fw(f"setup {options}", status=4).err
    assert server.shell("git status --porcelain --ignored") == ""

    server.fw(f"setup {PRODUCTION}")
    assert server.fw(f"run {PRODUCTION} {SHOW}").text.split() == [LIVE_KEY, LIVE_SESSION]


def test_a_server_that_forgets_its_profile_does_not_run_on_its_plaintext(author):
    author.fw("team restrict production")
    server = clone(author, PRODUCTION)
    (server.directory / ".env").write_text(f"API_KEY={LIVE_KEY}\nSESSION_SECRET={OLD_SESSION}\n")
    for line in ("run -- true", "check", "import .env"):
        report = server.fw(line, status=4).err
        assert PRODUCTION in report
        assert "fw import" not in report


def test_a_deployments_job_is_told_how_the_team_shares_a_missing_value(tmp_path):
    job = clone(share_project(tmp_path))
    report = job.fw(f"setup {PRODUCTION}", status=3, env={"CI": "true"}).unwrapped
    assert f"`fw team push SESSION_SECRET {PRODUCTION}`" in report.partition("hint:")[2]


def test_setup_with_a_profile_leaves_developments_file_alone(author):
    dotenv = author.directory / ".env"
    before = dotenv.read_text().partition("# SESSION_SECRET")[0] + "SESSION_SECRET=changeme\n"
    dotenv.write_text(before)
    author.fw(f"setup {PRODUCTION}")
    assert dotenv.read_text() == before
    assert author.fw(f"run {SHOW}").text.split() == [DEV_KEY, "changeme"]


@pytest.fixture
def old_server(author):
    """It has run from a plaintext file, in which one value is outdated."""
    server = clone(author)
    (server.directory / ".env").write_text(f"API_KEY={LIVE_KEY}\nSESSION_SECRET={OLD_SESSION}\nDEBUG=false\n")
    return server


def test_a_servers_plaintext_is_named_but_never_offered_as_developments(old_server):
    for command in ("setup", "check", "status"):
        report = old_server.fw(f"{command} {PRODUCTION}").unwrapped
        assert ".env has API_KEY, SESSION_SECRET in plaintext" in report
        assert f"`fw setup {PRODUCTION}` at a terminal" in report
        assert "fw import" not in report
    assert LIVE_KEY in (old_server.directory / ".env").read_text()


def test_run_does_not_advise_importing_a_servers_plaintext(old_server):
    old_server.fw(f"delete SESSION_SECRET --store team --yes {PRODUCTION}")
    done = old_server.fw(f"run {PRODUCTION} {SHOW}")
    assert done.text.split() == [LIVE_KEY, OLD_SESSION]
    assert f"`fw set NAME {PRODUCTION}`" in done.unwrapped


def test_setup_does_not_offer_productions_values_for_a_developers_lines(old_server):
    assert start(old_server, "--profile default,production setup").end() == 0
    assert OLD_SESSION in (old_server.directory / ".env").read_text()


@pytest.mark.parametrize(("answer", "is_kept"), [("y", False), ("n", True)])
def test_setup_offers_to_remove_a_servers_plaintext(old_server, answer, is_kept):
    terminal = start(old_server, f"{PRODUCTION} setup")
    terminal.expect("Remove the plaintext")
    terminal.type("y\n")
    terminal.expect("Discard it for the team's (production)? [y/N]")  # as `mine`, a developer's would be deployed
    terminal.type(f"{answer}\n")
    assert terminal.end() == 0
    assert "another value" not in terminal.screen

    text = (old_server.directory / ".env").read_text()
    assert LIVE_KEY not in text
    assert "DEBUG=false" in text
    assert (OLD_SESSION in text) == is_kept
    assert old_server.fw(f"run {PRODUCTION} {SHOW}").text.split() == [LIVE_KEY, LIVE_SESSION]
    assert "fw import" not in old_server.fw("check").err
