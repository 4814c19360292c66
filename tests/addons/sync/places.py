"""Starts a mock of each hosted store that can be synced with."""

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, NamedTuple

from factorywager.stores.aws.parameters import ParameterStore
from factorywager.stores.aws.store import AwsStore
from factorywager.stores.azure.store import AzureStore
from factorywager.stores.doppler.store import DopplerStore
from factorywager.stores.google.store import GoogleStore
from factorywager.stores.infisical.store import InfisicalStore
from factorywager.stores.store import Store
from harness.mocks import azure, doppler, google, infisical
from harness.mocks.aws import Moto


class Place(NamedTuple):
    """Where a store is.

    Attributes:
        server: with a method ``stop``; ``None`` if there is none.
        environment: how the store finds it.
    """

    server: Any
    environment: Mapping[str, str]
    open: Callable[[], Store]


def start_aws(home: Path) -> Place:
    server = Moto(home)
    return Place(server, {name: text for name, text in server.environment.items() if "AWS_" in name}, AwsStore)


def start_parameters(home: Path) -> Place:
    return start_aws(home)._replace(open=ParameterStore)


def start_azure(home: Path) -> Place:
    server = azure.KeyVault()
    login = {"TENANT_ID": azure.TENANT, "CLIENT_ID": azure.CLIENT, "CLIENT_SECRET": azure.PASSWORD}
    places = {"KEYVAULT_URL": server.url, "AUTHORITY_HOST": server.url}
    return Place(server, {f"AZURE_{name}": text for name, text in (places | login).items()}, AzureStore)


def start_google(home: Path) -> Place:
    server = google.SecretManager()
    environment = {
        "CLOUDSDK_AUTH_ACCESS_TOKEN": google.TOKEN,
        "CLOUDSDK_API_ENDPOINT_OVERRIDES_SECRETMANAGER": server.url,
        "GOOGLE_CLOUD_PROJECT": "made-up",
    }
    return Place(server, environment, GoogleStore)


def start_doppler(home: Path) -> Place:
    server = doppler.DopplerApi()
    return Place(server, {"DOPPLER_API_HOST": server.url, "DOPPLER_TOKEN": doppler.TOKEN}, DopplerStore)


def start_infisical(home: Path) -> Place:
    server = infisical.InfisicalApi()
    environment = {"DOMAIN": server.url, "TOKEN": infisical.TOKEN, "PROJECT_ID": infisical.PROJECT}
    return Place(server, {f"INFISICAL_{name}": text for name, text in environment.items()}, InfisicalStore)
