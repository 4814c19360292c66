"""Read a team file's versions on other branches and in git's history. Outside a repository, there are none."""

import os
import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Final

from factorywager.system.files.reading import may_be_planted
from factorywager.system.repositories import find_worktree_root
lazy from factorywager.system.branch_files import (
    read_added_lines,
    read_past_versions,
    read_reverts,
    read_unmerged_versions,
    read_versions,
)
lazy from factorywager.system.branches import list_current_mains, list_long_branches
lazy from factorywager.system.git import parse_blobs, run_git

from .file import TeamFileContents, decode_team_file, has_line, parse_line_names
from .profiles import is_entry

if TYPE_CHECKING:
    from factorywager.system.branch_files import Revert
    from factorywager.system.branches import Branch

_SEPARATOR: Final = re.compile(r'"|\\n')  # around a JSON string, and between a member's keys


def find_branches(paths: Sequence[str], marks: Collection[str]) -> dict[str, Branch]:
    """Return an unmerged branch for each mark that one has: the ID of a key or line, a note, or a public key."""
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
    branches = sorted(list_long_branches(top), key=lambda branch: not branch.is_main)
    return {raw: branch.is_main for raw, branch in read_versions(top, branches, [path]).items()}


def list_differing_branches(files: Mapping[str, bytes]) -> list[Branch] | None:
    """Return those of `list_current_mains`; none if they all have these contents at these paths.

    The result is ``None`` if git finds no such file on a main branch, or cannot tell.
    """
    top = _find_repository(next(iter(files)))
    if top is None:
        return None
    branches = list_current_mains(top, list(files))
    names = "".join(f"{branch.format_blob_name(path)}\n" for branch in branches for path in files)
    blobs = parse_blobs(run_git(top, "cat-file", "--batch", stdin=os.fsencode(names)) or b"")
    if not blobs:
        return None
    return [] if {*blobs.values()} <= {*files.values()} else branches


def read_branch_history(branch: Branch, paths: Sequence[str]) -> TeamFileContents:
    """Return the lines that these files have had on one branch, as far as the clone has its history."""
    versions = read_past_versions(branch.worktree, [branch.ref], paths)
    return _decode_rows(dict.fromkeys(row for raw in versions for row in raw.splitlines()))


def read_past_lines(paths: Sequence[str]) -> TeamFileContents:
    """Return the lines that these files have had in git. Anybody who can commit may have added one."""
    top = _find_repository(paths[0])
    return _decode_rows(read_added_lines(top, paths) if top else ())


def _decode_rows(rows: Iterable[bytes]) -> TeamFileContents:
    raw = b"\n".join(row for row in rows if parse_line_names(row))
    return decode_team_file(raw) if raw else TeamFileContents((), {})


def list_unsettled_lines(contents: TeamFileContents) -> dict[str, set[str]]:
    """Return the ID of each entry's line beside which git has left versions that it has replaced, with their IDs."""
    unsettled: dict[str, set[str]] = {}
    for names, lines in contents.lines.items():
        versions = {line.identity: line for line in lines if not line.is_separator}
        if len(versions) > 1 and is_entry(names):
            for identity, line in versions.items():
                if replaced := versions.keys() & line.replaces:
                    unsettled[identity] = replaced
    return unsettled


def find_reverted_lines(path: str, unsettled: Mapping[str, Collection[str]]) -> frozenset[str] | None:
    """Return those of `list_unsettled_lines` that a reverted commit has added, and that its revert has left.

    That happens if a later commit has changed a line next to it. The result is ``None`` if git cannot tell.
    """
    top = _find_repository(path)
    reverts = None if top is None else read_reverts(top, path)
    if reverts is None:
        return None
    return frozenset(identity for identity, replaced in unsettled.items() if _is_reverted(identity, replaced, reverts))


def _is_reverted(identity: str, replaced: Collection[str], reverts: Sequence[Revert]) -> bool:
    """The latest revert that concerns these lines decides: it may have undone an earlier one."""
    for revert in reverts:
        if not has_line(revert.before_revert, identity):  # a squash that adds the line may quote any revert
            continue
        if all(
            has_line(revert.before_change, line) == has_line(revert.after_change, line)
            for line in (identity, *replaced)
        ):
            continue

        was_added = not has_line(revert.before_change, identity) and has_line(revert.after_change, identity)
        is_previous_back = any(has_line(revert.after_revert, line) for line in replaced)  # unless undone by hand
        return was_added and is_previous_back and has_line(revert.after_revert, identity)
    return False


def _find_repository(path: str) -> str | None:
    top = find_worktree_root(os.path.dirname(path))
    return None if top is None or may_be_planted(os.path.join(top, ".git"), os.curdir) else top
