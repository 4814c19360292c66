"""Record the further files that a Python program loads, since `load` will replace the calls that name them."""

import os
import posixpath
import re
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Final

from factorywager.project.survey.files import read_text, remove_comments
from factorywager.project.survey.mode_files import is_mentioned, is_spelled_out, list_sources
from factorywager.project.survey.scripts.modes import TEST, normalize_modes

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvLayout
    from factorywager.project.manifest.compiled import DotenvTable

_SUFFIXES: Final = ("local", "secret", "secrets")  # no mode chooses these files
_LOADER: Final = r"dotenv|env_file|read_env|RepositoryEnv|starlette\.config"


def list_python_files(
    layout: DotenvLayout, table: DotenvTable, old_table: DotenvTable, top: str, evidence: Iterable[str]
) -> list[str]:
    """Return the paths for the table's ``others``, also of files that only a teammate may have.

    Args:
        evidence: the files that are known to call a loader.
    """
    code = _read_loading_code([*evidence, *list_sources(table.directory, top)])

    paths = []
    for folder in dict.fromkeys(map(os.path.dirname, table.files)):
        for suffix in _SUFFIXES:
            path = f"{folder}/.env.{suffix}" if folder else f".env.{suffix}"
            if suffix == "local" and path in table.files:
                continue
            if path in old_table.others or is_spelled_out(suffix, code):
                paths.append(path)

        for path, mode in _list_mode_files(layout, table, folder):
            if path in old_table.others or is_mentioned(mode, code):
                paths.append(path)
    return paths


def _read_loading_code(paths: Iterable[str]) -> str:
    """Return the code, without comments, of the Python files that mention both a loader and a further dotenv file."""
    sources = sorted({path for path in paths if path.endswith(".py")})
    texts = [text for text in map(read_text, sources) if ".env." in text and re.search(_LOADER, text)]
    return "\n".join(map(remove_comments, texts))


def _list_mode_files(layout: DotenvLayout, table: DotenvTable, folder: str) -> Iterator[tuple[str, str]]:
    """Yield the path and mode of each file of a mode in ``folder`` that was not imported."""
    for file in layout.files:
        if file.mode is None or file.mode in _SUFFIXES:
            continue
        # The file for tests is read without a record.
        if TEST in normalize_modes([file.mode]):
            continue

        path = posixpath.join(folder, os.path.basename(file.path))
        if path not in table.files and layout.resolve_path(path) == file.path:
            yield path, file.mode
