"""What is shown fits terminals of 40 to 200 columns; colours, and what `list` prints."""

import subprocess
import sys

import pytest

from factorywager.system.terminal.width import display_width, layout_table, wrap_lines
from harness.command_line import CommandLine
from harness.terminal import Terminal


@pytest.mark.parametrize("columns", [40, 80, 200])
def test_list_table_fits_the_terminal_without_truncating_names(columns: int, command: CommandLine) -> None:
    name = "a-name-" + "0123456789" * 9
    command.fw("set", name, stdin="made up")
    terminal = Terminal(
        [sys.executable, "-m", "factorywager", "list", "--all"],
        env={**command.env, "NO_COLOR": "1", "COLUMNS": str(columns)},
        directory=command.directory,
    )
    assert terminal.end() == 0
    lines = terminal.screen.splitlines()
    assert max(len(line) for line in lines if name not in line) <= columns
    assert name in terminal.screen
    assert name in command.fw("list").text


def _said(rows: list[list[str]], available: int, spare: tuple[str, ...] = ()) -> list[str]:
    return [line for lines in layout_table(rows, available, spare) for line in lines]


@pytest.mark.parametrize("name", ["STRIPE_SECRET_KEY", "密码" * 8])
def test_narrow_table_drops_optional_columns_then_wraps_without_splitting_names(name: str) -> None:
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


def test_name_wider_than_the_terminal_is_printed_unbroken() -> None:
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
    assert wrap_lines("run `fw team push A` now", 10, keeps_commands=True) == ["run", "`fw team push A`", "now"]
    assert wrap_lines("one two  three", 9) == ["one two", "three"]
    assert wrap_lines("one two  three", 40) == ["one two  three"]
    assert wrap_lines("it's `open and long", 10) == ["it's `open", "and long"]
    assert wrap_lines(f"error: {'x' * 50}: it is gone", 40, 7) == [f"error: {'x' * 50}:", "       it is gone"]


@pytest.mark.parametrize("available", range(40, 201, 8))
@pytest.mark.parametrize(
    "heads", [("ID", "WHEN", "FILES", "SERVICE", "ENTRIES", "STATE"), ("VARIABLE", "STATUS", "WHY")]
)
def test_table_never_splits_a_header_or_word(available: int, heads: tuple[str, ...]) -> None:
    rows = [[f"{number}-{'x' * 28}" for number, _ in enumerate(heads)] for _ in range(2)]
    said = _said([list(heads), *rows], available)
    assert max(map(display_width, said)) <= available
    assert {word for line in said for word in line.split()} == {*heads, *rows[0]}


@pytest.mark.parametrize("columns", [60, 80, 200])
def test_notes_and_errors_wrap_on_a_terminal_and_are_one_line_elsewhere(columns: int, command: CommandLine) -> None:
    command.fw("set tok", stdin="made up")
    elsewhere = command.fw("get tokk", status=3)
    assert [line.partition(":")[0] for line in elsewhere.err.splitlines()] == ["error", "hint"]
    terminal = Terminal(
        [sys.executable, "-m", "factorywager", "get", "tokk"],
        env={**command.env, "NO_COLOR": "1", "COLUMNS": str(columns)},
        directory=command.directory,
    )
    assert terminal.end() == elsewhere.status == 3
    assert max(map(len, terminal.screen.splitlines())) <= columns
    assert terminal.screen.split() == elsewhere.err.split()


def test_list_supports_patterns_count_and_names_options(command: CommandLine) -> None:
    for name in ("db-host", "db-port", "token"):
        command.fw("set", name, stdin="made up")
    command.fw("set token --service com.example.other", stdin="made up")
    assert command.fw("list --names").out == b"db-host\ndb-port\ntoken\n"
    assert command.fw("list db-* --names").out == b"db-host\ndb-port\n"
    assert command.fw("list --count *o*").out == b"3\n"
    assert command.fw("list --all --names token").out.splitlines() == [
        b"com.example.other/token",
        b"com.factorywager.cli/token",
    ]
    shown = command.fw("list db-p* --show --json").json()
    assert [entry["name"] for entry in shown] == ["db-port"]
    nothing = command.fw("list x*")
    assert nothing.out == b""
    assert "No secrets matching x*" in nothing.err
    assert command.fw("list --count x*").out == b"0\n"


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
    command.fw("set x", stdin="made up")
    assert (b"\x1b[1m" in command.fw("list", *options, env=variables).out) == coloured
    assert ("\x1b[1;31m" in command.fw("get nothing", *options, env=variables, status=3).err) == coloured


@pytest.mark.external
@pytest.mark.parametrize("text", ["médico", "me\u0301dico", "日本語", "ที่นี่", "कुछ", "a\u200bb", "\u1112\u1161\u11ab"])
def test_display_width_matches_the_c_library(text: str) -> None:
    counted = subprocess.run(
        ["wc", "-L"], input=text.encode(), env={"LC_ALL": "C.UTF-8"}, capture_output=True, check=True
    )
    assert display_width(text) == int(counted.stdout)


@pytest.mark.parametrize("text", ["👨\u200d👩\u200d👧", "❤\ufe0f", "é\x1bé"])
def test_display_width_measures_joined_emoji_and_control_characters(text: str) -> None:
    assert display_width(text) == 2
