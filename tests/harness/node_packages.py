"""Install Node packages in the versions of a folder's bun.lock."""

import json
import re
import subprocess
import sys
from collections.abc import Collection
from pathlib import Path

import pytest

from .posix import fcntl


def install_node_packages(folder: Path) -> Path:
    """Return a folder's node_modules. Installing again does nothing unless the lock file has changed."""
    with (folder / "package.json").open() as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        _run_bun(folder, "--frozen-lockfile")
    return folder / "node_modules"


def install_some_node_packages(source: Path, names: Collection[str], folder: Path) -> None:
    """Install only these dependencies of ``source``, and what they need, into a new folder."""
    (folder / "node_modules").mkdir(parents=True)
    if not names:
        return
    package = json.loads((source / "package.json").read_text())
    package["dependencies"] = {name: package["dependencies"][name] for name in names}
    (folder / "package.json").write_text(json.dumps(package))
    (folder / "bun.lock").write_bytes((source / "bun.lock").read_bytes())

    # A frozen lock file may not lose packages. Bun keeps the versions of the others, and this checks it.
    _run_bun(folder)
    assert _list_hashes(folder) <= _list_hashes(source), f"{folder / 'bun.lock'} has a version that is not locked"


def _list_hashes(folder: Path) -> set[str]:
    return set(re.findall(r'"sha\d+-[^"]+"', (folder / "bun.lock").read_text()))


def _run_bun(folder: Path, *options: str) -> None:
    bun = Path(sys.executable).with_name("bun")
    if not bun.exists():
        pytest.skip("needs bun: install the `test` extra")
    subprocess.run([bun, "install", *options, "--silent", "--ignore-scripts", "--cwd", folder], check=True)
