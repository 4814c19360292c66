"""Tokens for one resource, from mocks of Azure's login endpoint and of ``az``."""

import json
import re
import time
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest

from factorywager.addons.leases.azure import AzureLeaseIssuer
from factorywager.errors import ArgumentValueError, UnrevokedError
from factorywager.flow import Deadline
from factorywager.model import Secret
from factorywager.stores.store import Terms
from harness.command_line import CommandLine
from harness.mocks.azure import CLIENT, PASSWORD, TENANT, TOKEN, Entra, refused_login
from harness.process import WAIT_TIMEOUT
from harness.runner import Status

from .running import first_request, outlives_its_lease, running

RESOURCE = "https://ossrdbms-aad.database.windows.net"
PAGE = (Path(__file__).parents[3] / "docs/reference/leases.md").read_text()
(EXAMPLE,) = re.findall(r"^```toml\n(\[sources\.postgres\].*?)^```", PAGE, re.M | re.S)
PROJECT = f'[project]\nname = "shop"\n{EXAMPLE}'
VARIABLE = "PGPASSWORD"
PRINCIPAL = {"AZURE_TENANT_ID": TENANT, "AZURE_CLIENT_ID": CLIENT, "AZURE_CLIENT_SECRET": PASSWORD}


@pytest.fixture(scope="module")
def server() -> Iterator[Entra]:
    server = Entra()
    server.resource = RESOURCE
    yield server
    server.stop()


@pytest.fixture
def shop(command: CommandLine, server: Entra) -> CommandLine:
    """A project with the page's example, of a service principal."""
    command.env.update(PRINCIPAL, AZURE_AUTHORITY_HOST=server.url)
    _declare(command, RESOURCE)
    return command


def _declare(command: CommandLine, resource: str) -> None:
    (command.directory / "factorywager.toml").write_text(PROJECT.replace(RESOURCE, resource))
    command.fw("allow")


def _az(command: CommandLine, script: str) -> None:
    """Have a user's login in place of the service principal's."""
    (command.directory / "az").write_text(f"#!/bin/sh\n{script}\n")
    (command.directory / "az").chmod(0o700)
    command.env.update(PATH=f"{command.directory}:{command.env['PATH']}", AZURE_CLIENT_SECRET="")


@pytest.mark.parametrize("form", [RESOURCE, f"{RESOURCE}/.default"])
def test_a_command_gets_a_token_for_the_resource(shop: CommandLine, form: str) -> None:
    _declare(shop, form)
    done = shop.fw("run printenv", VARIABLE)
    assert done.text.strip() == TOKEN, done.err
    assert shop.fw("lease list").out == b""


def test_throttling_is_tried_again(shop: CommandLine, server: Entra) -> None:
    server.logins += [refused_login(429, "temporarily_unavailable", 90055), refused_login(503, "", 90033)]
    shop.fw("run true")
    assert server.logins == []


def _is_refused(command: CommandLine, said: str, hint: str, *, status: Status) -> None:
    refused = command.fw("run touch started", status=status)
    assert said in refused.err
    assert hint in refused.err
    assert "made-up-value" not in refused.err
    assert not (command.directory / "started").exists()
    assert command.fw("lease list").out == b""


@pytest.mark.parametrize(
    ("login", "said", "hint"),
    [
        (
            refused_login(401, "invalid_client", 7000215),
            "rejected the credentials for AZURE_CLIENT_ID",
            "AADSTS7000215",
        ),
        (refused_login(401, "invalid_client", 7000222), "secret of AZURE_CLIENT_ID has expired", "credential reset"),
        (refused_login(400, "invalid_scope", 70011), f"resource {RESOURCE} not found", "`resource`"),
        ((200, {"token_type": "Bearer"}), "returned no token", "az login"),
    ],
)
def test_a_rejected_login_fails_with_a_hint(
    shop: CommandLine, server: Entra, login: tuple[int, dict[str, Any]], said: str, hint: str
) -> None:
    server.logins.append(login)
    _is_refused(shop, said, hint, status=(2, 7))


def test_an_unknown_resource_fails_with_a_hint(shop: CommandLine) -> None:
    _declare(shop, "https://typo.example")
    _is_refused(shop, "resource https://typo.example not found", "`resource`", status=2)


@pytest.mark.parametrize(
    ("complaint", "said", "hint"),
    [
        ("Please run 'az login' to setup account.", "`az` is not logged in", "az login"),
        ("AADSTS700082: made-up-value", "has expired", f"az login --scope {RESOURCE}/.default"),
        ("AADSTS500011: made-up-value", "not found in your tenant", "`resource`"),
    ],
)
def test_an_az_login_error_fails_with_a_hint(shop: CommandLine, complaint: str, said: str, hint: str) -> None:
    _az(shop, f'echo "ERROR: {complaint}" >&2; exit 1')
    _is_refused(shop, said, hint, status=(2, 7))


def test_missing_credentials_fail_with_a_hint_to_run_az_login(shop: CommandLine) -> None:
    shop.env.update(PATH=str(shop.directory), AZURE_CLIENT_SECRET="")
    _is_refused(shop, "no Azure credentials found", "az login", status=7)


@pytest.mark.external
@pytest.mark.parametrize("member", ["expires_on", "expiresOn"])
def test_lease_revoke_fails_and_reports_the_remaining_lifetime_of_a_token_cached_by_az(
    shop: CommandLine, member: str
) -> None:
    """The token's expiry time applies. Older versions of az report it only in local time, which is UTC here."""
    ends = int(time.time()) + 1200
    said = {"expires_on": ends, "expiresOn": f"{datetime.fromtimestamp(ends, UTC):%Y-%m-%d %H:%M:%S.%f}"}
    _az(
        shop,
        f"""[ "$*" = "account get-access-token --resource={RESOURCE} --output=json" ] || exit 2
echo '{json.dumps({"accessToken": TOKEN, member: said[member]})}'""",
    )
    with running(shop, f'echo "${VARIABLE}"') as process:
        process.wait_for_line(TOKEN)
        assert f"Azure {RESOURCE}" in shop.fw("lease list").text
        refused = shop.fw("lease revoke postgres", status=UnrevokedError.exit_status)
        assert re.search(r"Azure cannot revoke this lease; it expires in (20|19) min", refused.err)
        assert "`duration`" not in refused.err
    assert shop.fw("lease list").out == b""


def test_the_token_request_goes_to_microsoft_by_default_and_requires_tls() -> None:
    terms = Terms(Deadline(WAIT_TIMEOUT), False)
    asked = first_request(AzureLeaseIssuer({"resource": RESOURCE}, PRINCIPAL).obtain(Secret("0"), terms))
    assert asked == "<POST request to login.microsoftonline.com>"
    elsewhere = {**PRINCIPAL, "AZURE_AUTHORITY_HOST": "http://login.example.test"}
    with pytest.raises(ArgumentValueError, match="does not use TLS"):
        first_request(AzureLeaseIssuer({"resource": RESOURCE}, elsewhere).obtain(Secret("0"), terms))


@pytest.mark.long
def test_the_broker_replaces_an_expiring_token_while_the_command_runs(
    own_environment: None, server: Entra, tmp_path: Path
) -> None:
    server.tokens, server.lifetimes = ["made-up-first", "made-up-second"], [8]
    env = {**PRINCIPAL, "AZURE_AUTHORITY_HOST": server.url}
    outlives_its_lease(tmp_path, EXAMPLE, VARIABLE, env, "made-up-second")
    assert server.tokens == []
