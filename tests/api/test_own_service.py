"""`SecretsManager` and `HybridConfig` keep to the service of their `Secrets`."""

import pytest

from factorywager.blocking import HybridConfig, Secrets, SecretsManager
from factorywager.errors import NotFoundError
from factorywager.model.settings import DEFAULT_SERVICE


def test_deleted_secret_is_not_replaced_by_that_of_the_shared_service() -> None:
    secrets = Secrets("memory", service="com.example.mine")
    manager = SecretsManager(secrets)
    secrets.set(DEFAULT_SERVICE, "token", "made-up-shared")
    manager.store_securely("token", "made-up-own")
    assert manager.retrieve_securely("token") == "made-up-own"

    secrets.delete("token")
    assert manager.retrieve_securely("token") is None
    with pytest.raises(NotFoundError):
        HybridConfig(secrets).resolve("token")
