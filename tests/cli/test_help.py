"""What `fw help` and `--help` print."""

import re
import shlex

import pytest

from factorywager.cli.command_tree import DESCRIPTIONS, SECTIONS, TOP_LEVEL, UTILITIES, VISIBLE, format_example
from factorywager.cli.main import main
from factorywager.cli.output import adapt_program_name
from factorywager.cli.reader import parse_options, split_command_line
from factorywager.cli.registry import GROUPS, SPELLINGS, load
from harness.command_line import CommandLine
from harness.in_process import fw

COMMANDS = [name for name in DESCRIPTIONS if name not in GROUPS]


@pytest.mark.parametrize("columns", [40, 47, 60, 80, 120, 200])
def test_help_of_every_command_fits_the_terminal_width(columns: int, monkeypatch: pytest.MonkeyPatch, capfd) -> None:
    monkeypatch.setenv("COLUMNS", str(columns))
    for name in ("", "--all", *DESCRIPTIONS):  # with `main`, because the in-process `fw` rejects `run --help`
        assert main(["help", *name.split()]) == main([*name.split(), "--help"]) == 0
    lines = [line.strip() for line in capfd.readouterr().out.splitlines() if len(line) > columns]
    commands = {adapt_program_name(command) for name in COMMANDS for command in _list_shown_commands(name)}
    # A word or a command is left to the terminal, to be copied whole.
    assert [line for line in lines if " " in line and line not in commands] == []


def test_argparse_does_not_colour_the_help(monkeypatch: pytest.MonkeyPatch, capfd) -> None:
    monkeypatch.setenv("FORCE_COLOR", "0")  # argparse takes any value for a yes
    monkeypatch.setenv("TERM", "xterm")
    assert main(["get", "--help"]) == 0
    assert "\x1b" not in capfd.readouterr().out


def _list_shown_commands(name: str) -> list[str]:
    return [format_example(name), *re.findall(r"^    (\S.*)", load(name).__doc__, re.M)]


def test_the_commands_in_help_can_be_pasted(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "40")
    for name in COMMANDS:
        lines = [line.strip() for line in fw(f"help {name}").text.splitlines()]
        for command in _list_shown_commands(name):
            assert adapt_program_name(command) in lines
            assert " #" not in command
        assert not re.search(r"^(eval|fw|factorywager) .*(  | # )", load(name).__doc__, re.M)


def test_help_wraps_to_the_columns_variable(command: CommandLine) -> None:
    for columns in (40, 200):
        done = command.fw("help migrate", env={"COLUMNS": str(columns)})
        assert done.err == ""
        assert columns // 2 < max(map(len, done.text.splitlines())) <= columns


def test_fw_without_arguments_lists_commands_and_first_steps(command: CommandLine) -> None:
    command.env["COLUMNS"] = "80"
    alone = command.fw(status=2)
    assert alone.out == b""
    assert alone.err == command.fw("--help").text == command.fw("help").text
    listed = re.findall(r"^  (\S+)  ", alone.err, re.M)
    assert listed == [name for names in SECTIONS.values() for name in names]
    assert len(listed) <= 24
    for files in ((), (".env",), (".env", "factorywager.toml")):
        for name in files:
            (command.directory / name).touch()
        first, second = command.fw("help").text.splitlines()[-2:]
        assert first.startswith("  fw setup " if "factorywager.toml" in files else "  fw import ")
        assert second.startswith("  fw run -- ")


@pytest.mark.parametrize("name", ["store-token", "get-token", "store-db", "get-db", "generate-jwt", "migrate"])
def test_help_lists_the_token_db_jwt_and_migrate_commands(name: str, command: CommandLine) -> None:
    assert name in re.split(r"[\s,.]+", command.fw("help").text)
    command.fw("help", name)


def test_help_all_lists_exactly_the_visible_commands(command: CommandLine) -> None:
    text = command.fw("help --all").text
    assert text == command.fw("--help --all").text
    listed = set(re.findall(r"^  (\S+(?: \S+)*?)  ", text, re.M))
    assert listed == {name for name in VISIBLE if name in TOP_LEVEL or name not in GROUPS} - set(UTILITIES)


@pytest.mark.parametrize("name", sorted(GROUPS))
def test_command_group_without_a_subcommand_prints_its_help_and_exits_with_2(name: str, command: CommandLine) -> None:
    alone = command.fw(name, status=2)
    assert alone.out == b""
    assert alone.err == command.fw("help", *name.split()).text == command.fw(name, "--help").text
    listed = set(re.findall(r"^  (\S+(?: \S+)*?)  ", alone.err, re.M))
    assert listed
    assert listed <= set(VISIBLE)


def test_help_flag_is_brief_and_the_help_command_is_detailed(command: CommandLine) -> None:
    short, full = (command.fw(*words).text for words in (("run", "--help"), ("help", "run")))
    for text in ("Run a command with", "fw run -- npm start", "--only NAME"):
        assert text in short
        assert text in full
    for text in ("--no-input", "replaces itself"):
        assert text not in short
        assert text in " ".join(full.split())
    assert short.splitlines()[-1].startswith("Run `fw help run` for details and common options")


@pytest.mark.parametrize("name", COMMANDS)
def test_each_example_is_a_valid_command_line(name: str) -> None:
    line = split_command_line(shlex.split(format_example(name))[1:])
    assert line.command == SPELLINGS[name]
    parse_options(load(name).Options, line.arguments, "fw")


def test_help_for_a_mistyped_command_alias_suggests_the_full_command_name(command: CommandLine) -> None:
    done = command.fw("help mirgate", status=2)
    assert "did you mean `fw help secret migrate`?" in done.err
