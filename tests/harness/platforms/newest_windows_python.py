"""The newest CPython for Windows that conda-forge has: `windows_python` has only the version that runs the tests."""

from __future__ import annotations

import importlib.metadata
import io
import os
import shutil
import sys
import zipfile
from pathlib import Path

from ..parts import require
from .windows_python import kept, run

VERSION = "3.14"

PLATFORM = ("--only-binary=:all:", "--platform=win_amd64", "--implementation=cp", f"--python-version={VERSION}")
"""The options that make pip choose wheels for it."""

_PACKAGES = ("cryptography", "apsw-sqlite3mc", "python-dotenv", "argcomplete", "scramp", "bcrypt", "pyyaml", "wcwidth")
_PACKAGES += ("shamir-mnemonic",)
_PACKAGES += ("hyperscan", "zstandard", "pyrage", "django")  # for the start pages
_BREAK_WINE = ("api-ms-win-*", "ucrtbase.dll", "_wmi.pyd")  # Wine has its own C library, and its WMI crashes


def install_newest_python() -> Path:
    """Return the path of ``python.exe``, which is installed at the first call."""
    require("micromamba")
    pinned = [f"{name}=={importlib.metadata.version(name)}" for name in _PACKAGES]
    return kept("newest-windows-python", [f"python={VERSION}", *pinned], _install) / "python" / "python.exe"


def _install(directory: Path, recipe: list[str]) -> None:
    home = directory / "python"
    create = ["micromamba", "create", "-y", "-q", "-p", str(home), "--platform", "win-64", "-c", "conda-forge"]
    run([*create, recipe[0]], env={**os.environ, "CONDA_OVERRIDE_WIN": "10"})
    for library in home.glob("Library/bin/*.dll"):
        shutil.copy(library, home / "DLLs")
    for pattern in _BREAK_WINE:
        for file in [*home.glob(pattern), *home.glob(f"DLLs/{pattern}")]:
            file.unlink()
    # Wine 8 lacks CopyFile2. A sitecustomize.py would not do: pip replaces that while it builds a package.
    module = home / "Lib/shutil.py"
    text = module.read_bytes()
    module.unlink()  # it is a hard link into micromamba's cache
    module.write_bytes(text + b"\nvars(_winapi).pop('CopyFile2', None)\n")
    target = ["--target", str(home / "Lib/site-packages")]
    run([sys.executable, "-m", "pip", "install", "-q", "--no-compile", *target, *PLATFORM, *recipe[1:]])


def write_launchers(folder: Path, python: str) -> None:
    """Write ``fw.exe`` and the package's other programs."""
    for script in importlib.metadata.distribution("factorywager").entry_points.select(group="console_scripts"):
        code = f"import sys\nfrom {script.module} import {script.attr}\nsys.exit({script.attr}())\n"
        write_launcher(folder / f"{script.name}.exe", python, code)


def write_launcher(path: Path, python: str, code: str) -> None:
    """Write a program as pip does: its launcher, a ``#!`` line and a zip file."""
    launcher = importlib.metadata.distribution("pip").locate_file("pip/_vendor/distlib/t64.exe").read_bytes()
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w") as file:
        file.writestr("__main__.py", code)
    path.write_bytes(launcher + f"#!{python}\n".encode() + archive.getvalue())
