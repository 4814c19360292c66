"""One double of AWS for the tests of a module; each uses a service of its own."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

import pytest

from factorywager.stores.aws.store import AwsStore

if TYPE_CHECKING:
    from harness.mocks.aws import Moto


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Moto]:
    from harness.mocks.aws import Moto  # needs boto3, and a conftest.py must load without it

    server = Moto(tmp_path_factory.mktemp("aws"))
    yield server
    server.stop()


@pytest.fixture
def store(server: Moto, monkeypatch: pytest.MonkeyPatch) -> Iterator[AwsStore]:
    """The store, told by the environment, as AWS's own tools are."""
    for name, value in server.environment.items():
        if name.startswith("AWS_"):
            monkeypatch.setenv(name, value)
    store = AwsStore()
    yield store
    store.close()
