"""The README, followed in each setting."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import tomllib
from collections.abc import Callable
from pathlib import Path

import pytest

from harness.pages.journey import README, follow
from harness.platforms.newest_windows_python import PLATFORM
from harness.shell import Shell

from . import projects
from .projects import SECRET

pytestmark = pytest.mark.long

Machine = Callable[..., Shell]


def _find_block(language: str, containing: str, page: Path = README) -> str:
    blocks = re.findall(rf"^```{language}\n(.*?)^```$", page.read_text(), re.M | re.S)
    (block,) = [block for block in blocks if containing in block]
    return block


@pytest.mark.smoke
def test_a_project_is_imported_run_and_restored(machine: Machine, tmp_path: Path) -> None:
    env_file = tmp_path / "ada" / "project" / ".env"
    projects.node(env_file.parent)
    before = env_file.read_bytes()
    shell = machine("ada", "project")
    importing, running, undoing = _find_block("sh", "fw import").splitlines()
    follow(f"```sh\n{importing}\n```\n```console\n…\n…[Y/n/choose]: ⏎\n…\n```\n", shell)
    assert SECRET not in env_file.read_text()
    assert f"port 3000, key {SECRET}\n" in shell.type(running).text
    assert shell.type(undoing).status == 0
    assert env_file.read_bytes() == before


def test_the_demo_runs(machine: Machine) -> None:
    shown = machine("ada").type(_find_block("sh", " demo").rpartition(".venv/bin/")[2].strip())
    assert shown.status == 0, shown.text
    assert "API_TOKEN = made-up-to…" in shown.text


def test_the_library_and_the_command_line_share_an_entry(machine: Machine, tmp_path: Path) -> None:
    shell = machine("ada")
    (tmp_path / "ada" / "example.py").write_text(_find_block("python", "Secrets"))
    assert shell.type("python example.py").status == 0
    assert shell.type("fw get --service com.example.deploy api-token").text == "example-token\n"


def test_a_value_is_replaced(machine: Machine) -> None:
    """The previous version goes into a vault, which once did not open on Windows with Python 3.12 or later."""
    shell = machine("ada")
    for value in ("made-up-first", "Paßwort-für-€"):
        follow("```sh\nfw set token --yes\n```\n```console\nValue for token: ⏎\n…\n```\n", shell, secret=value)
    assert shell.type("fw get token").text == "Paßwort-für-€\n"


@pytest.mark.settings("windows")
@pytest.mark.timeout(900)
def test_the_windows_commands_install_and_run_the_demo(machine: Machine, tmp_path: Path) -> None:
    """pip runs under Wine, with wheels that were downloaded for it."""
    clone, wheels = tmp_path / "ada" / "clone", tmp_path / "wheels"
    for folder in ("src", "docs/man"):
        shutil.copytree(README.parent / folder, clone / folder, ignore=shutil.ignore_patterns("__pycache__"))
    for file in ("pyproject.toml", "hatch_build.py", "README.md", "LICENSE"):
        shutil.copy(README.parent / file, clone)
    settings = tomllib.loads((clone / "pyproject.toml").read_text())
    wanted = [*settings["build-system"]["requires"], *settings["project"]["dependencies"]]
    download = [sys.executable, "-m", "pip", "download", "-q", "-d", wheels, *PLATFORM, *wanted]
    subprocess.run(download, check=True, timeout=300)
    shell = machine("ada", "clone", PIP_NO_INDEX="1", PIP_FIND_LINKS=f"Z:{wheels}".replace(os.sep, "\\"))
    commands = _find_block("powershell", " demo", README.parent / "docs/installation.md")
    shown = follow(f"```sh\n{commands}```\n", shell)
    assert "API_TOKEN = made-up-to…" in shown
