"""The project in the sandbox: writable, except for the files that programs outside run or trust."""

from __future__ import annotations

import os
from collections.abc import Iterable
from typing import Final

from .mounts import Mounts, ensure_directory

_PROTECTED: Final = (".git/config", ".git/hooks", ".envrc")


def protect_project_files(mounts: Mounts, manifests: Iterable[str]) -> None:
    """Make the manifests read-only, and git's configuration and hooks in every writable directory."""
    for path in mounts.list_writable():
        root = os.path.dirname(path) if os.path.basename(path) == ".git" else path
        git = os.path.join(root, ".git")
        if os.path.isdir(git):
            ensure_directory(os.path.join(git, "hooks"))
        else:
            mounts.protect(git)  # a linked worktree's file, which names the repository
        for name in _PROTECTED:
            mounts.protect(os.path.join(root, name))
    for path in manifests:
        mounts.protect(path)
