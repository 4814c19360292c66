"""Finds a project's repository (gitrepository-layout(5)), without trusting files that a command may have written."""

import os
from typing import NamedTuple

from factorywager.addons.sandbox.untrusted import list_names, read_file
from factorywager.project.location import is_within
from factorywager.system.repositories import find_worktree_root

from .config import GitRunner


class RepositoryLayout(NamedTuple):
    """The real paths of a repository.

    Attributes:
        top: of the working tree.
        own: the git directory of this working tree.
        common: the git directory that all its worktrees share.
    """

    top: str
    own: str
    common: str


def find_repository(git: GitRunner, root: str, home: str) -> RepositoryLayout | None:
    """Return the repository that the sandbox of a project shows.

    A ``.git`` file counts only if its target points back, or it could expose any repository on the machine.
    """
    top = find_worktree_root(root)
    if top is None or is_within(home, top):  # such as a repository of dotfiles
        return None

    entry = f"{top}/.git"
    git_directory = read_pointer(entry) or entry
    if not os.path.isfile(f"{git_directory}/HEAD"):
        return None
    if git_directory == entry:
        return RepositoryLayout(top, git_directory, git_directory)

    common = read_pointer(f"{git_directory}/commondir")
    if common is not None:
        is_linked = (
            os.path.dirname(git_directory) == f"{common}/worktrees" and read_pointer(f"{git_directory}/gitdir") == entry
        )
        return RepositoryLayout(top, git_directory, common) if is_linked else None

    trees = (git.parse_config(read_file(os.path.realpath(f"{git_directory}/config"))) or {}).get("core.worktree", ())
    return (
        RepositoryLayout(top, git_directory, git_directory)
        if top in (os.path.realpath(os.path.join(git_directory, tree)) for tree in trees)
        else None
    )


def read_pointer(path: str) -> str | None:
    """Return the real path that a ``.git``, ``gitdir`` or ``commondir`` file leads to, as git reads it."""
    is_entry = os.path.basename(path).lower() == ".git"
    real = os.path.realpath(path)
    data = read_file(real)
    if data is None:
        return real if os.path.islink(path) else None
    if is_entry and not data.startswith(b"gitdir: "):
        return real if os.path.islink(path) else None
    text = (data[len(b"gitdir: ") :] if is_entry else data).rstrip(b"\r\n").partition(b"\0")[0]
    return os.path.realpath(os.path.join(os.path.dirname(path), os.fsdecode(text)))


def list_worktrees(common: str) -> dict[str, str]:
    """Return the path of each linked worktree, by its git directory."""
    worktrees = {}
    for name in list_names(f"{common}/worktrees"):
        directory = f"{common}/worktrees/{name}"
        if data := read_file(f"{directory}/gitdir"):
            entry = os.path.normpath(os.path.join(directory, os.fsdecode(data.rstrip(b"\r\n"))))
            if entry.endswith("/.git") and "\0" not in entry:
                worktrees[directory] = os.path.dirname(entry)
    return worktrees


def list_git_directories(common: str) -> list[str]:
    """Return a git directory and those of its submodules: each has its own configuration and hooks."""
    directories, pending = [], [common]
    while pending:
        directory = pending.pop()
        names = list_names(directory)
        if "HEAD" not in names:  # the name of a submodule can contain slashes
            pending += [f"{directory}/{name}" for name in names]
            continue
        if "config" in names:
            directories.append(directory)
        pending += [f"{directory}/modules", f"{directory}/worktrees"]
    return directories
