"""Find the scripts that load a dotenv file over the environment, or that take its lines as they are written.

The manifest's ``loaders`` do not say which file a script loads, and have no name for ``export $(…)``. No condition is
evaluated: a line counts wherever it stands.
"""

import os
import re
from collections.abc import Iterator, Mapping
from itertools import islice
from typing import Final

from factorywager.model.named_tuple import NamedTuple

from .files import MAX_SOURCE_FILES, NEARBY, Survey, list_parents, read_folder, read_text, remove_comments
lazy from .loaders.bare_exports import select_rows

_SCRIPT_ENDINGS: Final = (
    ".sh", ".bash", ".zsh", ".mk", "file", "file.dev", "file.yml", "file.yaml", "package.json", "composer.json",
    "launch.json", ".envrc", "mise.toml",
)  # fmt: skip
_SHELL_SETTINGS: Final = (".envrc", "mise.toml")  # direnv and mise load a file before `fw` starts

_LOAD: Final = (
    r"""(?m)(?:^|[;&|(){"'@:]|\b(?:then|else|do)\b|-c)[ \t-]*(?:source|\.) +"""
    r"""(?P<sourced><\(.*|[^\s;&|]+(?: "?\$[^;&|\n]*)?)"""
    r"""|(?<![\w./-])(?:export|env|eval) +(?:[\w=-]+ +)*\\?"?(?:\$+\(|`)(?P<piped>[^\n;&]*)|\bdone *(?P<looped><.*)"""
)
_IN_MESSAGE: Final = r"""\b(?:echo|printf|ssh)\b[^"'\n;&|]*(?:"[^"\n]*|'[^'\n]*)\Z"""
_RESTORES: Final = r"(?s)\b(?:export -p|declare -[px]{2})\b.*\beval\b"
_VARIABLE_FOR_FILE: Final = r"(?i)\$[{(]?\w*(?:env_?file|dotenv)\w*(?![\w/]|[})]/)"
_ONLY_VARIABLE: Final = r"""\\?["']?\$+[{(]?\w+[})]?\\?["']?,?"""
_TEXT_READ: Final = r"(?:\b(?:cat|sed|awk|cut|xargs|include)\b|--env-file|envFile|grep\b(?! +-\w*q)|<)"
_HARMLESS_USE: Final = r"(?:\bsource|(?<![^\s;&|({@])\.|-[efrs]| ==?) +\S+|(?:grep +-\w*q|\becho |\b\w+=\$\{)[^;&|]*"
# `grep -q ^PORT= .env` asks only for a name, but this one for a value.
_VALUE_TEST: Final = r"""grep\b.*=[^\s"']"""


class ScriptLoad(NamedTuple):
    """A command that loads a file.

    Attributes:
        path: the script that has it.
        operand: the file, or the pipeline that reads it.
        is_sourced: whether the shell expands the file's values, unlike with ``export $(…)``.
    """

    path: str
    operand: str
    is_sourced: bool

    def selects(self, text: str) -> set[str]:
        """Return the variables that it sets, given the file's text. A filter such as ``grep ^DB_`` drops the others."""
        return set(re.findall(r"(?m)^[ \t]*(?:export +)?(\w+)=", "\n".join(select_rows(self.operand, text))))


def read_scripts(directory: str, top: str) -> dict[str, str]:
    """Return the text of each script below a folder and in the folders above it, without comments."""
    paths = [path for parent in list_parents(directory, top)[1:] for path in read_folder(parent).list_files(_may_run)]
    paths += Survey(directory, NEARBY).list_files(_may_run)

    texts = {path: read_text(path) for path in islice(paths, MAX_SOURCE_FILES)}
    return {
        path: remove_comments(text)
        for path, text in texts.items()
        if path.endswith(_SCRIPT_ENDINGS) or text.startswith("#!")
    }


def _may_run(name: str) -> bool:
    return "." not in name or name.endswith(_SCRIPT_ENDINGS)


def find_loads(scripts: Mapping[str, str], file: str) -> Iterator[ScriptLoad]:
    """Yield the commands that may load a file, apart from those after which a script restores the environment."""
    for path, text in scripts.items():
        if "env" not in text.lower() or path.endswith(_SHELL_SETTINGS) or re.search(_RESTORES, text):
            continue
        is_named_elsewhere = names_file(text, file)  # as in `for f in .env .env.local; do . "$f"`
        for load in list_loads(path, text):
            if _may_mean(load.operand, file) or (is_named_elsewhere and re.fullmatch(_ONLY_VARIABLE, load.operand)):
                yield load


def list_loads(path: str, code: str) -> Iterator[ScriptLoad]:
    """Yield the commands that load any file."""
    for match in re.finditer(_LOAD, code):
        operand = match[match.lastgroup or 0]
        line_begin = code.rfind("\n", 0, match.start() + 1) + 1
        if not re.search(_IN_MESSAGE, code[line_begin : match.start(match.lastgroup or 0)]):
            yield ScriptLoad(path, operand, is_sourced=match.lastgroup == "sourced" and not operand.startswith("<"))


def find_text_reader(scripts: Mapping[str, str], file: str) -> str | None:
    """Return a script that may take a line of a file as it is written, as with ``grep``, ``xargs`` or make."""
    for path, text in scripts.items():
        lines = [line for line in text.splitlines() if "env" in line.lower() and _may_mean(line, file)]
        if any(map(_takes_text, lines)) or (path.endswith(_SHELL_SETTINGS) and (lines or "dotenv" in text)):
            return path
    return None


def only_sources(line: str, file: str) -> bool:
    """Whether a line of shell does nothing with a file but source it, test for it, or print its name."""
    rest = re.sub(_HARMLESS_USE, "", line)
    return rest != line and not _takes_text(line) and not names_file(rest, file)


def _takes_text(line: str) -> bool:
    """Whether a line that names a dotenv file has a command that does not expand the file's values."""
    code = re.sub(r"compose\b.*?--env-file|\bcat *>|<<", "", line)
    return re.search(rf"(?:{_TEXT_READ}|{_VALUE_TEST})[^;&|]*?(?i:env)", code) is not None


def _may_mean(text: str, file: str) -> bool:
    return names_file(text, file) or re.search(_VARIABLE_FOR_FILE, text) is not None


def names_file(text: str, file: str) -> bool:
    """Whether a text has a path that may be this file's, unlike ``db/.env``. A variable may be any folder."""
    folder, name = os.path.split(file)
    for match in re.finditer(rf"(?<!\w){re.escape(name)}(?![\w.$-])", text):
        parent = re.search(r"""(\$\{?)?([\w~.-]*)\}?["']?/\Z""", text[max(0, match.start() - 100) : match.start()])
        if parent is None or parent[2] in ("", ".", "..", os.path.basename(folder)):
            return True
        if parent[1] and parent[2] != "HOME":
            return True
    return False
