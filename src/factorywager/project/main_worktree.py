"""Find the checkout that a linked git worktree takes after."""

import os

from factorywager.model.paths import identify_path, make_relative_path
from factorywager.system.repositories import find_repository, find_worktree_root

from .folder_services import list_folders_by_age


def find_main_worktree(top: str) -> str | None:
    """Return the main worktree of a linked one. In a bare repository, it is the first to be imported or set up."""
    repository = None if os.path.isdir(os.path.join(top, ".git")) else find_repository(top)
    if repository is None:
        return None
    if os.path.basename(repository) == ".git" and os.path.exists(os.path.join(repository, "index")):
        return os.path.dirname(repository)
    roots = map(find_worktree_root, filter(os.path.isdir, list_folders_by_age(lambda _: True)))
    first = next((root for root in roots if root and find_repository(root) == repository), None)
    return None if first == top else first


def find_in_main_worktree(path: str) -> str | None:
    """Return the same place in the main worktree, if the path is in a linked one. The file need not exist."""
    folder = identify_path(os.path.dirname(path) or os.curdir)
    top = find_worktree_root(folder)
    if top is None or (main := find_main_worktree(top)) is None:
        return None
    return os.path.normpath(os.path.join(main, make_relative_path(folder, top), os.path.basename(path)))
