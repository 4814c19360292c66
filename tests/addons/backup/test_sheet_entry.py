"""`vault restore` takes a recovery sheet as it is printed: typed, pasted, or in a file."""

import re
import sys
from collections.abc import Sequence

import pytest

from harness.command_line import CommandLine
from harness.terminal import Terminal, at_terminal


def print_sheets(command: CommandLine, *options: str) -> list[str]:
    command.fw("set token", stdin="one")
    return command.fw("vault backup file --force", *options).text.split("\n\n\n")


def list_rows(sheet: str) -> list[str]:
    return sheet.splitlines()[2:7]


def list_words(sheet: str) -> list[str]:
    return re.findall("[a-z]+", " ".join(list_rows(sheet)))


def enter(command: CommandLine, answers: Sequence[str]) -> Terminal:
    """Type each answer when a prompt appears."""
    terminal = at_terminal(command, "vault", "restore", "file")
    for answer in answers:
        terminal.expect("sheet words: ", "entered): ", "needed): ")
        terminal.type(answer if answer == "\x04" else f"{answer}\n")
    return terminal


@pytest.mark.long
@pytest.mark.parametrize("how", ["rows", "numbered rows", "with the title", "words", "numbered columns", "pasted"])
def test_restore_accepts_a_recovery_sheet_typed_or_pasted_in_any_layout(command: CommandLine, how: str) -> None:
    (sheet,) = print_sheets(command, "--sheet")
    words = list_words(sheet)
    answers = {
        "rows": [" ".join(words[at : at + 4]) for at in range(0, 20, 4)],
        "numbered rows": list_rows(sheet),
        "with the title": sheet.splitlines()[:7],
        "words": words,
        "numbered columns": [", ".join(f"{at + 1}. {words[at]}" for at in range(first, 20, 4)) for first in range(4)],
        "pasted": [f"\n{sheet}"],
    }[how]
    terminal = enter(command, answers)
    assert terminal.end() == 0, terminal.screen
    assert "warning" not in terminal.screen


@pytest.mark.long
def test_restore_consumes_a_whole_pasted_recovery_sheet_so_no_text_reaches_the_shell(command: CommandLine) -> None:
    (sheet,) = print_sheets(command, "--sheet")
    line = '"$0" -m factorywager vault restore file; echo "status $?"; read -r rest; echo "shell got <$rest>"'
    terminal = Terminal(["/bin/sh", "-c", line, sys.executable], env=command.env, directory=command.directory)
    terminal.expect("sheet words: ")
    terminal.type(sheet.rstrip())
    terminal.expect("status 0")
    terminal.type("\n")
    assert terminal.end() == 0
    assert "shell got <>" in terminal.screen


@pytest.mark.long
def test_restore_warns_of_duplicate_foreign_or_mistyped_sheets_and_accepts_corrections(command: CommandLine) -> None:
    stranger, *_ = print_sheets(command, "--split", "3/4")
    first, second, third, _ = print_sheets(command, "--split", "3/4")
    if list_words(first)[:2] == list_words(stranger)[:2]:  # a set's random identifier has only 15 bits
        first, second, third, _ = print_sheets(command, "--split", "3/4")
    rows, words = list_rows(second), list_words(second)
    rows[1] = re.sub("7 [a-z]+", "7 xyzzy", rows[1])
    short = list_words(third)
    left_out = next(at for at in range(10, 19) if short[at] != short[at + 1])
    missing = short.pop(left_out)
    terminal = enter(command, [*list_rows(first), first, stranger, *rows, f"7 {words[6]}", " ".join(short), missing])
    assert terminal.end() == 0, terminal.screen
    assert re.findall("warning: (.*?);", terminal.screen) == [
        "this sheet was already entered",
        "this sheet is from another set",
        "word 7 of the recovery sheet is misspelled",
        f"word {left_out + 1} of the recovery sheet is missing",
    ], terminal.screen


@pytest.mark.long
def test_restore_prompt_fails_on_an_empty_incomplete_or_repeatedly_misspelled_recovery_sheet(
    command: CommandLine,
) -> None:
    (sheet,) = print_sheets(command, "--sheet")
    wrong = " ".join([*list_words(sheet)[:19], "xyzzy"])
    for answers, message in (
        ([""], "no value was entered"),
        ([" ".join(list_words(sheet)[:8]), "\x04"], "the recovery sheet has only 8 of its 20 words"),
        ([wrong] * 3, "word 20 of the recovery sheet is misspelled"),
    ):
        terminal = enter(command, answers)
        assert terminal.end() != 0
        assert f"error: {message}" in terminal.screen


@pytest.mark.long
def test_restore_reads_a_key_file_that_has_title_lines_and_several_recovery_sheets(command: CommandLine) -> None:
    (unrelated,) = print_sheets(command, "--sheet")
    first, second, third = print_sheets(command, "--split", "2/3")
    mistyped = re.sub(" 6 [a-z]+", " 6 xyzzy", second)
    plain = [" ".join(list_words(each)) for each in (first, third)]
    for text, status, message in (
        (f"My 20 secret words, sheet 1\n{plain[0]}\nBob's recovery sheet\n{plain[1]}\n", 0, ""),
        (f"{unrelated}\n{first}\n{third}", 0, ""),
        (f"{first}\n{mistyped}\n{third}", 0, "warning: sheet: word 6 of recovery sheet 2 is misspelled"),
        (f"{first}\n{mistyped}", 2, "error: word 6 of recovery sheet 2 is misspelled"),
    ):
        (command.directory / "sheet").write_text(text)
        done = command.fw("vault restore file --key sheet", status=status)
        assert message in done.err, done.err
