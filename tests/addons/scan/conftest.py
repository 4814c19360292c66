"""What the tests of scanning share: values that are hard to find, and a way to search without a command line."""

from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.addons.scan.scan import ScanReport, Scope, scan
from factorywager.flow import blocking
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.stores.memory import MemoryStore
from harness.command_line import CommandLine
from harness.parts import require

from .hooked_repository import VALUE, Repository

SERVICE = "com.example.scan"


@pytest.fixture
def operations() -> Operations:
    """A store of this test's own, with nothing in it."""
    return Operations(MemoryStore())


@pytest.fixture
def keep(operations: Operations) -> Callable[..., None]:
    """``keep(name=value)`` puts values into the store."""

    def put(**values: str) -> None:
        for name, value in values.items():
            blocking.run(operations.set(Ref(SERVICE, name), Secret(value)))

    return put


@pytest.fixture
def search(operations: Operations) -> Callable[..., ScanReport]:
    """``search(path, …)`` scans these paths; keywords go into the scope."""

    def run(*paths: Path | str, **scope: object) -> ScanReport:
        return blocking.run(scan(operations, Scope([str(path) for path in paths], **scope)))

    return run


@pytest.fixture
def repository(command: CommandLine, tmp_path: Path) -> Repository:
    require("git")
    command.fw("set entry", stdin=VALUE)
    made = Repository(tmp_path / "repository")
    made.directory.mkdir()
    made.git("init --quiet --initial-branch=main")
    return made


@pytest.fixture
def hooked(repository: Repository) -> Repository:
    repository.install()
    return repository
