"""ssh-add and git get a password without a terminal; askpass answers no other prompt."""

import subprocess
from pathlib import Path

import pytest

from factorywager.addons.integrations import registry
from factorywager.errors import AmbiguousError, ArgumentValueError
from factorywager.model.credential_request import CredentialRequest, format_credential_name
from harness.parts import require

from .conftest import Helpers

pytestmark = pytest.mark.external


@pytest.fixture
def asking(helpers: Helpers) -> Helpers:
    program = str(helpers.install("factorywager-askpass", "askpass"))
    helpers.env |= {"SSH_ASKPASS": program, "SSH_ASKPASS_REQUIRE": "force", "GIT_ASKPASS": program}
    return helpers


def _run(helpers: Helpers, *argv: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run(argv, input=stdin, env=helpers.env, capture_output=True, text=True, timeout=120, check=False)


@pytest.fixture
def key(asking: Helpers, tmp_path: Path) -> str:
    require("ssh-keygen")
    path = str(tmp_path / "a key")
    assert _run(asking, "ssh-keygen", "-q", "-t", "ed25519", "-N", "made up", "-f", path).returncode == 0
    return path


def test_ssh_add_opens_a_key_with_the_stored_passphrase(asking: Helpers, key: str) -> None:
    asking.set(f"ssh-key:{key}", "made up")
    done = _run(asking, "ssh-agent", "sh", "-c", 'ssh-add "$0" && ssh-add -l', key)
    assert done.returncode == 0, done.stderr
    assert "ED25519" in done.stdout


@pytest.mark.parametrize("value", ["another", None])
def test_ssh_add_fails_instead_of_looping_if_the_stored_passphrase_is_wrong_or_missing(
    asking: Helpers, key: str, value: str | None
) -> None:
    if value:
        asking.set(f"ssh-key:{key}", value)
    done = _run(asking, "ssh-agent", "ssh-add", key)  # by itself it would ask for ever
    assert done.returncode != 0
    assert ("unsupported prompt" if value else "secret not found") in done.stderr


@pytest.mark.parametrize("user", ["alice", "alice@corp.example"])
def test_askpass_gives_git_the_username_and_then_the_password(asking: Helpers, user: str) -> None:
    require("git")
    asking.set(format_credential_name("git", "https://example.com", user), "made-up\npassword_expiry_utc=4102444800")
    whole_path = ("-c", "credential.helper=", "-c", "credential.useHttpPath=true")
    done = _run(asking, "git", *whole_path, "credential", "fill", stdin="url=https://example.com/team/a%20b.git\n")
    assert done.stdout.splitlines()[-2:] == [f"username={user}", "password=made-up"], done.stderr


# as the programs write them: OpenSSH 9.2, sudo 1.9.13, git 2.39 and 2.50; and, as others report it, FreeBSD and sudo-rs
@pytest.mark.parametrize(
    ("prompt", "tool", "place", "user"),
    [
        ("alice@127.0.0.1's password: ", "ssh", "127.0.0.1", "alice"),
        ("alice@corp.example@host's password: ", "ssh", "host", "alice@corp.example"),
        ("(alice@host) Password: ", "ssh", "host", "alice"),
        ("(alice@host) Password for alice@host:", "ssh", "host", "alice"),
        ("[sudo: authenticate] Password: ", "sudo", "me", ""),
        ("Enter passphrase for key '/home/a/.ssh/id': ", "ssh-key", "/home/a/.ssh/id", ""),
        ("Enter passphrase for id (will confirm each use): ", "ssh-key", "/home/a/id", ""),
        ("[sudo] password for nobody: ", "sudo", "nobody", ""),
        ("Password for 'https://alice@example.com:8443': ", "git", "https://example.com:8443", "alice"),
        ("Password for 'https://a%40b.example@example.com': ", "git", "https://example.com", "a@b.example"),
        ("Username for 'https://example.com': ", "git", "https://example.com", None),
    ],
)
def test_askpass_parses_tool_host_and_user_from_the_prompt(
    prompt: str, tool: str, place: str, user: str | None
) -> None:
    question = registry.helper("askpass").question([prompt], b"", {"PWD": "/home/a", "USER": "me"})
    assert isinstance(question, CredentialRequest)
    assert (question.tool, question.places, question.user) == (tool, (place,), user)


# what the catalogues of sudo 1.9.13 have for "[sudo] password for %p: "
@pytest.mark.parametrize(
    "prompt",
    [
        "[sudo] Passwort für alice: ",
        "[sudo] Mot de passe de alice\u00a0: ",
        "[sudo] alice-käyttäjän salasana: ",
        "[sudo] alice jelszava: ",
        "[sudo] alice のパスワード:",
        "[sudo] alice 的密码\uff1a",
        "[sudo] პაროლი alice-სთვის: ",
        "[судо] лозинка за корисника alice: ",
    ],
)
def test_askpass_recognizes_localized_sudo_prompts(prompt: str) -> None:
    askpass = registry.helper("askpass")
    question = askpass.question([prompt], b"", {"USER": "alice"})
    assert isinstance(question, CredentialRequest)
    assert (question.tool, question.places) == ("sudo", ("alice",))
    question = askpass.question([prompt.replace("alice", "root")], b"", {"USER": "alice"})
    assert isinstance(question, CredentialRequest)
    assert question.places == ("root",)
    with pytest.raises(ArgumentValueError):
        askpass.question([prompt.replace("alice", "alice-b")], b"", {"USER": "alice"})


def test_askpass_finds_the_passphrase_if_ssh_truncates_the_key_path_in_its_prompt(asking: Helpers) -> None:
    path = f"/home/carol/x{'ü' * 60}"
    asking.set(f"ssh-key:{path}", "made up")
    shown = path.encode()[:100]
    assert shown.endswith(b"\xc3")  # within a letter
    ask = [asking.env["SSH_ASKPASS"].encode(), b"Enter passphrase for key '" + shown + b"': "]
    done = subprocess.run(ask, env=asking.env, capture_output=True, timeout=60, check=False)
    assert done.stdout == b"made up\n", done.stderr
    asking.set(f"ssh-key:{path}2", "another")
    done = subprocess.run(ask, env=asking.env, capture_output=True, timeout=60, check=False)
    assert done.returncode == AmbiguousError.exit_status
    assert done.stdout == b""


@pytest.mark.parametrize(
    ("prompt", "kind"),
    [
        ("Allow use of key a?\nKey fingerprint SHA256:x.", "confirm"),
        ("Enter passphrase for key '/home/a/.ssh/id': ", "confirm"),
        ("Are you sure you want to continue connecting (yes/no/[fingerprint])? ", ""),
        ("Bad passphrase, try again for /home/a/.ssh/id: ", ""),
        ("(otp@127.0.0.1) OTP code: ", ""),
    ],
)
def test_askpass_rejects_confirmations_and_unknown_prompts(prompt: str, kind: str) -> None:
    with pytest.raises(ArgumentValueError):
        registry.helper("askpass").question([prompt], b"", {"SSH_ASKPASS_PROMPT": kind})


def test_askpass_does_not_answer_a_git_prompt_that_comes_from_ssh(asking: Helpers, tmp_path: Path) -> None:
    """What a server asks comes through ssh, which older versions pass on as it is."""
    asking.set("git:https://me@example.com", "made-up")
    ssh = tmp_path / "ssh"
    ssh.symlink_to(require("bash")[0])
    ask = '"$GIT_ASKPASS" "Password for \'https://me@example.com\': "; exit $?'
    assert _run(asking, "bash", "-c", ask).stdout == "made-up\n"
    done = _run(asking, str(ssh), "-c", ask)
    assert done.returncode == ArgumentValueError.exit_status, done.stderr
    assert done.stdout == "", done.stderr
