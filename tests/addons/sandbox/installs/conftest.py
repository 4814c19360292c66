from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.isolated import Isolated
from harness.parts import require


@pytest.fixture
def machine(tmp_path: Path) -> Iterator[Isolated]:
    """A user with no store, in the empty project ~/shop."""
    require("bwrap")
    with Isolated(tmp_path) as made:
        made.directory = made.home / "shop"
        made.directory.mkdir()
        yield made
