"""Disables what a command has left for git to run in places that no mount can protect, because they did not exist.

These are new repositories and submodules, ``config.worktree``, and the files that redirect git to another directory:
``.git`` and ``commondir``. Nothing is deleted: each file is kept under another name.
"""

import os
import stat
from collections.abc import Collection, Iterator
from contextlib import suppress
from typing import Any

from factorywager.addons.sandbox import untrusted
from factorywager.addons.sandbox.tree import ScannedTree
from factorywager.errors import PlatformError

from .config import GitRunner, format_path, list_changes
from .layout import read_pointer
from .policy import GitConfigPolicy
from .private_copy import FOLDER, hash_entry, locate_config


class GitSweeper:
    """Compares git's files with a snapshot, and disables changes that could make git run programs."""

    def __init__(self, git: GitRunner | None, policy: GitConfigPolicy) -> None:
        self._git, self._policy = git, policy

    def take_snapshot(self, tree: ScannedTree, covered: Collection[str]) -> dict[str, Any]:
        """Record what git would use now.

        Args:
            covered: the git directories that have a `PrivateGitCopy`, whose real files only the user can change.
        """
        snapshot: dict[str, Any] = {path: read_pointer(path) for path in tree.pointers}
        for directory in tree.git_directories:
            snapshot[f"{directory}/commondir"] = read_pointer(f"{directory}/commondir")
            for name, path in _list_configs(directory):
                if untrusted.read_mode(path):
                    snapshot[name] = [hash_entry(path), self._git and self._git.parse_config(untrusted.read_file(path))]
            snapshot |= {path: hash_entry(path) for path in _list_hooks(directory)}
            if directory in covered:
                snapshot |= {f"inode {path}": _read_inode(path) for path in _list_covered(directory)}
        return snapshot

    def disable_changes(self, tree: ScannedTree, snapshot: dict[str, Any]) -> Iterator[str]:
        """Disable what is new since the snapshot and not harmless, and yield a warning for each file."""
        # A .git file may lead where it did before, or to one of the git directories that are checked below.
        for path in tree.pointers:
            if read_pointer(path) not in (None, snapshot.get(path), *tree.git_directories):
                yield _disable_file(path)

        for directory in tree.git_directories:
            if _has_unsafe_commondir(directory, tree, snapshot):
                yield _disable_file(f"{directory}/commondir")
            yield from self._disable_settings_and_hooks(directory, snapshot)

    def _disable_settings_and_hooks(self, directory: str, snapshot: dict[str, Any]) -> Iterator[str]:
        # The command saw only a private copy of a covered folder, such as .git/hooks.
        # If the real folder has not been replaced, only the user can have changed the files in it.
        intact = [path for path in _list_covered(directory) if snapshot.get(f"inode {path}") == _read_inode(path) != 0]

        for name, path in _list_configs(directory):
            digest, before = snapshot.get(name, (None, None))
            if os.path.dirname(path) not in intact and hash_entry(path) not in (None, digest):
                yield from self._filter_config(directory, path, before or {})

        if f"{directory}/hooks" not in intact:
            for hook in _list_hooks(directory):
                if hash_entry(hook) != snapshot.get(hook):
                    yield _disable_file(hook)

    def _filter_config(self, directory: str, path: str, before: dict[str, list[str]]) -> Iterator[str]:
        data = untrusted.read_file(path)
        config = self._git.parse_config(data) if self._git else None
        if self._git is None or data is None or config is None:
            yield _disable_file(path)
            return

        changes = list_changes(before, config)
        harmless = self._policy.select_harmless(directory, before, changes)
        undone = {key: before.get(key, []) for key in changes if key not in harmless}
        if not undone:
            return

        try:
            filtered = self._git.edit_config(data, undone)
            saved_path = untrusted.move_aside(path)
            untrusted.write_file(path, filtered, 0o666)
        except OSError, PlatformError:
            yield _disable_file(path)
        else:
            yield (
                f"undid git settings that were changed while the sandbox ran: {', '.join(undone)}; if you trust them, "
                f"run: mv {format_path(saved_path)} {format_path(path)}"
            )


def _has_unsafe_commondir(directory: str, tree: ScannedTree, snapshot: dict[str, Any]) -> bool:
    """Whether a git directory's ``commondir`` file may lead git to settings and hooks that nobody has checked."""
    path = f"{directory}/commondir"
    target = read_pointer(path)
    if not os.path.lexists(path):
        return False
    # The file exists, but we cannot tell where it leads.
    if target is None:
        return True
    # `git worktree add` writes .git/worktrees/NAME/commondir, which leads back to a .git that is checked too.
    if os.path.dirname(directory) == f"{target}/worktrees" and target in tree.git_directories:
        return False
    earlier_target: str | None = snapshot.get(path)
    return target != earlier_target


def _disable_file(path: str) -> str:
    shown = format_path(path)
    try:
        with suppress(OSError), untrusted.open_parent(path) as (directory, _):
            if not os.access(".", os.W_OK, dir_fd=directory):  # the command has made it read-only
                os.chmod(".", 0o700, dir_fd=directory)
        saved_path = untrusted.move_aside(path)
    except OSError as error:
        return (
            f"cannot disable {shown} ({error.strerror}); the sandbox may have written it, so remove it before using git"
        )
    return (
        f"disabled {shown}, which was written while the sandbox ran and can make git run programs; if you trust it, "
        f"run: mv {format_path(saved_path)} {shown}"
    )


def _list_configs(directory: str) -> list[tuple[str, str]]:
    """Return the usual and the actual path of each configuration file."""
    return [(f"{directory}/config", locate_config(directory)), (f"{directory}/config.worktree",) * 2]


def _list_hooks(directory: str) -> list[str]:
    hooks = f"{directory}/hooks"
    if stat.S_ISLNK(mode := untrusted.read_mode(hooks)) or (stat.S_ISDIR(mode) and not os.access(hooks, os.R_OK)):
        return [hooks]
    return [
        f"{hooks}/{name}"
        for name in untrusted.list_names(hooks)
        if not name.endswith((".sample", untrusted.ASIDE_SUFFIX))
    ]


def _list_covered(directory: str) -> tuple[str, str]:
    return f"{directory}/{FOLDER}", f"{directory}/hooks"


def _read_inode(path: str) -> int:
    try:
        return os.lstat(path).st_ino
    except OSError:
        return 0
