from pathlib import Path

import pytest

from .checkout import Checkout


@pytest.fixture
def shop(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Checkout:
    """An empty repository in the current directory."""
    monkeypatch.chdir(tmp_path)
    return Checkout(tmp_path)
