"""One double of Google's Secret Manager for the tests of a module; each uses a service of its own."""

from collections.abc import Iterator

import pytest

from factorywager.stores.google.store import GoogleStore
from harness.mocks.google import TOKEN, SecretManager


@pytest.fixture(scope="module")
def server() -> Iterator[SecretManager]:
    server = SecretManager()
    yield server
    server.stop()


@pytest.fixture
def store(server: SecretManager, monkeypatch: pytest.MonkeyPatch) -> Iterator[GoogleStore]:
    """The store, told by the environment, as gcloud is."""
    monkeypatch.setenv("CLOUDSDK_AUTH_ACCESS_TOKEN", TOKEN)
    monkeypatch.setenv("CLOUDSDK_API_ENDPOINT_OVERRIDES_SECRETMANAGER", server.url)
    monkeypatch.setenv("GOOGLE_CLOUD_PROJECT", "made-up")
    store = GoogleStore()
    yield store
    store.close()
