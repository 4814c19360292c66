"""A real OpenBao server that makes users of a real PostgreSQL server, and a project whose program needs one."""

from collections.abc import Iterator

import pytest

from harness.command_line import CommandLine
from harness.servers.lender import LENT, Lending


@pytest.fixture(scope="session")
def lending(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Lending]:
    lending = Lending(tmp_path_factory.mktemp("lending"))
    yield lending
    lending.stop()


@pytest.fixture
def shop(command: CommandLine, lending: Lending) -> CommandLine:
    """A project that may have credentials made, as a user who may do no more than that."""
    (command.directory / "factorywager.toml").write_text(LENT)
    command.env.update(BAO_ADDR=lending.server.address, BAO_TOKEN=lending.token)
    command.fw("allow")
    return command
