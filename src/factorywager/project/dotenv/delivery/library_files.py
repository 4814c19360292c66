"""Which dotenv files the library reads besides the imported base files and those of a selected profile.

The library takes the place of a loader, and nothing else may be left to read that loader's files.
"""

import os
from typing import TYPE_CHECKING, Final

from factorywager.project.dotenv.syntax.file_names import LOCAL_SUFFIX, parse_mode
from factorywager.project.dotenv.syntax.loaders import PYTHON
from factorywager.project.survey.scripts.modes import TEST, normalize_modes

if TYPE_CHECKING:
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout

    from .started_command import StartedCommand

_DEVELOPMENT: Final = "development"
_LOCAL_MODES: Final = frozenset({_DEVELOPMENT, TEST, "local", "default"})  # "default" is the default profile
_SECRET_PARTS: Final = ("secret", "secrets")  # .env.secret is a part of the configuration, and no environment


def list_stronger_files(layout: DotenvLayout, command: StartedCommand) -> list[DotenvFile]:
    """Return the files whose lines win over those of the imported base files, the strongest first."""
    files = _list_mode_files(layout, command)
    local = _find_local_file(layout)
    if local is not None:
        files.append(local)
        files.sort(key=yields_to_local)
    return [file for file in files if layout.may_read_values(file)]


def yields_to_local(file: DotenvFile) -> bool:
    """Whether ``.env.local`` overrides a file. It does not for other modes: tests must not get a developer's values."""
    return is_for(file, _DEVELOPMENT) and not file.is_local


def list_weaker_files(layout: DotenvLayout) -> list[DotenvFile]:
    """Return a ``.env`` that was not imported, because ``.env.local`` or ``.env.development`` has all secrets."""
    if _has_only_mode_files(layout):
        file = layout.read_file(layout.resolve_path(".env"))
    else:
        file = layout.read_other_dotenv()
    return [file] if file is not None and not file.is_local and layout.may_read_values(file) else []


def is_loaded_by_python(layout: DotenvLayout, file: DotenvFile, command: StartedCommand) -> bool:
    """Whether this program reads a file. Beside a Python loader, one such as Vite's says nothing about that."""
    if not command.is_loaded(layout, file):
        return False
    if file.mode is None or is_for(file, TEST) or file in layout.imported or file in layout.selected:
        return True
    if not (_has_python_loader(layout) and any(loader.modes for loader in layout.loaders)):
        return True
    name = os.path.basename(file.path)
    return layout.is_listed(file) or command.is_named_by_caller(name) or layout.is_named_in_code(file)


def _has_python_loader(layout: DotenvLayout) -> bool:
    return any(loader.runtime == PYTHON for loader in layout.loaders)


def _list_mode_files(layout: DotenvLayout, command: StartedCommand) -> list[DotenvFile]:
    candidates = _list_unselected_mode_files(layout)
    if not candidates:
        return []

    files = [file for file in candidates if _is_in_mode(file, command) and is_loaded_by_python(layout, file, command)]
    is_local_start = not layout.selected and command.modes <= _LOCAL_MODES
    if is_local_start:
        files += _list_default_files(layout, candidates, chosen=files)
    return sorted(files, key=lambda file: (not is_for(file, TEST), not file.is_local))


def _list_default_files(
    layout: DotenvLayout, candidates: list[DotenvFile], *, chosen: list[DotenvFile]
) -> list[DotenvFile]:
    """Return the candidates that a start on a developer's computer reads besides those that its mode has chosen."""
    files = []
    # If no imported file is for every mode or for this one, .env.development has the project's values.
    if _has_only_mode_files(layout) and not any(file in layout.imported for file in chosen):
        files += [file for file in candidates if is_for(file, _DEVELOPMENT) and file not in chosen]

    files += [file for file in candidates if file.mode in _SECRET_PARTS and _was_loaded(layout, file)]
    return files


def _list_unselected_mode_files(layout: DotenvLayout) -> list[DotenvFile]:
    folders = {os.path.dirname(layout.resolve_path(path)) for path in layout.table.files}
    return [
        file
        for file in layout.files
        if file.mode is not None and os.path.dirname(file.path) in folders and file not in layout.selected
    ]


def _find_local_file(layout: DotenvLayout) -> DotenvFile | None:
    """Return a ``.env.local`` that was not imported, if the loader read it. A bare ``load_dotenv()`` does not."""
    if _has_only_mode_files(layout):
        file = layout.read_file(layout.resolve_path(f".env{LOCAL_SUFFIX}"))
    else:
        file = next(
            (file for file in layout.files if any(map(file.overrides, layout.imported)) and not file.mode), None
        )
    if file is None or file in layout.imported:
        return None

    # Beside a Python loader, one such as Vite's says nothing about the Python program.
    if _has_python_loader(layout):
        return file if layout.is_listed(file) else None
    return file if not layout.loaders or file in layout.list_loaded_files() else None


def _has_only_mode_files(layout: DotenvLayout) -> bool:
    return bool(layout.table.files) and all(map(parse_mode, layout.table.files))


def is_for(file: DotenvFile, mode: str) -> bool:
    """Whether a file is that of a mode, under any of its names."""
    return file.mode is not None and mode in normalize_modes([file.mode])


def _is_in_mode(file: DotenvFile, command: StartedCommand) -> bool:
    """Whether the mode chooses a file. One that the caller only names may be meant for something else."""
    return any(is_for(file, mode) for mode in command.modes)


def _was_loaded(layout: DotenvLayout, file: DotenvFile) -> bool:
    return file.has_form("reference") or layout.is_listed(file)
