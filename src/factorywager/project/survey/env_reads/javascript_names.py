"""Resolve ``process.env[name]`` where ``name`` is a constant, a loop variable or a parameter."""

import re
from collections.abc import Iterable, Iterator
from typing import Final

from .quoting import BLANK

_IDENTIFIER: Final = r"(?<![\w$.])[A-Za-z_$][\w$]*"
_STRING: Final = re.compile(rf"([\"'`])({BLANK}+)\1")
_STRING_ARRAY: Final = rf"\[[\s,\"'`{BLANK}]+\]"
_INITIALIZER: Final = r"\s*(?::[^=;\n]+)?=\s*"  # with a type
_MAX_LOOKBEHIND: Final = 50_000  # characters; only what a program has written is longer
_DELIMITER: Final = re.compile(r"[{}()\[\];]")


def find_string_values(name: str, code: str, offset: int) -> Iterator[tuple[int, int, bool]]:
    """The strings that a name stands for where it is used.

    Args:
        code: with its strings blanked.
        offset: the offset of the use.

    Yields:
        where the text of each begins and ends, and whether it is in a call with further arguments, such as a default.
    """
    escaped = re.escape(name)
    parameters = rf"(?:\(\s*{escaped}\b[^()]*\)(?:\s*:[^=;{{}}]+)?|{escaped})\s*"
    lists = (
        rf"\bfor\s*\(\s*(?:const|let|var)\s+{escaped}\s+of\s+(?P<list>{_STRING_ARRAY}|{_IDENTIFIER})\s*\)",
        rf"(?P<list>{_STRING_ARRAY}|{_IDENTIFIER})\s*\.\s*(?:forEach|map|flatMap|filter|find|some|every)\(\s*{parameters}=>",
    )
    functions = (
        rf"\bfunction\s+(?P<function>[\w$]+)\s*{parameters}(?=\{{)",
        rf"\b(?:const|let|var)\s+(?P<function>[\w$]+)\s*=\s*{parameters}=>",
    )

    if (enclosing := _find_enclosing(lists, code, offset)) is not None:
        yield from _find_list_items(enclosing["list"], enclosing.start("list"), code)
    elif (enclosing := _find_enclosing(functions, code, offset)) is not None:
        yield from _find_call_arguments(enclosing["function"], code)
    else:
        declarations = _search_before(
            rf"\b(?:const|let|var)\s+{escaped}\b(?:{_INITIALIZER}([\"'`])({BLANK}+)\1\s*(?=as\b|[;,\n]|\Z))?",
            code,
            offset,
        )
        in_scope = [match for match in declarations if _is_in_scope(code, match.end(), offset, statements=True)]
        if in_scope and in_scope[-1][2] and in_scope[-1][0].startswith("const"):
            yield *in_scope[-1].span(2), False


def _search_before(pattern: str, code: str, offset: int) -> Iterator[re.Match[str]]:
    """Find the matches in the `_MAX_LOOKBEHIND` characters before an offset."""
    return re.compile(pattern).finditer(code, max(0, offset - _MAX_LOOKBEHIND), offset)


def _find_enclosing(patterns: Iterable[str], code: str, offset: int) -> re.Match[str] | None:
    """Return the start of a block or statement that encloses an offset and matches one of these patterns."""
    matches = (match for pattern in patterns for match in _search_before(pattern, code, offset))
    return next((match for match in matches if _is_in_scope(code, match.end(), offset)), None)


def _find_call_arguments(function: str, code: str) -> Iterator[tuple[int, int, bool]]:
    """The strings that a function is called with."""
    call_pattern = rf"(?<![\w$.]){re.escape(function)}(?:<[^<>()]*>)?\(\s*([\"'`])({BLANK}+)\1\s*(,)?"
    yield from ((*call.span(2), call[3] is not None) for call in re.finditer(call_pattern, code))


def _find_list_items(written: str, offset: int, code: str) -> Iterator[tuple[int, int, bool]]:
    """The strings of a list, or of the constant with this name."""
    if not written.startswith("["):
        constant = re.search(rf"\bconst\s+{re.escape(written)}{_INITIALIZER}(?={_STRING_ARRAY})", code)
        if constant is None:
            return
        offset = constant.end()
    yield from ((*string.span(2), False) for string in _STRING.finditer(code, offset, code.index("]", offset)))


def _is_in_scope(code: str, begin: int, offset: int, *, statements: bool = False) -> bool:
    """Return whether the block or statement that starts at ``begin`` extends to ``offset``.

    Args:
        statements: whether other statements of the same block count, too.
    """
    depth = 0
    for delimiter in _DELIMITER.finditer(code, begin, offset):
        depth += (delimiter[0] in "{([") - (delimiter[0] in "})]")
        if depth < 0 or (depth == 0 and delimiter[0] in "};" and not statements):
            return False
    return True
