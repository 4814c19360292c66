"""Tell a user whose checkout is older than one that they have used how to update it."""

from __future__ import annotations

import os
from collections.abc import Collection, Sequence
from typing import Final

from ...flow import Flow, Work
from ...model.shell import quote_argument
from ...system.repositories import find_worktree_root
from ..store import Terms

OLDER_CHECKOUT: Final = "this checkout is older than one that you have used"
REPLACED_VALUE: Final = "the team has replaced this value"  # in a checkout that is not older: the value is a copy


def advise_merge(branch: str | None) -> str:
    """Return the sentence that replaces all advice to push, pull or prune; ``None`` if no branch has the newer file."""
    if branch is not None:
        return f"{OLDER_CHECKOUT}; run `git merge {quote_argument(branch)}`"
    return (
        f"{OLDER_CHECKOUT}; run `git pull`, or merge the newer team file once it is committed "
        "(if that change was discarded, run `fw team trust`)"
    )


def advise_updates(paths: Sequence[str], marks: Collection[str], terms: Terms) -> Flow[dict[str, str]]:
    """Return the advice for each mark: the ID of a key or line, or the name of a note, which a newer file has."""
    branches: dict[str, str] = {}
    if marks:
        branches = yield Work(lambda: _find_branches(paths, {*marks}), terms.deadline)
    return {mark: advise_merge(branches.get(mark)) for mark in marks}


def advise_update(path: str, mark: str, terms: Terms) -> Flow[str]:
    """Like `advise_updates`, for one mark."""
    return (yield from advise_updates([path], [mark], terms))[mark]


def _find_branches(paths: Sequence[str], marks: set[str]) -> dict[str, str]:
    top = find_worktree_root(os.path.dirname(paths[0]))
    if top is None:
        return {}
    from ...system.branches import iterate_unmerged_versions

    found: dict[str, str] = {}
    for branch, raw in (version for path in paths for version in iterate_unmerged_versions(top, path)):
        strings = raw.decode(errors="replace").split('"')
        found |= dict.fromkeys(marks.intersection(strings) - found.keys(), branch.name)
        if len(found) == len(marks):
            break
    return found
