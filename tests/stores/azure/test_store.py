"""Logins, refusals, names that others gave, deleted secrets, and answers that got lost."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.blocking import Secrets
from factorywager.cli.secrets.purging import purge
from factorywager.errors import (
    AccessDeniedError,
    AuthenticationError,
    ConflictError,
    PlatformError,
    StoreError,
    TooLongError,
)
from factorywager.flow.blocking import run
from factorywager.model import Ref
from factorywager.stores.azure.names import decode_ref, encode_secret_name
from factorywager.stores.azure.store import AzureStore
from factorywager.stores.azure.translate import parse_resource
from harness.mocks.azure import TOKEN, KeyVault, refusal
from harness.store_writes import check_racing_write, expect_failed_write

SERVICE = "com.example.azure"


@pytest.fixture
def secrets(store: AzureStore) -> Iterator[Secrets]:
    with Secrets(store, service=SERVICE, interactive=False, timeout=60) as secrets:
        yield secrets


def test_refs_map_to_distinct_key_vault_secret_names() -> None:
    assert encode_secret_name(Ref("/", "DbPassword")) == "DbPassword"
    assert encode_secret_name(Ref("shop", "DB_URL")).startswith("shop-db-url-")
    assert encode_secret_name(Ref("shop", "DB_URL")) != encode_secret_name(Ref("shop", "db_url"))
    assert decode_ref({"id": "https://x/secrets/DbPassword/1"}) == Ref("/", "DbPassword")
    assert (
        decode_ref({"id": "https://x/secrets/a/1", "tags": {"factorywager-service": "s", "factorywager-name": "n"}})
        is None
    )


def test_externally_created_secrets_can_be_read_and_listed(secrets: Secrets, server: KeyVault) -> None:
    server.live["prod-db"] = {"id": f"{server.url}/secrets/prod-db/1", "value": "made-up"}
    assert secrets.get("/", "prod-db") == "made-up"
    assert "prod-db" in {info.name for info in secrets.list("/")}


def test_name_of_a_soft_deleted_secret_can_be_reused(secrets: Secrets, server: KeyVault) -> None:
    secrets.set("gone", "one")
    assert secrets.delete("gone") is True
    assert server.deleted
    secrets.set("gone", "two")
    assert secrets.get("gone") == "two"


def test_a_purged_secret_cannot_be_recovered(secrets: Secrets, server: KeyVault) -> None:
    secrets.set("gone", "made-up value")
    run(purge(secrets.operations, Ref(SERVICE, "gone")))
    assert not server.deleted
    assert encode_secret_name(Ref(SERVICE, "gone")) not in server.versions


def test_get_many_follows_pagination(secrets: Secrets) -> None:
    values = {f"name{number}": str(number) for number in range(60)}
    secrets.set_many("com.example.pages", values)
    assert secrets.get_many("com.example.pages") == values


@pytest.mark.parametrize(
    ("answer", "expected"),
    [
        (refusal(403, "Forbidden"), AccessDeniedError),
        (refusal(403, "Forbidden", "SecretDisabled"), None),
        (refusal(400, "BadParameter"), PlatformError),
        ((200, {}), StoreError),
    ],
)
def test_error_responses_map_to_errors_that_omit_the_response_text(
    secrets: Secrets, server: KeyVault, answer: tuple[int, dict[str, object]], expected: type[StoreError] | None
) -> None:
    server.faults.append(answer)
    if expected is None:
        assert secrets.get("token") is None
        return
    with pytest.raises(expected) as caught:
        secrets.get("token")
    assert "made-up" not in f"{caught.value} {caught.value.hint}"
    if advice := {AccessDeniedError: "Key Vault Secrets User", PlatformError: "diagnostic logs"}.get(expected):
        assert advice in str(caught.value.hint)


def test_set_retries_after_throttling_and_a_lost_response(secrets: Secrets, server: KeyVault) -> None:
    server.faults += [refusal(429, "Throttled"), None]  # the write is done, and its answer is lost
    secrets.set("token", "one")
    assert secrets.get("token") == "one"


def test_a_value_that_azure_does_not_take_is_refused_before_it_is_sent(secrets: Secrets) -> None:
    with pytest.raises(TooLongError, match="25,600"):
        secrets.set("long", "x" * 25_601)


def test_wrong_client_secret_raises_authentication_error(store: AzureStore, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("AZURE_CLIENT_SECRET", "made-up-and-wrong")
    with (
        Secrets(store, interactive=False, timeout=60) as secrets,
        pytest.raises(AuthenticationError, match="rejected the credentials"),
    ):
        secrets.get(SERVICE, "token")


@pytest.mark.external
def test_az_cli_login_is_used_without_a_client_secret(
    store: AzureStore, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """The Azure CLI is mocked by a script with the same output."""
    monkeypatch.delenv("AZURE_CLIENT_SECRET")
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    az = tmp_path / "az"
    az.write_text(f'#!/bin/sh\necho \'{{"accessToken": "{TOKEN}", "tokenType": "Bearer"}}\'\n')
    az.chmod(0o700)
    with Secrets(store, interactive=False, timeout=60) as secrets:
        assert secrets.get(SERVICE, "absent") is None
        az.write_text("#!/bin/sh\nexit 1\n")
        store.close()
        with pytest.raises(AuthenticationError, match="not logged in"):
            secrets.get(SERVICE, "absent")


def test_set_preserves_the_secrets_tags_content_type_and_expiry_date(secrets: Secrets, server: KeyVault) -> None:
    theirs = {"tags": {"owner": "shop"}, "contentType": "text/plain", "attributes": {"exp": 4_000_000_000}}
    server._answer("PUT", "/secrets/kept", {}, {"value": "one", **theirs})
    secrets.set("/", "kept", "two")
    secrets.delete("/", "kept")
    secrets.set("/", "kept", "three")
    now = server.live["kept"]
    assert (now["value"], now["tags"]["owner"], now["contentType"]) == ("three", "shop", "text/plain")
    assert now["attributes"]["exp"] == 4_000_000_000


def test_disabled_secret_is_missing_for_get_and_list_until_it_is_set_again(secrets: Secrets, server: KeyVault) -> None:
    off = {"tags": {"owner": "shop"}, "attributes": {"enabled": False}}
    server._answer("PUT", "/secrets/disabled", {}, {"value": "one", **off})
    assert secrets.get("/", "disabled") is None
    assert "disabled" not in {info.name for info in secrets.list("/")}
    secrets.set("/", "disabled", "two")
    assert secrets.get("/", "disabled") == "two"
    assert server.live["disabled"]["tags"]["owner"] == "shop"


@pytest.mark.parametrize("cloud", ["vault.azure.cn", "vault.usgovcloudapi.net"])
def test_sovereign_cloud_vault_gets_a_token_for_its_own_resource(
    store: AzureStore, server: KeyVault, monkeypatch: pytest.MonkeyPatch, cloud: str
) -> None:
    monkeypatch.setattr(server, "resource", f"https://{cloud}")
    with Secrets(store, interactive=False, timeout=60) as secrets:
        assert secrets.get(SERVICE, "absent") is None


@pytest.mark.parametrize(
    ("vault", "resource", "wanted"),
    [
        ("https://shop.vault.local.azurestack.external:443", "https://vault.local.azurestack.external", None),
        ("https://shop.vault.azure.cn", "https://vault.azure.cn/.default", "https://vault.azure.cn"),
        ("https://shop.example", "https://management.azure.com", "https://vault.azure.net"),
    ],
)
def test_token_resource_from_the_challenge_must_match_the_vault_domain(
    vault: str, resource: str, wanted: str | None
) -> None:
    challenge = f'Bearer authorization="https://login.example/t", resource="{resource}"'
    assert parse_resource(challenge, vault) == (wanted or resource)


def test_conditional_write_raises_conflict_if_another_client_writes_concurrently(store):
    check_racing_write(store, after="set")


def test_set_raises_an_error_if_key_vault_rejects_the_write(store, monkeypatch):
    monkeypatch.setattr("factorywager.stores.azure.store._MAX_ATTEMPTS", 1)
    with expect_failed_write(store._api, "PUT"):
        Secrets(store).set("com.example.rejected", "key", "made-up")


@pytest.mark.external
def test_get_raises_conflict_error_if_the_secrets_tags_name_a_different_entry(
    secrets: Secrets, server: KeyVault
) -> None:
    """Key Vault is a mock."""
    name = encode_secret_name(Ref(SERVICE, "taken"))
    tags = {"factorywager-service": "com.example.other", "factorywager-name": "theirs"}
    server._answer("PUT", f"/secrets/{name}", {}, {"value": "made-up-theirs", "tags": tags})
    with pytest.raises(ConflictError, match="already used for a different name"):
        secrets.get("taken")
    assert server.live.pop(name)["value"] == "made-up-theirs"


def test_set_succeeds_while_the_secret_is_still_being_deleted(secrets: Secrets, server: KeyVault) -> None:
    secrets.set("again", "old")
    secrets.delete("again")
    server.deleting = 3
    secrets.set("again", "new")
    assert secrets.get("again") == "new"
