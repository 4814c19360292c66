"""Old values are revoked through their issuer's revocation API. The issuer is always a mock on this machine."""

import base64
import json
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from addons.rotation.campaign import operations
from factorywager.addons.rotation import revocation
from factorywager.addons.rotation.commands.revoking import parse_issuer_url
from factorywager.errors import ArgumentValueError, PlatformError
from factorywager.flow.blocking import run
from factorywager.model import Secret
from harness.command_line import CommandLine
from harness.mocks.issuers import GITHUB, ISSUERS, Issuer
from harness.terminal import Terminal

OTHER = "ghp_" + "b" * 36


@pytest.fixture
def issuer(request: pytest.FixtureRequest) -> Iterator[Issuer]:
    """The one that the test names, which knows one credential; GitHub without a name."""
    token, answer = ISSUERS[getattr(request, "param", "GitHub")]
    made = Issuer(answer, token)
    yield made
    made.stop()


@pytest.mark.parametrize("issuer", ISSUERS, indirect=True)
def test_token_is_found_in_a_value_and_revoked_at_its_issuer(issuer: Issuer, request: pytest.FixtureRequest) -> None:
    name = request.node.callspec.params["issuer"]
    (token,) = issuer.valid
    login = base64.b64encode(f"user:{token}".encode()).decode()
    docker = revocation.find_secrets(Secret(f'{{"auths": {{"example.com": {{"auth": "{login}"}}}}}}'), issuer.url)
    (issued,), others = revocation.find_secrets(Secret(f"https://user:{token}@example.com/"), issuer.url)
    assert (docker, others) == (([issued], []), [])
    assert (issued.interface.issuer, issued.credential, issued.at) == (name, token, issuer.url)
    assert run(revocation.revoke(operations(), issued))
    assert issuer.valid == set()
    assert not run(revocation.revoke(operations(), issued))  # another server may have made it
    issuer.refuses = 503
    with pytest.raises(PlatformError, match="returned HTTP 503; the old value may or may not be revoked"):
        run(revocation.revoke(operations(), issued))


@pytest.mark.parametrize("value", ["made-up-9Xc4bY81", "sk_live_" + "a1B2" * 6, "xoxb-1234567890-abcdefABCDEFabcdef"])
def test_value_without_a_supported_issuer_is_never_sent_for_revocation(value: str) -> None:
    """Revoking a Slack bot token would remove the bot from its channels, and the new token is of the same bot."""
    assert revocation.find_secrets(Secret(value), None).issued == []


def test_issuer_url_needs_tls_unless_it_is_loopback() -> None:
    assert parse_issuer_url("http://127.0.0.1:8080/") == "http://127.0.0.1:8080"
    assert parse_issuer_url("https://gitlab.example.com") == "https://gitlab.example.com:443"
    assert parse_issuer_url("https://example.com:8443/tools/gitlab/") == "https://example.com:8443/tools/gitlab"
    with pytest.raises(ArgumentValueError, match="the issuer's URL is invalid"):
        parse_issuer_url("https://example.com/gitlab?x=1")
    with pytest.raises(ArgumentValueError, match="does not use TLS"):
        parse_issuer_url("http://gitlab.example.com")


@pytest.fixture
def leaked(command: CommandLine, issuer: Issuer) -> CommandLine:
    """A token that stands in a file and was replaced after that."""
    (command.directory / "notes").write_text(GITHUB)
    command.fw("set token", stdin=GITHUB)
    done = command.fw("rotate token --leaked --at", issuer.url, stdin=OTHER)
    assert issuer.requests == []  # there was no prompt
    assert "The old value stays valid until it is revoked. Delete it in GitHub" in done.err
    assert "fw secret revoke token" in done.err
    return command


def test_noninteractive_revoke_sends_the_old_token_to_its_issuer_only_with_yes_flag(
    leaked: CommandLine, issuer: Issuer
) -> None:
    for options, status in ((("--dry-run",), 0), ((), 9)):
        leaked.fw("revoke token --at", issuer.url, *options, status=status)
        assert issuer.requests == []
    leaked.fw("scan notes", status=20)
    done = leaked.fw("revoke token --at", issuer.url, "--yes")
    assert issuer.valid == set()
    assert "GitHub revoked the old value of com.factorywager.cli/token" in done.err
    leaked.fw("scan notes")
    leaked.fw("scan notes --earlier", status=20)


def test_a_value_that_another_entry_has_is_not_revoked(leaked: CommandLine, issuer: Issuer) -> None:
    url = f"https://user:{GITHUB}@example.com/"
    leaked.fw("set remote --service com.example.other", stdin=url)
    done = leaked.fw("revoke token --at", issuer.url, "--yes", status=12)
    assert issuer.requests == []
    assert "still used by com.example.other/remote" in done.err


_LOGIN = base64.b64encode(f"user:{GITHUB}".encode()).decode()


@pytest.mark.parametrize(
    "present",
    [f"{GITHUB}\n\n", f"//npm.example.com/:_authToken={GITHUB}", f'{{"auths": {{"ghcr.io": {{"auth": "{_LOGIN}"}}}}}}'],
)
def test_revoke_fails_if_the_current_value_still_contains_the_token(
    present: str, leaked: CommandLine, issuer: Issuer
) -> None:
    """Only the text around the token was changed."""
    leaked.fw("set token", stdin=present)
    leaked.fw("revoke token --at", issuer.url, "--yes", status=12)
    assert issuer.requests == []
    assert b"old value" not in leaked.fw("scan notes", status=20).out


def test_restored_value_is_not_marked_as_revoked(leaked: CommandLine, issuer: Issuer) -> None:
    leaked.fw("restore token 1")
    leaked.fw("revoke token --done")
    leaked.fw("scan notes", status=20)  # it is the present one
    assert issuer.requests == []


@pytest.mark.parametrize(("answer", "is_sent"), [("y", True), ("", False)])
def test_revoke_asks_before_sending_the_token_to_its_issuer(
    answer: str, is_sent: bool, leaked: CommandLine, issuer: Issuer, tmp_path: Path
) -> None:
    line = [sys.executable, "-m", "factorywager", "revoke", "token", "--at", issuer.url]
    terminal = Terminal(line, env=leaked.env, directory=tmp_path, size=(200, 50))
    terminal.expect(f"to {issuer.url} so that GitHub revokes it? [y/N]:")
    terminal.type(f"{answer}\n")
    if not is_sent:
        terminal.expect("Have you revoked it? [y/N]:")
        terminal.type("\n")
    assert terminal.end() == (0 if is_sent else 9)
    assert bool(issuer.requests) is is_sent


@pytest.mark.parametrize("refuses", [0, 503])
def test_leak_rotation_offers_to_revoke_the_old_value(refuses: int, command: CommandLine, issuer: Issuer) -> None:
    command.fw("set token", stdin=GITHUB)
    issuer.refuses = refuses
    line = [sys.executable, "-m", "factorywager", "rotate", "token", "--leaked", "--at", issuer.url]
    terminal = Terminal(line, env=command.env, directory=command.directory, size=(200, 50))
    terminal.expect("New value for token: ")
    terminal.type(f"{OTHER}\n")
    terminal.expect("Rotated com.factorywager.cli/token")
    terminal.expect(f"to {issuer.url} so that GitHub revokes it? [y/N]:")
    terminal.type("y\n")
    terminal.expect("The old value stays valid until it is revoked" if refuses else "GitHub revoked the old value")
    assert terminal.end() == 0  # the entry has its new value


def _replace_token(command: CommandLine, issuer: Issuer) -> None:
    (token,) = issuer.valid
    for value in (token, PASSWORD):
        command.fw("set token", stdin=value)


@pytest.mark.parametrize("issuer", ["crates.io"], indirect=True)
def test_revoke_gives_manual_instructions_if_crates_io_rejects_a_scoped_token(
    command: CommandLine, issuer: Issuer
) -> None:
    _replace_token(command, issuer)
    issuer.refuses = 403
    done = command.fw("revoke token --at", issuer.url, "--yes", status=9)
    assert "the token has scopes" in done.err
    assert "Account Settings, API Tokens" in done.err


@pytest.mark.long
@pytest.mark.parametrize("issuer", ["Google"], indirect=True)
def test_revoke_warns_that_google_revokes_the_whole_grant(command: CommandLine, issuer: Issuer) -> None:
    _replace_token(command, issuer)
    assert "same grant" in command.fw("revoke token --at", issuer.url, "--dry-run").err
    line = [sys.executable, "-m", "factorywager", "revoke", "token", "--at", issuer.url]
    terminal = Terminal(line, env=command.env, directory=command.directory, size=(80, 50))
    terminal.expect("[y/N]:")
    assert "including refresh tokens" in " ".join(terminal.screen.split())
    terminal.type("y\n")
    assert (terminal.end(), issuer.valid) == (0, set())


READ, WRITE = "glpat-Rk3vQ9xLm2Rt7YwB4nHc", "glpat-Wk3vQ9xLm2Rt7YwB4nHd"
PASSWORD = "Vx8Rm2Kq9TzLw4"


@pytest.fixture
def gitlab() -> Iterator[Issuer]:
    made = Issuer(ISSUERS["GitLab"][1], READ, WRITE)
    yield made
    made.stop()


def _replace(command: CommandLine, old: str, new: str = "made-up-new-value") -> None:
    for value in (old, new):
        command.fw("set ci", stdin=value)


def _is_searched(command: CommandLine, secret: str) -> bool:
    (command.directory / "copy.txt").write_text(f"{secret}\n")
    return command.fw("scan copy.txt", status=(0, 20)).status == 20


@pytest.mark.parametrize(
    "old",
    [
        json.dumps({"read": READ, "write": WRITE}),
        f"{READ},{WRITE}",
        f"READ_TOKEN={READ}\nWRITE_TOKEN={WRITE}\nHOST=gitlab.example.com",
    ],
)
@pytest.mark.long
def test_every_token_in_a_value_is_revoked(old: str, command: CommandLine, gitlab: Issuer) -> None:
    _replace(command, old)
    assert _is_searched(command, WRITE)
    command.fw("revoke ci --yes --at", gitlab.url)
    assert gitlab.valid == set()
    assert not _is_searched(command, WRITE)


@pytest.mark.long
def test_scan_still_searches_for_a_password_after_the_token_in_the_same_json_is_revoked(
    command: CommandLine, gitlab: Issuer
) -> None:
    _replace(command, json.dumps({"token": READ, "password": PASSWORD}))
    for _ in range(2):  # the second attempt does not send the token again
        done = command.fw("revoke ci --yes --at", gitlab.url, status=9)
        assert len(gitlab.requests) == 1
        assert "Revoke the other secrets in it with their issuers" in done.err
    assert _is_searched(command, READ) is False
    assert _is_searched(command, PASSWORD) is True
    command.fw("revoke ci --done")
    assert not _is_searched(command, PASSWORD)


@pytest.mark.long
def test_revoke_skips_a_token_still_in_use_and_revokes_the_other(command: CommandLine, gitlab: Issuer) -> None:
    _replace(command, json.dumps({"read": READ, "write": WRITE}), json.dumps({"read": READ}))
    done = command.fw("revoke ci --yes --at", gitlab.url, status=12)
    assert gitlab.valid == {READ}
    assert "GitLab revoked token 2 in the old value" in done.err


def test_revoke_with_at_option_sends_nothing_if_the_value_has_tokens_of_several_issuers(
    command: CommandLine, gitlab: Issuer
) -> None:
    _replace(command, json.dumps({"gitlab": READ, "github": GITHUB}))
    done = command.fw("revoke ci --yes --at", gitlab.url, status=9)
    assert gitlab.requests == []
    assert "tokens from several issuers" in done.err


@pytest.mark.parametrize("other", [PASSWORD, "sk_live_" + "a1B2" * 6])
@pytest.mark.parametrize("form", ["{} {}", "{},{}", "{}\n{}", '["{}", "{}"]', "TOKEN={}\nSECRET={}"])
def test_find_secrets_also_returns_secrets_that_no_issuer_can_revoke(form: str, other: str) -> None:
    issued, others = revocation.find_secrets(Secret(form.format(READ, other)), None)
    assert ([each.credential for each in issued], len(others)) == ([READ], 1)


@pytest.mark.long
def test_rotating_one_secret_of_a_leaked_value_warns_of_the_others(command: CommandLine) -> None:
    command.fw("set ci", stdin=json.dumps({"token": READ, "password": PASSWORD}))
    done = command.fw("rotate ci --leaked --driver generated --with member=password")
    assert "still contains other leaked secrets; replace token too" in done.err
