"""A recent CPython for Windows, from conda-forge: `windows_python` has only the version that runs the tests."""

from __future__ import annotations

import importlib.metadata
import os
import shutil
import sys
from pathlib import Path

from .parts import require
from .windows_python import kept, run

VERSION = "3.13"

_PACKAGES = ("cryptography", "apsw-sqlite3mc", "python-dotenv")
_BREAK_WINE = ("api-ms-win-*", "ucrtbase.dll", "_wmi.pyd")  # Wine has its own C library, and its WMI crashes


def install_newest_python() -> Path:
    """Return the path of ``python.exe``, which is installed at the first call."""
    require("micromamba")
    pinned = [f"{name}=={importlib.metadata.version(name)}" for name in _PACKAGES]
    return kept("newest-python", [f"python={VERSION}", *pinned], _install) / "python" / "python.exe"


def _install(directory: Path, recipe: list[str]) -> None:
    home = directory / "python"
    create = ["micromamba", "create", "-y", "-q", "-p", str(home), "--platform", "win-64", "-c", "conda-forge"]
    run([*create, recipe[0]], env={**os.environ, "CONDA_OVERRIDE_WIN": "10"})
    for library in home.glob("Library/bin/*.dll"):
        shutil.copy(library, home / "DLLs")
    for pattern in _BREAK_WINE:
        for file in [*home.glob(pattern), *home.glob(f"DLLs/{pattern}")]:
            file.unlink()
    (home / "Lib/sitecustomize.py").write_text("import _winapi; del _winapi.CopyFile2  # Wine 8 lacks it\n")
    platform = ["--only-binary=:all:", "--platform=win_amd64", "--implementation=cp", f"--python-version={VERSION}"]
    target = ["--target", str(home / "Lib/site-packages")]
    run([sys.executable, "-m", "pip", "install", "-q", "--no-compile", *target, *platform, *recipe[1:]])
