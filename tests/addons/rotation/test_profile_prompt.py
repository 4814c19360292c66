"""A rotation says which profile gets the value that the user is about to paste."""

import sys

import pytest

from harness.command_line import CommandLine
from harness.terminal import Terminal
from migration.importing.workshop import OTHER, SECRET, import_files

_FILES = {".env": f"API_KEY={SECRET}\nMAP_KEY={SECRET}m\n", ".env.production": f"API_KEY={OTHER}\n"}


@pytest.mark.posix("a terminal")
def test_the_prompt_names_the_default_profile_and_the_one_with_another_value(command: CommandLine) -> None:
    import_files(command, _FILES, *_FILES)
    line = [sys.executable, "-m", "factorywager", "rotate", "API_KEY", "--leaked"]
    terminal = Terminal(line, env=command.env, directory=command.directory, size=(200, 50))
    terminal.expect("For the separate value of production, use `--profile production`.")
    terminal.expect("New value for API_KEY in the default profile: ")
    terminal.type(f"{SECRET}new\n")
    terminal.expect("Rotated API_KEY")
    assert terminal.end() == 0


@pytest.mark.long
@pytest.mark.parametrize("line", ["MAP_KEY", "API_KEY --profile production"])
def test_no_other_profile_is_named_if_there_is_no_doubt(command: CommandLine, line: str) -> None:
    import_files(command, _FILES, *_FILES)
    assert "default profile" not in command.fw(f"rotate --leaked {line}", stdin=f"{SECRET}new").err
