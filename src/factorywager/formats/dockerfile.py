"""Find the files that a Dockerfile copies into any stage of its build."""

from __future__ import annotations

import os
import posixpath
import re
from collections.abc import Callable, Iterable
from fnmatch import fnmatchcase
from typing import Final

from ..model.paths import make_relative_path

_DOCKERFILE: Final = re.compile(r"(?:[\w.-]+\.)?(?:[Dd]ocker|Container)file(?:[.-](?!dockerignore)[\w.-]+)?")
_COPY: Final = re.compile(r"(?im)^[ \t]*(?:COPY|ADD)[ \t](?!.*--from=)(.+)")


def is_dockerfile(name: str) -> bool:
    """Whether a file has a usual name for a Dockerfile."""
    return _DOCKERFILE.fullmatch(name) is not None


def list_copied_files(files: Iterable[str], dockerfile: str, context: str, read: Callable[[str], str]) -> list[str]:
    """Those of the files that any stage has, because a build step may load one, or copy it into its output.

    Args:
        read: returns the text of a file, which is empty if the file is missing.
    """
    patterns = _list_source_patterns(read(dockerfile))
    # A Dockerfile's own rules, as in `Dockerfile.dockerignore`, replace those of the build context.
    ignore_rules = read(f"{dockerfile}.dockerignore") or read(os.path.join(context, ".dockerignore"))
    relative_paths = {file: make_relative_path(file, context) for file in files if file.startswith(context + os.sep)}

    copied = []
    for file, relative in relative_paths.items():
        is_source = any(pattern == "." or _matches(relative, pattern) for pattern in patterns)
        if is_source and not _is_ignored(relative, ignore_rules):
            copied.append(file)
    return copied


def _list_source_patterns(dockerfile_text: str) -> list[str]:
    """What ``COPY`` and ``ADD`` take from the build context: ``.env*`` for ``COPY --chown=app ./.env* /app/``."""
    patterns = []
    for arguments in _COPY.findall(dockerfile_text.replace("\\\n", " ")):
        paths = [word for word in re.findall(r"""[^\s"',\[\]]+""", arguments) if not word.startswith("--")]
        sources = paths[:-1]  # the last path is the destination
        patterns += [posixpath.normpath(source.lstrip("/")) for source in sources]
    return patterns


def _is_ignored(relative: str, rules: str) -> bool:
    """Whether the last rule of a .dockerignore that matches a file, or one of its folders, excludes it."""
    is_ignored = False
    for rule in re.findall(r"(?m)^[ \t]*([^#\s]\S*)", rules):
        if _matches(relative, posixpath.normpath(rule.lstrip("!/"))):
            is_ignored = not rule.startswith("!")
    return is_ignored


def _matches(relative: str, pattern: str) -> bool:
    parts = relative.split(os.sep)
    wanted = pattern.removeprefix("**/").split("/")
    starts = range(len(parts)) if pattern.startswith("**") else [0]
    return any(len(parts) - start >= len(wanted) and all(map(fnmatchcase, parts[start:], wanted)) for start in starts)
