"""Read a team file's versions on other branches and in git's history. Outside a repository, there are none."""

from __future__ import annotations

import os
import re
from collections.abc import Collection, Sequence
from typing import TYPE_CHECKING, Final

from factorywager.system.files.reading import may_be_planted
from factorywager.system.repositories import find_worktree_root

from .file import TeamFileContents, decode_team_file, parse_line_names
from .profiles import is_entry

if TYPE_CHECKING:
    from factorywager.system.branches import Branch

_SEPARATOR: Final = re.compile(r'"|\\n')  # around a JSON string, and between a member's keys


def find_branches(paths: Sequence[str], marks: Collection[str]) -> dict[str, Branch]:
    """Return an unmerged branch for each mark that one has: the ID of a key or line, a note, or a public key."""
    from factorywager.system.branch_files import read_unmerged_versions

    top = _find_repository(paths[0])
    if not top:
        return {}

    branches: dict[str, Branch] = {}
    for raw, branch in read_unmerged_versions(top, paths).items():
        branches = (
            dict.fromkeys({*marks}.intersection(_SEPARATOR.split(raw.decode(errors="replace"))), branch) | branches
        )
    return branches


def read_long_branches(path: str) -> dict[bytes, bool]:
    """Return a file's versions on the branches of `list_long_branches`, each with whether a main branch has it."""
    top = _find_repository(path)
    if top is None:
        return {}
    from factorywager.system.branch_files import read_versions
    from factorywager.system.branches import list_long_branches

    branches = sorted(list_long_branches(top), key=lambda branch: not branch.is_main)
    return {raw: branch.is_main for raw, branch in read_versions(top, branches, [path]).items()}


def read_past_lines(paths: Sequence[str]) -> TeamFileContents:
    """Return the lines that these files have had in git. Anybody who can commit may have added one."""
    from factorywager.system.branch_files import read_added_lines

    top = _find_repository(paths[0])
    rows = [*filter(parse_line_names, read_added_lines(top, paths) if top else ())]
    return decode_team_file(b"\n".join(rows)) if rows else TeamFileContents((), {})


def list_unsettled_lines(contents: TeamFileContents) -> set[str]:
    """Return the IDs of the entries' lines beside which git has left a version that they have replaced."""
    unsettled: set[str] = set()
    for names, lines in contents.lines.items():
        versions = {line.identity: line for line in lines if not line.is_separator}
        if len(versions) > 1 and is_entry(names):
            unsettled.update(identity for identity, line in versions.items() if versions.keys() & line.replaces)
    return unsettled


def find_reverted_lines(path: str, identities: Collection[str]) -> frozenset[str] | None:
    """Return those of the lines that a reverted commit has added, and that its revert has left in the file.

    That happens if a later commit has changed a line next to it. The result is ``None`` if git cannot tell.
    """
    from factorywager.system.branch_files import read_reverts

    top = _find_repository(path)
    reverts = None if top is None else read_reverts(top, path)
    if reverts is None:
        return None

    reverted = set()
    for before, after, result in reverts:
        for identity in identities:
            field = f'"identity":"{identity}"'.encode()
            if field not in before and field in after and field in result:
                reverted.add(identity)
    return frozenset(reverted)


def _find_repository(path: str) -> str | None:
    top = find_worktree_root(os.path.dirname(path))
    return None if top is None or may_be_planted(os.path.join(top, ".git"), os.curdir) else top
