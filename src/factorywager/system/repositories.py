"""Find git worktrees and repositories. ``.git`` is a file if the two are separate (gitrepository-layout(5))."""

import os
from typing import Final

from factorywager.model.home import user_home
from factorywager.model.paths import identify_path

from .files.reading import read_regular_file

REPOSITORY_ENTRIES: Final = frozenset({"HEAD", "objects", "refs"})  # in every repository, bare or not

_TARGET: Final = "gitdir: "
_MAX_PATH: Final = 8192  # bytes of a path


def find_worktree_root(directory: str) -> str | None:
    """The nearest directory, from this one upwards, with a ``.git``; ``None`` if there is none."""
    while not os.path.lexists(os.path.join(directory, ".git")):
        parent = os.path.dirname(directory)
        if parent == directory:
            return None
        directory = parent
    return directory


def find_checkout_root(directory: str) -> str | None:
    """Like `find_worktree_root`, but ``None`` if the ``.git`` is a mere marker, such as an empty folder.

    The repository may be out of reach, as when a container has a linked worktree without the main one.
    """
    root = find_worktree_root(directory)
    if root is None:
        return None
    path = os.path.join(root, ".git")
    try:
        if os.path.isdir(path):
            return root if "HEAD" in os.listdir(path) else None
        return root if _first_line(path).startswith(_TARGET) else None
    except OSError:  # another user's, or a broken link
        return root


def list_search_path(directory: str) -> list[str]:
    """The directories that every search for a project covers, from this one upwards.

    The last one is the root of the repository or worktree.  Outside of one, it is the home directory, or else the
    root of the file system.

    Args:
        directory: absolute and free of links; if it is empty, so is the list.
    """
    if not directory:
        return []
    directories, last = [directory], find_worktree_root(directory) or identify_path(user_home() or os.sep)
    while directories[-1] not in (last, os.path.dirname(directories[-1])):
        directories.append(os.path.dirname(directories[-1]))
    return directories


def find_repository(top: str) -> str | None:
    """The directory that a worktree shares with the repository's other worktrees; ``None`` if there is none."""
    path = os.path.join(top, ".git")
    try:
        return path if os.path.isdir(path) else resolve_git_file(path)
    except OSError:
        return None


def locate_index(directory: str) -> str | None:
    """The path of git's index for the worktree that has a directory; ``None`` outside of one.

    Raises:
        OSError: the ``.git`` file cannot be read.
    """
    top = find_worktree_root(directory)
    if top is None:
        return None
    git_dir = os.path.join(top, ".git")
    if not os.path.isdir(git_dir):
        git_dir = os.path.join(top, _first_line(git_dir).removeprefix(_TARGET))
    return os.path.join(git_dir, "index")


def resolve_git_file(git_file: str) -> str | None:
    """The repository that a ``.git`` file leads to; ``None`` if there is none.

    Raises:
        OSError: the file cannot be read.
    """
    line = _first_line(git_file)
    if not line.startswith(_TARGET):
        return None
    git_dir = os.path.join(os.path.dirname(git_file), line.removeprefix(_TARGET))
    try:
        common = os.path.join(git_dir, _first_line(os.path.join(git_dir, "commondir")))
    except FileNotFoundError:
        common = git_dir  # a submodule's, which is not shared
    is_repository = all(os.path.exists(os.path.join(common, name)) for name in REPOSITORY_ENTRIES)
    return os.path.normpath(common) if is_repository else None


def _first_line(path: str) -> str:
    return os.fsdecode(read_regular_file(path, _MAX_PATH)).partition("\n")[0]
