"""Values that others write into the engine, rights that its operators withhold, and its errors."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from factorywager.blocking import Secrets
from factorywager.cli.secrets.purging import purge
from factorywager.errors import (
    AccessDeniedError,
    ArgumentValueError,
    AuthenticationError,
    ConflictError,
    FactoryWagerError,
    NotFoundError,
    TooLongError,
    UnavailableError,
)
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.model import Ref
from factorywager.stores import remote
from factorywager.stores.openbao import store as module
from factorywager.stores.openbao.store import OpenBaoStore
from factorywager.stores.store import Terms
from harness.in_process import fw
from harness.servers.openbao import TOKEN, Development
from harness.servers.web_server import WebServer
from harness.store_writes import TERMS, check_racing_write
from harness.timing import RETRY_DEADLINE

pytestmark = pytest.mark.external

SERVICE = "com.example.team"


@pytest.fixture
def secrets(store: OpenBaoStore, server: Development) -> Secrets:
    """With nothing left of an earlier test."""
    server.api("DELETE", f"secret/metadata/{SERVICE}/db")
    return Secrets(store, timeout=30, interactive=False)


@pytest.mark.long
def test_openbaos_own_command_reads_and_writes_the_same_entries(secrets: Secrets, server: Development) -> None:
    secrets.set(SERVICE, "db", "öne\ntwo")
    assert server.cli("kv", "get", "-field=value", f"secret/{SERVICE}/db") == "öne\ntwo"
    server.cli("kv", "put", f"secret/{SERVICE}/db", "value=three")
    assert secrets.get(SERVICE, "db") == "three"
    server.cli("kv", "put", "secret/team/app/db", "value=deep")
    server.cli("kv", "put", "secret/top", "value=high")
    assert (secrets.get("team/app", "db"), secrets.get("/", "top")) == ("deep", "high")
    assert {("team/app", "db"), ("/", "top")} <= {(info.service, info.name) for info in secrets.list()}


def test_a_purge_leaves_no_version_on_the_server(secrets: Secrets, server: Development) -> None:
    for value in ("made-up one", "made-up two"):
        secrets.set(SERVICE, "db", value)
    run(purge(secrets.operations, Ref(SERVICE, "db")))
    assert server.api("GET", f"secret/metadata/{SERVICE}/db")[0] == 404
    assert server.api("GET", f"secret/data/{SERVICE}/db?version=1")[0] == 404


def test_soft_deleted_secret_is_missing_and_can_be_restored(secrets: Secrets, server: Development) -> None:
    for value in ("one", "two"):
        secrets.set(SERVICE, "db", value)
    server.cli("kv", "delete", f"secret/{SERVICE}/db")
    assert secrets.get(SERVICE, "db") is None
    assert "db" not in [info.name for info in secrets.list(SERVICE)]
    assert [(version.number, version.current) for version in secrets.versions(SERVICE, "db")] == [(1, False)]
    secrets.restore(SERVICE, "db", number=1)
    assert secrets.get(SERVICE, "db") == "one"
    assert secrets.delete(SERVICE, "db")
    server.cli("kv", "undelete", "-versions=3", f"secret/{SERVICE}/db")
    assert secrets.get(SERVICE, "db") == "one"


@pytest.mark.long
def test_set_preserves_the_other_fields_of_a_secret(secrets: Secrets, server: Development) -> None:
    path = f"secret/{SERVICE}/db"
    server.cli("kv", "put", path, "value=one", "owner=ops")
    secrets.set(SERVICE, "db", "two")
    assert json.loads(server.cli("kv", "get", "-format=json", path))["data"]["data"] == {"value": "two", "owner": "ops"}
    server.cli("kv", "put", path, "user=app", "password=made-up")
    assert json.loads(secrets.get(SERVICE, "db") or "") == {"user": "app", "password": "made-up"}
    with pytest.raises(ConflictError) as caught:
        secrets.set(SERVICE, "db", "three")
    assert "kv patch" in (caught.value.hint or "")
    assert server.cli("kv", "get", "-field=password", path) == "made-up"


def test_fw_get_with_an_openbao_store_url_reads_a_secret_written_by_the_bao_cli(
    server: Development, store: OpenBaoStore
) -> None:
    server.cli("kv", "put", f"secret/{SERVICE}/app", "password=made-up")
    assert fw("get --store openbao:///secret --service", SERVICE, "app").text.strip() == '{"password": "made-up"}'


def test_get_many_works_with_parallel_requests(
    secrets: Secrets, server: Development, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(remote, "_PARALLEL_THRESHOLD", -1)
    values = {f"name{number}": f"value {number}" for number in range(20)}
    secrets.set_many("com.example.far", values)
    assert secrets.get_many("com.example.far") == values
    assert secrets.get_many("com.example.far", ["name1", "absent", "name12"]) == {
        "name1": "value 1",
        "name12": "value 12",
    }
    rules = 'path "secret/data/com.example.far/name1*" {capabilities = ["read"]}'
    monkeypatch.setenv("BAO_TOKEN", _token(server, "some", rules))
    secrets.close()
    with pytest.raises(AccessDeniedError):
        secrets.get_many("com.example.far", list(values))


def test_list_follows_pagination(secrets: Secrets, server: Development, monkeypatch: pytest.MonkeyPatch) -> None:
    names = [f"name{number}" for number in range(6)]
    secrets.set_many("com.example.pages", dict.fromkeys(names, "x"))
    secrets.set("com.example.pages/deeper", "name9", "x")
    for size in (1, 2, 3, 7, 8):  # 7 things are there: a last page that is full, and one that is not
        monkeypatch.setattr(module, "_PAGE", size)
        assert [info.name for info in secrets.list("com.example.pages")] == names


def test_list_works_if_the_policy_denies_detailed_metadata(
    secrets: Secrets, server: Development, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A policy without the detailed lists, as most are, because HashiCorp Vault has no such lists."""
    secrets.set_many("com.example.plain", {"a": "1", "b": "2", "gone": "3"})
    secrets.delete("com.example.plain", "gone")
    monkeypatch.setenv("BAO_TOKEN", _token(server, "reader", 'path "secret/*" {capabilities = ["read", "list"]}'))
    secrets.close()
    detailed = secrets.list("com.example.plain")
    rules = 'path "secret/data/*" {capabilities = ["read"]} path "secret/metadata/*" {capabilities = ["read", "list"]}'
    monkeypatch.setenv("BAO_TOKEN", _token(server, "plain", rules))
    secrets.close()
    assert secrets.list("com.example.plain") == detailed
    assert [info.name for info in detailed] == ["a", "b"]
    assert secrets.get_many("com.example.plain") == {"a": "1", "b": "2"}
    assert secrets.list("com.example.nobody") == []
    with pytest.raises(AccessDeniedError) as caught:
        secrets.set("com.example.plain", "a", "made-up")
    assert "made-up" not in f"{caught.value} {caught.value.hint}"


def _token(server: Development, name: str, rules: str) -> str:
    assert server.api("PUT", f"sys/policies/acl/{name}", {"policy": rules})[0] == 204
    return str(server.api("POST", "auth/token/create", {"policies": [name]})[1]["auth"]["client_token"])


def test_doctor_checks_the_server_token_and_engine(
    server: Development, store: OpenBaoStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    def findings() -> list[tuple[str, str]]:
        return [(each.state, each.what) for each in run(store.examine(Terms(Deadline(30), False)))]

    assert findings() == [("ok", "server"), ("ok", "token"), ("ok", "engine")]
    store.close()
    monkeypatch.setenv("BAO_TOKEN", "s.made-up")
    assert findings() == [("ok", "server"), ("problem", "OpenBao")]
    monkeypatch.delenv("BAO_ADDR")
    assert findings() == []


# --- what is wrong ------------------------------------------------------------------------------------

WRONG: dict[str, tuple[dict[str, str], str, type[FactoryWagerError], str]] = {
    "a token that is not valid": ({"BAO_TOKEN": "s.made-up"}, "", AuthenticationError, "bao login"),
    "no token": ({"BAO_TOKEN": ""}, "", AuthenticationError, "bao login"),
    "no engine": ({}, "/nowhere", UnavailableError, "openbao://HOST/MOUNT"),
    "another engine": ({}, "/cubbyhole", UnavailableError, "openbao://HOST/MOUNT"),
    "an engine without versions": ({}, "/old", UnavailableError, "enable-versioning"),
    "no namespace": ({"BAO_NAMESPACE": "nowhere"}, "", UnavailableError, "BAO_NAMESPACE"),
    "no server": ({"BAO_ADDR": "http://127.0.0.1:1"}, "", UnavailableError, ""),
    "no address": ({"BAO_ADDR": "", "VAULT_ADDR": "http://127.0.0.1:1"}, "", ArgumentValueError, "BAO_ADDR"),
    "no TLS": ({"BAO_ADDR": "http://bao.example:8200"}, "", ArgumentValueError, "https://"),
    "half a certificate": ({"BAO_CLIENT_CERT": "x.pem"}, "", ArgumentValueError, "BAO_CLIENT_KEY"),
}


@pytest.mark.parametrize("what", WRONG)
def test_a_wrong_configuration_is_an_error_and_never_a_missing_entry(
    what: str, server: Development, store: OpenBaoStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    environment, place, kind, hint = WRONG[what]
    server.api("POST", "sys/mounts/old", {"type": "kv", "options": {"version": "1"}})
    for name, value in environment.items():
        monkeypatch.setenv(name, value)
    with Secrets(OpenBaoStore(place), timeout=30, interactive=False) as secrets:
        for call in (secrets.get, secrets.list, lambda *ref: secrets.set(*ref, "made-up-value")):
            with pytest.raises(kind) as caught:
                call(*(["com.example.wrong"] if call == secrets.list else ["com.example.wrong", "token"]))
            said = f"{caught.value} {caught.value.hint}"
            assert hint in said
            assert "made-up" not in said
            assert TOKEN not in said


@pytest.mark.long
def test_oversized_value_raises_too_long_error(secrets: Secrets) -> None:
    with pytest.raises(TooLongError) as caught:
        secrets.set(SERVICE, "db", "x" * (33 << 20))
    assert caught.value.hint
    assert secrets.get(SERVICE, "db") is None


def test_restoring_a_destroyed_version_raises_not_found(secrets: Secrets, server: Development) -> None:
    secrets.set(SERVICE, "db", "one")
    server.cli("kv", "destroy", "-versions=1", f"secret/{SERVICE}/db")
    with pytest.raises(NotFoundError):
        secrets.restore(SERVICE, "db", number=1)


def test_token_file_is_used_only_if_it_is_private(
    secrets: Secrets, server: Development, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("BAO_TOKEN")
    left = Path.home() / ".vault-token"
    left.touch(0o600)
    left.write_text(f"{TOKEN}\n")
    secrets.set(SERVICE, "db", "one")
    secrets.close()
    left.chmod(0o644)
    with pytest.raises(AccessDeniedError, match="accessible to other users"):
        secrets.get(SERVICE, "db")


def test_redirect_to_an_unknown_server_is_not_followed(monkeypatch: pytest.MonkeyPatch) -> None:
    def says(head: str) -> Callable[[Any], None]:
        return lambda connection: connection.sendall(f"HTTP/1.1 {head}\r\nContent-Length: 0\r\n\r\n".encode())

    stranger = WebServer(says("200 OK"))
    server = WebServer(says(f"307 Temporary Redirect\r\nLocation: {stranger.url}/v1/secret/data/x/y"))
    monkeypatch.setenv("BAO_ADDR", server.url)
    monkeypatch.setenv("BAO_TOKEN", TOKEN)
    for timeout in (0.5, RETRY_DEADLINE):
        with Secrets(OpenBaoStore(), timeout=timeout, interactive=False) as secrets:
            with pytest.raises(TimeoutError):
                secrets.get("x", "y")
        if server.requests:
            break
    server.stop()
    stranger.stop()
    assert server.connections
    assert not stranger.connections


@pytest.mark.long
def test_set_preserves_the_owner_recorded_in_a_secrets_metadata(store: OpenBaoStore) -> None:
    service, terms = "com.example.marked", Terms(Deadline(60), False)
    secrets = Secrets(store, service=service)
    secrets.set("token", "one")
    assert run(store.owners(service, terms)) == {}
    for name in ("token", "later"):
        run(store.own(Ref(service, name), "me", terms))
    secrets.set("token", "two")
    assert run(store.owners(service, terms)) == {"token": "me", "later": "me"}
    assert secrets.get("later") is None


def test_conditional_write_raises_conflict_if_another_client_writes_concurrently(store):
    check_racing_write(store, after="_change")


def test_set_raises_conflict_error_instead_of_overwriting_a_secret_with_custom_fields(store, server):
    path = "secret/data/com.example.fields/login"
    server.api("POST", path, {"data": {"password": "original"}})
    with pytest.raises(ConflictError, match="has custom fields"):
        Secrets(store).set("com.example.fields", "login", "ours")
    assert server.api("GET", path)[1]["data"]["data"] == {"password": "original"}


def test_changing_a_field_of_a_deleted_secret_raises_conflict_error(store):
    ref = Ref("com.example.fields", "deleted")
    with pytest.raises(ConflictError):
        run(store.change_fields(ref, TERMS, lambda _: {"key": "made-up"}))
    assert run(store.get(ref, TERMS)) is None


def test_a_denied_deletion_fails_and_keeps_the_value(server: Development, monkeypatch: pytest.MonkeyPatch) -> None:
    server.api("POST", "secret/data/com.example.kept/db", {"data": {"value": "made-up"}})
    server.api("PUT", "sys/policies/acl/no-delete", {"policy": 'path "secret/*" { capabilities = ["read"] }'})
    _, created = server.api("POST", "auth/token/create", {"policies": ["no-delete"]})
    monkeypatch.setenv("BAO_ADDR", server.address)
    monkeypatch.setenv("BAO_TOKEN", created["auth"]["client_token"])
    with Secrets("openbao", timeout=30, interactive=False) as secrets:
        with pytest.raises(AccessDeniedError):
            secrets.delete("com.example.kept", "db")
        assert secrets.get("com.example.kept", "db") == "made-up"


def test_wrapping_token_without_login_credentials_is_rejected_and_not_unwrapped(
    server: Development, monkeypatch: pytest.MonkeyPatch
) -> None:
    wrapped = server.api.wrapped("sys/wrapping/wrap", {"token": "made-up"})
    monkeypatch.setenv("BAO_ADDR", server.address)
    monkeypatch.setenv("BAO_WRAPPING_TOKEN", wrapped)
    with (
        Secrets("openbao", timeout=30, interactive=False) as secrets,
        pytest.raises(AuthenticationError, match="contains neither a token nor"),
    ):
        secrets.get(SERVICE, "db")
    assert server.api("POST", "sys/wrapping/lookup", {"token": wrapped})[0] == 200
