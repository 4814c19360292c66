"""MSYS2's bash and runtime, on which Git Bash is built, from conda-forge, to run under Wine.

``PYTHONPATH=tests python -m harness.platforms.windows_bash`` installs them ahead of the tests.
"""

import os
from pathlib import Path
from typing import Final

from ..parts import require
from .windows_python import kept, run

_PACKAGES: Final = ("m2-msys2-runtime=3.6.1.4", "m2-bash=5.2.037.2", "m2-filesystem=2025.02.23.1")


def install_windows_bash() -> Path:
    """Return ``bash.exe``, which is installed at the first call.

    Its ``fork`` hangs under Wine 8, so a script may use only built-in commands, and ``exec`` at its end.
    """
    require("micromamba")
    return kept("bash", [*_PACKAGES], _install) / "msys/Library/usr/bin/bash.exe"


def _install(directory: Path, packages: list[str]) -> None:
    create = ["micromamba", "create", "-qy", "-p", str(directory / "msys"), "--platform", "win-64"]
    run(
        [*create, "--override-channels", "-c", "conda-forge", *packages], env={**os.environ, "CONDA_OVERRIDE_WIN": "10"}
    )
    (directory / "msys/Library/tmp").mkdir(exist_ok=True)  # bash warns without it


if __name__ == "__main__":
    print(install_windows_bash())
