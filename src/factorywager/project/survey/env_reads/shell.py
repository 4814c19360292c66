"""Find the variables that a shell script reads (``$NAME``, ``${NAME…}``) without first assigning them."""

import re
from collections.abc import Iterator
from typing import Final

from factorywager.formats.shell_lexer import ShellLexer

from .env_read import EnvRead
from .quoting import LinePositions

_NAME: Final = "[A-Z][A-Z0-9_]*"  # by convention a variable of the environment is in capitals (POSIX.1, 8.1)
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
    """The text with spaces wherever the shell expands nothing."""
    lexer = ShellLexer(text, is_lenient=True)
    list(lexer.read_commands())

    characters = list(text)
    for begin, end in lexer.inert:
        characters[begin:end] = " " * (end - begin)
    return "".join(characters)
