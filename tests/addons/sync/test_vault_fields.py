"""One secret with many fields as a service, on real OpenBao and Vault servers; their own CLI reads it back."""

import json
import os
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

from factorywager.blocking import Secrets
from factorywager.cli.statuses import EXIT_NEEDS_ATTENTION
from factorywager.errors import BestPracticeWarning, ConflictError
from harness.command_line import CommandLine
from harness.servers.openbao import TOKEN, Development

from .variable_project import VariableProject

pytestmark = [
    pytest.mark.long,
    pytest.mark.filterwarnings("ignore:the service name"),
    pytest.mark.xdist_group("fields of a secret"),
]

_SYNC = '[sync.company]\nstore = "openbao"\n'


@pytest.fixture(scope="module", params=["bao", "vault"])
def server(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Development]:
    server = Development(tmp_path_factory.mktemp("fields"), request.param)
    yield server
    server.stop()


@pytest.fixture
def web(server: Development, command: CommandLine, monkeypatch: pytest.MonkeyPatch) -> str:
    """The service of a new secret."""
    service = f"web-{os.urandom(4).hex()}"
    server.cli("kv", "put", f"secret/{service}", "DB_PASSWORD=a", "API_TOKEN=b")
    for name, text in {"VAULT_ADDR": server.address, "VAULT_TOKEN": TOKEN}.items():
        monkeypatch.setenv(name, text)
        command.env[name] = text
    return service


def _read(server: Development, service: str) -> Any:
    return json.loads(server.cli("kv", "get", "-format=json", f"secret/{service}"))["data"]["data"]


def _limit_token(server: Development, command: CommandLine, *paths: str) -> None:
    rights = {"capabilities": ["create", "read", "update", "delete", "list"]}
    name = os.urandom(4).hex()
    server.api("PUT", f"sys/policies/acl/{name}", {"policy": json.dumps({"path": dict.fromkeys(paths, rights)})})
    command.env["VAULT_TOKEN"] = server.cli("token", "create", f"-policy={name}", "-field=token")


@pytest.mark.parametrize("is_limited", [False, True])
def test_sync_changes_single_fields(server: Development, command: CommandLine, web: str, is_limited: bool) -> None:
    if is_limited:
        _limit_token(server, command, f"secret/data/{web}")
    project = VariableProject(command, web, f"[secrets.SMTP_KEY]\nrequired = false\n{_SYNC}")
    project.fw("sync apply")
    assert project.read_variables() == "a b"
    project.fw("set DB_PASSWORD", stdin="new")
    project.fw("set SMTP_KEY", stdin="smtp")
    server.cli("kv", "patch", f"secret/{web}", "API_TOKEN=theirs")
    project.fw("sync apply")
    assert _read(server, web) == {"DB_PASSWORD": "new", "API_TOKEN": "theirs", "SMTP_KEY": "smtp"}
    assert (project.read_variables(), project.list_changes()) == ("new theirs", {})
    project.fw("delete SMTP_KEY")
    project.fw("set API_TOKEN", stdin="ours")
    server.cli("kv", "patch", f"secret/{web}", "API_TOKEN=again")
    project.fw("sync apply --prune", status=EXIT_NEEDS_ATTENTION)
    assert _read(server, web) == {"DB_PASSWORD": "new", "API_TOKEN": "again"}
    assert server.api("LIST", f"secret/metadata/{web}")[0] == 404


def test_project_reads_and_writes_the_fields_of_one_secret(server: Development, command: CommandLine, web: str) -> None:
    project = VariableProject(command, web)
    command.env["FACTORYWAGER_STORE"] = "openbao"
    project.fw("set DB_PASSWORD", stdin="new")
    assert project.fw("get DB_PASSWORD --version 1").out.strip() == b"a"
    assert "cannot purge one field" in project.fw("purge --yes API_TOKEN", status=ConflictError.exit_status).err
    _limit_token(server, command, f"secret/data/{web}")
    assert project.read_variables() == "new b"
    assert project.fw("list --names --service", web).out.split() == [b"API_TOKEN", b"DB_PASSWORD"]
    project.fw("delete API_TOKEN")
    assert _read(server, web) == {"DB_PASSWORD": "new"}
    project.fw("delete DB_PASSWORD")
    project.fw("set API_TOKEN", stdin="c")
    assert _read(server, web) == {"API_TOKEN": "c"}


def test_multi_field_secret_works_as_a_manifest_source(command: CommandLine, web: str) -> None:
    more = f'[sources.bao]\nkind = "openbao"\npath = "secret/{web}"\n[defaults]\nchain = ["bao"]\n'
    assert VariableProject(command, "shop", more).read_variables() == "a b"


def test_non_string_fields_are_read_as_text_and_keep_their_type_on_write(server: Development, web: str) -> None:
    fields = {"PORT": 5432, "DEBUG": True, "HOSTS": ["a", "b"], "ZIP": 1}
    server.api("POST", f"secret/data/{web}", {"data": fields})
    secrets = Secrets("openbao", service=web)
    for name in ("PORT", "DEBUG"):
        assert secrets.get(name) == server.cli("kv", "get", f"-field={name}", f"secret/{web}")
    assert json.loads(secrets.get("HOSTS") or "") == ["a", "b"]
    secrets.set("PORT", "6543")
    secrets.set("ZIP", "007")
    assert server.api("GET", f"secret/data/{web}")[1]["data"]["data"] == fields | {"PORT": 6543, "ZIP": "007"}


def test_concurrent_writers_lose_no_field(server: Development, web: str) -> None:
    server.cli("kv", "metadata", "put", "-cas-required=true", f"secret/{web}")
    names = [f"KEY_{number}" for number in range(8)]
    with ThreadPoolExecutor(len(names)) as pool:
        list(pool.map(lambda name: Secrets("openbao", service=web).set(name, name), names))
    assert _read(server, web) == {"DB_PASSWORD": "a", "API_TOKEN": "b"} | {name: name for name in names}


def test_secret_at_its_own_path_takes_precedence_over_a_field_of_the_same_name(
    server: Development, command: CommandLine, web: str
) -> None:
    server.cli("kv", "put", f"secret/{web}/API_TOKEN", "value=beside")
    project = VariableProject(command, web, _SYNC)
    assert "the field API_TOKEN" in project.fw("sync apply").err
    assert project.read_variables() == "a beside"
    secrets = Secrets("openbao", service=web)
    secrets.set("API_TOKEN", "changed")
    assert _read(server, f"{web}/API_TOKEN") == {"value": "changed"}
    with pytest.warns(BestPracticeWarning, match="still has a value"):
        secrets.delete("API_TOKEN")
    assert _read(server, web) == {"DB_PASSWORD": "a", "API_TOKEN": "b"}


def test_secret_with_a_value_field_is_not_treated_as_a_service(server: Development, web: str) -> None:
    server.cli("kv", "put", f"secret/{web}", "value=one", "note=two")
    Secrets("openbao", service=web).set("token", "x")
    assert _read(server, web) == {"value": "one", "note": "two"}
    assert Secrets("openbao").get_many(web) == {"token": "x"}


def test_project_works_with_a_policy_for_only_its_per_secret_paths(
    server: Development, command: CommandLine, web: str
) -> None:
    _limit_token(server, command, f"secret/data/{web}-2/db-password", f"secret/data/{web}-2/api-token")
    project = VariableProject(command, f"{web}-2")
    command.env["FACTORYWAGER_STORE"] = "openbao"
    project.fw("set DB_PASSWORD", stdin="x")
    assert project.read_variables() == "x None"


def test_fields_can_be_read_written_and_deleted_on_kv_v1(server: Development, web: str) -> None:
    server.cli("secrets", "enable", f"-path={web}", "-version=1", "kv")
    server.cli("kv", "put", f"{web}/app", "DB_PASSWORD=a", "API_TOKEN=b")
    assert Secrets(f"openbao:///{web}", service="app").get("API_TOKEN") == "b"
    secrets = Secrets(f"openbao:///{web}?version=1", service="app")
    secrets.set("DB_PASSWORD", "new")
    assert secrets.delete("API_TOKEN")
    assert json.loads(server.cli("kv", "get", "-format=json", f"{web}/app"))["data"] == {"DB_PASSWORD": "new"}
    assert secrets.delete("DB_PASSWORD")
    assert secrets.get_many("app") == {}
