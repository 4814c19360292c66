from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.agents import Workstation


@pytest.fixture
def machine(tmp_path: Path) -> Iterator[Workstation]:
    with Workstation(tmp_path) as made:
        yield made
