"""Say so if a scan covers only a part of a checkout, and therefore not its git history.

Searching the whole repository instead would report files that the user has not asked about.
"""

import os
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from factorywager.errors import DeadlineError
from factorywager.flow import Deadline, Flow
from factorywager.model.paths import format_path, identify_path, make_relative_path
from factorywager.model.shell import join_arguments
from factorywager.project.location import is_within
from factorywager.system.files.reading import STDIN
from factorywager.system.git import read_git
from factorywager.system.repositories import find_checkout_root

if TYPE_CHECKING:
    from .scan import Scope

_FIND_COMMIT: Final = ("--literal-pathspecs", "rev-list", "--max-count=1", "--all", "--reflog", "--full-history")
_TIMEOUT: Final = 5.0  # seconds; for a path that was never committed, git walks the whole history


def describe_skipped_history(scope: Scope, masked_paths: Sequence[str]) -> Flow[list[str]]:
    """Return a note if one of the scanned paths has a history that was not searched.

    Args:
        masked_paths: `Scope.begins` as the report has them, without any secret.
    """
    if "git" not in scope.places:
        return []
    tops = []
    for top, paths in _group_by_unsearched_checkout(scope.paths).items():
        may_have_history = yield from _may_have_history(top, paths)
        if may_have_history:
            tops.append(format_path(top))
    if not tops:
        return []
    if not set(scope.begins).issubset(masked_paths):  # a folder's name has a secret, which the command would show
        return ["The git history was not searched. For that, scan the repository's top folder."]
    return [f"The git history was not searched. For that, run `fw scan {join_arguments(tops)}`."]


def _group_by_unsearched_checkout(paths: Sequence[str]) -> dict[str, list[str]]:
    """Group paths by the top folder of their checkout, unless its ``.git`` is in one of them."""
    real_paths = [identify_path(path) for path in paths if path != STDIN and os.path.exists(path)]
    by_top: dict[str, list[str]] = {}
    for path in real_paths:
        top = find_checkout_root(path)
        if top is not None:
            by_top.setdefault(top, []).append(path)
    for top in list(by_top):
        repository = os.path.join(top, ".git")
        if any(is_within(repository, path) for path in real_paths):
            del by_top[top]
    return by_top


def _may_have_history(top: str, paths: Sequence[str]) -> Flow[bool]:
    """Whether a commit has had one of these paths, or git cannot say. A build folder or a log has no history."""
    relative_paths = [make_relative_path(path, top) for path in paths]
    try:
        commit = yield from read_git(top, Deadline(_TIMEOUT), *_FIND_COMMIT, "--", *relative_paths)
    except DeadlineError:
        return True
    return commit != b""
