"""Tell a variable that the user has removed from one that this checkout has never declared.

The secrets in a store and on a host are the same on every branch, but the manifest is not.
"""

import os
import tomllib
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from factorywager.flow import Deadline, Flow
from factorywager.model.paths import format_path, make_relative_path
from factorywager.model.ref import variable_to_entry_name
from factorywager.stores.team.advice import advise_merge
from factorywager.system.branch_files import list_other_worktrees, read_past_versions, read_unmerged_versions
from factorywager.system.files.reading import may_be_planted, read_regular_file
from factorywager.system.git import UNCHECKED_BRANCHES, warn_if_git_fails
from factorywager.system.repositories import find_worktree_root

from .location import LOCAL_MANIFEST_NAME, is_within
from .manifest.tree import MAX_MANIFEST_BYTES

if TYPE_CHECKING:
    from .project import Project

_TIMEOUT: Final = 30  # seconds for git


def warn_of_unchecked_branches(project: Project, names: Collection[str]) -> Flow[None]:
    """Warn, before these names may be deleted, if `find_newer_declarations` needs git for them and git fails."""
    if _select_undeclared(project, names) and (top := _find_own_checkout(project)):
        yield from warn_if_git_fails(top, UNCHECKED_BRANCHES, Deadline(_TIMEOUT))


def find_newer_declarations(project: Project, names: Collection[str]) -> dict[str, str]:
    """Return the advice for each name that another branch or worktree declares, and this checkout never has.

    Args:
        names: of variables, or of their entries.
    """
    wanted = _select_undeclared(project, names)
    if not wanted:
        return {}
    top = _find_own_checkout(project)
    if top is None:
        return {}

    paths = _list_manifest_paths(project, top)
    elsewhere: dict[str, str] = {}
    for contents, advice in _read_other_manifests(top, paths):
        elsewhere = dict.fromkeys(_list_entries(contents), advice) | elsewhere
    if elsewhere.keys().isdisjoint(wanted.values()):
        return {}
    revisions = ["HEAD", project.branch] if project.branch else ["HEAD"]
    removed = {entry for contents in read_past_versions(top, revisions, paths) for entry in _list_entries(contents)}
    return {name: elsewhere[entry] for name, entry in wanted.items() if entry in elsewhere and entry not in removed}


def _find_own_checkout(project: Project) -> str | None:
    """Return the top folder of the project's checkout, unless another user may have planted its repository."""
    top = find_worktree_root(project.root)
    if top is None or may_be_planted(os.path.join(top, ".git"), project.root):
        return None
    return top


def _select_undeclared(project: Project, names: Collection[str]) -> dict[str, str]:
    """Return the names that this checkout does not declare, each with the name of its entry."""
    declared: set[str] = set()
    for declaration in project.manifest.declarations.values():
        declared.update(map(variable_to_entry_name, (declaration.variable, declaration.entry)))
    entries = {name: variable_to_entry_name(name) for name in names}
    return {name: entry for name, entry in entries.items() if entry not in declared}


def _list_manifest_paths(project: Project, top: str) -> list[str]:
    """Return the paths at which a commit may have a manifest of this project. Other apps' manifests do not count."""
    return [
        path
        for path in (*project.existing_paths, *project.missing_paths)
        if path.endswith(".toml") and is_within(path, top) and "\n" not in path
        if os.path.basename(path) != LOCAL_MANIFEST_NAME
    ]


def _read_other_manifests(top: str, paths: Sequence[str]) -> Iterator[tuple[bytes, str]]:
    """Yield the manifests of other branches, then those of other worktrees, which may not be committed yet."""
    for contents, branch in read_unmerged_versions(top, paths).items():
        yield contents, advise_merge(branch)
    for worktree in list_other_worktrees(top):
        advice = f"it is declared only in the worktree {format_path(worktree)}; run the command there"
        for path in paths:
            other = os.path.join(worktree, make_relative_path(path, top))
            with suppress(OSError):
                yield read_regular_file(other, MAX_MANIFEST_BYTES), advice


def _list_entries(contents: bytes) -> set[str]:
    """Return the entry names that a manifest or a pyproject.toml declares; none if it is not valid."""
    if b"secrets" not in contents:
        return set()
    try:
        document = tomllib.loads(contents.decode("utf-8-sig"))
        secrets = document.get("tool", {}).get("factorywager", document).get("secrets", {})
        names = [*secrets, *(keys["name"] for keys in secrets.values() if "name" in keys)]
        return {variable_to_entry_name(name) for name in names}
    except ValueError, TypeError, AttributeError, RecursionError:
        return set()
