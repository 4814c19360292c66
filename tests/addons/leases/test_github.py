"""Tokens of a GitHub App, from a mock of GitHub."""

import time
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import pytest

from factorywager.addons.leases import github as module
from factorywager.addons.leases.github import GitHubLeaseIssuer, get_api_url, load_private_key
from factorywager.addons.leases.lease import LeaseGrant, UnrevokedError
from factorywager.errors import ArgumentValueError, FactoryWagerError
from factorywager.flow import Deadline, Flow, Pause
from factorywager.flow.blocking import run
from factorywager.model import Secret
from factorywager.stores.store import Terms
from harness.brokered import API, BrokerProject, Services
from harness.command_line import CommandLine
from harness.mocks.github import APP, CLIENT, GitHubApps, key_of, pem
from harness.process import WAIT_TIMEOUT
from harness.servers.lender import STAYS
from harness.servers.proxy import Proxy
from harness.servers.web_server import Authority

from .running import running

pytestmark = pytest.mark.external

LENT = """
[project]
name = "shop"
[sources.bot]
kind = "lease"
github = { app = "APP", account = "acme", repositories = ["shop"], permissions = { contents = "read" }, server = "URL" }
auth = { key = "store:github-app" }
[secrets.GITHUB_TOKEN]
chain = ["bot"]
"""
_FAR = "ghe.example.test"


@pytest.fixture
def apps() -> Iterator[GitHubApps]:
    apps = GitHubApps()
    yield apps
    apps.stop()


@pytest.fixture
def shop(apps: GitHubApps, command: CommandLine) -> CommandLine:
    _declare(command, apps)
    return command


def _declare(command: CommandLine, apps: GitHubApps, more: str = "") -> None:
    text = LENT.replace("URL", apps.url).replace("APP", CLIENT) + more
    (command.directory / "factorywager.toml").write_text(text)
    command.fw("set github-app", stdin=pem(key_of(0)))
    command.fw("allow")


class User:
    """Somebody who obtains a token in this process.

    Args:
        number: of the app whose key is stored; ``None`` for no key.
        changes: to the table of a source.
    """

    def __init__(self, apps: GitHubApps, number: int | None = 0, **changes: Any) -> None:
        self._number = number
        known = {"app": CLIENT, "account": "acme", "server": apps.url, **changes}
        self.lender = GitHubLeaseIssuer(known, {}, self._auth)

    def _auth(self, name: str, deadline: Deadline) -> Flow[Secret | None]:
        yield from ()
        assert name == "key"
        return None if self._number is None else Secret(pem(key_of(self._number)))

    def obtain(self) -> LeaseGrant:
        terms = Terms(Deadline(WAIT_TIMEOUT), False)
        return run(self.lender.obtain(run(self.lender.begin(terms)), terms))

    def revoke(self, key: Secret) -> None:
        run(self.lender.revoke(key, Terms(Deadline(WAIT_TIMEOUT), False)))


def test_a_token_is_revoked_when_its_run_exits(shop: CommandLine, apps: GitHubApps) -> None:
    done = shop.fw("run printenv GITHUB_TOKEN")
    assert done.err == ""
    assert done.out.startswith(b"ghs_")
    assert apps.asked == [{"repositories": ["shop"], "permissions": {"contents": "read"}}]
    assert apps.valid == set()
    assert shop.fw("lease list").out == b""


@pytest.mark.long
def test_the_next_run_revokes_the_token_of_a_killed_run(shop: CommandLine, apps: GitHubApps) -> None:
    done = shop.fw("run sh -c", f'echo "$GITHUB_TOKEN"; (kill -KILL $PPID); {STAYS}', status=-9)
    assert apps.valid == {done.text.strip()}
    assert "GitHub acme" in shop.fw("lease list").text
    again = shop.fw("run true")
    assert again.err == ""
    assert apps.valid == set()
    assert shop.fw("lease list").out == b""


@pytest.mark.long
def test_lease_revoke_invalidates_the_token_of_a_command_that_is_still_running(
    shop: CommandLine, apps: GitHubApps
) -> None:
    with running(shop, 'echo "$GITHUB_TOKEN"') as process:
        assert apps.valid == {process.wait_for_line("ghs_")}
        assert "running" in shop.fw("lease list").text
        shop.fw("lease revoke bot")
        assert apps.valid == set()
    assert process.errors == []


@pytest.mark.long
def test_broker_adds_the_leased_token_to_requests_without_showing_it_to_the_command(
    apps: GitHubApps, tmp_path: Path
) -> None:
    services = Services(tmp_path)
    try:
        shop = BrokerProject(tmp_path, services)
        services.value = f"ghs_{APP}_"  # how the tokens of the double begin
        _declare(shop, apps, f'requests = ["GET {API}/user"]\n')
        script = f'echo "$GITHUB_TOKEN"; curl -sS -H "Authorization: Bearer $GITHUB_TOKEN" https://{API}/user'
        done = shop.behind("sh", "-c", script)
        shown, answer = done.out.decode().splitlines()
        assert services.value not in shown
        assert answer == '{"login": "ada"}', done.err
        assert apps.valid == set()
    finally:
        services.stop()


@pytest.mark.parametrize(("app", "kind"), [(CLIENT, "users"), (APP, "orgs")])
def test_an_app_gets_a_token_by_client_id_or_app_id(apps: GitHubApps, app: str, kind: str) -> None:
    apps.kind = kind
    began = time.time()
    granted = User(apps, app=app).obtain()
    elapsed = time.time() - began
    assert {*granted.values} == {"token"}
    assert granted.seconds is not None
    assert 3600 - elapsed - 2 < granted.seconds <= 3601  # both ends may be rounded
    assert apps.asked == [{}]


def test_token_request_honors_https_proxy_and_ssl_cert_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    authority = Authority(tmp_path)
    apps = GitHubApps(authority.server(_FAR))
    proxy = Proxy(apps.port)
    try:
        monkeypatch.setenv("SSL_CERT_FILE", str(authority.file))
        monkeypatch.setenv("https_proxy", proxy.url)
        monkeypatch.setenv("no_proxy", "")
        monkeypatch.delenv("NO_PROXY", raising=False)
        User(apps, server=f"https://{_FAR}").obtain()
        assert {*proxy.asked} == {f"{_FAR}:443"}
    finally:
        proxy.stop()
        apps.stop()


def _one_line(text: str) -> str:
    return text.strip().replace("\n", "\\n")


@pytest.mark.parametrize("form", ["TraditionalOpenSSL", "PKCS8"])
def test_load_private_key_accepts_crlf_bom_quoted_and_one_line_keys(form: str) -> None:
    text = pem(key_of(0), form)
    saved = [text, text.replace("\n", "\r\n"), text.rstrip(), _one_line(text), f'"{_one_line(text)}"', f"\ufeff{text}"]
    saved.append(text.replace("\n", " "))
    numbers = key_of(0).private_numbers()
    assert [load_private_key(Secret(each)).private_numbers() == numbers for each in saved] == [True] * len(saved)


_ENCRYPTED = "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n\nAAAA\n-----END RSA PRIVATE KEY-----\n"


@pytest.mark.parametrize(
    "saved", ["made-up", "ghp_madeup", _ENCRYPTED, _ENCRYPTED.replace("Proc-Type: 4,ENCRYPTED", "")]
)
def test_load_private_key_rejects_an_invalid_or_encrypted_key(saved: str) -> None:
    with pytest.raises(ArgumentValueError, match="GitHub App private key") as caught:
        load_private_key(Secret(saved))
    assert "fw set github-app" in str(caught.value.hint)
    assert "made" not in f"{caught.value}"


REFUSALS: dict[str, tuple[Mapping[str, Any], Mapping[str, Any], str, str]] = {
    "no app": ({}, {"app": ""}, "missing `app`", "Iv23li"),
    "no account": ({}, {"account": ""}, "missing `account`", "acme"),
    "an empty list": ({}, {"repositories": []}, "`repositories` is empty", "remove `repositories`"),
    "no key": ({}, {"number": None}, "needs the app's private key", "auth ="),
    "the key of another app": ({}, {"number": 1}, f"does not belong to GitHub App {CLIENT}", "new private key"),
    "an unknown app": ({}, {"app": "Iv0"}, "App Iv0 not found", "client ID"),
    "the name of an app": ({}, {"app": "my-app"}, "does not accept my-app as a client ID", "settings page"),
    "a clock that is behind": ({"ahead": 1200}, {}, "clock is 20 min behind GitHub's", "timedatectl"),
    "a clock that is ahead": ({"ahead": -1200}, {}, "clock is 20 min ahead of GitHub's", "timedatectl"),
    "another account": ({}, {"account": "ada"}, "not installed on ada", "Install App"),
    "a suspended installation": ({"suspended": True}, {}, "is suspended on acme", "unsuspend"),
    "another repository": ({}, {"repositories": ["shop", "x"]}, "one or more of these repositories: shop, x", "owner"),
    "another permission": (
        {},
        {"permissions": {"contents": "read", "issues": "read", "metadata": "write"}},
        "lacks these permissions on acme: issues = read, metadata = write",
        "approve them in the settings of acme",
    ),
    "a limit by the minute": ({"limits": {"Retry-After": "90"}}, {}, "rate limit was exceeded", "in 2 min"),
    "a limit by the hour": (
        {"limits": {"X-RateLimit-Remaining": "0", "X-RateLimit-Reset": str(int(time.time()) + 36000)}},
        {},
        "rate limit was exceeded",
        " min",
    ),
    "a limit without a time": ({"limits": {}}, {}, "rate limit was exceeded", "in 1 min"),
    "a page in between": ({"faults": [200]}, {}, "unexpected response", "proxy"),
    "another server": ({"path": "/other"}, {}, "GitHub rejected the request .HTTP 403", "`server`"),
}


@pytest.mark.parametrize("why", REFUSALS)
def test_a_rejected_token_request_fails_with_a_hint(apps: GitHubApps, why: str) -> None:
    there, changes, said, hint = REFUSALS[why]
    for name, value in there.items():
        setattr(apps, name, value)
    with pytest.raises(FactoryWagerError, match=said) as caught:
        User(apps, **changes).obtain()
    assert hint in str(caught.value.hint)
    assert apps.valid == set()


def test_obtain_and_revoke_retry_after_a_server_error(apps: GitHubApps) -> None:
    apps.faults = [502]
    granted = User(apps).obtain()
    apps.faults = [503]
    User(apps).revoke(granted.key)
    assert apps.valid == set()


def test_revoke_retries_if_github_does_not_know_a_new_token_yet(
    apps: GitHubApps, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "Pause", lambda _: Pause(0))
    user = User(apps)
    granted = user.obtain()
    apps.unknown = 1
    user.revoke(granted.key)
    assert apps.valid == set()


def test_revoking_a_revoked_or_expired_token_succeeds(apps: GitHubApps, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "_PROPAGATION_DELAY", 0)
    user = User(apps)
    granted = user.obtain()
    user.revoke(granted.key)
    user.revoke(granted.key)
    asked = len(apps.requests)
    monkeypatch.setattr(module, "_TOKEN_LIFETIME", 0)
    user.revoke(granted.key)
    assert len(apps.requests) == asked


def test_revoking_an_unrecorded_token_reports_that_it_may_stay_valid(apps: GitHubApps) -> None:
    user = User(apps)
    key = run(user.lender.begin(Terms(Deadline(WAIT_TIMEOUT), False)))
    with pytest.raises(UnrevokedError, match="may stay valid for 60 min"):
        user.revoke(key)
    user.revoke(Secret(str(int(time.time()) - 1)))


@pytest.mark.parametrize(
    ("server", "api"),
    [
        ("", "https://api.github.com"),
        ("https://github.com/", "https://api.github.com"),
        ("https://octo.ghe.com", "https://api.octo.ghe.com"),
        ("https://github.example.test", "https://github.example.test:443/api/v3"),
    ],
)
def test_get_api_url_maps_each_kind_of_server_to_its_api(server: str, api: str) -> None:
    assert get_api_url(server) == api


def test_a_server_without_tls_is_not_used() -> None:
    with pytest.raises(ArgumentValueError, match="does not use TLS"):
        get_api_url("http://github.example.test")


def test_a_rejected_revocation_fails_and_can_be_repeated(apps: GitHubApps, monkeypatch: pytest.MonkeyPatch) -> None:
    """GitHub is a mock."""
    monkeypatch.setattr(module, "_PROPAGATION_DELAY", 0)
    user = User(apps)
    granted = user.obtain()
    apps.faults = [403]
    with pytest.raises(FactoryWagerError, match="HTTP 403"):
        user.revoke(granted.key)
    assert len(apps.valid) == 1
    user.revoke(granted.key)
    assert not apps.valid
