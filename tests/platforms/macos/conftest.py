"""A user of the Darwin-like setting."""

from collections.abc import Callable
from pathlib import Path
from subprocess import CompletedProcess

import pytest

from harness.platforms.darwin_like import DarwinLike


@pytest.fixture
def mac(darwin_like: DarwinLike, tmp_path: Path) -> Callable[..., CompletedProcess[str]]:
    """``mac("fw", "list")`` runs a command in ``tmp_path / "shop"``, with ``tmp_path`` as the home directory."""
    (tmp_path / "shop").mkdir()

    def run(*argv: str, stdin: str = "") -> CompletedProcess[str]:
        return darwin_like.run(argv, {"HOME": str(tmp_path), "LANG": "C.UTF-8"}, tmp_path / "shop", stdin)

    return run
