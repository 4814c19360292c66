"""A login leaves a tool's file only after the tool has got it from the store; otherwise everything is as before."""

import os
import sys
from base64 import b64encode
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from unittest.mock import patch

import pytest

from factorywager.addons.integrations.helpers.failures import VERIFICATION_REASON, read_recent_failures
from factorywager.addons.integrations.setup.integrations import IntegrationOutcome, Integrations
from factorywager.addons.integrations.setup.verification import LoginVerifier
from factorywager.errors import LockedError, PlatformError
from factorywager.flow.blocking import run
from factorywager.model import Secret
from factorywager.model.credential_request import INTEGRATION_TOOLS
from factorywager.model.settings import REASON
from factorywager.operations import Operations
from factorywager.stores.vault.store import VaultStore
from harness.parts import require

from .conftest import Helpers
from .integrating import prepared, texts_of
from .programs import Place

pytestmark = pytest.mark.external

_LOGIN = b64encode(b"bob:made-up").decode()

# What stands in a tool's file, and the command that gets it from the store; `None`: the store has it already.
TOOLS: dict[str, tuple[str | None, str, list[str], str]] = {
    "git": (".git-credentials", "https://bob:made-up@example.com\n", [], "git credential fill"),
    "docker": ("docker/config.json", f'{{"auths": {{"ghcr.io": {{"auth": "{_LOGIN}"}}}}}}', [], "factorywager get"),
    "aws": (
        "aws/credentials",
        "[a b]\naws_access_key_id = A\naws_secret_access_key = made-up\n",
        ["a b"],
        "factorywager helper aws 'a b'",
    ),
    "kubectl": (
        "kubeconfig",
        'users:\n- name: "a@b"\n  user:\n    token: made-up\n',
        ["a@b"],
        "factorywager helper kubectl a@b",
    ),
    "cargo": (
        "cargo/credentials.toml",
        '[registry]\ntoken = "made-up"\n',
        [],
        "cargo-credential-factorywager --cargo-plugin",
    ),
    "terraform": (
        ".terraform.d/credentials.tfrc.json",
        '{"credentials": {"a.example": {"token": "made-up"}}}',
        [],
        "terraform-credentials-factorywager get a.example",
    ),
    "npm": ("npmrc", "//a.example/:_authToken=made-up\n", [], "printenv npm_config__authToken"),
    "pnpm": ("npmrc", "//a.example/:_authToken=made-up\n", [], "factorywager helper pnpm a.example"),
    "pip": ("pip.conf", "[global]\nindex-url = https://bob:made-up@a.example/\n", [], "keyring get a.example bob"),
    "uv": ("uv.toml", '[[index]]\nurl = "https://bob:made-up@a.example/"\n', [], "keyring get a.example bob"),
    "ansible": (None, "ansible:dev", ["dev"], "factorywager-client --vault-id dev"),
    "ssh": (None, "ssh-key:/keys/a", ["/keys/a"], "factorywager-askpass 'Enter passphrase for /keys/a: '"),
    "google": (None, "google:default", [], "factorywager helper google default"),
    "bazel": (None, "bazel:https://a.example", ["a.example"], "factorywager-bazel get"),
}


@pytest.fixture
def place(helpers: Helpers, tmp_path: Path) -> Place:
    return prepared(helpers, tmp_path)


def _with_login(place: Place, tool: str) -> list[str]:
    """Write the tool's login where it is before; returns the words of the command."""
    require("git")
    file, text, words, _ = TOOLS[tool]
    home = Path(place.helpers.env["HOME"])
    if tool == "google":
        place.write("google.json", '{"type": "external_account", "audience": "a", "subject_token_type": "t"}')
    if file is None:
        place.helpers.set(text, "made-up")
    elif file.startswith("."):
        (home / file).parent.mkdir(exist_ok=True)
        (home / file).write_text(text)
    else:
        place.write(file, text)
    return [tool, *words]


def _everything(place: Place) -> dict[Path, bytes]:
    """Every file that a tool may read."""
    home = Path(place.helpers.env["HOME"])
    own = [home / name for name in (".git-credentials", ".bazelrc")]
    own += [path for name in (".ssh", ".terraform.d", ".config") for path in (home / name).rglob("*")]
    return {**texts_of(place), **{path: path.read_bytes() for path in own if path.is_file()}}


def _asked(place: Place, *words: str) -> list[dict[str, object]]:
    done = place.fw("integrate", *words, "--json")
    found: list[dict[str, object]] = done.json()["asked"]
    return found


def test_the_verification_tests_cover_every_integrated_tool() -> None:
    assert TOOLS.keys() == set(INTEGRATION_TOOLS)


@pytest.mark.long
@pytest.mark.parametrize("tool", INTEGRATION_TOOLS)
def test_a_tool_gets_its_login_from_the_store(tool: str, place: Place) -> None:
    words = _with_login(place, tool)
    before = _everything(place)
    planned = _asked(place, *words, "--dry-run")
    assert _everything(place) == before
    (asked,) = _asked(place, *words)
    assert TOOLS[tool][3] in asked["command"]
    assert asked["answered"]
    assert [(each["login"], each["answered"]) for each in planned] == [(asked["login"], False)]


@pytest.mark.long
@pytest.mark.parametrize(
    "tool", [pytest.param(tool, marks=[pytest.mark.smoke] * (tool in ("docker", "uv"))) for tool in INTEGRATION_TOOLS]
)
def test_integrate_fails_and_changes_nothing_if_the_tool_cannot_get_the_login_from_the_store(
    tool: str, place: Place
) -> None:
    """The helper programs are broken here: they exit with an error of their own."""
    words = _with_login(place, tool)
    before, names = _everything(place), place.helpers.names()
    for program in place.helpers.path.iterdir():
        program.write_text("#!/bin/sh\necho 'error: made up for the test' >&2; exit 1\n")
    done = place.fw("integrate", *words, status=PlatformError.exit_status)
    assert f"{tool} could not get" in done.err
    assert "made up for the test" in done.err
    assert _everything(place) == before
    assert place.helpers.names() == names
    place.fw("integrate", tool, "--undo", status=3)  # nothing is written down


def _answering(place: Place, script: str, *options: str) -> str:
    """Let git's helper be another program; returns what the command says."""
    _with_login(place, "git")
    before = _everything(place)
    (place.helpers.path / "git-credential-factorywager").write_text(f"#!/bin/sh\n{script}\n")
    done = place.fw("integrate git", *options, status=PlatformError.exit_status)
    assert _everything(place) == before
    assert place.helpers.names() == []
    return done.err


def test_verification_fails_if_the_tool_returns_other_credentials(place: Place) -> None:
    assert "it did not return the expected credentials" in _answering(place, "echo password=another")


@pytest.mark.long
def test_verification_kills_a_hanging_tool_and_fails(place: Place) -> None:
    process = place.home.parent / "process"
    assert "timed out after 2 seconds" in _answering(place, f"echo $$ > {process}; exec sleep 60", "--timeout", "2")
    assert place.run(["ps", "-o", "stat=", "-p", process.read_text().strip()])[:1] in ("", "Z")


def test_git_gets_a_login_with_a_path_whether_it_asks_by_path_or_not(place: Place) -> None:
    require("git")
    kept = Path(place.helpers.env["HOME"]) / ".git-credentials"
    kept.write_text("https://bob:made-up@example.com/team/shop.git\n")
    place.fw("integrate git")
    assert sorted(place.helpers.names()) == [
        "git:https://bob@example.com",
        "git:https://bob@example.com/team/shop.git",
    ]


def test_verification_uses_the_store_given_with_the_store_option(place: Place) -> None:
    _with_login(place, "docker")
    place.helpers.env["FACTORYWAGER_STORE"] = "memory"
    said = place.fw("integrate docker --store vault").output
    assert "gets docker:bob@ghcr.io from the store" in said
    assert "set FACTORYWAGER_STORE=vault in its environment" in said


def test_verification_falls_back_to_the_helper_for_an_older_aws_cli(place: Place) -> None:
    """A mock of version 1, whose parser rejects the command."""
    (place.helpers.path / "aws").write_text("#!/bin/sh\necho 'aws: error: Invalid choice' >&2; exit 2\n")
    (place.helpers.path / "aws").chmod(0o755)
    words = _with_login(place, "aws")
    assert "`factorywager helper aws 'a b'` gets aws:a b from the store" in place.fw("integrate", *words).output


# --- what is left behind ------------------------------------------------------------------------


def test_verification_is_audited_with_its_reason_and_records_no_failure(
    place: Place, monkeypatch: pytest.MonkeyPatch
) -> None:
    place.helpers.command.fw("audit on")
    _with_login(place, "docker")
    place.fw("integrate docker")
    shown = place.helpers.command.fw("audit show --json")
    asked = [each for each in shown.json() if each.get("purpose", each.get("for")) == "docker"]
    assert {each["reason"] for each in asked} == {VERIFICATION_REASON}
    monkeypatch.setenv(REASON.variable, VERIFICATION_REASON)
    monkeypatch.setenv("XDG_STATE_HOME", str(place.home))
    from factorywager.addons.integrations.helpers.failures import record_failure

    record_failure("docker", "ghcr.io", LockedError("made up"))
    assert read_recent_failures(5) == []


class Killed(BaseException):
    """In the place of a signal, after which no line of the process runs."""


def _killed(place: Place, tool: str) -> None:
    """Integrate a tool in a process that is killed while it asks: the file is new, and may not work."""

    def die(*_: object) -> None:
        raise Killed

    with patch.object(LoginVerifier, "verify", die), pytest.raises(Killed):
        place.fw("integrate", tool)


def test_the_next_integrate_rolls_back_a_killed_one(place: Place) -> None:
    _with_login(place, "docker")
    before = _everything(place)
    _killed(place, "docker")
    assert _everything(place) != before
    assert "`docker-credential-factorywager get` gets docker:bob@ghcr.io" in place.fw("integrate docker").output
    place.fw("integrate docker --undo")
    assert _everything(place) == before


def test_rolling_back_a_killed_integrate_keeps_a_script_that_another_tool_needs(place: Place) -> None:
    _with_login(place, "pip")
    before = (place.home / "pip.conf").read_text()
    _killed(place, "pip")
    place.fw("integrate uv")  # starts the same `keyring`
    place.fw("integrate pip no-such-place", status=2)
    assert (place.home / "pip.conf").read_text() == before
    assert (place.helpers.path / "keyring").exists()


def test_interrupting_the_verification_restores_the_tool_s_files(place: Place, monkeypatch: pytest.MonkeyPatch) -> None:
    _with_login(place, "docker")
    before = _everything(place)

    def interrupt(*_: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(LoginVerifier, "verify", interrupt)
    with suppress(KeyboardInterrupt):
        place.fw("integrate docker", status=130)
    assert _everything(place) == before
    assert place.helpers.names() == []


# --- a store that opens only for a person -------------------------------------------------------


@pytest.fixture
def typed(place: Place) -> Callable[..., IntegrationOutcome]:
    """Integrate docker with a vault whose passphrase a person types, who accepts that docker is not asked, or not."""
    _with_login(place, "docker")
    place.helpers.lock()

    def go(accept: bool) -> IntegrationOutcome:
        with patch.dict(os.environ, place.helpers.env, clear=True):
            vault = VaultStore(passphrase=lambda: Secret("made up of several words"))
            operations = Operations(vault, interactive=True)
            try:
                return run(Integrations(operations, 1_800_000_000, accept=lambda _: accept).integrate("docker", ()))
            finally:
                operations.close()

    return go


@pytest.mark.long
@pytest.mark.smoke
def test_integrate_changes_nothing_if_the_user_declines_to_move_an_unverified_login(
    place: Place, typed: Callable[..., IntegrationOutcome]
) -> None:
    before = _everything(place)
    with pytest.raises(LockedError, match=r"cannot verify that docker can read docker:bob@ghcr.io"):
        typed(accept=False)
    assert _everything(place) == before


@pytest.mark.long
@pytest.mark.smoke
def test_the_user_can_confirm_moving_unverified_credentials(typed: Callable[..., IntegrationOutcome]) -> None:
    (asked,) = typed(accept=True).asked
    assert asked.login == "docker:bob@ghcr.io"
    assert asked.answered is False


# --- pip ----------------------------------------------------------------------------------------


@pytest.mark.long
@pytest.mark.parametrize(("maker", "elsewhere"), [("venv", True), ("virtualenv", False)])  # pips of two versions
def test_integrate_pip_in_fws_own_virtualenv_works_only_if_local_bin_is_in_path(
    maker: str, elsewhere: bool, place: Place, tmp_path: Path
) -> None:
    """It ignores a `keyring` in its own folder, so ours goes to ~/.local/bin if that is in PATH, or nothing changes."""
    from contrib.index import PACKAGE, Index

    home = Path(place.helpers.env["HOME"])
    index = Index("bob", "made-up")
    try:
        options = ["--no-periodic-update"] if maker == "virtualenv" else []
        place.run([sys.executable, "-m", maker, *options, str(tmp_path / "env")])
        own = tmp_path / "env/bin"
        for program in place.helpers.path.iterdir():
            program.rename(own / program.name)
        local = home / ".local/bin"
        local.mkdir(parents=True, exist_ok=True)
        place.helpers.env["PATH"] = ":".join([str(own), *([str(local)] if elsewhere else []), "/usr/bin:/bin"])
        file = place.write("pip.conf", f"[global]\nindex-url = {index.url.replace('//', '//bob:made-up@')}\n")
        done = place.fw("integrate pip", status=0 if elsewhere else PlatformError.exit_status)
        assert ("made-up" in file.read_text()) != elsewhere, done.err
        if not elsewhere:
            assert "pip finds no command `keyring` outside of its own environment" in done.err
            assert "~/.local/bin" in done.err
        said = place.run([str(own / "pip"), "download", "--no-deps", "--no-input", "-d", "got", PACKAGE])
        assert "Successfully downloaded" in said, said
    finally:
        index.close()
