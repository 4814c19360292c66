"""fish scripts (``config.fish``): variables that ``set`` or ``export`` assigns a single value.

Nothing is executed. Lists, and values that fish would expand (``(…)``, ``$NAME``, ``~``), are left in the file.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from .document import MAX_VALUES, Document, describe_duplicates, drop_unsafe_slots, group_by_key
from .found import FoundValue, ValueOrigin

name = "fish"

_QUOTED: Final = r"""'(?:[^'\\]|\\.)*+'|"(?:[^"\\]|\\.)*+\""""
_TOKEN: Final = re.compile(
    rf"""(?:[ \t\r]|\\\r?\n)+|#[^\n]*|(?P<end>[\n;|&])|(?P<word>(?:{_QUOTED}|\\[^\r\n]|[^ \t\r\n;|&'"\\])++)""",
    re.DOTALL,
)
_PART: Final = re.compile(rf"{_QUOTED}|\\.|.", re.DOTALL)
_VARIABLE: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
_SCOPE: Final = re.compile(r"-[glfUxu]+|--(?:global|local|function|universal|export|unexport)?")
_SAFE: Final = re.compile(r"[A-Za-z0-9_./:@+,-]+")
_BEFORE_COMMANDS: Final = {"and", "or", "not", "begin", "else", "if", "while", "builtin"}
_EXPANDED: Final = ValueOrigin("a list, or computed by the shell when the script runs", is_external=False)


class _Assignment(NamedTuple):
    variable: str
    value: str
    begin: int
    end: int
    is_literal: bool


def recognizes(file: str) -> bool:
    """``*.fish``."""
    return file.lower().endswith(".fish")


def read(raw: bytes, file: str, environment: Mapping[str, str]) -> list[FoundValue]:
    """All variables; of several assignments, the last one counts.

    Raises:
        CorruptError: the file is not UTF-8 text, or a quote is not closed.
    """
    document = Document(raw, file)
    assignments = group_by_key(_find_assignments(document), lambda assignment: assignment.variable)
    found_values = [_make_found(document, occurrences) for occurrences in assignments.values()]
    return drop_unsafe_slots(raw, found_values, lambda changed: read_values(changed, file, environment))


def read_values(raw: bytes, file: str, environment: Mapping[str, str]) -> Mapping[str, str]:
    """See `Format.read_values`."""
    return {assignment.variable: assignment.value for assignment in _find_assignments(Document(raw, file))}


def _make_found(document: Document, occurrences: list[_Assignment]) -> FoundValue:
    last = occurrences[-1]
    same = [assignment for assignment in occurrences if assignment.value == last.value]
    lines = (document.line_number_at(assignment.begin) for assignment in occurrences)
    return FoundValue(
        last.variable,
        last.value,
        document.line_number_at(last.begin),
        tuple(
            document.make_slot(assignment.begin, assignment.end, _write_value) for assignment in same if last.is_literal
        ),
        describe_duplicates(lines, "the last assignment that runs is used", same_value=len(same) == len(occurrences)),
        origin=None if last.is_literal else _EXPANDED,
        overridden_values=tuple(assignment.value for assignment in occurrences if assignment.value != last.value),
    )


def _write_value(text: str) -> bytes:
    return (text if _SAFE.fullmatch(text) else "'{}'".format(re.sub(r"['\\]", r"\\\g<0>", text))).encode()


def _find_assignments(document: Document) -> Iterator[_Assignment]:
    document.reject_cr_line_endings()
    text = document.text
    for count, words in enumerate(_split_commands(document)):
        if count > MAX_VALUES:
            document.reject(0, f"too many values (the limit is {MAX_VALUES:,})")
        # Keywords may precede the command, as in `and set TOKEN value`.
        command_index = next((index for index, word in enumerate(words) if word[0] not in _BEFORE_COMMANDS), 0)
        command, *arguments = words[command_index:]
        if command[0] == "export":
            yield from _read_export_command(text, arguments)
        elif command[0] == "set":
            yield from _read_set_command(text, arguments)


def _read_export_command(text: str, arguments: list[re.Match[str]]) -> Iterator[_Assignment]:
    """The assignments of ``export A=one B=two``."""
    for word in arguments:
        variable, sign, _ = word[0].partition("=")
        if sign and _VARIABLE.fullmatch(variable):
            yield _read_value(text, variable, word.start() + len(variable) + 1, word.end())


def _read_set_command(text: str, arguments: list[re.Match[str]]) -> Iterator[_Assignment]:
    """The assignment of ``set -gx TOKEN value``; nothing for other uses, such as ``set --erase TOKEN``."""
    variable_index = next((index for index, word in enumerate(arguments) if not _SCOPE.fullmatch(word[0])), 0)
    value_words = arguments[variable_index + 1 :]
    if not value_words:
        return
    variable = arguments[variable_index][0]
    if _VARIABLE.fullmatch(variable):
        yield _read_value(text, variable, value_words[0].start(), value_words[-1].end())


def _split_commands(document: Document) -> Iterator[list[re.Match[str]]]:
    offset, words = 0, list[re.Match[str]]()
    while offset < len(document.text):
        token = _TOKEN.match(document.text, offset)
        if token is None:
            document.reject(
                offset, "unclosed quote or incomplete escape", "check the script with `fish --no-execute FILE`"
            )
        if token["word"]:
            words.append(token)
        elif token["end"] and words:
            yield words
            words = []
        offset = token.end()
    if words:
        yield words


def _read_value(text: str, variable: str, begin: int, end: int) -> _Assignment:
    parts, is_literal = [], not text.startswith("~", begin)
    for part in _PART.findall(text, begin, end):
        if part[0] == "'":
            parts.append(re.sub(r"\\(['\\])", r"\1", part[1:-1]))
        elif part[0] == '"':
            is_literal &= "$" not in re.sub(r"(?s)\\.", "", part)
            parts.append(re.sub(r'\\(?:(["$\\])|\n)', r"\1", part[1:-1]))
        elif part[0] == "\\":
            is_literal &= part[1:] in tuple(" $\\*?~#(){}[]<>&|;\"'")  # not \n, \x41 and the like
            parts.append(part[1:])
        else:
            is_literal &= part not in " \t$*?(){}<>"
            parts.append(part)
    return _Assignment(variable, "".join(parts), begin, end, is_literal)
