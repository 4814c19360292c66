"""A project's source that names its OpenBao server, its path there, and who logs in."""

import pytest

from factorywager.errors import AccessDeniedError
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.testing import IsolatedSecrets
from harness.command_line import CommandLine
from harness.servers.openbao import Development
from project.resolution.projects import ResolverProject

_PROJECT = """[profiles.prod]
inherits = ["default"]
[sources.company]
kind = "openbao"
address = "{address}"
path = "secret/team/{{profile}}"
auth = {{ role_id = "store:bao/role-id", secret_id = "store:bao/secret-id" }}
[secrets.DB]
chain = ["company"]
"""


@pytest.fixture
def login(server: Development) -> dict[str, str]:
    """An AppRole that may read the team's entries, and what logs in as one."""
    if "approle/" not in server.cli("auth", "list"):
        server.cli("auth", "enable", "approle")
    server.api("PUT", "sys/policies/acl/team", {"policy": 'path "secret/*" { capabilities = ["read", "list"] }'})
    server.cli("write", "auth/approle/role/team", "token_policies=team")
    server.cli("kv", "put", "secret/team/prod/db", "value=made-up")
    return {
        "bao/role-id": server.cli("read", "-field=role_id", "auth/approle/role/team/role-id"),
        "bao/secret-id": server.cli("write", "-f", "-field=secret_id", "auth/approle/role/team/secret-id"),
    }


def _shop(server: Development, login: dict[str, str], *, allowed: bool) -> ResolverProject:
    shop = ResolverProject(_PROJECT.format(address=server.address), named=["prod"], allowed=allowed)
    for name, value in login.items():
        run(shop.operations.set(Ref("shop", name), Secret(value)))
    return shop


@pytest.mark.long
def test_source_logs_in_to_the_manifests_server_with_stored_credentials(
    server: Development, login: dict[str, str]
) -> None:
    shop = _shop(server, login, allowed=True)
    assert shop.values() == {"DB": "made-up"}
    shop.resolver.close()


@pytest.mark.smoke
@pytest.mark.long
def test_source_of_an_untrusted_project_fails_until_fw_allow(server: Development, login: dict[str, str]) -> None:
    outcome = _shop(server, login, allowed=False).outcomes()["DB"]
    assert isinstance(outcome.error, AccessDeniedError)
    assert "fw allow" in str(outcome.error.hint)


@pytest.mark.long
def test_source_error_names_the_missing_credential(server: Development, login: dict[str, str]) -> None:
    shop = _shop(server, {"bao/role-id": login["bao/role-id"]}, allowed=True)
    assert "source company needs its secret_id" in str(shop.outcomes()["DB"].error)
    shop.resolver.close()


@pytest.mark.long
def test_fw_scan_finds_leaked_values_of_an_openbao_source_once_the_project_is_allowed(
    server: Development, login: dict[str, str], command: CommandLine
) -> None:
    (command.directory / "factorywager.toml").write_text(
        '[project]\nname = "shop"\nservice = "shop"\n' + _PROJECT.format(address=server.address)
    )
    (command.directory / "leak.txt").write_text("made-up")
    for name, value in login.items():
        command.fw("set", name, "--service", "shop", stdin=value)
    done = command.fw("scan leak.txt", status=21)
    assert "cannot search the source company" in done.err
    assert "fw allow" in done.err
    command.fw("allow")
    command.fw("allow --profile prod")
    done = command.fw("scan leak.txt", status=20)
    assert b"DB (team/prod)" in done.out, done


def test_openbao_source_reads_the_in_memory_store_under_the_isolated_secrets_fixture(
    isolated_secrets: IsolatedSecrets,
) -> None:
    run(Operations(isolated_secrets.store).set(Ref("team/prod", "db"), Secret("isolated")))
    shop = ResolverProject(_PROJECT.format(address="https://bao.invalid"), named=["prod"], allowed=True)
    assert shop.values() == {"DB": "isolated"}
