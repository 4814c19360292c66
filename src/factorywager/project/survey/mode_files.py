"""Find out whether a project's code or scripts may load a file such as ``.env.production``.

`run` asks this, so the search is short.  `import` searches the whole project, and records what this one misses.  A
wrong yes costs only a reference where a comment would do, so any mention of the file counts.
"""

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Final
lazy import shutil

from factorywager.model.paths import identify_path
from factorywager.project.dotenv.syntax.loaders import LOADERS

from .files import (
    MAX_SOURCE_FILES,
    NEARBY,
    Survey,
    list_parents,
    may_set_defaults,
    read_folder,
    read_text,
    remove_comments,
)

_OTHER_SUFFIXES: Final = (".json", ".jsonc", ".envrc", "Dockerfile")
_LIKELY_NAME: Final = r"env|conf|setting|package\.json|compose"

# A name with a variable part: `.env.${mode}`, f".env.{mode}", ".env." + mode, ".env" + suffix.
_COMPUTED_NAME: Final = r"""\.env(?<![\w)\]]\.env)(?:\.?(?:[$#]?\{|\$[\w(]|%[sv(])|\.["'`]|["'`]\s*(?:\+|\.\s))"""
_ANY_NAME: Final = r"(?<!\bprocess)(?<!\bimport\.meta)(?<!\bDeno)\.env\b"
_MODE_SIGNS: Final = [loader.mode_sign for loader in LOADERS.values() if loader.mode_sign]
_CONVENTION: Final = r"--convention\b|\bconvention\s*:"  # of dotenvx


def collect_mentions(directory: str, top: str, *, counts_frameworks: bool = True) -> str:
    """The text of the nearby files that mention dotenv files, for `is_mentioned`.

    Args:
        counts_frameworks: whether one that chooses a file by the mode counts as code that computes its name.
    """
    paths = sorted(list_sources(directory, top), key=lambda path: not _is_likely(path, directory))
    texts = []
    for path in paths[:MAX_SOURCE_FILES]:
        text = read_text(path)
        if counts_frameworks and _chooses_by_mode(path, text):
            return ".env.${mode}"
        if ".env" in text.replace("process.env", "").replace("os.environ", ""):
            texts.append(remove_comments(text))
    return "\n".join(texts)


def _chooses_by_mode(path: str, text: str) -> bool:
    name = os.path.basename(path)
    if any(re.search(pattern, text) for file, pattern in _MODE_SIGNS if file == name):
        return True
    return "dotenvx" in text and re.search(_CONVENTION, text) is not None


def read_started_scripts(argv: Sequence[str], environment: Mapping[str, str]) -> str:
    """Return the code of a command's program if that is a script, and of the script in ``sh -e ../release.sh``."""
    if not argv:
        return ""
    program = shutil.which(argv[0], path=environment.get("PATH"))
    text = read_text(identify_path(program)) if program else ""
    texts = [text] if text.startswith("#!") else []

    operand = next((word for word in argv[1:] if not word.startswith("-")), "")
    if os.path.isfile(operand):
        texts.append(read_text(identify_path(operand)))
    return "\n".join(map(remove_comments, texts))


def is_mentioned(mode: str, mentions: str) -> bool:
    """Whether the result of `collect_mentions` names the files of a mode, or computes a name that may be theirs."""
    return is_spelled_out(mode, mentions) or (bool(mentions) and re.search(_COMPUTED_NAME, mentions) is not None)


def is_spelled_out(mode: str, mentions: str) -> bool:
    """Whether the result of `collect_mentions` has the name of a mode's file."""
    pattern = rf"\.env(?<![\w)\]]\.env)\.{re.escape(mode)}(?![\w-]|\.(?:example|sample|template))"
    return f".env.{mode}" in mentions and re.search(pattern, mentions) is not None


def is_variant_mentioned(variant: str, mentions: str) -> bool:
    """As `is_mentioned`, for a file such as ``.env-build``."""
    pattern = rf"\.env-(?:{re.escape(variant)}(?![\w-])|[$#{{%\"'`])|{_COMPUTED_NAME}"
    return re.search(pattern, mentions) is not None


def mentions_any_file(text: str) -> bool:
    """Whether code or a command may name a dotenv file. ``process.env`` and ``os.environ`` name none."""
    return ".env" in text and re.search(_ANY_NAME, text) is not None


def _is_likely(path: str, directory: str) -> bool:
    relative = path.removeprefix(directory + os.sep).lower()
    return os.sep not in relative or re.search(_LIKELY_NAME, relative) is not None


def list_sources(directory: str, top: str) -> Iterator[str]:
    """The code, scripts and configuration in the folders above a folder, and then breadth-first below it."""
    for parent in list_parents(directory, top)[1:]:
        yield from read_folder(parent).list_files(_is_source)
    # Unlike the other searches, this one enters nested repositories and conda environments.
    yield from Survey(directory, NEARBY._replace(marks=("pyvenv.cfg",))).list_files(_is_source)


def _is_source(name: str) -> bool:
    if name == "factorywager.toml" or "-lock." in name:
        return False
    return may_set_defaults(name) or name.endswith(_OTHER_SUFFIXES)
