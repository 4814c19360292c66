"""Notices changes to manifests, which a sandboxed command can write because git must be able to replace them.

Rules need `fw allow` anyway. But a manifest without rules does not, and one that declares ``secret = false`` would hand
the real value to the next command. So a manifest that was changed in a sandbox always needs `fw allow`.
"""

import os
import re
from typing import TYPE_CHECKING, Final

from factorywager.errors import make_untrusted_error
from factorywager.model.digests import sha256
from factorywager.model.home import state_directory
from factorywager.model.paths import get_current_directory
from factorywager.project.location import PYPROJECT, is_within
from factorywager.project.trust import Trust

from .state import SharedState, locate_state, read_record
from .untrusted import read_file

if TYPE_CHECKING:
    from factorywager.project.manifest_file import ManifestChange
    from factorywager.project.project import Project

STATE_KIND: Final = "project"  # the kind of `SharedState` whose record has the hashes
START_HASHES: Final = "files"  # in that record, while a sandbox runs: each file's hash when it started
ORIGINAL_HASHES: Final = "original files"  # the hash of each file before a sandbox first changed it


def hash_file(path: str) -> str | None:
    """Return the hash of the file that a path leads to; ``None`` if there is none, or it cannot affect us."""
    data = read_file(os.path.realpath(path))
    if data is None or (os.path.basename(path) == PYPROJECT and not re.search(rb"factorywager|\\[uUx]", data)):
        return None
    return sha256(data).hexdigest()


def check_manifests(project: Project) -> None:
    """Require `fw allow` if a manifest differs from what it was before a sandbox could write to it.

    Raises:
        AccessDeniedError: it differs, and the user has not allowed it.
    """
    if project.branch:  # a sandbox can commit to that branch unnoticed
        Trust().require(project, f"the broker does not use the manifest of {project.branch}")
    if state_directory() and _was_changed(project) and not Trust().is_allowed(project):
        raise make_untrusted_error(
            f"{project.root}: the manifest has changed since a sandbox could write to it, so the command was not run"
        )


def record_own_change(change: ManifestChange) -> None:
    """Tell the running sandboxes that the user made this change, so that they do not ask for a review of it."""
    if change.before is None or not state_directory():
        return
    top = path = os.path.realpath(change.path)
    while (top := os.path.dirname(top)) != "/":
        if START_HASHES in read_record(locate_state(top, STATE_KIND)):
            state = SharedState(top, STATE_KIND)
            with state.update(running=False):
                # If it differs, the sandbox has changed the file too.
                if (hashes := state.record.get(START_HASHES, {})).get(path) == sha256(change.before).hexdigest():
                    hashes[path] = sha256(change.after).hexdigest()


def _was_changed(project: Project) -> bool:
    paths = [*project.existing_paths, *project.missing_paths]
    top = get_current_directory()
    while top != "/":
        record = read_record(locate_state(top, STATE_KIND))
        known = {**dict.fromkeys(paths), **record[START_HASHES]} if START_HASHES in record else {}
        known |= record.get(ORIGINAL_HASHES, {})
        if any(path in known and is_within(path, top) and hash_file(path) != known[path] for path in paths):
            return True
        top = os.path.dirname(top)
    return False
