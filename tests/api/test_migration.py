"""`migrate_from_env_file` stores the Bun.secrets guide's variables, and the guide's classes read them."""

import asyncio
from pathlib import Path

import pytest

import factorywager
from factorywager import blocking
from factorywager.errors import ArgumentTypeError, ArgumentValueError, BestPracticeWarning
from factorywager.testing import FakeSecretService

SERVICE = "com.factorywager.cli"
NAMES = {
    "TIER_API_TOKEN": "tier-api-token",
    "DATABASE_HOST": "db-host",
    "DATABASE_PORT": "db-port",
    "DATABASE_USER": "db-user",
    "DATABASE_PASSWORD": "db-password",
    "DATABASE_NAME": "db-database",
    "JWT_SECRET": "jwt-signing-key",
}


@pytest.fixture(autouse=True)
def _empty_folder_and_environment(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    for variable in NAMES:
        monkeypatch.delenv(variable, raising=False)


@pytest.fixture
def secrets() -> blocking.Secrets:
    return blocking.Secrets(factorywager.MemoryStore())


def test_config_and_manager_classes_read_the_migrated_variables(monkeypatch: pytest.MonkeyPatch) -> None:
    with monkeypatch.context() as patch:
        for variable in (*NAMES, "OTHER_TOKEN"):
            patch.setenv(variable, f"value of {variable}")
        assert asyncio.run(factorywager.migrate_from_env_file()) == NAMES
    with blocking.Secrets() as stored:
        assert stored.get_many(SERVICE) == {name: f"value of {variable}" for variable, name in NAMES.items()}
        assert blocking.FactoryWagerSecretsManager(stored).retrieve_securely("db-host") == "value of DATABASE_HOST"
    with blocking.FactoryWagerConfig() as config:
        assert config.get_api_token() == "value of TIER_API_TOKEN"


@pytest.mark.parametrize("text", ["", f"fw://{SERVICE}/tier-api-token", "op://vault/item/field"])
def test_empty_variable_or_reference_does_not_overwrite_the_secret(text: str, secrets, monkeypatch) -> None:
    secrets.set(SERVICE, "tier-api-token", "stored")
    monkeypatch.setenv("TIER_API_TOKEN", text)
    assert blocking.migrate_from_env_file(secrets) == {}
    assert secrets.get(SERVICE, "tier-api-token") == "stored"


def test_migration_uses_the_service_of_the_given_secrets_object(monkeypatch: pytest.MonkeyPatch) -> None:
    secrets = blocking.Secrets(factorywager.MemoryStore(), service="com.example.tool")
    monkeypatch.setenv("JWT_SECRET", "key")
    assert blocking.migrate_from_env_file(secrets) == {"JWT_SECRET": "jwt-signing-key"}
    assert secrets.get_many() == {"jwt-signing-key": "key"}
    assert secrets.list(SERVICE) == []


@pytest.mark.external
def test_migrate_from_env_file_keeps_an_overwritten_keyring_value_as_a_previous_version(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    with FakeSecretService() as fake:
        monkeypatch.setenv("DBUS_SESSION_BUS_ADDRESS", fake.address)
        monkeypatch.setenv("FACTORYWAGER_STORE", "secret-service")
        monkeypatch.delenv("FACTORYWAGER_HISTORY", raising=False)
        monkeypatch.setenv("TIER_API_TOKEN", "new")
        with blocking.Secrets(service=SERVICE) as secrets:
            secrets.set("tier-api-token", "old")
            blocking.migrate_from_env_file()
            assert secrets.get("tier-api-token") == "new"
            assert secrets.get_version("tier-api-token", number=1) == "old"


def test_migrate_from_env_file_warns_if_the_dotenv_file_was_not_loaded_first(
    secrets, monkeypatch: pytest.MonkeyPatch
) -> None:
    Path(".env").write_text("TIER_API_TOKEN=made-up\n")
    with pytest.warns(BestPracticeWarning, match="load .env first"):
        assert blocking.migrate_from_env_file(secrets) == {}
    monkeypatch.setenv("TIER_API_TOKEN", "made-up")
    assert blocking.migrate_from_env_file(secrets) == {"TIER_API_TOKEN": "tier-api-token"}


def test_migrate_from_env_file_stores_nothing_if_one_value_is_not_valid_utf8(
    secrets, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("TIER_API_TOKEN", "made-up")
    monkeypatch.setenv("JWT_SECRET", "\udcff")
    with pytest.raises(ArgumentValueError):
        blocking.migrate_from_env_file(secrets)
    assert secrets.list() == []


@pytest.mark.parametrize("path", [".env", Path(".env")])
def test_migrate_from_env_file_rejects_a_path_argument_and_suggests_the_cli_command(path) -> None:
    with pytest.raises(ArgumentTypeError) as caught:
        blocking.migrate_from_env_file(path)
    assert "fw secret migrate" in caught.value.hint
