"""Find the dotenv files that a Dockerfile copies into any stage of its build."""

from __future__ import annotations

import os
import posixpath
import re
from fnmatch import fnmatchcase
from typing import Final

from .....model.paths import make_relative_path
from ..tree import RepositoryTree, join_paths, match_path
from .record import list_files_below

_DOCKERFILE: Final = re.compile(r"(?:[\w.-]+\.)?(?:[Dd]ocker|Container)file(?:[.-](?!dockerignore)[\w.-]+)?")
_COPY: Final = re.compile(r"(?im)^[ \t]*(?:COPY|ADD)[ \t](?!.*--from=)(.+)")
BUILD_ADVICE: Final = "; a build step that needs one must get it as a build secret"


def is_dockerfile(name: str) -> bool:
    """Whether a file has a usual name for a Dockerfile."""
    return _DOCKERFILE.fullmatch(name) is not None


def list_copied_files(tree: RepositoryTree, dockerfile: str, context: str) -> list[str]:
    """The dotenv files of every stage, because a build step may load one, or copy it into its output."""
    files: set[str] = set()
    for arguments in _COPY.findall(tree.read_text(dockerfile).replace("\\\n", " ")):
        words = [word for word in re.findall(r"""[^\s"',\[\]]+""", arguments) if not word.startswith("--")]
        files.update(_list_sources(tree, context, words[:-1]))
    rules = tree.read_text(f"{dockerfile}.dockerignore") or tree.read_text(os.path.join(context, ".dockerignore"))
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
