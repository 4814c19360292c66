"""`walk_directory` is `os.walk` at any depth."""

import os
import sys

import pytest

from factorywager.system.files.walking import walk_directory


def test_walk_directory_matches_os_walk(tmp_path):
    for name in ("a/b/file", "a/c/file", "pruned/file", "z/file"):
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).touch()
    (tmp_path / "link").symlink_to("a")

    def visit(walk):
        for directory, subdirectories, files in walk(str(tmp_path)):
            subdirectories[:] = sorted(set(subdirectories) - {"pruned"})
            yield directory, subdirectories, files

    found = list(visit(walk_directory))
    assert (found, len(found)) == (list(visit(os.walk)), 5)
    assert list(walk_directory(str(tmp_path / "absent"))) == []


@pytest.mark.posix("paths of 3,000 characters")
def test_walk_directory_goes_deeper_than_the_recursion_limit(tmp_path):
    paths = [str(tmp_path) + "/d" * depth for depth in range(1, min(sys.getrecursionlimit(), 1500) + 10)]
    for path in paths:
        os.mkdir(path)
    try:
        assert [directory for directory, _, _ in walk_directory(paths[0])] == paths
    finally:
        for path in reversed(paths):  # pytest's own cleanup is recursive
            os.rmdir(path)
