"""`HybridConfig` asks the store, then each environment variable, and names every place that had no value."""

from itertools import product

import pytest

from factorywager.blocking import HybridConfig, Secrets
from factorywager.errors import NotFoundError
from factorywager.model import Ref
from factorywager.stores.memory import MemoryStore

REF = Ref("com.example.chain", "token")


def test_hybrid_config_treats_an_empty_env_variable_as_unset(monkeypatch: pytest.MonkeyPatch) -> None:
    config = HybridConfig(Secrets(MemoryStore()), service=REF.service)
    monkeypatch.setenv("TOKEN", "")
    with pytest.raises(NotFoundError, match="not found in the store or the environment variable TOKEN"):
        config.resolve(REF.name)
    monkeypatch.setenv("TOKEN", "from outside")
    assert config.resolve(REF.name) == "from outside"


@pytest.mark.parametrize(("stored", "in_environment"), list(product([False, True], repeat=2)))
def test_hybrid_config_prefers_the_store_to_the_environment(
    stored: bool, in_environment: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    secrets = Secrets(MemoryStore(), service=REF.service)
    config = HybridConfig(secrets, service=REF.service)
    if stored:
        secrets.set(REF.name, "stored")
    if in_environment:
        monkeypatch.setenv("TOKEN", "set")
    if stored or in_environment:
        assert config.resolve(REF.name) == ("stored" if stored else "set")
        return
    with pytest.raises(NotFoundError) as caught:
        config.resolve(REF.name)
    assert caught.value.message == "not found in the store or the environment variable TOKEN"


def test_hybrid_config_tries_the_default_service_s_variable_last(monkeypatch: pytest.MonkeyPatch) -> None:
    config = HybridConfig(Secrets(MemoryStore()), service=REF.service)
    with pytest.raises(NotFoundError, match="variable DB_HOST or the environment variable DATABASE_HOST"):
        config.resolve("db-host")

    monkeypatch.setenv("DATABASE_HOST", "last")
    assert config.resolve("db-host") == "last"
    assert config.resolve("db-host", default="default") == "default"
    with pytest.raises(NotFoundError):
        config.resolve("db-host", "OTHER_HOST")

    monkeypatch.setenv("DB_HOST", "first")
    assert config.resolve("db-host") == "first"
