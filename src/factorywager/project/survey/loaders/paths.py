"""Work out which dotenv files an expression in source code names, without running it."""

import os
import re
from collections.abc import Iterator
from itertools import islice
from typing import Final

from factorywager.project.dotenv.syntax.file_names import is_dotenv_name
from factorywager.project.survey.files import Survey, join_paths

_STRING: Final = re.compile(r"""(["'`])((?:\$\{[^{}\n]{0,120}\}|(?!\1)[^\\\n]|\\.){0,300}+)\1""")
_PLACEHOLDER: Final = re.compile(r"[$#]?\{[^{}]*\}|\$\w+|%[sv]")
_PLAIN_PATH: Final = re.compile(r"[\w@.*/-]+")
_NON_DOTENV_PATH: Final = re.compile(r"[\w./-]*(?:\w\.\w+|\.\w+env)")
_FILE_FOLDER: Final = re.compile(r"__dirname|import\.meta\.(?:dir|url)|__DIR__|__dir__")
_FILE_ITSELF: Final = re.compile(r"__file__|__FILE__|__filename|fileURLToPath\(import\.meta\.url")
_PARENT_STEP: Final = re.compile(r"\.parent\b|\bdirname\(|\.parents\[(\d)\]|, *(\d)\)|\) *- *(\d)")
_WORKING_FOLDER: Final = re.compile(r"cwd\(\)|Getwd|Dir\.pwd")
_NAME: Final = re.compile(r"(?<![\w.])\$?[A-Za-z_]\w*+(?!\s*[(:=]|\.(?:join|resolve|path|Join)\b)")
_JOINED_BEFORE: Final = re.compile(
    r"(?:[/+.]|\b(?:join|resolve|Join|joinpath|Path|_DIR|_dir|root)\((?:.*,)?)\s*f?\Z", re.S
)
_COMMENT: Final = re.compile(
    r'''(?ms)^[ \t]*(?:/\*.*?(?:\*/|\Z)|(?://|\#)[^\n]*|r?""".*?(?:"""|\Z))|[ \t](?://|\#)[ \t][^\n]*'''
)
_MAX_CALL_LENGTH: Final = 1500
_MAX_MATCHES: Final = 50
_MAX_STEPS: Final = 3  # from a variable to its definition


def strip_comments(text: str) -> str:
    """Source code without its comments and docstrings; the other lines keep their numbers."""
    return _COMMENT.sub(lambda comment: "\n" * comment[0].count("\n"), text)


def read_expression(text: str, start: int, ends: str = "") -> str:
    """The text from an offset to the bracket that closes around it, or to one of `ends` outside brackets."""
    depth = 0
    piece = text[start : start + _MAX_CALL_LENGTH]
    for index, char in enumerate(piece):
        depth += (char in "([{") - (char in ")]}")
        if depth < 0 or (depth == 0 and char in ends):
            return piece[:index]
    return piece


def mask_variables(written: str) -> str:
    """A written path with ``*`` for its variable parts."""
    return re.sub(r"\*+", "*", _PLACEHOLDER.sub("*", written))


def parse_dotenv_path(written: str) -> str | None:
    """As `mask_variables`; ``None`` unless the path names a dotenv file."""
    path = mask_variables(written)
    name = path.rpartition("/")[2]
    if name.endswith((".env.", ".env-")):
        path, name = path + "*", name + "*"
    if not _PLAIN_PATH.fullmatch(path) or name in ("process.env", "import.meta.env", "Deno.env", "Bun.env"):
        return None
    return path if is_dotenv_name(name) or is_dotenv_name(name.rstrip("*")) else None


class SourceFile:
    """One file of source code.

    Attributes:
        text: without comments.
        project: the folder of its app, in which it presumably runs.
        working_folders: the folders in which it may run.
    """

    def __init__(self, survey: Survey, path: str, text: str) -> None:
        self.survey, self.path, self.text = survey, path, strip_comments(text)
        self.folder = os.path.dirname(path)
        self._definitions: dict[str, str] = {}
        self.project = survey.find_project(self.folder)
        self.working_folders = [
            self.project,
            *(parent for parent in survey.list_parents(self.folder) if len(parent) > len(self.project)),
        ]

    def find_calls(self, pattern: str) -> Iterator[str]:
        """The arguments of each call of a function whose name matches a pattern."""
        return self.find_after(rf"(?:{pattern})\s*\(")

    def find_after(self, pattern: str, ends: str = "") -> Iterator[str]:
        """The expression that follows each match of a pattern; see `read_expression`."""
        for match in islice(re.finditer(pattern, self.text), _MAX_MATCHES):
            yield read_expression(self.text, match.end(), ends)

    def contains(self, pattern: str) -> bool:
        """Whether a pattern occurs in the code."""
        return re.search(pattern, self.text) is not None

    def locate_default(self, *names: str) -> tuple[str, ...]:
        """Files in the working directory."""
        folders = self.working_folders
        if self.path.endswith((".py", ".ipynb")):  # unlike npm, nothing makes Python start in the project's folder
            folders = [*folders, *self.survey.list_parents(self.project)]
        return tuple(path for name in names for path in self.survey.find_first(folders, name))

    def locate_argument(self, expression: str) -> tuple[str, ...]:
        """The files that an argument names; if it cannot be followed, all that the code names, or else ``.env``."""
        named = self.locate_named(expression)
        if named or any(_NON_DOTENV_PATH.fullmatch(string[2]) for string in _STRING.finditer(expression)):
            return named
        return self.locate_named(self.text, 0) or self.locate_default(".env")

    def locate_named(self, expression: str, steps: int = _MAX_STEPS) -> tuple[str, ...]:
        """The dotenv files that an expression names, directly or through variables."""
        paths: list[str] = []
        for string in _STRING.finditer(expression):
            name = parse_dotenv_path(string[2])
            if name is not None and len(paths) < _MAX_MATCHES:
                if re.match(r"\s*\+", expression[string.end() : string.end() + 20]) and not name.endswith("*"):
                    name += "*"
                paths += self._locate(name, _read_operands(expression, string.start()), string[2])
        if steps:
            for definition in self.find_definitions(expression):
                paths += self.locate_named(definition, steps - 1)
        return tuple(dict.fromkeys(paths))

    def locate_in(self, expression: str, name: str) -> tuple[str, ...]:
        """A file in the folder that an expression names."""
        return self._locate(name, expression, "") if expression.strip() else self.locate_default(name)

    def find_definitions(self, expression: str) -> Iterator[str]:
        """The expression that is assigned to each variable of an expression."""
        for name in list(dict.fromkeys(_NAME.findall(_STRING.sub("", expression))))[:6]:
            if name not in self._definitions:
                word = re.escape(name)
                assignment = re.search(
                    rf"{word}(?<![\w]{word})(?::[ \w\[\]|]{{1,40}})? *(?::?=(?![=>])| of | in )\s*", self.text
                )
                self._definitions[name] = read_expression(self.text, assignment.end(), ";\n") if assignment else ""
            yield self._definitions[name]

    def _locate(self, name: str, before: str, written: str) -> tuple[str, ...]:
        """A file, given the operands that are joined in front of its name."""
        # In f"{ROOT}/.env", the variable is one more operand, and only what follows it is the name.
        before += " ".join(re.findall(r"\{([^{}]*)\}/", written))
        if "*" in os.path.dirname(name):
            name = name[os.path.dirname(name).rindex("*") + 1 :].partition("/")[2]
        elif name.startswith("/") and not before:  # an absolute path, unlike __dirname + "/.env"
            return (name,)

        # For join(__dirname, "..", ".env"), the relative path is ../.env, and the base is this file's folder.
        folders = [string[2] for string in _STRING.finditer(before) if _PLAIN_PATH.fullmatch(string[2])]
        relative = "/".join(part.strip("/") or "." for part in (*folders, name))
        base = self._find_base(before, _MAX_STEPS)

        if base is None:
            has_variable = _NAME.search(_STRING.sub("", before)) is not None
            if _WORKING_FOLDER.search(before) or not has_variable:
                return self.locate_default(relative)
            # A variable that cannot be followed may also name a folder above the app.
            return self.survey.find_first([*self.working_folders, *self.survey.list_parents(self.project)], relative)

        paths = join_paths(base, [relative])
        if self.survey.has_dotenv(paths[0]):
            return paths
        # Without a variable or "..", as in join(__dirname, ".env"), the path counts even if there is no such file.
        if self._find_base(before, steps=0) and not relative.startswith(".."):
            return paths
        # Compiled code runs from another depth than its source.
        return self.survey.find_first([base, *self.working_folders], relative)

    def _find_base(self, expression: str, steps: int) -> str | None:
        """The folder that an expression derives from the location of this file."""
        base = self._find_starting_path(expression, steps)
        if base is None:
            return None
        for parent_step in _PARENT_STEP.finditer(expression):
            for _ in range(_count_levels(parent_step)):
                base = os.path.dirname(base)
        return base

    def _find_starting_path(self, expression: str, steps: int) -> str | None:
        """Return the path that an expression starts from, before any ``.parent`` or ``dirname()``."""
        if _FILE_ITSELF.search(expression):
            return self.path
        if _FILE_FOLDER.search(expression):
            return self.folder
        if not steps:
            return None

        # Follow a variable to a definition such as ROOT = join(__dirname, "..").
        for definition in self.find_definitions(expression):
            if base := self._find_base(definition, steps - 1):
                parts = [string[2].strip("/") for string in _STRING.finditer(definition)]
                return os.path.normpath(os.path.join(base, *parts))
        return None


def _count_levels(parent_step: re.Match[str]) -> int:
    """Return how many folders a match of `_PARENT_STEP` goes up."""
    parents_index, dirname_levels, subtracted = parent_step.groups()
    if parents_index:  # .parents[0] is the first parent
        return int(parents_index) + 1
    if dirname_levels:  # in dirname(__DIR__, 2), "dirname(" is a match of its own, which counts one level
        return int(dirname_levels) - 1
    if subtracted:  # as in environ.Path(__file__) - 3
        return int(subtracted)
    return 1


def _read_operands(text: str, end: int) -> str:
    """The operands that are joined in front of the string at an offset: ``__dirname, '..',`` in a call of ``join``."""
    depth, start, comma = 0, max(0, end - 300), None
    for index in range(end - 1, start - 1, -1):
        char = text[index]
        depth += (char in ")]}") - (char in "([{")
        if depth < 0:
            call = text[max(0, index - 30) : index + 1]
            if char == "(" and (joined := re.search(r"(\w*(?:_DIR|_dir|root))(?:\.\w+)?\($", call)):
                return f"{joined[1]}, {text[index + 1 : end]}"
            if char == "(" and call.endswith("URL("):
                return "import.meta.url"
            if char == "(" and _JOINED_BEFORE.search(call):
                return text[index + 1 : end].removesuffix("f")
            start = index + 1
            break
        if depth == 0 and char in ",\n" and comma is None:
            comma = index + 1
        if depth == 0 and char in "=:;?|":
            start = index + 1
            break

    before = text[comma or start : end]
    return before.removesuffix("f") if _JOINED_BEFORE.search(before) else ""
