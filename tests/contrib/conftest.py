"""Real programs beside a package index, and a vault that they share with the test."""

import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from harness.default_store import remember_vault

from .index import Index

USER, PASSWORD = "alice", "made-up & long: %40"


@pytest.fixture
def index() -> Iterator[Index]:
    index = Index(USER, PASSWORD)
    yield index
    index.close()


@pytest.fixture
def vault(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Path:
    """The store of this test and of the programs that it starts."""
    remember_vault(tmp_path / "vault")
    monkeypatch.setenv("FACTORYWAGER_HOME", str(tmp_path / "vault"))
    return tmp_path / "vault"


@pytest.fixture
def run(tmp_path: Path) -> Callable[..., subprocess.CompletedProcess[str]]:
    """Runs a program without a terminal, in a directory of its own; ``stdin`` and variables as keywords."""
    bin_ = Path(sys.executable).parent

    def run(*argv: str, stdin: str = "", **env: str) -> subprocess.CompletedProcess[str]:
        environment = {**os.environ, "PATH": f"{bin_}:{os.environ['PATH']}", "PIP_DISABLE_PIP_VERSION_CHECK": "1"}
        return subprocess.run(
            argv,
            cwd=tmp_path,
            env={**environment, "PIP_CONFIG_FILE": os.devnull, "UV_NO_CONFIG": "1", "PIP_RETRIES": "0", **env},
            input=stdin,
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
            start_new_session=True,
        )

    return run
