"""Read files that exist on another git branch but not in the checked-out commit.  Nothing is written or fetched."""

import os
import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import cache
from typing import Final

from factorywager.model.named_tuple import NamedTuple
from factorywager.model.paths import make_relative_path

from .files.reading import may_be_planted
from .git import run_git
from .repositories import resolve_git_file

_TRUNKS: Final = ("main", "master", "develop", "HEAD")
_MAIN_REF: Final = re.compile(r"refs/(heads|remotes/origin|remotes/upstream)/(main|master|trunk|HEAD)")
_REMOTE: Final = "refs/remotes/origin"


class Branch(NamedTuple):
    """A branch of the repository that is checked out in ``worktree``; ``ref`` is its full name.

    Attributes:
        is_main: whether it holds what the team has accepted; see `list_long_branches`.
    """

    worktree: str
    ref: str
    is_main: bool = False

    @property
    def name(self) -> str:
        """``main``, or ``origin/main``."""
        return self.ref.split("/", 2)[2]

    def read(self, path: str) -> bytes | None:
        """The branch's version of a file in the worktree; ``None`` if it has none."""
        return run_git(self.worktree, "cat-file", "blob", self.format_blob_name(path))

    def format_blob_name(self, path: str) -> str:
        """A file of the worktree as git names it on this branch."""
        return f"{self.ref}:{make_relative_path(path, self.worktree).replace(os.sep, '/')}"

    def list_ref_files(self) -> list[str]:
        """Return the paths of which at least one changes when the branch moves (gitrepository-layout(5))."""
        repository = os.path.join(self.worktree, ".git")
        with suppress(OSError):  # it is a directory
            repository = resolve_git_file(repository) or repository
        names = (self.ref, "refs/heads", _REMOTE, "packed-refs", "reftable")
        return [os.path.join(repository, name) for name in names]


def find_branch(
    top: str, paths: Sequence[str], accepts: Callable[[str, bytes], bool], start: str = os.curdir
) -> Branch | None:
    """The main branch if it has one of these files, or else the user's latest branch that does.

    A local branch counts only if the user has committed on it.  Any other may be a stranger's pull request, under any
    name, whose files would decide what the user's own code gets.

    Returns ``None`` if the checked-out commit has one, because then the user has deleted it.

    Args:
        accepts: whether a file counts, by its path and contents.
        start: the directory in which the user works; see `read_trusted_file`.
    """
    if may_be_planted(os.path.join(top, ".git"), start):
        return None
    only_commits = ("--basic-regexp", "--grep-reflog=^commit")  # whatever the user's grep.patternType is
    commits = run_git(top, "log", "--walk-reflogs", "--glob=refs/heads", *only_commits, "--format=%gD")
    committed_refs = dict.fromkeys(line.partition("@{")[0] for line in os.fsdecode(commits or b"").split("\n")[:-1])
    trunks = [ref for name in _TRUNKS if (ref := f"refs/heads/{name}") in committed_refs]
    refs = dict.fromkeys(["HEAD", *trunks, *(f"{_REMOTE}/{name}" for name in _TRUNKS), *committed_refs])
    read_blob = cache(lambda name: run_git(top, "cat-file", "blob", name) or b"")
    for branch, path, blob in find_blobs(top, [Branch(top, ref) for ref in refs], paths):
        if accepts(path, read_blob(blob)):
            return None if branch.ref == "HEAD" else branch
    return None


def find_blobs(top: str, branches: Sequence[Branch], paths: Sequence[str]) -> list[tuple[Branch, str, str]]:
    """Return each branch and path that is a file, in this order, with the ID of its blob."""
    files = [(branch, path) for branch in branches for path in paths if "\n" not in path]
    if not files:
        return []
    names = os.fsencode("".join(f"{branch.format_blob_name(path)}\n" for branch, path in files))
    output = run_git(top, "cat-file", "--batch-check=%(objecttype) %(objectname)", stdin=names) or b""
    answers = zip(files, os.fsdecode(output).split("\n"), strict=False)
    return [(*file, answer.removeprefix("blob ")) for file, answer in answers if answer.startswith("blob ")]


def find_unmerged_branch(top: str, paths: Sequence[str]) -> Branch | None:
    """Any local or remote-tracking branch that has one of these files and is not merged yet; a main branch if possible.

    It may be a stranger's, so it is only good for a message: use `find_branch` to read a file.
    """
    if may_be_planted(os.path.join(top, ".git"), os.curdir):
        return None
    return next((branch for branch, _, _ in find_blobs(top, list_unmerged_branches(top), paths)), None)


def list_long_branches(top: str) -> list[Branch]:
    """Return the long-lived branches of every remote, as of the last fetch, and then the local ones.

    A fork's are not main branches, unless a local one tracks them. Nor is ``develop``, unless it is the default one.
    """
    # Without a wildcard, a pattern would match ``develop/topic`` too.
    patterns = [f"refs/{place}*/{name}" for place in ("remotes/", "heads") for name in (*_TRUNKS, "trunk")]
    output = run_git(top, "for-each-ref", "--sort=-refname", "--format=%(refname) %(symref) %(upstream)", *patterns)
    rows = [row.split(" ") for row in os.fsdecode(output or b"").split("\n")[:-1]]
    main_refs = {ref for row in rows if _MAIN_REF.fullmatch(row[0]) for ref in row}
    return [Branch(top, ref, ref in main_refs) for ref in dict.fromkeys(target or ref for ref, target, _ in rows)]


def list_current_mains(top: str, paths: Sequence[str]) -> list[Branch]:
    """Return the main branches, except local ones that have nothing new in these files: the latest fetched first."""
    branches = {branch.ref: branch for branch in list_long_branches(top) if branch.is_main}
    if len(branches) < 2:
        return list(branches.values())

    output = run_git(top, "for-each-ref", "--sort=-committerdate", "--format=%(refname) %(objectname)", *branches)
    commits = dict(row.split(" ") for row in os.fsdecode(output or b"").split("\n")[:-1])
    tips = _select_tips(top, set(commits.values()))

    current = []
    for ref, commit in commits.items():
        # A fetched branch always counts, or an unpushed revert would bring a replaced value back.
        is_stale = _is_local(ref) and (commit not in tips or _is_superseded(top, ref, list(commits), paths))
        if ref in branches and not is_stale:
            current.append(branches[ref])

    # If git cannot tell, a stale branch is better than none, which would bring a revoked value back.
    return sorted(current or branches.values(), key=lambda branch: _is_local(branch.ref))


def _is_local(ref: str) -> bool:
    return ref.startswith("refs/heads/")


def _is_superseded(top: str, local: str, latest_first: Sequence[str], paths: Sequence[str]) -> bool:
    """Whether a merge with a fetched branch would take that one's version of these files."""
    for position, fetched in enumerate(latest_first):
        if _is_local(fetched):
            continue
        changes = ("diff", "--name-only", "--no-renames", f"{fetched}...{local}")
        changed = run_git(top, "--literal-pathspecs", *changes, "--", *paths)
        if changed == b"":
            return True
        # After a shallow fetch, git knows of no common commit.
        if changed is None and position < latest_first.index(local):
            return True
    return False


def _select_tips(top: str, commits: set[str]) -> set[str]:
    """Return the commits that are no ancestor of another."""
    if len(commits) < 2:
        return commits
    return set(os.fsdecode(run_git(top, "merge-base", "--independent", *commits) or b"").split())


def list_unmerged_branches(top: str) -> list[Branch]:
    """Return the branches that the checked-out commit lacks.

    The main branches come first, then the user's, then the other remote ones; the latest of each first.
    """
    listing = ("for-each-ref", "--sort=-committerdate", "--format=%(refname)", "refs/heads", "refs/remotes")
    output = run_git(top, *listing, "--no-merged=HEAD")
    if output is None:  # this branch has no commit yet
        output = run_git(top, *listing) or b""
    refs = os.fsdecode(output).split("\n")[:-1]
    branches = {branch.ref: branch for branch in list_long_branches(top) if branch.is_main and branch.ref in refs}
    for ref in sorted(refs, key=lambda ref: ref.startswith("refs/remotes/")):
        branches.setdefault(ref, Branch(top, ref))
    return [branch for ref, branch in branches.items() if not ref.endswith("/HEAD")]
