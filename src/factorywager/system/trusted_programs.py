"""Find a program that will see a passphrase or a key, such as pinentry or an age plugin.

`npm run` puts `node_modules/.bin` first on ``PATH``, and an activated virtual environment does the same with a
directory of the project. Any dependency can install a program there, so those directories are never searched.
"""

import os
import sys
from pathlib import Path
from typing import Final

from factorywager.errors import PlatformError
from factorywager.model.paths import get_unresolved_directory, identify_path

from .processes import find_program

_SYSTEM: Final = (
    "/usr/bin",
    "/usr/local/bin",
    "/bin",
    "/opt/homebrew/bin",
    "/opt/local/bin",
    "/run/current-system/sw/bin",
)
_PROJECT_FILES: Final = (".git", "factorywager.toml", "factorywager.team", "package.json", "pyproject.toml")


def find_installed(name: str) -> str | None:
    """Return the path of a program on ``PATH`` or in a system directory, ignoring the project's directories."""
    return _find_in(name, list_trusted_directories())


def find_recorded(name: str, recorded: str | None) -> str | None:
    """Return the path that was recorded at set-up if it is still usable, or else the program in a system directory."""
    directories = [os.path.dirname(recorded)] if recorded else []
    return _find_in(name, [*directories, *_list_system_directories()])


def list_trusted_directories() -> list[str]:
    """Return the directories of ``PATH`` that are outside the project, followed by the system's."""
    projects = _list_projects()
    listed = [directory.strip('"') for directory in os.environ.get("PATH", "").split(os.pathsep)]
    return list(dict.fromkeys([*(path for path in listed if _is_trusted(path, projects)), *_list_system_directories()]))


def _list_system_directories() -> list[str]:
    return [] if sys.platform == "win32" else list(_SYSTEM)


def _find_in(name: str, directories: list[str]) -> str | None:
    projects = _list_projects()
    for directory in directories:
        if directory in _SYSTEM or _is_trusted(directory, projects):
            try:
                return find_program(name, {**os.environ, "PATH": directory})
            except PlatformError:
                continue
    return None


def _is_trusted(directory: str, projects: list[Path]) -> bool:
    if not os.path.isabs(directory):
        return False
    forms = (Path(os.path.normpath(directory)), Path(identify_path(directory)))
    return not any("node_modules" in form.parts or any(map(form.is_relative_to, projects)) for form in forms)


def _list_projects() -> list[Path]:
    """Return the projects that contain the current directory. A home directory that is kept in git is not one."""
    try:
        spellings = {Path(identify_path(os.curdir)), Path(get_unresolved_directory())}
    except OSError:  # it was deleted
        return []
    home = Path(identify_path(os.path.expanduser("~")))
    return [
        directory
        for current in spellings
        for directory in (current, *current.parents)
        if not home.is_relative_to(directory) and any(os.path.lexists(directory / name) for name in _PROJECT_FILES)
    ]
