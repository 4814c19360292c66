"""Requests to a rate-limited service, including logins, wait as long as the service asks."""

from collections.abc import Callable, Iterator, Mapping
from typing import NamedTuple

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import DeadlineError
from factorywager.flow import Pause
from factorywager.stores.azure.store import AzureStore
from factorywager.stores.conjur.store import ConjurStore
from factorywager.stores.doppler.store import DopplerStore
from factorywager.stores.google.store import GoogleStore
from factorywager.stores.infisical.store import InfisicalStore
from factorywager.stores.onepassword.store import OnePasswordStore
from factorywager.stores.store import Store
from harness.mocks import azure, conjur, doppler, google, infisical, onepassword
from harness.servers.web_server import DELAY, WebServer


class Service(NamedTuple):
    start: Callable[[], WebServer]
    open: Callable[[], Store]
    environment: Mapping[str, str]


URL = "URL"  # stands for the server's
SERVICES = {
    "azure": Service(
        azure.KeyVault,
        AzureStore,
        {
            "AZURE_KEYVAULT_URL": URL,
            "AZURE_AUTHORITY_HOST": URL,
            "AZURE_TENANT_ID": azure.TENANT,
            "AZURE_CLIENT_ID": azure.CLIENT,
            "AZURE_CLIENT_SECRET": azure.PASSWORD,
        },
    ),
    "conjur": Service(
        conjur.Conjur,
        ConjurStore,
        {
            "CONJUR_APPLIANCE_URL": f"{URL}/api",
            "CONJUR_ACCOUNT": conjur.ACCOUNT,
            "CONJUR_AUTHN_LOGIN": conjur.LOGIN,
            "CONJUR_AUTHN_API_KEY": conjur.KEY,
        },
    ),
    "doppler": Service(doppler.DopplerApi, DopplerStore, {"DOPPLER_API_HOST": URL, "DOPPLER_TOKEN": doppler.TOKEN}),
    "google": Service(
        google.SecretManager,
        GoogleStore,
        {
            "CLOUDSDK_AUTH_ACCESS_TOKEN": google.TOKEN,
            "CLOUDSDK_API_ENDPOINT_OVERRIDES_SECRETMANAGER": URL,
            "GOOGLE_CLOUD_PROJECT": "made-up",
        },
    ),
    "infisical": Service(
        infisical.InfisicalApi,
        InfisicalStore,
        {
            "INFISICAL_DOMAIN": URL,
            "INFISICAL_PROJECT_ID": infisical.PROJECT,
            "INFISICAL_UNIVERSAL_AUTH_CLIENT_ID": infisical.CLIENT,
            "INFISICAL_UNIVERSAL_AUTH_CLIENT_SECRET": infisical.PASSWORD,
        },
    ),
    "onepassword": Service(
        onepassword.Connect, OnePasswordStore, {"OP_CONNECT_HOST": URL, "OP_CONNECT_TOKEN": onepassword.TOKEN}
    ),
}


@pytest.fixture(params=SERVICES)
def service(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Iterator[tuple[WebServer, Store]]:
    made = SERVICES[request.param]
    server = made.start()
    for name, text in made.environment.items():
        monkeypatch.setenv(name, text.replace(URL, server.url))
    store = made.open()
    yield server, store
    store.close()
    server.stop()


@pytest.fixture
def waited(monkeypatch: pytest.MonkeyPatch) -> list[float]:
    """The pauses that were made; they take no time, and the clock of the stores believes in them."""
    pauses: list[float] = []
    monkeypatch.setattr(Pause, "perform", lambda pause: pauses.append(pause._seconds))
    monkeypatch.setattr("factorywager.stores.remote.monotonic", lambda: 1000.0 + sum(pauses))
    return pauses


def test_rate_limited_requests_are_retried_after_the_delay_that_the_server_specifies(
    service: tuple[WebServer, Store], waited: list[float]
) -> None:
    server, store = service
    with Secrets(store, interactive=False, timeout=600) as secrets:
        names = {info.name for info in secrets.list("com.example.busy")}
        asked = len(server.requests)
        store.close()  # the next request begins with the login, if there is one
        server.busy = 3
        assert {info.name for info in secrets.list("com.example.busy")} == names
    assert len(server.requests) <= 2 * asked + 3
    assert len(waited) == 3
    assert all(DELAY <= seconds < DELAY + 1 for seconds in waited)


def test_rate_limit_longer_than_the_timeout_fails_without_more_requests(service: tuple[WebServer, Store]) -> None:
    server, store = service
    server.busy = 1
    with Secrets(store, interactive=False, timeout=DELAY - 1) as secrets:
        for _ in range(2):
            with pytest.raises(DeadlineError) as caught:
                secrets.list("com.example.busy")
            assert "rate limiting requests; try again in" in caught.value.hint
    assert len(server.requests) == 1
