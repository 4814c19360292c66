"""Decide whether the script that the user has typed always loads a dotenv file. No condition is evaluated."""

import os
import re
from collections.abc import Iterator, Sequence
from itertools import takewhile
from typing import Final

from factorywager.formats.shell_lexer import BEFORE_COMMANDS, ShellCommand, split_commands
from factorywager.model.paths import identify_path
from factorywager.project.survey.script_loads import list_loads, names_file

from .started_code import SHELL, read_shell_script

_OPENERS: Final = ("if", "while", "until", "for", "select", "case", "{")
_CLOSERS: Final = ("fi", "done", "esac", "}")
_FILE_TEST: Final = r"(?:\[\[?|test) -[efrs] \S+(?: \]\]?)?"
_HARMLESS_BEFORE_AND: Final = r"(?:set|cd)\b.*"
_MAY_END_SCRIPT: Final = r"(?:\w+=\S* )*(?:exec [^\d<>]|(?:exit|return)(?: 0)?\Z)"


def find_typed_script(argv: Sequence[str]) -> str:
    """Return the real path of a command's program, or of the script in ``bash start.sh``."""
    operands = [word for word in argv[1:] if not word.startswith("-")]
    is_shell = re.fullmatch(SHELL, os.path.basename(argv[0]))
    return identify_path(operands[0] if is_shell and operands else argv[0])


def select_always_loaded(script: str, file: str, names: Sequence[str]) -> list[str]:
    """Return those of the variables that a script loads from a file whenever that exists, and then leaves alone."""
    text = read_shell_script(script)
    for command in _list_certain_commands(text, file):
        code = " ".join(word.text for word in command.list_arguments())
        if not any(names_file(load.operand, file) for load in list_loads(script, code)):
            continue
        rest = text[command.end :]
        has_later_load = any("activate" not in load.operand for load in list_loads(script, rest))
        if has_later_load or re.search(r"\b(?:unset|fw|factorywager) ", rest):
            return []
        assigned = set(re.findall(r"\b(\w+)=", rest))
        return [name for name in names if name not in assigned]
    return []


def _list_certain_commands(text: str, file: str) -> Iterator[ShellCommand]:
    """Yield the commands outside any condition but a test for the file, until the script may end or go elsewhere."""
    blocks: list[str] = []  # the word that has opened each; empty if it only tests for the file
    is_chained = False
    for command in split_commands(text):
        code = " ".join(word.text for word in command.list_arguments())
        tests_file = re.fullmatch(_FILE_TEST, code) is not None and names_file(code, file)
        _follow_blocks(blocks, command, tests_file=tests_file)
        if _may_leave(code):
            return
        if not is_chained and not any(blocks):
            yield command

        if command.words or command.separator != "\n":  # a chain may go on in the next line
            is_chained = _conditions_next(code, command.separator, tests_file=tests_file, is_chained=is_chained)
        _follow_subshells(blocks, command.separator)


def _may_leave(code: str) -> bool:
    """Whether a command may end the script, or go to a folder in which the file's name means another file."""
    if re.match(_MAY_END_SCRIPT, code):
        return True
    # `cd "$(dirname "$0")"` goes to the script's own folder.
    return re.match(r"(?:cd|pushd) ", code) is not None and "dirname" not in code


def _conditions_next(code: str, separator: str, *, tests_file: bool, is_chained: bool) -> bool:
    """Whether the next command runs only under a condition, other than that the file exists."""
    if separator != "&&":
        return separator == "||"
    # The condition of this command holds for the next one too.
    if is_chained:
        return True
    return not tests_file and not re.fullmatch(_HARMLESS_BEFORE_AND, code)


def _follow_subshells(blocks: list[str], separator: str) -> None:
    if separator == "(":
        blocks.append("(")
    elif separator == ")" and blocks[-1:] == ["("]:  # and not the end of a pattern of `case`
        blocks.pop()


def _follow_blocks(blocks: list[str], command: ShellCommand, *, tests_file: bool) -> None:
    """Open and close the blocks as a command's reserved words do."""
    words = [word.text for word in command.words]
    if words[:1] == ["function"]:
        del words[:2]
    is_file_block = tests_file and words[0] == "if" and words[1] != "!" and command.separator in (";", "\n")

    for word in words[: len(list(takewhile(BEFORE_COMMANDS.__contains__, words))) + 1]:
        if word in _OPENERS:
            blocks.append("" if is_file_block else word)
        elif word in ("else", "elif"):
            blocks[-1:] = [word]
        elif word in _CLOSERS:
            del blocks[-1:]
