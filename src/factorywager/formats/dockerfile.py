"""Find the files that a Dockerfile copies into any stage of its build."""

import os
import posixpath
import re
from collections.abc import Callable, Iterable
from fnmatch import fnmatchcase
from typing import Final

from factorywager.model.paths import make_relative_path

_DOCKERFILE: Final = re.compile(r"(?:[\w.-]+\.)?(?:[Dd]ocker|Container)file(?:[.-](?!dockerignore)[\w.-]+)?")
_COPY: Final = re.compile(r"(?im)^[ \t]*(?:COPY|ADD)[ \t](?!.*--from=)(.+)")
_WORKDIR: Final = re.compile(r"""(?i)[ \t]*WORKDIR[ \t]+["']?([^\s"']+)""")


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
        is_source = any(_is_source(relative, pattern) for pattern in patterns)
        if is_source and not _is_ignored(relative, ignore_rules):
            copied.append(file)
    return copied


def names_file(dockerfile_text: str, name: str) -> bool:
    """Whether a ``COPY`` or ``ADD`` has a file's very name, also from another stage."""
    text = dockerfile_text.replace("\\\n", " ").replace("--from=", "--")
    return name in map(posixpath.basename, _list_source_patterns(text))


def locate_copies(relative: str, dockerfile_text: str) -> list[str]:
    """Return the paths in the image to which ``COPY`` and ``ADD`` put a file, given relative to the build context."""
    copies = []
    working_folder = "/"
    for line in dockerfile_text.replace("\\\n", " ").splitlines():
        if workdir := _WORKDIR.match(line):
            working_folder = posixpath.join(working_folder, workdir[1])
        elif copy := _COPY.match(line):
            sources, destination = _parse_copy(copy[1])
            folder = posixpath.join(working_folder, destination)
            copies += [_place_copy(relative, source, folder) for source in sources if _is_source(relative, source)]
    return copies


def _place_copy(relative: str, source: str, destination: str) -> str:
    """Return the path of a file in the image, given the pattern that matches it or one of its folders."""
    parts = relative.split(os.sep)
    # Of a folder, Docker copies only the contents.
    below = parts if source == "." else parts[source.count("/") + 1 :]
    # A single file keeps its name only if the destination is a folder.
    if not below and destination.endswith(("/", ".")):
        below = parts[-1:]
    return posixpath.normpath(posixpath.join(destination, *below))


def _is_source(relative: str, pattern: str) -> bool:
    return pattern == "." or _matches(relative, pattern)


def _list_source_patterns(dockerfile_text: str) -> list[str]:
    """What ``COPY`` and ``ADD`` take from the build context: ``.env*`` for ``COPY --chown=app ./.env* /app/``."""
    patterns = []
    for arguments in _COPY.findall(dockerfile_text.replace("\\\n", " ")):
        sources, _ = _parse_copy(arguments)
        patterns += sources
    return patterns


def _parse_copy(arguments: str) -> tuple[list[str], str]:
    """Return the source patterns and the destination of a ``COPY`` or ``ADD``."""
    paths = [word for word in re.findall(r"""[^\s"',\[\]]+""", arguments) if not word.startswith("--")]
    *sources, destination = paths or [""]
    return [posixpath.normpath(source.lstrip("/")) for source in sources], destination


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
