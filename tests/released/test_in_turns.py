"""Today's program and a released one, in turns on one home: neither loses what the other has written or repaired."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from harness.runner import git

ROOT = Path(__file__).parents[2]

pytestmark = [pytest.mark.long, pytest.mark.release]  # it needs the repository's history


class Turns:
    """Runs either program on one home.

    Args:
        directory: an empty one.
    """

    def __init__(self, directory: Path, commit: str) -> None:
        packed = git(ROOT, "archive", commit, "src")
        subprocess.run(["tar", "-x"], input=packed.out, cwd=directory, check=True, timeout=60)
        self._sources = {"old": directory / "src", "new": ROOT / "src"}
        self._env = {**os.environ, "HOME": str(directory), "FACTORYWAGER_STORE": "vault"}
        self.home = Path(os.environ["FACTORYWAGER_HOME"])

    def __call__(self, which: str, line: str, value: str = "", status: int = 0) -> str:
        done = subprocess.run(
            [sys.executable, "-m", "factorywager", *line.split()],
            input=value,
            env={**self._env, "PYTHONPATH": str(self._sources[which])},
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
        assert done.returncode == status, done
        return done.stdout


@pytest.mark.parametrize("commit", ["6cf2ae4", "a3c7766"])
def test_a_released_vault_gets_its_copy_and_is_repaired_for_both(tmp_path: Path, commit: str) -> None:
    turns = Turns(tmp_path, commit)
    header = turns.home / "vault.header"
    turns("old", "set one", "made-up-1")
    assert turns("new", "get one") == "made-up-1\n"
    assert not list(turns.home.glob("*.copy"))
    turns("new", "set two", "made-up-2")
    assert list(turns.home.glob("*.copy"))
    turns("old", "set three", "made-up-3")
    whole = header.read_bytes()
    header.write_bytes(whole.replace(b"mode", b"mope"))
    assert turns("new", "get three") == "made-up-3\n"
    assert header.read_bytes() == whole
    assert turns("old", "get two") == "made-up-2\n"
    turns("old", "vault rekey")
    turns("new", "set two", "made-up-22")
    (database,) = turns.home.glob("vault-*.db")
    os.truncate(database, database.stat().st_size - 4096)
    turns("new", "vault repair", status=14)
    turns("old", "set one", "made-up-again")
    turns("new", "set two", "made-up-again")
    turns("old", "vault rekey")
    assert [turns(which, "get one") for which in ("old", "new")] == ["made-up-again\n"] * 2
