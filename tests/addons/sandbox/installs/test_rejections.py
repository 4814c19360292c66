"""What `fw run --sandbox` rejects, and which directories it shares."""

import sys
from pathlib import Path

import pytest

from factorywager.addons import sandbox
from factorywager.addons.sandbox.installs.installation import find_install_target
from factorywager.cli.command_session import CommandSession
from factorywager.cli.output import Output
from factorywager.cli.reader import parse_options
from factorywager.errors import ArgumentValueError, PlatformError
from factorywager.running.commands.run import run
from factorywager.running.options import Options

from .projects import write_files


def _run(*words: str) -> None:
    options = parse_options(Options, ["--sandbox", *words], "fw run")
    run(CommandSession("run", options, Output()), options)


@pytest.mark.parametrize(
    "words",
    [
        "--broker",
        "--contain",
        "--watch",
        "--mask",
        "--only A",
        "--except A",
        "--env-file x",
        "--profile x",
        "--give NO",
    ],
)
def test_sandbox_flag_is_rejected_together_with_incompatible_run_options(words: str) -> None:
    with pytest.raises(ArgumentValueError, match=f"--sandbox.* {words.split(maxsplit=1)[0]}"):
        _run(*words.split(), "--", "true")


def test_sandbox_flag_fails_on_macos_with_a_linux_only_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "platform", "darwin")
    with pytest.raises(PlatformError, match="--sandbox is only available on Linux"):
        _run("--", "true")


@pytest.mark.external
def test_sandbox_fails_if_bubblewrap_is_missing(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(sandbox, "_SYSTEM_PATH", str(tmp_path))
    with pytest.raises(PlatformError, match="the sandbox requires bubblewrap"):
        _run("--", "true")


@pytest.mark.parametrize(
    "command",
    [
        "npm i -g x",
        "npm install --location global x",
        "npm install --prefix ../other",
        "pnpm add --global x",
        "pip3.12 install --user x",
        "python3 -m pip install --target=/opt/x x",
        "uv pip install --system x",
        "uv tool install x",
        "uv venv ../other",
        "cargo +nightly install x",
    ],
)
def test_installs_outside_the_project_are_rejected(
    command: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    with pytest.raises(ArgumentValueError, match="outside the project"):
        find_install_target(command.split(), {}, str(tmp_path), "/home/ada")


@pytest.mark.parametrize(
    "command", ["npm run build -- -g", "pip install --target vendor x", "cargo install --root tools x", "uv add tool"]
)
def test_installs_into_the_project_are_accepted(command: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    assert find_install_target(command.split(), {}, str(tmp_path), "/home/ada").root == str(tmp_path)


@pytest.mark.parametrize(
    ("above", "is_member"),
    [
        ({"package.json": '{"workspaces": ["apps/*"]}'}, True),
        ({"package.json": '{"workspaces": {"packages": ["./apps/**"]}}'}, True),
        ({"pnpm-workspace.yaml": "packages: ['x', \"apps/*\"]  # all\n"}, True),
        ({"pnpm-workspace.yaml": "packages:\n- apps/*\n- '!apps/web'\n"}, False),
        ({"package.json": '{"workspaces": ["*"]}'}, False),
        ({"package.json": "{}"}, False),
        ({"package.json": '{"workspaces": ["apps/*"]}', "apps/web/.git/HEAD": ""}, False),
    ],
)
def test_workspace_root_is_shared_only_with_a_workspace_member(
    above: dict[str, str], is_member: bool, tmp_path: Path
) -> None:
    package = tmp_path / "apps/web"
    write_files(tmp_path, {**above, "apps/web/package.json": "{}", "apps/web/src/index.js": ""})
    root = find_install_target(["npm", "ci"], {}, str(package / "src"), "/home/ada").root
    assert root == str(tmp_path if is_member else package)
    assert find_install_target(["npm", "ci"], {}, str(package), str(tmp_path)).root == str(package)
