"""Tell a developer's checkout, which has a ``.env`` of its own, from a clone on a server or in a CI job."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Final

from factorywager.model.paths import make_relative_path
from factorywager.project.folder_services import find_folder_service
from factorywager.project.main_worktree import find_in_main_worktree, find_main_worktree
from factorywager.project.manifest.required_profiles import list_imported_deployments
from factorywager.system.files.reading import read_regular_file
from factorywager.system.repositories import find_worktree_root, list_search_path

from .layout import DotenvLayout

if TYPE_CHECKING:
    from collections.abc import Sequence

    from factorywager.flow import Deadline, Flow

    from .layout import DotenvFile

_MAX_INDEX_BYTES: Final = 1 << 26  # about 600,000 files
_MAX_RULES_BYTES: Final = 1 << 20


def is_developer_checkout(layouts: Sequence[DotenvLayout], deadline: Deadline) -> Flow[bool]:
    """Whether this checkout, or its main worktree, was imported or set up for development.

    `DotenvLayout.is_set_up` is not enough: it also accepts a committed file, which every clone has.
    """
    for layout in layouts:
        if (yield from _is_imported_here(layout, deadline)):
            return True
    for layout in layouts:
        main = _open_main_layout(layout)
        if main is not None and (yield from _is_imported_here(main, deadline)):
            return True
    return False


def _is_imported_here(layout: DotenvLayout, deadline: Deadline) -> Flow[bool]:
    if find_folder_service(layout.table.directory, above=False) is not None:
        # A record outlasts its checkout. It counts without a .env only if `fw setup` would not have created one.
        if base_files := [file for file in layout.imported if file.mode is None]:
            return not all(file.is_for_profile for file in base_files)
        from .examples import choose_examples

        return all(map(os.path.lexists, choose_examples(layout)))

    # A checkout that was moved, or is mounted in a container, has no record.
    for file in layout.imported:
        is_developments = file.mode is None and layout.is_marked(file) and not _is_from_deployment(layout, file)
        if is_developments and (yield from _is_untracked(file.path, deadline)):
            return True
    return False


def _is_from_deployment(layout: DotenvLayout, file: DotenvFile) -> bool:
    """Whether a base file is a link to a deployment's file or a copy of it, for an app that reads only ``.env``."""
    deployments = list_imported_deployments(layout.table)
    originals = [other for other in layout.imported if other.mode in deployments]
    if any(other.real_path == file.real_path for other in originals):
        return True

    # A reference has a random suffix, and a comment has the profile's service.
    known = {line.text for other in originals for line in other.lines.values()}
    endings = tuple(f"%2F{profile}" for profile in deployments)
    links = [line.text for line in file.lines.values() if line.refers_to_store]
    return bool(links) and all(link in known or link.rpartition("/")[0].endswith(endings) for link in links)


def _is_untracked(path: str, deadline: Deadline) -> Flow[bool]:
    """Whether a file is certainly not part of the repository."""
    folder, name = os.path.split(path)
    top = find_worktree_root(folder)
    if top is None:
        return _would_be_ignored(path)

    # A repository without an index tracks nothing.
    index_path = os.path.join(top, ".git", "index")
    if os.path.isdir(os.path.dirname(index_path)) and not os.path.lexists(index_path):
        return True
    from factorywager.system.git import read_git

    listed = yield from read_git(folder, deadline, "--literal-pathspecs", "ls-files", "--", name)
    if listed is not None:
        return not listed

    # A container may lack git, and git rejects another user's clone. Versions 2 and 3 of the index have whole names.
    try:
        index = read_regular_file(index_path, _MAX_INDEX_BYTES)
    except OSError:
        return False
    is_searchable = index.startswith((b"DIRC\0\0\0\2", b"DIRC\0\0\0\3")) and len(index) < _MAX_INDEX_BYTES
    return is_searchable and os.fsencode(name) + b"\0" not in index


def _would_be_ignored(path: str) -> bool:
    """Judge a file outside of a repository. An archive of one has its ``.gitignore``, and only committed files."""
    from factorywager.matching.gitignore import IgnoreRules

    has_rules = False
    for folder in list_search_path(os.path.dirname(path)):
        try:
            rules = IgnoreRules(read_regular_file(os.path.join(folder, ".gitignore"), _MAX_RULES_BYTES))
        except OSError:
            continue
        has_rules = True
        parts = [os.fsencode(part) for part in make_relative_path(path, folder).split(os.sep)]
        for count in range(len(parts), 0, -1):
            if (rule := rules.find_last_match(parts[:count], count < len(parts))) is not None:
                return not rule.negated
    return not has_rules


def _open_main_layout(layout: DotenvLayout) -> DotenvLayout | None:
    """Return the same folder's layout in the main worktree, if this is a linked one."""
    main = find_main_worktree(layout.search_root)
    original = main and find_in_main_worktree(layout.resolve_path(".env"))
    if not main or not original:
        return None
    return DotenvLayout(layout.table._replace(directory=os.path.dirname(original)), main)
