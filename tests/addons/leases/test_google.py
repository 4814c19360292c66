"""Tokens of a service account, from a mock of Google Cloud that google-auth logs in to."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from factorywager.addons.leases.google import GoogleLeaseIssuer
from factorywager.errors import ArgumentValueError, UnrevokedError
from factorywager.flow import Deadline
from factorywager.model import Secret
from factorywager.stores.store import Terms
from harness.command_line import CommandLine
from harness.mocks.google import TOKEN, ServiceAccounts, refusal
from harness.parts import require_package
from harness.process import WAIT_TIMEOUT
from harness.runner import Status

from .running import first_request, outlives_its_lease, running

pytestmark = pytest.mark.external

ACCOUNT = "deploy@shop.iam.gserviceaccount.com"
PAGE = (Path(__file__).parents[3] / "docs/reference/leases.md").read_text()
(EXAMPLE,) = re.findall(r"^```toml\n(\[sources\.deploy\]\nkind = .lease.\ngoogle.*?)^```", PAGE, re.M | re.S)
PROJECT = f'[project]\nname = "shop"\n{EXAMPLE}'
VARIABLE = "CLOUDSDK_AUTH_ACCESS_TOKEN"


@pytest.fixture(scope="module")
def server() -> Iterator[ServiceAccounts]:
    server = ServiceAccounts()
    server.permitted.add(ACCOUNT)
    yield server
    server.stop()


@pytest.fixture
def deploying(command: CommandLine, server: ServiceAccounts) -> CommandLine:
    """A project with the page's example, of a user who may create tokens of its account."""
    command.env.update(_login(server, command.directory))
    _declare(command)
    return command


def _login(server: ServiceAccounts, directory: Path) -> dict[str, str]:
    """The variables that lead google-auth and the lender to the double, and nowhere else."""
    require_package("google.auth")
    return {
        "GOOGLE_APPLICATION_CREDENTIALS": str(server.account_file(directory)),
        "CLOUDSDK_API_ENDPOINT_OVERRIDES_IAMCREDENTIALS": server.url,
        "NO_GCE_CHECK": "true",
    }


def _declare(command: CommandLine, more: str = "") -> None:
    text = PROJECT.replace(f'"{ACCOUNT}"', f'"{ACCOUNT}"{more}')
    (command.directory / "factorywager.toml").write_text(text)
    command.fw("allow")


def test_a_command_gets_a_token_of_the_account(deploying: CommandLine, server: ServiceAccounts) -> None:
    done = deploying.fw("run printenv", VARIABLE)
    assert done.text.strip() == server.issued[-1], done.err
    assert server.asked[-1] == {"scope": ["https://www.googleapis.com/auth/cloud-platform"], "lifetime": "3600s"}
    assert deploying.fw("lease list").out == b""


def test_the_token_request_has_the_configured_scopes_and_duration(
    deploying: CommandLine, server: ServiceAccounts
) -> None:
    _declare(deploying, ', scopes = ["devstorage.read_only", "https://mail.google.com/"], duration = "10m"')
    deploying.fw("run true")
    scopes = ["https://www.googleapis.com/auth/devstorage.read_only", "https://mail.google.com/"]
    assert server.asked[-1] == {"scope": scopes, "lifetime": "600s"}


def test_throttling_is_tried_again(deploying: CommandLine, server: ServiceAccounts) -> None:
    server.faults += [refusal(429, "RESOURCE_EXHAUSTED"), refusal(503, "UNAVAILABLE")]
    deploying.fw("run true")
    assert server.faults == []


DISABLED = refusal(403, "PERMISSION_DENIED", "SERVICE_DISABLED", consumer="projects/1234")
NARROW = refusal(403, "PERMISSION_DENIED", "ACCESS_TOKEN_SCOPE_INSUFFICIENT", service=ACCOUNT)


@pytest.mark.parametrize(
    ("fault", "said", "hint"),
    [
        (refusal(403, "PERMISSION_DENIED"), f"cannot create a token for {ACCOUNT}", "iam.serviceAccountTokenCreator"),
        (refusal(404, "NOT_FOUND"), "does not exist", "iam.serviceAccountTokenCreator"),
        (DISABLED, "is not enabled in the project 1234", "enable iamcredentials.googleapis.com --project=1234"),
        (NARROW, "lack the cloud-platform scope", "gcloud auth application-default login"),
        (refusal(400, "INVALID_ARGUMENT"), "rejected the service account", "`scopes`"),
        ((200, {"accessToken": "made-up-value"}), "does not contain a token", ""),
        ((200, {"accessToken": "made-up-value", "expireTime": "2020-01-01T00:00:00Z"}), "already expired", "clock"),
    ],
)
def test_a_rejected_token_request_fails_with_a_hint(
    deploying: CommandLine, server: ServiceAccounts, fault: tuple[int, dict[str, Any]], said: str, hint: str
) -> None:
    server.faults.append(fault)
    _is_refused(deploying, said, hint, status=(2, 4, 10, 14, 17))


def _is_refused(command: CommandLine, said: str, hint: str, *, status: Status) -> None:
    refused = command.fw("run touch started", status=status)
    assert said in refused.err
    assert hint in refused.err
    assert "made-up-value" not in refused.err
    assert not (command.directory / "started").exists()
    assert command.fw("lease list").out == b""


def test_token_duration_over_one_hour_fails_without_the_lifetime_extension_policy(
    deploying: CommandLine, server: ServiceAccounts
) -> None:
    _declare(deploying, ', duration = "12h"')
    _is_refused(deploying, "limited to one hour", "allowServiceAccountCredentialLifetimeExtension", status=2)
    server.lasting.add(ACCOUNT)
    deploying.fw("run true")
    server.lasting.clear()
    _declare(deploying, ', duration = "13h"')
    _is_refused(deploying, "at most 12 hours", "`duration`", status=2)


def test_missing_or_rejected_credentials_fail_with_a_login_hint(deploying: CommandLine) -> None:
    deploying.env["GOOGLE_APPLICATION_CREDENTIALS"] = str(deploying.directory / "none.json")
    _is_refused(deploying, "Google Cloud credentials were not found", "gcloud auth application-default login", status=7)
    deploying.env[VARIABLE] = "made-up-value"
    _is_refused(deploying, "rejected your credentials", "gcloud auth application-default login", status=7)


def test_lease_revoke_fails_and_reports_when_the_token_expires(deploying: CommandLine, server: ServiceAccounts) -> None:
    """What counts is the time that the answer has, not what was asked for."""
    server.lifetimes = [600]
    with running(deploying, "echo started") as process:
        process.wait_for_line("started")
        assert f"Google Cloud {ACCOUNT}" in deploying.fw("lease list").text
        refused = deploying.fw("lease revoke deploy", status=UnrevokedError.exit_status)
        assert "Google Cloud cannot revoke this lease; it expires in 10 min" in refused.err
    assert deploying.fw("lease list").out == b""


def test_the_token_request_goes_to_google_by_default_and_requires_tls() -> None:
    """The login is a token here, so that google-auth has nothing to do."""
    terms, login = Terms(Deadline(WAIT_TIMEOUT), False), {VARIABLE: TOKEN}
    lender = GoogleLeaseIssuer({"account": ACCOUNT}, login)
    asked = first_request(lender.obtain(Secret("0"), terms))
    assert asked == "<POST request to iamcredentials.googleapis.com>"
    elsewhere = {**login, "CLOUDSDK_API_ENDPOINT_OVERRIDES_IAMCREDENTIALS": "http://tokens.example.test"}
    with pytest.raises(ArgumentValueError, match="does not use TLS"):
        first_request(GoogleLeaseIssuer({"account": ACCOUNT}, elsewhere).obtain(Secret("0"), terms))


@pytest.mark.long
def test_the_broker_replaces_an_expiring_token_while_the_command_runs(
    own_environment: None, server: ServiceAccounts, tmp_path: Path
) -> None:
    before = len(server.issued)
    server.lifetimes = [8]
    outlives_its_lease(tmp_path, EXAMPLE, VARIABLE, _login(server, tmp_path), f"ya29.made-up-{before + 1}")
    assert len(server.issued) == before + 2
