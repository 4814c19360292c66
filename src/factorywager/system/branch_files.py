"""Read the versions that some files have on other branches and in the history, with a fixed number of git calls."""

import os
import re
from collections.abc import Iterable, Sequence
from itertools import takewhile
from typing import Final

from factorywager.model.named_tuple import NamedTuple
from factorywager.model.paths import identify_path, make_relative_path

from .branches import Branch, find_blobs, list_unmerged_branches
from .git import parse_blobs, run_git

_MAX_COMMITS: Final = 10_000  # that are searched, so that a large repository takes under a second
_BLOB_IDS: Final = slice(2, 4)  # in a line of `git log --raw`: the file before and after
_MAX_REVERTS: Final = 20  # the latest ones of a file; each takes four git calls
_REVERTS: Final = "This reverts commit "  # as git-revert(1) writes it, in every language
_INDEX: Final = ""  # the revision in `:PATH`


class Revert(NamedTuple):
    """A file before and after a commit, and before and after the commit that names it as reverted."""

    before_change: bytes
    after_change: bytes
    before_revert: bytes
    after_revert: bytes


def read_unmerged_versions(top: str, paths: Sequence[str]) -> dict[bytes, Branch]:
    """Return the contents of these files on the branches that the checkout has not merged.

    Each comes with one branch that has it: a main branch, or else the latest one. They are in that order too.
    """
    return read_versions(top, list_unmerged_branches(top), paths)


def read_versions(top: str, branches: Sequence[Branch], paths: Sequence[str]) -> dict[bytes, Branch]:
    """Return the contents of these files on these branches, each with the first branch that has it."""
    owners: dict[str, Branch] = {}
    for branch, _, blob in find_blobs(top, branches, paths):
        owners.setdefault(blob, branch)
    return {contents: owners[blob] for blob, contents in _read_blobs(top, owners).items()}


def read_added_lines(top: str, paths: Sequence[str]) -> list[bytes]:
    """Return the lines that the latest commits have added to these files, on any branch or in a reflog."""
    relative = [make_relative_path(path, top).replace(os.sep, "/") for path in paths]
    commits = run_git(top, "rev-list", "--all", "--reflog", "--no-merges", f"--max-count={_MAX_COMMITS}")
    log = ("--literal-pathspecs", "log", "--no-walk", "--stdin", "--root", "--no-show-signature", "--format=")
    patch = ("--unified=0", "--text", "--no-renames", "--no-color", "--no-ext-diff", "--no-textconv")
    output = run_git(top, *log, *patch, "--", *relative, stdin=commits) if commits else None
    return [line[1:] for line in (output or b"").splitlines() if line.startswith(b"+")]


def read_past_versions(top: str, revisions: Sequence[str], paths: Sequence[str]) -> list[bytes]:
    """Return the contents that these files have had up to these revisions, as far as the clone has the history."""
    relative = [make_relative_path(path, top).replace(os.sep, "/") for path in paths]
    options = ("--format=", "--raw", "--root", "--no-abbrev", "--no-renames", "--full-history")
    changes = run_git(top, "--literal-pathspecs", "log", *options, *revisions, "--", *relative) or b""
    rows = (line.split() for line in os.fsdecode(changes).split("\n") if line.startswith(":"))
    blobs = [blob for row in rows for blob in row[_BLOB_IDS]]
    latest = [f"{revision}:{path}" for revision in revisions for path in relative]  # a merge lists no changes
    return list(_read_blobs(top, dict.fromkeys([*blobs, *latest])).values())


def read_reverts(top: str, path: str) -> list[Revert] | None:
    """Return a file's versions around each revert on this branch, the latest first. One may be uncommitted.

    The result is ``None`` if git cannot tell.
    """
    relative = make_relative_path(path, top).replace(os.sep, "/")
    commits = run_git(top, "rev-list", "--no-merges", f"--max-count={_MAX_COMMITS}", "HEAD")
    log = ("--literal-pathspecs", "log", "--no-walk=unsorted", "--stdin", "--no-show-signature", "-z", "--format=%H %B")
    output = run_git(top, *log, f"--grep={_REVERTS}", "--", relative, stdin=commits) if commits else None
    if output is None:
        return None

    revisions = [("REVERT_HEAD^", "REVERT_HEAD", "HEAD", _INDEX)]
    for message in os.fsdecode(output).split("\0"):
        revert = message.partition(" ")[0]
        targets = re.findall(f"{_REVERTS}([0-9a-f]+)", message)
        revisions += [(f"{target}^", target, f"{revert}^", revert) for target in targets]

    reverts = []
    for group in revisions[:_MAX_REVERTS]:
        blobs = (run_git(top, "cat-file", "blob", f"{revision}:{relative}") or b"" for revision in group)
        versions = list(takewhile(bool, blobs))
        if len(versions) == len(group):
            reverts.append(Revert(*versions))
    return reverts


def list_other_worktrees(top: str) -> list[str]:
    """Return the folders of the repository's other worktrees."""
    lines = os.fsdecode(run_git(top, "worktree", "list", "--porcelain") or b"").split("\n")
    folders = (identify_path(line.removeprefix("worktree ")) for line in lines if line.startswith("worktree "))
    return [folder for folder in folders if folder != identify_path(top)]


def _read_blobs(top: str, names: Iterable[str]) -> dict[str, bytes]:
    """Return the contents of those objects that exist, by their IDs."""
    request = os.fsencode("".join(f"{name}\n" for name in names))
    output = run_git(top, "cat-file", "--batch", stdin=request) if request else None
    return parse_blobs(output or b"")
