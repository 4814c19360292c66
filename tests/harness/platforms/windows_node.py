"""Node.js and npm for Windows, from conda-forge, to run under Wine."""

import os
from pathlib import Path

from ..parts import require
from .windows_python import kept, run

VERSION = "22"  # the newest that conda-forge has for Windows


def install_windows_node() -> Path:
    """Return the directory of ``node.exe`` and ``npm.cmd``, which are installed at the first call.

    Add it to ``WINEPATH``.  Node starts only if Wine reports Windows 10, or with ``NODE_SKIP_PLATFORM_CHECK=1``.
    It cannot use the pipes of a Linux process (EBADF): start it from a Windows program that gives it pipes.
    """
    require("micromamba")
    return kept("node", [f"nodejs={VERSION}", Path(__file__).read_text()], _install) / "node"


def _install(directory: Path, recipe: list[str]) -> None:
    create = ["micromamba", "create", "-y", "-q", "-p", str(directory / "node"), "--platform", "win-64"]
    run([*create, "-c", "conda-forge", recipe[0]], env={**os.environ, "CONDA_OVERRIDE_WIN": "10"})
    for script in directory.glob("node/*.cmd"):  # Wine's cmd.exe would print the comment above `@ECHO OFF`
        text = script.read_bytes()
        script.unlink()  # it is a hard link into micromamba's cache
        script.write_bytes(b"@ECHO OFF\r\n" + text)
