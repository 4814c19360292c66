"""The README, follow, partsed in each setting."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
import tomllib
from collections.abc import Callable
from pathlib import Path

import pytest

from harness.pages.journey import README, follow, parts
from harness.platforms.newest_windows_python import PLATFORM
from harness.shell import Question, Shell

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
    assert shell.type(importing, [Question("[Y/n/choose]: ", "")]).status == 0
    assert SECRET not in env_file.read_text()
    assert f"port 3000, key {SECRET}\n" in shell.type(running).text
    assert shell.type(undoing).status == 0
    assert env_file.read_bytes() == before


@pytest.mark.settings("bash")
def test_a_project_is_shared_and_deployed(machine: Machine, tmp_path: Path) -> None:
    page, folder = parts(README), tmp_path / "alice" / "shop"
    sharing, deploying = page["Share it with your team"], page["Deploy it"]
    restricting = page["Keep production from some members"]
    alice, nina = machine("alice", "shop"), machine("nina")
    projects.repository(folder, tmp_path / "remotes" / "shop.git")

    def type_line(shell: Shell, line: str, *questions: Question) -> None:
        assert not line.startswith("fw ") or f"`{line}`" in sharing + restricting + deploying
        shown = shell.type(line, questions)
        assert shown.status == 0, shown.text

    assert alice.type("fw import --yes").status == 0
    follow(sharing, alice)
    type_line(nina, "fw team key > nina.pub")
    shutil.move(tmp_path / "nina" / "nina.pub", folder)
    type_line(alice, "fw team add nina nina.pub")
    type_line(alice, "git add . && git commit -m Share && git push")
    type_line(nina, "git clone https://git.example.com/shop.git && cd shop")
    assert f"key {SECRET}\n" in nina.type("fw run -- npm start").text

    host, production = tmp_path / "host.json", "sk_live_MadeUpProduction9Xc4bY"
    host.write_text(json.dumps({"secrets": {}, "faults": {}, "calls": [], "time": 0}))
    fake = README.parent / "tests/addons/push/fake_cli.py"
    projects.write_program(folder.parent, "vercel", f'exec "{sys.executable}" "{fake}" "{host}" vercel "$@"')
    (folder / ".env.production").write_text(f"STRIPE_KEY={production}\n")
    type_line(alice, "fw import .env.production", Question("[Y/n/choose]: ", "y"))
    follow(restricting, alice)
    type_line(alice, "fw team push --profile production", Question("[y/N]: ", "y"))
    type_line(alice, "git add . && git commit -m Restrict && git push")
    type_line(nina, "git pull")
    assert nina.type("fw get STRIPE_KEY --profile production").status == 4
    follow(deploying, alice)
    assert json.loads(host.read_text())["secrets"]["STRIPE_KEY"]["value"] == production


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
        assert shell.type("fw set token --yes", [Question("Value for token: ", value)]).status == 0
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
