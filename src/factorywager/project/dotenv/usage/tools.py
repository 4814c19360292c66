"""Adapt a manifest's loader to the tool that it stands for, where the two differ on references or on ``$``.

The manifest cannot name these tools, because earlier versions would reject it. So the files nearby have to tell.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from factorywager.project.location import is_within

from .source_files import read_folder, read_source, remove_comments

if TYPE_CHECKING:
    from factorywager.project.dotenv.syntax.loaders import DotenvLoader

PROCFILE_COMMAND: Final = r"\b(?:(?:foreman|honcho|overmind|goreman|nf)\b.* (?:start|run|s)\b|heroku local).*"

_OTHER_RUNNERS: Final = ("honcho", "overmind", "goreman", "nf ", "heroku local")
_PYTHON_FILES: Final = ("requirements", "pyproject.toml", "Pipfile", "setup.")
_SCRIPTS: Final = ("akefile", "ustfile", ".sh", "package.json")
_SCRIPT_FOLDERS: Final = ("bin", "scripts", "requirements")


def adapt_to_tool(loader: DotenvLoader, directory: str, top: str) -> DotenvLoader:
    """Return one of `LOADERS_WITH_VARIANTS` as it behaves in this folder of the repository at ``top``."""
    if loader.name == "foreman":
        # The others read the file alike, but Ruby's preload does not reach them.
        if any(_uses_other_runner(path) for path in _list_scripts(directory, top)):
            return loader._replace(preloadable=False)
        return loader

    package = read_source(os.path.join(directory, "package.json"))
    if loader.name == "dotenv-expand" and '"@adonisjs/core"' in package and not loader.is_isolated:
        return loader._replace(title="AdonisJS", reexpands=False)

    # Prisma counts as dotenv-cli, but expands only the file's lines.
    has_only_prisma = "prisma" in package and not re.search(r"dotenv-cli|@fastify/env|\bdotenv -", package)
    if loader.name == "dotenv-cli" and has_only_prisma:
        return loader._replace(expands_environment=False)
    return loader


def _list_scripts(directory: str, top: str) -> Iterator[str]:
    """Yield the scripts and the lists of Python's dependencies in a folder, and in those above it."""
    while is_within(directory, top):
        folder = read_folder(directory)
        for name in folder.files:
            if name.startswith(_PYTHON_FILES) or name.endswith(_SCRIPTS):
                yield os.path.join(directory, name)
        for name in set(_SCRIPT_FOLDERS).intersection(folder.folders):
            scripts = read_folder(os.path.join(directory, name))
            yield from (os.path.join(scripts.path, script) for script in scripts.files)
        if directory == top:
            return
        directory = os.path.dirname(directory)


def _uses_other_runner(path: str) -> bool:
    text = read_source(path)
    if not any(word in text for word in _OTHER_RUNNERS):  # else nothing need be compiled
        return False
    text = remove_comments(text)
    if re.search(r"""(?m)(?:^[ \t]*|["'])honcho\b""", text):
        return True
    return any("foreman" not in command for command in re.findall(PROCFILE_COMMAND, text))
