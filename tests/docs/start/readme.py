"""Reads the README's commands, and follows the parts that are also tried with each installer."""

import re
from collections.abc import Callable
from pathlib import Path

import pytest

from harness.pages.journey import README, parts
from harness.shell import Question, Shell

from . import projects
from .projects import SECRET

Machine = Callable[..., Shell]
IMPORT, YES = Question("[Y/n/choose]: ", ""), Question("[y/N]: ", "y")


def find_block(language: str, containing: str) -> str:
    blocks = re.findall(rf"^```{language}\n(.*?)^```$", README.read_text(), re.M | re.S)
    (block,) = [block for block in blocks if containing in block]
    return block


def list_commands(part: str) -> list[str]:
    """The commands in a section's blocks and table, exactly as a reader copies them."""
    text = parts(README)[part]
    blocks = re.findall(r"^```sh\n(.*?)^```$", text, re.M | re.S)
    return [*"".join(blocks).splitlines(), *re.findall(r"^\| `(.*?)` \|", text, re.M)]


def type_line(shell: Shell, line: str, *questions: Question) -> str:
    shown = shell.type(line, questions)
    assert shown.status == 0, f"$ {line}\n{shown.text}"
    return shown.text


def check_import_run_and_undo(machine: Machine, tmp_path: Path) -> None:
    env_file = tmp_path / "ada" / "project" / ".env"
    projects.node(env_file.parent)
    before = env_file.read_bytes()
    shell = machine("ada", "project")
    _, importing, running = list_commands("Install")
    type_line(shell, importing, IMPORT)
    assert SECRET not in env_file.read_text()
    assert f"port 3000, key {SECRET}\n" in type_line(shell, running)
    type_line(shell, "fw import --undo")
    assert env_file.read_bytes() == before


def check_demo(machine: Machine) -> None:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("harness.terminal.WAIT_TIMEOUT", 240)  # one wait covers every command that the demo starts
        shown = machine("ada").type(find_block("sh", " demo").rpartition(".venv/bin/")[2].strip())
    assert shown.status == 0, shown.text
    assert "API_TOKEN = made-up-to…" in shown.text


def check_library_example(machine: Machine, tmp_path: Path) -> None:
    shell = machine("ada")
    (tmp_path / "ada" / "example.py").write_text(find_block("python", "await secrets.set"))
    assert type_line(shell, "python example.py") == "example-token\n"
    assert shell.type("fw get --service com.example.deploy api-token").text == "example-token\n"
