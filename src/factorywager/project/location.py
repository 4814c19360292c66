"""The directory where the search for a project begins, and a quick check for manifests that does not parse them."""

import os
from contextlib import suppress
from itertools import islice
from typing import Final

from factorywager.errors import ArgumentValueError, NotFoundError
from factorywager.model.paths import get_current_directory, identify_path, match_disk_case
lazy from factorywager.system.files.reading import decode_file_text, read_regular_file
lazy from factorywager.system.repositories import find_worktree_root, list_search_path, resolve_git_file

lazy from .dotenv.syntax.lines import index_lines

MANIFEST_NAME: Final = "factorywager.toml"
LOCAL_MANIFEST_NAME: Final = "factorywager.local.toml"
PYPROJECT: Final = "pyproject.toml"
COMMON_DOTENV_NAMES: Final = (".env", ".env.local")
_TABLE: Final = b"tool.factorywager"
_MAX_BYTES: Final = 1 << 20  # bytes of a file in which a mark is looked for
_DOTENV_NAMES: Final = (".env", ".dev.vars")  # parts of names; `file_names` is too slow to import for `get`
_WORKSPACES: Final = ("apps", "packages", "services")  # the folders that hold a monorepo's apps
_MAX_ENTRIES: Final = 200  # of one folder, so that a folder of data does not slow every command down


def resolve_start_directory(directory: str | None) -> str:
    """The directory at which the search begins, absolute and free of links.

    Raises:
        ArgumentValueError: there is no such directory.
        NotFoundError: the current directory no longer exists.
    """
    if directory is None and not get_current_directory():
        raise NotFoundError("the current directory no longer exists", hint="change to a directory that exists")
    path = identify_path(directory or os.curdir)
    if not os.path.isdir(path):
        raise ArgumentValueError(f"directory not found: {directory}")
    return path


def normalize_cwd_case() -> None:
    """Match the current directory's case to the disk's. In WSL, ``cd shop`` enters ``Shop`` but keeps what was typed.

    Projects are allowed and imports recorded by their paths, so the same folder must always have the same one.
    """
    current = get_current_directory()
    path = match_disk_case(current)
    if current not in ("", path):
        with suppress(OSError):
            os.chdir(path)


def may_have_project(directory: str) -> bool:
    """Whether a directory, or one above it in its repository, has a possible manifest or an imported dotenv file."""
    folders = list_search_path(directory)
    return any(
        any(os.path.lexists(os.path.join(folder, name)) for name in (MANIFEST_NAME, LOCAL_MANIFEST_NAME))
        or _may_have_tool_table(os.path.join(folder, PYPROJECT))
        for folder in folders
    ) or bool(find_imported_file(folders, parents=folders[:1]))


def has_manifest(folder: str) -> bool:
    """Whether a folder itself has a possible manifest."""
    if os.path.lexists(os.path.join(folder, MANIFEST_NAME)):
        return True
    return os.path.isdir(folder) and _may_have_tool_table(os.path.join(folder, PYPROJECT))


def is_manifest(path: str, raw: bytes) -> bool:
    """Whether a factorywager.toml or pyproject.toml with these contents may be a manifest."""
    return os.path.basename(path) != PYPROJECT or _TABLE in raw


def find_imported_file(folders: list[str], parents: list[str]) -> str | None:
    """A dotenv file with the lines that `import` leaves, in one of these folders of a repository.

    A new worktree has no dotenv file yet, so there those of the main worktree count.

    Args:
        parents: the folders whose apps are searched as well.
    """
    if not folders or (top := find_worktree_root(folders[0])) is None:
        return None
    paths = _list_dotenv_files(folders, parents)
    if not any(os.path.basename(path) in COMMON_DOTENV_NAMES for path in paths):
        try:
            main_worktree, name = os.path.split(resolve_git_file(os.path.join(top, ".git")) or "")
        except OSError:  # it is a directory
            main_worktree = name = ""
        if name == ".git":
            paths += _list_dotenv_files(
                *([main_worktree + folder[len(top) :] for folder in group] for group in (folders, parents))
            )
    return next(filter(is_imported_file, paths), None)


def _list_dotenv_files(folders: list[str], parents: list[str]) -> list[str]:
    below = [path for folder in parents for path in _list_paths(folder)]
    below += [app for path in below if os.path.basename(path) in _WORKSPACES for app in _list_paths(path)]
    paths = [
        f"{folder}{os.sep}{name}"
        for folder in (*folders, *filter(os.path.isdir, below))
        for name in COMMON_DOTENV_NAMES
    ]
    for folder in folders:
        paths += [path for path in _list_paths(folder) if any(part in path[len(folder) :] for part in _DOTENV_NAMES)]
    return list(filter(os.path.isfile, dict.fromkeys(paths)))


def _list_paths(folder: str) -> list[str]:
    try:
        with os.scandir(folder) as entries:
            return [entry.path for entry in islice(entries, _MAX_ENTRIES)]
    except OSError:
        return []


def is_imported_file(path: str) -> bool:
    """Whether a file has one of the lines that `import` leaves."""
    try:
        raw = read_regular_file(identify_path(path), _MAX_BYTES)
    except OSError:
        return False
    if b"FW_" not in raw and not (b"fw://" in raw and b"#" in raw):
        return False
    return any(line.form != "value" for line in index_lines(decode_file_text(raw)).values())


def _may_have_tool_table(path: str) -> bool:
    try:
        text = read_regular_file(path, _MAX_BYTES)
    except FileNotFoundError:
        return False
    except OSError:
        return True  # a link, or unreadable: reading the manifest reports it
    return _TABLE in text or len(text) == _MAX_BYTES


def is_within(path: str, folder: str) -> bool:
    """Whether a path is this folder or lies below it.  Both must be absolute and normalized; links are not followed."""
    return path == folder or path.startswith(folder.rstrip(os.sep) + os.sep)
