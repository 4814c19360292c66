"""Git itself asks: over smart HTTP, and through ``git credential``."""

import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.pages.helper_matrix import Matrix
from harness.parts import require
from harness.servers.git_server import GitServer, basic

from .conftest import SERVICE, Helpers

pytestmark = pytest.mark.external

NEWEST_VALUE = "newer-value"

NEWER_GIT = Path(__file__).parents[3] / "harness/peers/compose"


class Git:
    """Git with our helper and no other."""

    def __init__(self, helpers: Helpers, program: str = "git") -> None:
        self.helpers = helpers
        helpers.install("git-credential-factorywager", "git")
        self.program = program
        self.env = {
            **helpers.env,
            "GIT_CONFIG_NOSYSTEM": "1",
            "GIT_TERMINAL_PROMPT": "0",
            "GIT_CONFIG_COUNT": "1",
            "GIT_CONFIG_KEY_0": "credential.helper",
            "GIT_CONFIG_VALUE_0": "factorywager",
            "LC_ALL": "C",
        }

    def __call__(self, *argv: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [self.program, *argv],
            input=stdin,
            env=self.env,
            cwd=self.helpers.command.directory,
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )

    @property
    def version(self) -> str:
        return self("version").stdout.split()[2]


@pytest.fixture
def git(helpers: Helpers) -> Git:
    return Git(helpers, *require("git"))


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[GitServer]:
    require("git")
    server = GitServer(tmp_path_factory.mktemp("served"))
    yield server
    server.stop()


@pytest.fixture(autouse=True)
def _unseen(server: GitServer) -> None:
    server.seen.clear()


@pytest.mark.long
def test_a_clone_takes_the_stored_password_and_writes_nothing(git: Git, server: GitServer) -> None:
    name = f"git:http://alice@{server.host}"
    git.helpers.set(name, "made-up")
    done = git("clone", "-q", server.url, "there")
    assert done.returncode == 0
    assert done.stderr == ""
    assert server.seen[-1] == basic("alice", "made-up")
    assert git.helpers.names() == [name]
    assert git.helpers.versions(name) == 1  # git asks to store what it got from here


@pytest.mark.long
def test_git_stores_a_password_and_reuses_it_for_the_next_clone(git: Git, server: GitServer) -> None:
    assert git("clone", "-q", server.url.replace("//", "//alice:made-up@"), "one").returncode == 0
    assert git.helpers.get(f"git:http://alice@{server.host}") == "made-up"
    done = git("clone", "-q", server.url, "two")
    assert done.returncode == 0
    assert done.stderr == ""


@pytest.mark.long
@pytest.mark.smoke
def test_git_erases_a_password_that_the_server_rejects_but_keeps_a_newer_stored_one(
    git: Git, server: GitServer
) -> None:
    name = f"git:http://alice@{server.host}"
    git.helpers.set(name, "refused")
    assert git("clone", "-q", server.url, "there").returncode == 128
    assert git.helpers.get(name) is None
    git.helpers.set(name, NEWEST_VALUE)
    described = f"protocol=http\nhost={server.host}\nusername=alice\n"
    assert git("credential", "reject", stdin=f"{described}password=refused\n").returncode == 0
    assert git.helpers.get(name) == NEWEST_VALUE
    assert git("credential", "reject", stdin=described).returncode == 0
    assert git.helpers.get(name) is None


@pytest.mark.long
def test_git_stops_if_the_store_is_locked(git: Git, server: GitServer, matrix: Matrix) -> None:
    git.helpers.lock()
    done = git("clone", "-q", server.url, "there")
    assert done.returncode == 128
    assert "the vault is locked" in done.stderr
    assert "told us to quit" in done.stderr
    matrix.saw("git", git.version, store_locked="git stops: `credential helper 'factorywager' told us to quit`")
    doctor = git.helpers.command.fw("doctor", status=5).text
    assert f"http://{server.host}/team/r.git" not in doctor
    assert f"git http://{server.host}" in " ".join(doctor.split())


def test_git_falls_back_to_prompting_if_the_entry_is_missing(git: Git, server: GitServer, matrix: Matrix) -> None:
    done = git("clone", "-q", server.url, "there")
    assert done.returncode == 128
    assert "could not read Username" in done.stderr
    assert "error" not in done.stderr
    matrix.saw("git", git.version, secret_missing="git tries the next helper, then prompts")


@pytest.mark.parametrize("value", ["first-line\nsecond", "made-up\r", "x" * 70_000], ids=["newline", "cr", "long"])
def test_a_multiline_or_oversized_value_fails_with_the_entry_s_name(
    git: Git, server: GitServer, matrix: Matrix, value: str
) -> None:
    name = f"git:http://alice@{server.host}"
    git.helpers.set(name, value)
    done = git("clone", "-q", server.url, "there")
    assert done.returncode == 128
    assert name in done.stderr
    assert value[:7] not in done.stderr
    assert "second" not in done.stderr
    if value == "first-line\nsecond":
        matrix.saw("git", git.version, multiline_value="git stops; the error includes the secret's name")


@pytest.mark.long
@pytest.mark.smoke
def test_lookup_prefers_the_path_then_the_host_and_a_token_matches_any_user(git: Git) -> None:
    def fill(asked: str) -> dict[str, str]:
        done = git("credential", "fill", stdin=asked)
        assert done.returncode == 0, done.stderr
        return dict(line.split("=", 1) for line in done.stdout.splitlines())

    git.helpers.set("git:https://example.com", "of-the-host")
    git.helpers.set("git:https://bob%40example.com@example.com/team", "of-the-team")
    git.env |= {"GIT_CONFIG_COUNT": "2", "GIT_CONFIG_KEY_1": "credential.useHttpPath", "GIT_CONFIG_VALUE_1": "true"}
    team = fill("protocol=https\nhost=example.com\npath=team/r.git\n")
    assert (team["username"], team["password"]) == ("bob@example.com", "of-the-team")
    other = fill("protocol=https\nhost=example.com\npath=teams/r.git\n")
    assert (other["username"], other["password"]) == ("x-access-token", "of-the-host")
    assert fill("protocol=https\nhost=example.com\nusername=carol\n")["password"] == "of-the-host"


@pytest.mark.long
@pytest.mark.smoke
def test_the_helper_round_trips_the_expiry_and_refresh_token(git: Git) -> None:
    helper = [str(git.helpers.path / "git-credential-factorywager")]

    def ask(act: str, text: str) -> str:
        done = subprocess.run(
            [*helper, act], input=text, env=git.env, capture_output=True, text=True, timeout=60, check=False
        )
        assert done.returncode == 0
        assert done.stderr == ""
        return done.stdout

    place = "protocol=https\nhost=example.com\n"
    more = "password_expiry_utc=4102444800\noauth_refresh_token=again\n"
    assert ask("store", f"{place}username=alice\npassword=one\n{more}") == ""
    assert ask("get", place) == f"username=alice\npassword=one\n{more}"
    assert ask("store", f"{place}username=alice\npassword=one\n") == ""
    assert git.helpers.versions("git:https://alice@example.com") == 1
    assert ask("erase", f"{place}username=alice\npassword=one\n") == ""
    assert ask("get", place) == ""
    assert ask("no-such-operation", place) == ""
    assert ask("capability", "") == "version 0\ncapability authtype\ncapability state\n"


def test_a_bearer_token_requires_git_s_authtype_capability(git: Git, helpers: Helpers) -> None:
    helpers.set("git:https://example.com", "tok\nauthtype=Bearer")
    asked = b"protocol=https\nhost=example.com\n"
    done = helpers.command.fw("helper git get", stdin=b"capability[]=authtype\n" + asked)
    assert done.out == b"capability[]=authtype\nauthtype=Bearer\ncredential=tok\n"
    done = helpers.command.fw("helper git get", stdin=asked, status=14)
    assert done.out == b"quit=1\n"
    assert "git 2.46" in done.err


@pytest.fixture
def newer_git(git: Git) -> Git:
    if not NEWER_GIT.exists():
        pytest.skip("needs git 2.46: README.md has the command that installs tests/harness/peers/compose")
    git.program = str(NEWER_GIT / "bin" / "git")
    git.env["GIT_EXEC_PATH"] = str(NEWER_GIT / "libexec" / "git-core")
    return git


@pytest.mark.long
def test_helper_skips_storing_a_password_that_it_supplied_if_git_has_the_state_capability(newer_git: Git) -> None:
    """The helper does not even open the store: it is locked by then, and no error is printed."""
    newer_git.helpers.set("git:https://alice@example.com", "made-up")
    asked = "capability[]=authtype\ncapability[]=state\nprotocol=https\nhost=example.com\n"
    filled = newer_git("credential", "fill", stdin=asked).stdout
    assert "password=made-up\n" in filled
    newer_git.helpers.lock()
    accepted = newer_git("credential", "approve", stdin=filled)
    assert accepted.returncode == 0
    assert accepted.stderr == ""
    assert (
        "the vault is locked"
        in newer_git("credential", "approve", stdin=filled.replace("made-up", "new").replace("state", "x")).stderr
    )


@pytest.mark.long
def test_a_newer_git_stores_gets_and_erases_bearer_tokens(newer_git: Git, matrix: Matrix) -> None:
    git = newer_git
    asked = "capability[]=authtype\nprotocol=https\nhost=example.com\n"
    bearer = f"{asked}authtype=Bearer\ncredential=made-up\n"
    assert git("credential", "approve", stdin=bearer).returncode == 0
    assert git.helpers.get("git:https://example.com") == "made-up\nauthtype=Bearer"
    filled = git("credential", "fill", stdin=asked).stdout.splitlines()
    assert {"authtype=Bearer", "credential=made-up"} <= set(filled)
    assert git("credential", "reject", stdin=bearer.replace("made-up", "older")).returncode == 0
    assert git.helpers.names() == ["git:https://example.com"]
    assert git("credential", "reject", stdin=bearer).returncode == 0
    assert git.helpers.names() == []
    missing = "could not read Username"
    assert missing in git("credential", "fill", stdin=asked).stderr
    git.helpers.set("git:https://example.com", "made-up\nsecond")
    lines, quits = "the value has multiple lines", "told us to quit"
    said = git("credential", "fill", stdin=asked).stderr
    assert lines in said
    assert quits in said
    assert "second" not in said
    git.helpers.lock()
    assert quits in git("credential", "fill", stdin=asked).stderr
    cells = {"store_locked": f"`{quits}`", "secret_missing": f"`{missing}`", "multiline_value": f"`{lines}`"}
    matrix.saw("git, with a token", git.version, **cells)


TOKEN = f"ghp_{'16C7e42F292c6912E771' * 2}"[:40]  # made up


@pytest.mark.long
@pytest.mark.parametrize("filler", ["", pytest.param("x-oauth-basic", marks=pytest.mark.smoke), TOKEN])
def test_a_token_used_as_the_username_is_kept_out_of_the_entry_name(git: Git, filler: str) -> None:
    """``git clone https://TOKEN@github.com/…`` is what many pages say."""
    git.helpers.command.fw("audit on")
    url = f"url=https://{TOKEN}@github.com/team/r.git\n"
    assert "could not read Password" in git("credential", "fill", stdin=url).stderr
    assert git("credential", "approve", stdin=f"{url}password={filler}\n").returncode == 0
    assert git.helpers.names() == ["git:https://github.com"]
    assert f"password={TOKEN}\n" in git("credential", "fill", stdin=url).stdout
    assert f"password={TOKEN}\n" in git("credential", "fill", stdin="url=https://github.com/team/r.git\n").stdout
    assert TOKEN not in git.helpers.command.fw("audit show").text
    assert git("credential", "reject", stdin=f"{url}password={filler}\n").returncode == 0
    assert git.helpers.names() == []


def test_a_legacy_entry_with_a_token_in_its_name_is_still_found(git: Git) -> None:
    """Earlier versions stored such a name, which `set` refuses."""
    name = f"git:https://{TOKEN}@github.com"
    code = f"from factorywager.blocking import Secrets; Secrets(service={SERVICE!r}).set({name!r}, 'x-oauth-basic')"
    subprocess.run([sys.executable, "-c", code], env=git.env, check=True, timeout=60)
    git.helpers.set("git:https://alice@github.com", "made-up")
    url = f"url=https://{TOKEN}@github.com/team/r.git\n"
    assert "password=x-oauth-basic\n" in git("credential", "fill", stdin=url).stdout


def test_helper_returns_a_client_certificates_passphrase_without_a_username(git: Git, tmp_path: Path) -> None:
    git.helpers.set("git:cert:///home/me/client.pem", "phrase")
    done = git.helpers.command.fw("helper git get", stdin="protocol=cert\nhost=\npath=/home/me/client.pem\nusername=\n")
    assert (done.out, done.err) == (b"password=phrase\n", "")
