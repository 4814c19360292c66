"""Find the lines such as ``export $(grep -v '^#' .env | xargs)``, and work out whether they select anything.

If they do not, the shell runs ``export`` without arguments, which prints the whole environment.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Final

from .commands import is_makefile

_EXPORT: Final = re.compile(r"(?<![\w./-])(?:export|(?:declare|typeset) +-g?xg?)[ \t]+(?:\$\(|`)")
_TOKEN: Final = re.compile(r"""'[^']*'|"(?:\\.|[^"\\])*"|\\.|[()`]""")
_END_OF_COMMAND: Final = re.compile(r"""\s*(?:2> *\S+\s*)?(?:$|;|&(?!>)|\|\||[)}#\\])|["']""")
_PUNCTUATION: Final = "|()<>;&"
_SED_COMMAND: Final = re.compile(r"/((?:\\.|[^/\\])+)/ *(!?d|p)|s/((?:\\.|[^/\\])+)//")
_CLASSES: Final = {
    "space": r"\s",
    "blank": r" \t",
    "alpha": "A-Za-z",
    "alnum": "A-Za-z0-9",
    "upper": "A-Z",
    "lower": "a-z",
    "digit": "0-9",
}
# The patterns come from the repository.  With these limits, and without repeated groups, none can take long.
_MAX_REPEATS: Final = 3  # in one alternative of a pattern
_MAX_ROW_LENGTH: Final = 100  # characters


def find_export_pipelines(name: str, line: str) -> Iterator[str]:
    """The commands of a line whose output is the only argument of the shell's ``export``.

    Args:
        name: that of the file with the line.
    """
    if is_makefile(name):
        if re.match(r" *export\b", line):  # make's own directive
            return
        line = line.replace("$(shell ", "$(").replace("\\#", "#")
    if name.endswith(".json"):
        line = re.sub(r'\\(["\\])', r"\1", line)
    line = line.replace("$$", "$")
    for found in _EXPORT.finditer(line):
        depth = 1
        for token in _TOKEN.finditer(line, found.end()):
            if found[0].endswith("`"):
                depth -= token[0] == "`"
            else:
                depth += (token[0] == "(") - (token[0] == ")")
            if not depth:
                if _END_OF_COMMAND.match(line, token.end()):
                    yield line[found.end() : token.start()]
                break


def selects_nothing(pipeline: str, text: str) -> bool:
    """Whether a pipeline has no output for the text of its files.  Only grep, sed and awk are taken to drop lines."""
    rows = [row[:_MAX_ROW_LENGTH] for row in text.splitlines()]
    for program, *words in _split_commands(pipeline):
        with suppress(ValueError, re.error):  # the lines pass a filter that is not understood
            rows = _apply_filter(program.rpartition("/")[2], words, rows)
    return not "".join(rows).strip()


def _split_commands(pipeline: str) -> list[list[str]]:
    lexer = shlex.shlex(pipeline, posix=True, punctuation_chars=_PUNCTUATION)
    lexer.whitespace_split = True
    lexer.commenters = ""
    commands: list[list[str]] = [[]]
    with suppress(ValueError):  # an open quote
        for word in lexer:
            if word.strip(_PUNCTUATION):
                commands[-1].append(word)
            else:
                commands.append([])
    return [command for command in commands if command]


def _apply_filter(program: str, words: Sequence[str], rows: list[str]) -> list[str]:
    flags = "".join(word[1:] for word in words if re.fullmatch(r"-[A-Za-z]+", word))
    operands = [word for word in words if not word.startswith("-")]
    scripts = [words[index + 1] for index, word in enumerate(words[:-1]) if re.fullmatch(r"-[A-Za-z]*e", word)]
    scripts = scripts or operands[:1]
    is_extended = program in ("egrep", "awk") or not {"E", "P", "r"}.isdisjoint(flags)
    if program in ("grep", "egrep"):
        patterns = [_compile_pattern(script, is_extended=is_extended, any_case="i" in flags) for script in scripts]
        is_inverted = "v" in flags or "--invert-match" in words
        return [row for row in rows if any(pattern.search(row) for pattern in patterns) != is_inverted]
    if program == "sed":
        for address, action, removed in _SED_COMMAND.findall(";".join(scripts)):
            pattern = _compile_pattern(address or removed, is_extended=is_extended)
            if removed:
                rows = [pattern.sub("", row) for row in rows]
            elif action != "p" or "n" in flags:
                rows = [row for row in rows if bool(pattern.search(row)) != (action == "d")]
    elif program == "awk" and "||" not in "".join(scripts):
        for negation, address in re.findall(r"(?:^|&&) *(!?) */([^/]+)/(?! *\{ *next)", "".join(scripts)):
            pattern = _compile_pattern(address, is_extended=True)
            rows = [row for row in rows if bool(pattern.search(row)) != bool(negation)]
    return rows


def _compile_pattern(pattern: str, *, is_extended: bool, any_case: bool = False) -> re.Pattern[str]:
    """Translate a POSIX regular expression.

    Raises:
        ValueError, re.error: it is not valid, or could be slow.
    """
    pattern = re.sub(r"\[:(\w+):\]", lambda found: _CLASSES.get(found[1], r"\w"), pattern)
    if not is_extended:  # a backslash has the opposite effect on these
        pattern = re.sub(r"(\\?)([(){}|+?])", lambda found: found[2] if found[1] else "\\" + found[2], pattern)
    is_grouped = pattern.count("(") > 1
    repeats = [len(re.findall(r"[*+?{(]", part)) for part in ([pattern] if is_grouped else pattern.split("|"))]
    if max(repeats) > _MAX_REPEATS or re.search(r"\)[*+{]|\[\[|\{\d{3}", pattern):
        raise ValueError(pattern)
    return re.compile(pattern, re.IGNORECASE if any_case else 0)
