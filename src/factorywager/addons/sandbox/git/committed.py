"""Compares files with their committed versions."""

import os
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from io import BytesIO

from factorywager.addons.sandbox.untrusted import read_file
from factorywager.errors import FactoryWagerError
from factorywager.system.repositories import find_worktree_root

from .config import GitRunner, find_git
from .layout import RepositoryLayout, find_repository


def compare_with_head(paths: Iterable[str], root: str, home: str) -> dict[str, bool]:
    """Return whether each committed file still has its committed contents, apart from CRLF.  Others are left out.

    No filter is run, so a file that git-crypt has decrypted differs.

    Args:
        paths: real paths in the project ``root``, which may contain several repositories.
    """
    by_top: dict[str, list[str]] = {}
    for path in paths:
        if "\n" not in path and (top := find_worktree_root(os.path.dirname(path))):
            by_top.setdefault(top, []).append(path)
    if not by_top or (program := find_git(root)) is None:
        return {}
    git, is_unchanged = GitRunner(program), {}
    for top, files in by_top.items():
        with suppress(FactoryWagerError):  # then nothing counts as committed
            if repository := find_repository(git, top, home):
                for path, blob in _read_blobs(git, repository, files):
                    data = read_file(path)
                    is_unchanged[path] = data is not None and blob in (data, data.replace(b"\r\n", b"\n"))
    return is_unchanged


def _read_blobs(git: GitRunner, repository: RepositoryLayout, paths: Sequence[str]) -> Iterator[tuple[str, bytes]]:
    names = os.fsencode("".join(f"HEAD:{os.path.relpath(path, repository.top)}\n" for path in paths))
    words = ("cat-file", "--batch=%(objectsize)")
    output = BytesIO(git.run(*words, directory="/", environment={"GIT_DIR": repository.own}, given=names).output)
    for path in paths:
        if (size := output.readline().strip()).isdigit():  # otherwise "NAME missing"
            yield path, output.read(int(size) + 1)[:-1]
