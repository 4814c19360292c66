"""Servers on loopback, and a project whose programs use them without having their credential."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.brokered import TOKEN, BrokerProject, Services
from harness.pages.client_table import ClientTable
from harness.process import eventually


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Services]:
    made = Services(tmp_path_factory.mktemp("servers"))
    yield made
    made.stop()


@pytest.fixture
def shop(own_environment: None, servers: Services, tmp_path: Path) -> Iterator[BrokerProject]:
    """A project of this test's own; at its end, no broker is left."""
    servers.value = TOKEN
    servers.seen.clear()
    made = BrokerProject(tmp_path, servers)
    yield made
    eventually(made.is_clean, "no process and no file is left")


@pytest.fixture
def client_table(request: pytest.FixtureRequest) -> ClientTable:
    return ClientTable(write=request.config.getoption("--write-pages"))
