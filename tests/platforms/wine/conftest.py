"""One Windows, under Wine, for all these tests."""

from collections.abc import Iterator

import pytest

from harness.platforms.windows_project import WindowsCommandLine
from harness.platforms.wine import Wine
from harness.plugin.crashes import shared


@pytest.fixture(scope="session")
def wine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Wine]:
    wine = Wine(tmp_path_factory.mktemp("wine")).start()
    shared.append(wine)
    yield wine
    shared.remove(wine)
    wine.stop()


@pytest.fixture(scope="session")
def windows(wine: Wine) -> WindowsCommandLine:
    """`fw` without a project."""
    return WindowsCommandLine(wine)
