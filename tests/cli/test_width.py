"""What is shown fits terminals of 40 to 200 columns; colours, and what `help` and `list` print."""

from __future__ import annotations

import json
import re
import subprocess
import sys

import pytest

from factorywager.cli.help import format_all_commands, format_family, format_overview, reflow
from factorywager.cli.parser import build_parser
from factorywager.cli.registry import FAMILIES, HIDDEN, NAMES, load
from factorywager.system.terminal.width import display_width, layout_table, wrap_lines
from harness.command_line import CommandLine
from harness.terminal import Terminal


@pytest.mark.parametrize("columns", [40, 47, 60, 80, 120, 200])
def test_help_of_every_command_fits(columns: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", str(columns))
    said = {"": format_overview(), "--all": format_all_commands()} | {name: format_family(name) for name in FAMILIES}
    for name in NAMES:
        command = load(name)
        said[name] = build_parser(f"factorywager {name}", command.Options, reflow(command.__doc__ or "")).format_help()
    lines = [line.strip() for text in said.values() for line in text.splitlines() if display_width(line) > columns]
    assert [line for line in lines if " " in line] == []  # one word is left to the terminal, to be copied whole


def test_help_knows_the_width_of_its_terminal(command: CommandLine) -> None:
    for columns in (40, 200):
        done = command("help", "migrate", env={"COLUMNS": str(columns)})
        assert (done.status, done.err) == (0, "")
        assert columns // 2 < max(map(len, done.out.decode().splitlines())) <= columns


def test_the_program_alone_fits_one_screen_with_the_prompt_below(command: CommandLine) -> None:
    command.env["COLUMNS"] = "80"
    alone = command()
    assert (alone.status, alone.out) == (2, b"")
    assert alone.err == command("--help").out.decode()
    for files in ((), (".env",), (".env", "factorywager.toml")):
        for name in files:
            (command.directory / name).touch()
        lines = command("help").out.decode().splitlines()
        assert len(lines) <= 22  # of 24: the line that was typed, and the next prompt
        assert max(map(len, lines)) <= 80
        first = "fw setup " if "factorywager.toml" in files else "fw import "
        assert [line.strip().startswith(first) for line in lines].count(True) == 1
        assert any(line.strip().startswith("fw run -- ") for line in lines)


def test_every_command_is_one_step_away(command: CommandLine) -> None:
    listed = command("help", "--all").out.decode()
    assert listed == command("--help", "--all").out.decode()
    for name in set(NAMES) - HIDDEN:
        first, _, last = name.partition(" ")
        assert re.search(rf"^  {first} ", listed, re.M), name
        if last:
            assert re.search(rf"^  {name} ", command("help", first).out.decode(), re.M), name
    assert listed.index("\nShortcuts for common secrets:") > listed.index("\n  vault ")


@pytest.mark.parametrize("name", FAMILIES)
def test_a_family_alone_prints_its_commands(name: str, command: CommandLine) -> None:
    alone = command(name)
    assert (alone.status, alone.out) == (2, b"")
    assert alone.err == command("help", name).out.decode()


def test_help_explains_a_command_as_its_option_does(command: CommandLine) -> None:
    assert command("help").out == command("--help").out
    assert command("help", "vault").out == command("vault", "--help").out
    assert command("help", "vault", "init").out == command("vault", "init", "--help").out
    done = command("help", "mirgate")
    assert done.status == 2
    assert "did you mean `fw help migrate`?" in done.err


@pytest.mark.parametrize("columns", [40, 80, 200])
def test_a_table_fits_a_terminal_and_lacks_nothing(columns: int, command: CommandLine) -> None:
    name = "a-name-" + "0123456789" * 9
    command("set", name, stdin=b"made up")
    terminal = Terminal(
        [sys.executable, "-m", "factorywager", "list", "--all"],
        env={**command.env, "NO_COLOR": "1", "COLUMNS": str(columns)},
        directory=command.directory,
    )
    assert terminal.end() == 0
    lines = terminal.screen.splitlines()
    assert max(len(line) for line in lines if name not in line) <= columns
    assert name in terminal.screen
    assert name in command("list").out.decode()


def _said(rows: list[list[str]], available: int, spare: tuple[str, ...] = ()) -> list[str]:
    return [line for lines in layout_table(rows, available, spare) for line in lines]


@pytest.mark.parametrize("name", ["STRIPE_SECRET_KEY", "密码" * 8])
def test_a_table_loses_its_spare_columns_then_wraps_and_breaks_no_name(name: str) -> None:
    rows = [["NAME", "WHY", "HASH"], [name, "it stands in a file of this folder", "0123456789abcdef"]]
    assert _said(rows, 100) == _said(rows, 100, ("HASH",))
    assert "HASH" in " ".join(_said(rows, 100))
    for available in range(40, 86):
        said = _said(rows, available, ("HASH",))
        assert max(map(display_width, said)) <= available
        assert name in " ".join(said)
        assert "stands" in " ".join(said)
    assert _said(rows, 60, ("HASH",))[0].split() == ["NAME", "WHY"]
    assert len(_said(rows, 60, ("HASH",))) == (2 if display_width(name) < 20 else 3)


def test_a_name_that_no_line_can_hold_is_left_to_the_terminal() -> None:
    name = "x" * 70
    assert _said([["NAME", "AGE"], [name, "3d"]], 60) == ["NAME", name, "AGE   3d"]


def test_lines_are_broken_at_spaces_and_commands_in_back_quotes_stay_whole() -> None:
    text = "hint: it is gone: `fw set NAME` stores it, and `fw list --all --store vault` shows others"
    assert wrap_lines(text, 40, 6) == [
        "hint: it is gone: `fw set NAME` stores",
        "      it, and",
        "      `fw list --all --store vault`",
        "      shows others",
    ]
    assert wrap_lines("one two  three", 9) == ["one two", "three"]
    assert wrap_lines("one two  three", 40) == ["one two  three"]
    assert wrap_lines("it's `open and long", 10) == ["it's `open", "and long"]
    assert wrap_lines(f"error: {'x' * 50}: it is gone", 40, 7) == [f"error: {'x' * 50}:", "       it is gone"]


@pytest.mark.parametrize("available", range(40, 201, 8))
@pytest.mark.parametrize(
    "heads", [("ID", "WHEN", "FILES", "SERVICE", "ENTRIES", "STATE"), ("VARIABLE", "STATUS", "WHY")]
)
def test_no_head_and_no_word_is_ever_broken(available: int, heads: tuple[str, ...]) -> None:
    rows = [[f"{number}-{'x' * 28}" for number, _ in enumerate(heads)] for _ in range(2)]
    said = _said([list(heads), *rows], available)
    assert max(map(display_width, said)) <= available
    assert {word for line in said for word in line.split()} == {*heads, *rows[0]}


@pytest.mark.parametrize("columns", [60, 80, 200])
def test_notes_and_errors_wrap_on_a_terminal_and_are_one_line_elsewhere(columns: int, command: CommandLine) -> None:
    command("set", "tok", stdin=b"made up")
    elsewhere = command("get", "tokk")
    assert [line.partition(":")[0] for line in elsewhere.err.splitlines()] == ["error", "hint"]
    terminal = Terminal(
        [sys.executable, "-m", "factorywager", "get", "tokk"],
        env={**command.env, "NO_COLOR": "1", "COLUMNS": str(columns)},
        directory=command.directory,
    )
    assert terminal.end() == elsewhere.status == 3
    assert max(map(len, terminal.screen.splitlines())) <= columns
    assert terminal.screen.split() == elsewhere.err.split()


def test_list_filters_counts_and_names(command: CommandLine) -> None:
    for name in ("db-host", "db-port", "token"):
        command("set", name, stdin=b"made up")
    command("set", "token", "--service", "com.example.other", stdin=b"made up")
    assert command("list", "--names").out == b"db-host\ndb-port\ntoken\n"
    assert command("list", "db-*", "--names").out == b"db-host\ndb-port\n"
    assert command("list", "--count", "*o*").out == b"3\n"
    assert command("list", "--all", "--names", "token").out.splitlines() == [
        b"com.example.other/token",
        b"com.factorywager.cli/token",
    ]
    shown = json.loads(command("list", "db-p*", "--show", "--json").out)
    assert [entry["name"] for entry in shown] == ["db-port"]
    nothing = command("list", "x*")
    assert (nothing.status, nothing.out) == (0, b"")
    assert "no secrets matching x*" in nothing.err
    assert command("list", "--count", "x*").out == b"0\n"


@pytest.mark.parametrize(
    ("variables", "options", "coloured"),
    [
        ({"FORCE_COLOR": "1"}, [], True),
        ({"FORCE_COLOR": "0"}, [], False),
        ({"FORCE_COLOR": "1", "NO_COLOR": "1"}, [], False),
        ({"NO_COLOR": "1"}, ["--color=always"], True),
        ({"FORCE_COLOR": "1"}, ["--color", "never"], False),
        ({}, ["--color", "auto"], False),
    ],
)
def test_colours_follow_the_option_and_then_the_environment(
    variables: dict[str, str], options: list[str], coloured: bool, command: CommandLine
) -> None:
    command.env.pop("NO_COLOR", None)
    command("set", "x", stdin=b"made up")
    assert (b"\x1b[1m" in command("list", *options, env=variables).out) == coloured
    assert ("\x1b[1;31m" in command("get", "nothing", *options, env=variables).err) == coloured


@pytest.mark.external
@pytest.mark.parametrize("text", ["médico", "me\u0301dico", "日本語", "ที่นี่", "कुछ", "a\u200bb", "\u1112\u1161\u11ab"])
def test_width_is_what_the_c_library_counts(text: str) -> None:
    counted = subprocess.run(
        ["wc", "-L"], input=text.encode(), env={"LC_ALL": "C.UTF-8"}, capture_output=True, check=True
    )
    assert display_width(text) == int(counted.stdout)


@pytest.mark.parametrize("text", ["👨\u200d👩\u200d👧", "❤\ufe0f", "é\x1bé"])
def test_joined_emoji_and_control_characters(text: str) -> None:
    assert display_width(text) == 2
