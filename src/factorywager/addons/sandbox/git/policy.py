"""The allow list of git settings that may leave the sandbox, because none of them makes git run a program."""

import os
import re
from collections.abc import Sequence
from typing import Final

from factorywager.project.location import is_within

from .config import GitSettings

# `*` stands for a subsection. See git-config(1).
_ANY_VALUE: Final = re.compile(
    r"""
      branch\.\*\.(merge|rebase|description|gh-merge-base|vscode-merge-base)
    | branch\.(autosetupmerge|autosetuprebase|sort)
    | remote\.\*\.(fetch|push|tagopt|prune|prunetags|promisor|partialclonefilter|gh-resolved)
    | submodule\.(active|recurse|\*\.(active|branch|ignore|shallow))
    | (user|author|committer)\.(name|email)
    | core\.(repositoryformatversion|bare|filemode|logallrefupdates|ignorecase|symlinks|precomposeunicode)
    | core\.(autocrlf|eol|safecrlf|quotepath|sparsecheckout|sparsecheckoutcone)
    | extensions\.(objectformat|refstorage|relativeworktrees|worktreeconfig)
    | pull\.(rebase|ff) | push\.(default|autosetupremote|followtags) | fetch\.(prune|prunetags)
    | merge\.(ff|conflictstyle) | rebase\.(autostash|autosquash|updaterefs) | rerere\.(enabled|autoupdate)
    | init\.defaultbranch | index\.sparse | gc\.auto | lfs\.(repositoryformatversion|\*\.access)
    | (advice|color)\.[\w-]+
    """,
    re.VERBOSE,
)
_URLS: Final = ("remote.*.url", "remote.*.pushurl", "submodule.*.url")
_REMOTES: Final = ("branch.*.remote", "branch.*.pushremote", "remote.pushdefault")
# Other schemes, and ``NAME::``, start a remote helper. A host that starts with "-" would be an option of ssh.
_NETWORK_URL: Final = re.compile(r"(https?|ssh|git)://[\w\[]\S*|(\w[\w.-]*@)?\w[\w.-]*:(?!:|//)\S+", re.ASCII)


class GitConfigPolicy:
    """Decides which changes are harmless.

    Args:
        searched: the top of the working tree, and the other directories that `sweep` checks.
        writable: every directory in which a sandboxed command can create files.
    """

    def __init__(self, searched: Sequence[str], writable: Sequence[str]) -> None:
        self._searched, self._writable = searched, writable

    def select_harmless(self, git_directory: str, current: GitSettings, changes: GitSettings) -> GitSettings:
        """Return those changes to a repository's current settings that may apply outside."""
        harmless = {
            key: values
            for key, values in changes.items()
            if _generalize_key(key) not in _REMOTES and self._is_harmless(git_directory, key, values)
        }
        after = {**current, **harmless}
        for key, values in changes.items():
            # git takes the name of an unknown remote for a URL or a path
            if _generalize_key(key) in _REMOTES and all(
                remote == "." or after.get(f"remote.{remote}.url") or _NETWORK_URL.fullmatch(remote)
                for remote in values
            ):
                harmless[key] = values
        return harmless

    def locate_remote(self, url: str) -> str | None:
        """Return the absolute path in a remote's URL, or ``None`` unless it is a plain local path."""
        match = re.fullmatch(r"(?:file://(?=/))?([\w./][\w./+@ -]*)", url)
        if match is None:
            return None
        path = "/"
        for name in os.path.join(self._searched[0], match[1]).split("/"):
            is_replaceable = any(is_within(os.path.dirname(path), top) for top in self._writable)
            if name == ".." and (is_replaceable or os.path.realpath(path) != path):
                return None  # after a link, it leads elsewhere
            path = os.path.normpath(os.path.join(path, name))
        return path

    def _is_harmless(self, git_directory: str, key: str, values: list[str]) -> bool:
        kind = _generalize_key(key)
        if kind in _URLS:
            return all(_NETWORK_URL.fullmatch(url) or self._is_fixed_path(git_directory, url) for url in values)
        if kind == "submodule.*.update":
            return {*values} <= {"checkout", "rebase", "merge", "none"}
        if kind == "core.worktree":
            paths = [os.path.realpath(os.path.join(git_directory, value)) for value in values]
            return "/modules/" in git_directory and all(is_within(path, self._searched[0]) for path in paths)
        return _ANY_VALUE.fullmatch(kind) is not None

    def _is_fixed_path(self, git_directory: str, url: str) -> bool:
        """Whether a URL is a local path where the command cannot leave hooks, which a push would run."""
        path = self.locate_remote(url)
        is_nested = git_directory not in (f"{self._searched[0]}/.git", *self._searched)
        if path is None or (is_nested and not url.startswith(("/", "file:"))):
            return False
        if os.path.realpath(path) == path and any(is_within(path, top) for top in self._searched):
            return os.path.isfile(f"{path}/HEAD")  # `sweep` checks it, and later sandboxes cannot replace it
        paths = {path, *(os.path.realpath(path + suffix) for suffix in ("", ".git", "/.git"))}  # git tries each
        return not any(is_within(candidate, top) for top in (*self._writable, "/proc", "/dev") for candidate in paths)


def _generalize_key(key: str) -> str:
    section, _, rest = key.partition(".")
    return f"{section}.*.{rest.rpartition('.')[2]}" if "." in rest else key
