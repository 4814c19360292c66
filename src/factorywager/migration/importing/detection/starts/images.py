"""Find the dotenv files that a Dockerfile copies into its image."""

from __future__ import annotations

import os
import posixpath
import re
from fnmatch import fnmatchcase
from typing import Final, NamedTuple

from .....model.paths import make_relative_path
from ..tree import RepositoryTree, join_paths, match_path
from .record import list_files_below

_DOCKERFILE: Final = re.compile(r"(?:[\w.-]+\.)?(?:[Dd]ocker|Container)file(?:[.-](?!dockerignore)[\w.-]+)?")
_INSTRUCTION: Final = re.compile(r"(?im)^[ \t]*(FROM|WORKDIR|COPY|ADD)[ \t]+(.+)")


class _Stage(NamedTuple):
    """A build stage: its working directory, and the dotenv files that it has."""

    directory: str = "/"
    files: frozenset[str] = frozenset()


def is_dockerfile(name: str) -> bool:
    """Whether a file has a usual name for a Dockerfile."""
    return _DOCKERFILE.fullmatch(name) is not None


def list_copied_files(tree: RepositoryTree, dockerfile: str, context: str, target: str = "") -> list[str]:
    """The dotenv files in the final image.  Those that only an earlier stage has do not count.

    Args:
        target: the stage that is built; by default, the last one.
    """
    stages = {"": _Stage()}
    current = ""
    for instruction, rest in _INSTRUCTION.findall(tree.read_text(dockerfile).replace("\\\n", " ")):
        words = [word for word in re.findall(r"""[^\s"',\[\]]+""", rest) if not word.startswith("--")]
        stage = stages[current]
        if not words:
            continue
        if instruction.upper() == "FROM":
            current = words[2] if len(words) > 2 else ""
            stage = stages.get(words[0], _Stage())
        elif instruction.upper() == "WORKDIR":
            stage = stage._replace(directory=posixpath.normpath(posixpath.join(stage.directory, words[0])))
        elif origin := re.search(r"--from=(\S+)", rest):
            earlier = stages.get(origin[1], _Stage())
            if any(posixpath.normpath(word) == earlier.directory or ".env" in word for word in words[:-1]):
                stage = stage._replace(files=stage.files | earlier.files)
        else:
            stage = stage._replace(files=stage.files.union(_list_sources(tree, context, words[:-1])))
        stages[current] = stage
    rules = tree.read_text(f"{dockerfile}.dockerignore") or tree.read_text(os.path.join(context, ".dockerignore"))
    files = stages.get(target or current, stages[current]).files
    return sorted(file for file in files if not _is_ignored(make_relative_path(file, context), rules))


def _list_sources(tree: RepositoryTree, context: str, words: list[str]) -> list[str]:
    sources = join_paths(context, (word.lstrip("/") for word in words))
    matched = [file for file in tree.dotenv_files if any(match_path(file, source) for source in sources)]
    return matched + [file for source in sources for file in list_files_below(tree, source)]


def _is_ignored(relative: str, rules: str) -> bool:
    """Whether the last rule of a .dockerignore that matches a file, or one of its folders, excludes it."""
    parts = relative.split(os.sep)
    is_ignored = False
    for rule in re.findall(r"(?m)^[ \t]*([^#\s]\S*)", rules):
        pattern = posixpath.normpath(rule.lstrip("!/"))
        starts = range(len(parts)) if pattern.startswith("**") else [0]
        wanted = pattern.removeprefix("**/").split("/")
        for start in starts:
            compared = parts[start : start + len(wanted)]
            if len(compared) == len(wanted) and all(map(fnmatchcase, compared, wanted)):
                is_ignored = not rule.startswith("!")
    return is_ignored
