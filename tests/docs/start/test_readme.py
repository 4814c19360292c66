"""Follow the README at a terminal, on each system."""

import json
import os
import re
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from harness.loaders import MODULES
from harness.pages.journey import README, follow
from harness.parts import node_home, require
from harness.platforms.windows_python import PLATFORM
from harness.release import copy_project
from harness.shell import Question

from . import projects
from .projects import SECRET
from .readme import (
    IMPORT,
    YES,
    Machine,
    check_demo,
    check_import_run_and_undo,
    check_library_example,
    find_block,
    list_commands,
    type_line,
)

pytestmark = pytest.mark.long


def _find_env_file(when: str) -> str:
    caption = f"# .env, {when}\n"
    return find_block("ini", caption).removeprefix(caption)


@pytest.mark.sampled(1)
@pytest.mark.smoke
def test_readme_import_run_and_undo_commands_work_on_a_project(machine: Machine, tmp_path: Path) -> None:
    check_import_run_and_undo(machine, tmp_path)


@pytest.mark.smoke
@pytest.mark.settings("zsh")
def test_import_rewrites_a_node_apps_dotenv_file_as_the_readme_shows(machine: Machine, tmp_path: Path) -> None:
    folder = tmp_path / "ada" / "shop"
    projects.node(folder)
    package = {"name": "shop", "scripts": {"start": "node server.js"}, "dependencies": {"dotenv": "*"}}
    (folder / "package.json").write_text(json.dumps(package))
    if not MODULES.exists():
        pytest.skip("needs dotenv: run `.ci/prepare python3`")
    shutil.copytree(MODULES / "dotenv", folder / "node_modules/dotenv")
    server = folder / "server.js"
    server.write_text(f'require("dotenv").config();\n{server.read_text()}')
    (folder / ".env").write_text(_find_env_file("before"))
    shell = machine("ada", "shop")
    _, importing, running = list_commands("Install")
    type_line(shell, importing, IMPORT, Question("in all your checkouts? [y/N]: ", ""))
    assert (folder / ".env").read_text() == _find_env_file("after")
    assert "port 3000, key sk_test_Example8Hq2Zx9L\n" in type_line(shell, running)


@pytest.mark.smoke
@pytest.mark.settings("zsh")
def test_make_sh_and_compose_get_the_same_values_under_fw_run_after_import(machine: Machine, tmp_path: Path) -> None:
    require("make")
    folder = tmp_path / "ada" / "shop"
    projects.compose(folder)
    (folder / ".env").write_text(_find_env_file("before"))
    (folder / "Makefile").write_text("include .env\nstart:\n\t@echo port $(PORT), key $(STRIPE_KEY)\n")
    (folder / "start.sh").write_text('. ./.env\necho "port $PORT, key $STRIPE_KEY"\n')
    shell = machine("ada", "shop")
    starts = ("make", "sh start.sh", "docker compose up")
    before = [type_line(shell, line) for line in starts]
    assert set(before) == {"port 3000, key sk_test_Example8Hq2Zx9L\n"}
    type_line(shell, "fw import", IMPORT)
    assert [type_line(shell, f"fw run -- {line}") for line in starts] == before
    assert "\nSTRIPE_KEY=${FW_" in (folder / ".env").read_text()


@pytest.mark.smoke
@pytest.mark.settings("zsh")
def test_commands_in_the_readmes_everyday_table_work_as_described(machine: Machine, tmp_path: Path) -> None:
    folder = tmp_path / "ada" / "shop"
    projects.node(folder)
    shell = machine("ada", "shop")
    type_line(shell, "fw import", IMPORT)
    setting, getting, renaming, deleting, listing, *others = list_commands("Everyday commands")
    type_line(shell, setting, Question("Value for OPENAI_KEY: ", "made-up-4Tg7Yh1Uj5Ik"))
    assert type_line(shell, getting) == "made-up-4Tg7Yh1Uj5Ik\n"
    type_line(shell, renaming)
    type_line(shell, deleting, YES)
    assert re.findall(r"(?im)^\w+.key\b", type_line(shell, listing)) == ["STRIPE_KEY"]
    for line in others:
        type_line(shell, line)
    assert f"STRIPE_KEY={SECRET}\n" in (folder / ".env").read_text()


@pytest.mark.smoke
@pytest.mark.settings("zsh")
def test_readme_share_and_deploy_commands_deliver_secrets_to_a_teammate_and_vercel(
    machine: Machine, tmp_path: Path
) -> None:
    folder = tmp_path / "alice" / "shop"
    alice, nina = machine("alice", "shop"), machine("nina")
    projects.repository(folder, tmp_path / "remotes" / "shop.git")
    type_line(alice, "fw import --yes")
    type_line(nina, "fw team key > nina.pub")
    shutil.move(tmp_path / "nina" / "nina.pub", folder)
    creating, sharing, adding, importing, deploying = list_commands("Share and deploy")
    type_line(alice, creating)
    type_line(alice, sharing, YES)
    type_line(alice, adding)
    type_line(alice, "git add . && git commit -m Share && git push")
    type_line(nina, "git clone https://git.example.com/shop.git && cd shop")
    assert f"key {SECRET}\n" in type_line(nina, "fw run -- npm start")

    host = tmp_path / "host.json"
    production, renewed = "sk_live_MadeUpProduction9Xc4bY", "sk_live_MadeUpRenewed3Vn7kQ"
    host.write_text(json.dumps({"secrets": {}, "faults": {}, "calls": [], "time": 0}))
    fake = README.parent / "tests/addons/push/fake_cli.py"
    projects.write_program(folder.parent, "vercel", f'exec "{sys.executable}" "{fake}" "{host}" vercel "$@"')
    (folder / ".env.production.local").write_text(f"STRIPE_KEY={production}\n")
    type_line(alice, importing, IMPORT)
    type_line(alice, deploying, YES)
    assert json.loads(host.read_text())["secrets"]["STRIPE_KEY"]["value"] == production

    type_line(alice, "fw team restrict production")
    type_line(alice, "fw team push --profile production", YES)
    type_line(alice, "git add . && git commit -m Restrict && git push")
    type_line(nina, "git pull")
    assert nina.type("fw get STRIPE_KEY --profile production").status == 4
    type_line(alice, "fw set STRIPE_KEY --profile production --store team --yes", Question("STRIPE_KEY: ", renewed))
    type_line(alice, deploying, YES)
    assert json.loads(host.read_text())["secrets"]["STRIPE_KEY"]["value"] == renewed


@pytest.mark.release
@pytest.mark.settings("zsh")
@pytest.mark.timeout(900)
def test_readme_install_section_installs_fw_imports_secrets_and_runs_the_app(
    machine: Machine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("harness.terminal.WAIT_TIMEOUT", 600)  # compiling the bytecode takes a while
    home, tools = tmp_path / "ada", Path(sys.executable).parent
    projects.node(home / "shop")
    copy_project(home / "clone")
    projects.write_program(home, "uv", f'exec "{tools / "uv"}" "$@"')  # not its folder, which has another `fw`
    index = {name: value for name, value in os.environ.items() if re.match("(?i)UV_|SSL_|.*_PROXY$", name)}
    index["UV_NO_PROGRESS"] = "1"  # the harness is slow to erase a progress bar
    path = f"{home}/.local/bin:{home}/bin:{node_home()}/bin:{os.defpath}"
    shell = machine("ada", "clone", **index | {"PATH": path, "PYTHONPATH": "", "UV_PYTHON": sys.executable})
    installing, importing, running = list_commands("Install")
    type_line(shell, installing)
    type_line(shell, "cd ../shop")
    type_line(shell, importing, IMPORT)
    assert SECRET not in (home / "shop/.env").read_text()
    assert f"port 3000, key {SECRET}\n" in type_line(shell, running)


def test_the_demo_runs(machine: Machine) -> None:
    check_demo(machine)


def test_the_library_and_the_command_line_share_an_entry(machine: Machine, tmp_path: Path) -> None:
    check_library_example(machine, tmp_path)


def test_set_overwrites_an_existing_secret_with_a_non_ascii_value(machine: Machine) -> None:
    """The previous version goes into a vault, which must open on Windows too."""
    shell = machine("ada")
    for value in ("made-up-first", "Paßwort-für-€"):
        assert shell.type("fw set token --yes", [Question("Value for token: ", value)]).status == 0
    assert shell.type("fw get token").text == "Paßwort-für-€\n"


@pytest.mark.settings("windows")
@pytest.mark.timeout(900)
def test_the_windows_commands_install_and_run_the_demo(
    machine: Machine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """pip runs under Wine, with wheels that were downloaded for it."""
    monkeypatch.setattr("harness.terminal.WAIT_TIMEOUT", 600)  # building and installing can take minutes there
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
    commands = find_block("powershell", " demo")
    shown = follow(f"```sh\n{commands}```\n", shell)
    assert "API_TOKEN = made-up-to…" in shown
