"""One double of a Key Vault for the tests of a module; each uses a service of its own."""

from collections.abc import Iterator

import pytest

from factorywager.stores.azure.store import AzureStore
from harness.mocks.azure import CLIENT, PASSWORD, TENANT, KeyVault


@pytest.fixture(scope="module")
def server() -> Iterator[KeyVault]:
    server = KeyVault()
    yield server
    server.stop()


@pytest.fixture
def store(server: KeyVault, monkeypatch: pytest.MonkeyPatch) -> Iterator[AzureStore]:
    """The store, told by the environment, as Azure's own libraries are."""
    monkeypatch.setenv("AZURE_KEYVAULT_URL", server.url)
    monkeypatch.setenv("AZURE_AUTHORITY_HOST", server.url)
    monkeypatch.setenv("AZURE_TENANT_ID", TENANT)
    monkeypatch.setenv("AZURE_CLIENT_ID", CLIENT)
    monkeypatch.setenv("AZURE_CLIENT_SECRET", PASSWORD)
    store = AzureStore()
    yield store
    store.close()
