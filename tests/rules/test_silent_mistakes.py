"""A command that succeeds warns if the app or the host will not get what the user expects."""

import pytest

from .situations import make_value, write_project
from .team_offer import NEW, PRODUCTION, REPLACE, commit, read_value, send, start
from .user import User

pytestmark = pytest.mark.external

DEV, LIVE = map(make_value, ("dev", "live"))
PUSH = f"push command {PRODUCTION} --yes -- true {{name}}"


@pytest.fixture
def carol(tmp_path):
    user = User(tmp_path / "carol")
    texts = {
        ".gitignore": ".env\n",
        ".env": f"PORT=3000\nSESSION_SECRET={DEV}\nCLIENT_SECRET=\n",
        ".env.production": f"PORT=80\nSESSION_SECRET=\nOAUTH_SECRET={LIVE}\n",
        ".env.example": "PORT=3000\nSESSION_SECRET=changeme\nOAUTH_SECRET=<YOUR_CLIENT_SECRET>\n",
    }
    write_project(user, user.home / "shop", texts)
    user.fw("import .env .env.production")
    return user


def mistype(user, line, question, typed):
    """Give an answer that means nothing, then the real one, and return the exit status and the screen."""
    terminal = start(user, line)
    for each in ("yy\n", typed):
        terminal.expect(question)
        terminal.type(each)
    return terminal.end(), " ".join(terminal.screen.split())


@pytest.mark.long
def test_set_repeats_its_yes_no_prompt_after_an_invalid_answer(carol):
    assert mistype(carol, "set SESION_SECRET", "[y/N]: ", "\x04")[0] != 0
    assert not read_value(carol, "SESION_SECRET")
    assert "Answer yes or no." in mistype(carol, "set SESION_SECRET", "[y/N]: ", "YES\n")[1]
    assert read_value(carol, "SESION_SECRET") == NEW


@pytest.mark.long
def test_a_mistyped_answer_about_the_team_is_asked_again(alice, bob):
    assert "Answer yes, no or mine." in mistype(alice, "set API_KEY", REPLACE, "y\n")[1]
    assert alice.fw("get API_KEY --store team").text.strip() == NEW


@pytest.mark.long
def test_push_lists_a_secret_that_is_blank_in_env_production_as_skipped(carol):
    for _ in range(2):
        assert "SESSION_SECRET skip: it is empty or a sample in .env.production:" in " ".join(
            carol.fw(PUSH).text.split()
        )
    said = carol.fw(f"check {PRODUCTION}").err
    assert f"the profile production has no stored value of its own; run `fw setup SESSION_SECRET {PRODUCTION}`" in said
    carol.fw(f"setup SESSION_SECRET {PRODUCTION}", stdin=NEW)
    assert read_value(carol, "SESSION_SECRET", PRODUCTION) == NEW


@pytest.mark.long
def test_push_warns_of_a_value_that_a_removed_member_knows(alice, bob):
    dry_run = PUSH.replace("--yes", "--dry-run")
    assert "warning" not in alice.fw(dry_run).err
    alice.fw("team remove bob")
    for line in (dry_run, PUSH):
        done = alice.fw(line)
        assert "knows this value of API_KEY; to replace it" in done.err
    alice.fw(f"set API_KEY {PRODUCTION}", stdin=NEW)
    assert "knows this value" not in alice.fw(PUSH).err


@pytest.mark.parametrize("has_profile_file", [True, False])
def test_run_and_check_warn_of_a_missing_dotenv_file(carol, has_profile_file):
    (carol.directory / ".env").unlink()
    if not has_profile_file:
        (carol.directory / ".env.production").unlink()
    for line in ("run -- true", "check"):
        done = carol.fw(line)
        assert ".env not found, so the command gets your secrets" in done.err
    if has_profile_file:
        assert ".env not found" not in carol.fw(f"check {PRODUCTION}").err
    carol.env["CI"] = "true"
    assert "no problems found" in carol.fw("check").err


@pytest.mark.long
@pytest.mark.parametrize(
    ("value", "problem"),
    [
        (f"SESSION_SECRET={NEW} ", "starts with the secret's name and =, and starts or ends with whitespace;"),
        (f"export SESSION_SECRET={NEW}", "starts with the secret's name and =;"),
        pytest.param(f'"{NEW}"', "is wrapped in quotes;", marks=pytest.mark.smoke),
        (f" {NEW}", "starts or ends with whitespace;"),
        (f"'{NEW} a=\"", None),
    ],
)
def test_set_warns_of_a_pasted_line_and_stores_it(carol, value, problem):
    terminal = start(carol, "set SESSION_SECRET --yes", value)
    assert terminal.end() == 0
    screen = " ".join(terminal.screen.split())
    assert f"the value for SESSION_SECRET {problem}" in screen if problem else "warning" not in screen
    assert NEW not in screen
    assert carol.fw("get SESSION_SECRET").text.removesuffix("\n") == value
    assert "warning" not in carol.fw("set SESSION_SECRET", stdin=value).err


def test_setup_warns_of_a_pasted_line(carol):
    terminal = start(carol, f"setup SESSION_SECRET {PRODUCTION}", f"SESSION_SECRET={NEW}")
    assert terminal.end() == 0
    assert "starts with the secret's name and =" in " ".join(terminal.screen.split())


def test_setup_reports_a_production_secret_that_has_only_a_sample_value_in_development(carol):
    (carol.directory / ".env").unlink()
    said = carol.fw("setup").err
    assert "only a placeholder for OAUTH_SECRET. If it needs a real value, run `fw setup OAUTH_SECRET`." in said
    carol.fw("setup OAUTH_SECRET", stdin=NEW)
    assert read_value(carol, "OAUTH_SECRET") == NEW


@pytest.mark.long
def test_an_outsider_s_delete_keeps_the_line_of_the_team_s_value(alice, bob):
    alice.fw("team restrict production")
    alice.shell("git add -f .env.production")
    commit(alice)
    send(alice, bob)
    path = bob.directory / ".env.production"
    before = path.read_text()
    bob.fw(f"delete API_KEY {PRODUCTION}", status=3)
    bob.fw(f"set API_KEY {PRODUCTION}", stdin=NEW)
    bob.fw(f"delete API_KEY {PRODUCTION}")
    assert path.read_text() == before
