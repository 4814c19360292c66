from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from .repository import Repository


@pytest.fixture
def repo(own_environment: None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Repository]:
    """An empty repository in the current directory."""
    monkeypatch.chdir(tmp_path)
    for name in ("KEY", "OTHER", "PORT", "URL", "WSL_DISTRO_NAME"):
        monkeypatch.delenv(name, raising=False)
    with closing(Repository(tmp_path)) as repository:
        yield repository
