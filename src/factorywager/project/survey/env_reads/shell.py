"""Find the variables that a shell script reads (``$NAME``, ``${NAME…}``) without first assigning them."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from .env_read import EnvRead
from .quoting import LinePositions

_NAME: Final = "[A-Z][A-Z0-9_]*"  # by convention a variable of the environment is in capitals (POSIX.1, 8.1)
_QUOTED_HEREDOC: Final = re.compile(r"<<-?[ \t]*(?:\\|['\"])(\w+)")  # a document in which nothing is replaced
_NON_CODE: Final = re.compile(
    r"(?P<comment>(?<![^\s;&|(])#[^\n]*)|(?P<double>\"(?:[^\"\\]|\\.)*\")|(?P<single>'[^']*')|\\.", re.DOTALL
)
_READ: Final = re.compile(rf"(?<!\\)\$(?:(?P<bare>{_NAME})\b|\{{[#!]?(?P<name>{_NAME})(?P<how>:?[-=?+])?)")
_SET: Final = re.compile(
    rf"(?m)(?:^|[;&|({{\s])(?:(?:export|readonly|local|declare|typeset)\s+(?:-\w+\s+)*)?({_NAME})\+?="
    rf"|\bfor\s+({_NAME})\s+in\b|\bread\s+(?:-\w+\s+(?:\S+\s+)?)*({_NAME})\b|\bgetopts\s+\S+\s+({_NAME})\b"
)
_COMMAND_END: Final = re.compile(r"[;\n&|]")  # a command, whose assignment holds after it


def find_reads(text: str) -> Iterator[EnvRead]:
    """Every read of a variable that no earlier command sets."""
    code, lines = _blank_non_code(text), LinePositions(text)
    sets: dict[str, re.Match[str]] = {}
    for match in _SET.finditer(code):
        sets.setdefault(str(match[match.lastindex or 0]), match)

    for match in _READ.finditer(code):
        group = "bare" if match["bare"] is not None else "name"
        offset = match.start(group)
        before = sets.get(match[group])
        if (
            before is None
            or before.start() > offset
            or (before.lastindex == 1 and not _COMMAND_END.search(code, before.end(), offset))
        ):
            how = (match["how"] or "").removeprefix(":")
            yield EnvRead(match[group], *lines.line_and_column(offset), optional=how in ("-", "=", "+") and bool(how))


def _blank_non_code(text: str) -> str:
    """The text with comments and single-quoted strings blanked; in double quotes variables are read."""
    text = _blank_heredocs(text)
    return _NON_CODE.sub(_blank, text)


def _blank(match: re.Match[str]) -> str:
    if match["double"] is not None:
        return match[0]
    return re.sub(r"[^\n]", " ", match[0])


def _blank_heredocs(text: str) -> str:
    """Blank the here-documents with a quoted delimiter, line by line because there may be many."""
    lines, end = text.split("\n"), None
    for number, line in enumerate(lines):
        if end is not None:
            end = None if line.strip("\t ") == end else end
            lines[number] = " " * len(line)
        elif (heredoc := _QUOTED_HEREDOC.search(line)) is not None:
            end = heredoc[1]
    return "\n".join(lines)
