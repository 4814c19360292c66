"""Find the lines such as ``export $(grep -v '^#' .env | xargs)``, and work out what they select.

If that is nothing, the shell runs ``export`` without arguments, which prints the whole environment.  If it is a
reference, the variable gets that text, because a shell does not expand the output of a command.
"""

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import pairwise
from typing import Final, NamedTuple

from factorywager.formats.shell_lexer import ShellLexer, ShellSyntaxError, ShellWord, split_commands
from factorywager.project.survey.files import is_makefile

_EXPORT: Final = re.compile(
    r"(?<![\w./-])(?P<command>export|env|(?:declare|typeset) +-g?xg?)[ \t]+(?P<arguments>(?:[\w=-]+ +){0,8})"
    r"(?P<substitution>\$\((?P<make>shell )?|`)"
)
_ONLY_FILTERS: Final = frozenset({"awk", "cat", "dirname", "echo", "egrep", "grep", "sed", "sort", "tr", "xargs"})
_RUNS_FW: Final = re.compile(r"\b(?:fw|factorywager) run\b")
# A line that only starts `fw run`. In `fw run -- psql "$DATABASE_URL"`, the shell would insert the reference.
_ONLY_RUNS_FW: Final = re.compile(r"[^$`;&|#]{0,200}\b(?:fw|factorywager) run\b(?:[^$`;&|]|\$[@*\d])*")
_NEEDS_NO_SECRET: Final = re.compile(r"|#.*|fi|(?:cd|echo|set) [^$`;&|]*")
_END_OF_COMMAND: Final = re.compile(r"""\s*(?:2> *\S+\s*)?(?:$|;|&(?!>)|\|\||[)}#\\])|["']""")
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


class ExportPipeline(NamedTuple):
    """The commands whose output becomes arguments of ``export`` or ``env``.

    Attributes:
        may_be_bare: whether the shell prints the environment if they have no output.
        is_literal: whether a reference in their output reaches the program as it is.
    """

    commands: str
    may_be_bare: bool
    is_literal: bool


def find_export_pipelines(name: str, line: str) -> Iterator[ExportPipeline]:
    """The pipelines of a line.

    Args:
        name: that of the file with the line.
    """
    if is_makefile(name):
        if re.match(r" *export\b", line):  # make's own directive
            return
        line = line.replace("\\#", "#")
    if name.endswith(".json"):
        line = re.sub(r'\\(["\\])', r"\1", line)
    line = line.replace("$$", "$")

    for opening in _EXPORT.finditer(line):
        try:
            end = ShellLexer(line).skip_substitution(opening.start("substitution")) - 1
        except ShellSyntaxError:
            continue
        is_only_argument = not opening["arguments"] and _END_OF_COMMAND.match(line, end + 1) is not None
        yield ExportPipeline(
            commands=line[opening.end() : end],
            may_be_bare=is_only_argument and opening["command"] != "env",
            is_literal=not _is_expanded_later(opening),
        )


def _is_expanded_later(opening: re.Match[str]) -> bool:
    if opening["make"]:  # make pastes the output into the recipe, which a shell then parses
        return True
    if re.search(r"\beval [\"']?$", opening.string[: opening.start()]):
        return True
    return _RUNS_FW.search(opening.string, opening.end()) is not None  # it replaces an inherited reference


def is_only_for_fw(pipeline: ExportPipeline, line: str, later_lines: Sequence[str]) -> bool:
    """Whether a script only calls `fw run` after a line's export, which replaces the inherited references."""
    if not line.rstrip()[:-1].endswith(pipeline.commands):  # another command follows on the same line
        return False
    commands = [text for text in map(str.strip, later_lines) if not _NEEDS_NO_SECRET.fullmatch(text)]
    return bool(commands) and all(map(_only_runs_fw, commands))


def _only_runs_fw(line: str) -> bool:
    for word in filter(_is_quoted_argument, (word for command in split_commands(line) for word in command.words)):
        line = line.replace(word.text, "")
    return _ONLY_RUNS_FW.fullmatch(line) is not None


def _is_quoted_argument(word: ShellWord) -> bool:
    """Whether the script's shell passes a text on unchanged, as in ``python -c "import app; app.main()"``."""
    is_script = _RUNS_FW.search(word.text)  # another shell runs it: sh -c 'fw run -- app; seed'
    return word.value != word.text and not word.is_computed and not is_script


def list_selected_references(pipeline: str, text: str) -> list[str]:
    """The variables whose ``NAME=${…`` a pipeline passes on; none if a command such as envsubst may change that."""
    for program, *words in _split_commands(pipeline):
        if program.rpartition("/")[2] not in _ONLY_FILTERS:
            return []
        if program == "awk" and any(word.startswith("-F") for word in words):  # it may print only the names
            return []
    return re.findall(r'(?m)^[ \t]*(?:export +)?(\w+)="?\$\{', "\n".join(select_rows(pipeline, text)))


def selects_nothing(pipeline: str, text: str) -> bool:
    """Whether a pipeline has no output for the text of its files."""
    return not "".join(select_rows(pipeline, text)).strip()


def select_rows(pipeline: str, text: str) -> list[str]:
    """Return the rows of a text that a pipeline prints. Only grep, sed and awk are taken to drop lines."""
    rows = [row[:_MAX_ROW_LENGTH] for row in text.splitlines()]
    for program, *words in _split_commands(pipeline):
        with suppress(ValueError, re.error):  # the lines pass a filter that is not understood
            rows = _apply_filter(program.rpartition("/")[2], words, rows)
    return rows


def _split_commands(pipeline: str) -> list[list[str]]:
    """Return the words of each command, after those of a substitution that it only prints."""
    commands = []
    for command in split_commands(pipeline):
        words = [word.value for word in command.list_arguments()]
        if words[:1] == ["echo"] and words[-1].startswith("$("):
            commands += _split_commands(words[-1][2:-1])
        elif words:
            commands.append(words)
    return commands


def _apply_filter(program: str, words: Sequence[str], rows: list[str]) -> list[str]:
    """Return the rows that a command with these arguments prints."""
    flags = "".join(word[1:] for word in words if re.fullmatch(r"-[A-Za-z]+", word))
    scripts = _list_scripts(words)
    is_extended = program == "egrep" or not {"E", "P", "r"}.isdisjoint(flags)

    if program in ("grep", "egrep"):
        patterns = [_compile_pattern(script, is_extended=is_extended, any_case="i" in flags) for script in scripts]
        return _select_matching(rows, patterns, is_inverted="v" in flags or "--invert-match" in words)
    if program == "sed":
        return _apply_sed(";".join(scripts), rows, is_extended=is_extended, is_quiet="n" in flags)
    if program == "awk":
        return _apply_awk("".join(scripts), rows)
    return rows


def _list_scripts(words: Sequence[str]) -> list[str]:
    """Return a filter's patterns or scripts: the word after each ``-e`` or ``-ve``, or else the first operand."""
    scripts = [word for option, word in pairwise(words) if re.fullmatch(r"-[A-Za-z]*e", option)]
    operands = [word for word in words if not word.startswith("-")]
    return scripts or operands[:1]


def _apply_sed(script: str, rows: list[str], *, is_extended: bool, is_quiet: bool) -> list[str]:
    for address, action, removed in _SED_COMMAND.findall(script):
        pattern = _compile_pattern(address or removed, is_extended=is_extended)
        if removed:  # s/#.*//
            rows = [pattern.sub("", row) for row in rows]
        elif action == "d":  # /^#/d
            rows = _select_matching(rows, [pattern], is_inverted=True)
        elif action == "!d" or is_quiet:  # /=/!d, or /=/p, which drops the other rows only with -n
            rows = _select_matching(rows, [pattern])
    return rows


def _apply_awk(script: str, rows: list[str]) -> list[str]:
    """Apply conditions that must all hold, as in ``!/^#/ && /=/``. Alternatives are not understood."""
    if "||" in script:
        return rows
    for negation, address in re.findall(r"(?:^|&&) *(!?) */([^/]+)/(?! *\{ *next)", script):
        pattern = _compile_pattern(address, is_extended=True)
        rows = _select_matching(rows, [pattern], is_inverted=bool(negation))
    return rows


def _select_matching(rows: list[str], patterns: Sequence[re.Pattern[str]], *, is_inverted: bool = False) -> list[str]:
    """Return the rows that match one of the patterns, or if inverted, the other rows."""
    return [row for row in rows if any(pattern.search(row) for pattern in patterns) != is_inverted]


def _compile_pattern(pattern: str, *, is_extended: bool, any_case: bool = False) -> re.Pattern[str]:
    """Translate a POSIX regular expression.

    Raises:
        ValueError, re.error: it is not valid, or could be slow.
    """
    pattern = re.sub(r"\[:(\w+):\]", lambda match: _CLASSES.get(match[1], r"\w"), pattern)
    if not is_extended:  # a backslash has the opposite effect on these
        pattern = re.sub(r"(\\?)([(){}|+?])", lambda match: match[2] if match[1] else "\\" + match[2], pattern)
    is_grouped = pattern.count("(") > 1
    alternatives = [pattern] if is_grouped else pattern.split("|")
    repeats = [len(re.findall(r"[*+?{(]", alternative)) for alternative in alternatives]
    if max(repeats) > _MAX_REPEATS or re.search(r"\)[*+{]|\[\[|\{\d{3}", pattern):
        raise ValueError(pattern)
    return re.compile(pattern, re.IGNORECASE if any_case else 0)
