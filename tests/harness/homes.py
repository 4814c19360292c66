"""Another home directory, on every system."""

import os
import sys
from pathlib import Path

import pytest


def build_home_variables(home: Path | str) -> dict[str, str]:
    variables = {"HOME": str(home)}
    if sys.platform == "win32":  # it ignores HOME
        variables["USERPROFILE"] = str(home)
        variables["APPDATA"] = str(Path(home, "AppData/Roaming"))
        variables["LOCALAPPDATA"] = str(Path(home, "AppData/Local"))
        variables["SYSTEMROOT"] = os.environ["SYSTEMROOT"]  # without it, sockets and random numbers fail
        variables["MSYSTEM"] = "MINGW64"  # hints are quoted for Git Bash, whichever shell has started the tests
    return variables


def move_home(monkeypatch: pytest.MonkeyPatch, home: Path | str) -> None:
    for name, value in build_home_variables(home).items():
        monkeypatch.setenv(name, value)
