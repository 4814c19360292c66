"""Find the loaders that a manifest still records, although the project has stopped using them."""

import os
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import TYPE_CHECKING, Final

from factorywager.project.dotenv.syntax.loaders import LOADERS, UNKNOWN

from .files import CODE_SUFFIXES, MAX_SOURCE_FILES, PACKAGE_MANAGERS, join_paths, read_text
lazy from .packages import read_package, read_scripts
lazy from .scripts.workspaces import list_packages

if TYPE_CHECKING:
    from factorywager.project.manifest.compiled import DotenvTable

    from .nearby import NearbySurvey
    from .readers import RepositorySurvey

_SCRIPT_RUNNERS: Final = (*PACKAGE_MANAGERS, "node --run", "make", "just")
_QUOTES: Final = "\"'`"
_DEPENDENCY_FILES: Final = ("package.json", "pyproject.toml", "requirements.txt", "Pipfile", "go.mod", "Cargo.toml")


def list_removed_loaders(table: DotenvTable, survey: RepositorySurvey) -> list[str]:
    """Return the names in a table's ``loaders`` with which nothing in the repository loads one of its files."""
    paths = join_paths(table.directory, table.files)
    in_use = {reader.loader for path in paths for reader in survey.find_readers(path)}
    # A reader that is not understood may be the one that the manifest means.
    if UNKNOWN in in_use or survey.is_partial:
        return []

    unseen = _list_unseen_loaders(table, in_use)
    if not unseen:
        return []
    # The library reads the lines as the loader did that it replaces.
    return [] if any(map(survey.is_loaded_by_library, paths)) else unseen


def _list_unseen_loaders(table: DotenvTable, in_use: set[str]) -> list[str]:
    """Return the known loaders of a table that are neither in use nor named in a comment of its manifest."""
    # An older version may have recorded a loader under another name.
    seen = in_use | {LOADERS[name].earlier_name for name in in_use if name in LOADERS}
    comments = _read_manifest_comments(table.directory)
    return [name for name in table.loaders if name in LOADERS and name not in seen and name not in comments]


def is_sign_nearby(nearby: NearbySurvey, top: str, signs: Sequence[str]) -> bool:
    """Whether one of these words is where a loader usually shows. That spares most runs `list_removed_loaders`."""
    return any(sign in text for text in _read_likely_texts(nearby, top) for sign in signs)


def is_called_in_code(nearby: NearbySurvey, signs: Sequence[str]) -> bool:
    """Whether the app's code, or the configuration of Jest or nodemon, may call what is usually a wrapper command.

    Code that starts a package's scripts, as ``execSync("npm test")`` does, may reach it through one of them.
    """
    directory = nearby.table.directory
    settings = set(read_package(directory).scripts).difference(read_scripts(directory).values())
    paths = [path for path in nearby.sources if path.endswith((*CODE_SUFFIXES, "nodemon.json", ".mocharc.json"))]
    calls = [f"{before}{program} " for before in (*_QUOTES, "&& ") for program in _SCRIPT_RUNNERS]
    calls += [f"{quote}{program}{quote}" for quote in _QUOTES for program in _SCRIPT_RUNNERS]
    is_in_settings = any(sign in text for text in settings for sign in signs)
    return is_in_settings or any(sign in text for text in map(read_text, paths) for sign in (*signs, *calls))


def _read_likely_texts(nearby: NearbySurvey, top: str) -> Iterator[str]:
    directory = nearby.table.directory
    yield from map(read_text, join_paths(directory, _DEPENDENCY_FILES))
    yield _read_manifest_comments(directory)

    # A workspace's library may load the file for its apps.
    for folder in (top, *list_packages(top)):
        yield from map(read_text, join_paths(folder, _DEPENDENCY_FILES))
    yield from map(read_text, islice(nearby.sources, MAX_SOURCE_FILES))


def _read_manifest_comments(directory: str) -> str:
    """Return the comments of a folder's manifest, in which a user names a loader that no search finds."""
    text = read_text(os.path.join(directory, "factorywager.toml")) or read_text(
        os.path.join(directory, "pyproject.toml")
    )
    return "\n".join(line.partition("#")[2] for line in text.splitlines())
