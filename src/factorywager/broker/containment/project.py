"""`Workspace`: what a sandboxed command can write, and what happens to it when the command ends."""

from __future__ import annotations

import os
from collections.abc import Sequence
from typing import Final

from .mounts import Mounts, ensure_directory
from .storage import Storage

_PROTECTED: Final = (".git/config", ".git/hooks", ".envrc")


class Workspace:
    """The project and the private directories of one sandbox.

    Args:
        install: for a package installation. It has a separate home, and cannot change `.git` or the manifests.
    """

    def __init__(self, mounts: Mounts, root: str, manifests: Sequence[str], *, install: bool = False) -> None:
        self._mounts, self._root, self._manifests, self._is_install = mounts, root, manifests, install
        self._storage = Storage(root, "install" if install else "contain")
        mounts.bind(root)

    def protect(self) -> None:
        """Protect the files that programs outside run or trust. Call it after everything is shared."""
        mounts = self._mounts
        for path in mounts.list_writable():
            root = os.path.dirname(path) if os.path.basename(path) == ".git" else path
            git = os.path.join(root, ".git")
            if os.path.isdir(git) and not self._is_install:
                ensure_directory(os.path.join(git, "hooks"))
            else:
                mounts.protect(git)
            for name in _PROTECTED:
                mounts.protect(os.path.join(root, name))
        for path in self._manifests:
            mounts.protect(path)

    def attach(self, arguments: Sequence[str]) -> list[str]:
        """Take all of bubblewrap's mount arguments, and return them with the private directories."""
        return self._storage.attach(arguments)

    def finish(self) -> list[str]:
        """Clean up after the command has ended, and return warnings for the user."""
        return self._storage.finish()
