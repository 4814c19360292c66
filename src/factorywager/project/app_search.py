"""Find the folders with a manifest that a workspace's ``members`` does not list. Only `workspace` asks this.

Every `fw run` at the root needs the answer, so it is cached until git's index or the folders of the apps change.
"""

import os
from collections.abc import Collection, Sequence
from contextlib import suppress
from typing import Any, Final
lazy import json

from factorywager.errors import FactoryWagerError
from factorywager.model.digests import blake2b
from factorywager.model.home import cache_directory
from factorywager.system.files.reading import decode_json, read_trusted_file
from factorywager.system.repositories import locate_index
lazy from factorywager.system.files.private import make_private_directory
lazy from factorywager.system.files.writing import write_atomically
lazy from factorywager.system.git import run_git

from .location import MANIFEST_NAME, PYPROJECT, has_manifest
lazy from .survey.files import Survey

_MAX_CACHE_BYTES: Final = 1 << 22  # bytes; tens of thousands of paths
_PATTERNS: Final = ("--", f":(glob)**/{MANIFEST_NAME}", f":(glob)**/{PYPROJECT}")
_OUTSIDE_SPARSE_CHECKOUT: Final = "S"  # its tag in `git ls-files -t`

_searches: dict[str, dict[str, Any]] = {}  # this process's latest for each root, in case the cache is read-only


def find_unlisted_manifests(
    root: str, listed: Sequence[str], missing: Collection[str], *, is_thorough: bool
) -> list[str]:
    """Return the unlisted folders below a root that have a manifest which git does not ignore.

    Untracked folders are slow to search, so that needs a sign of one: a listed app is missing, there is a new manifest
    beside the listed ones, or the last search found one.

    Args:
        missing: the listed folders without a manifest.
        is_thorough: whether to search the untracked folders without a sign.
    """
    neighbors = _list_neighbors(listed)
    state = [_stat_index(root), list(listed), sorted(missing), neighbors]
    last = _searches.get(root) or _read_cache(root)
    known: list[str] = last.get("folders", [])

    is_current = last.get("state") == state and all(map(has_manifest, known))
    if is_current and not is_thorough:
        _searches[root] = last
        return known

    candidates = _search(root, missing, expected={*neighbors, *known}, is_thorough=is_thorough)
    folders = sorted(filter(has_manifest, candidates.difference(listed, [root])))
    _searches[root] = {"state": state, "folders": folders}
    _write_cache(root, _searches[root])
    return folders


def list_sparse_folders(root: str) -> set[str]:
    """Return the folders whose manifest git tracks, but this sparse checkout lacks."""
    tags = _ask_git(root) or {}
    return {folder for folder, tag in tags.items() if tag == _OUTSIDE_SPARSE_CHECKOUT}


def _search(root: str, missing: Collection[str], *, expected: set[str], is_thorough: bool) -> set[str]:
    """Return folders that may have a manifest."""
    tracked = _ask_git(root)
    tags = tracked or {}
    is_lost = any(tags.get(folder) != _OUTSIDE_SPARSE_CHECKOUT for folder in missing)
    if not (is_thorough or is_lost or expected.difference(tags)):
        return set(tags)
    if tracked is not None:
        return set(_ask_git(root, "--others", "--exclude-standard") or tracked)
    return set(Survey(root).folders)


def _ask_git(root: str, *options: str) -> dict[str, str] | None:
    """Return the folders of possible manifests, each with git's tag; ``None`` if git does not know them."""
    if _stat_index(root) is None:
        return None
    output = run_git(root, "ls-files", "-z", "-t", "--cached", *options, *_PATTERNS)
    if output is None:
        return None
    tags: dict[str, str] = {}
    for line in os.fsdecode(output).split("\0")[:-1]:
        tag, _, path = line.partition(" ")
        folder = os.path.dirname(os.path.normpath(os.path.join(root, path)))
        # A tracked pyproject.toml says nothing about an untracked factorywager.toml beside it.
        if os.path.basename(path) == MANIFEST_NAME or not os.path.lexists(os.path.join(folder, MANIFEST_NAME)):
            tags[folder] = tag
    return tags


def _list_neighbors(listed: Sequence[str]) -> list[str]:
    """Return the unlisted folders with a manifest that lie beside the listed ones."""
    folders: set[str] = set()
    for parent in set(map(os.path.dirname, listed)):
        with suppress(OSError), os.scandir(parent) as entries:
            folders.update(entry.path for entry in entries if entry.is_dir(follow_symlinks=False))
    return sorted(filter(has_manifest, folders.difference(listed)))


def _stat_index(root: str) -> list[int] | None:
    try:
        status = os.stat(locate_index(root) or "")
    except OSError:
        return None
    return [status.st_mtime_ns, status.st_ctime_ns, status.st_size, status.st_ino]


def _locate_cache(root: str) -> str | None:
    base = cache_directory(os.environ)
    key = blake2b(os.fsencode(root), digest_size=16).hexdigest()
    return None if base is None else os.path.join(base, "manifests", f"{key}.apps")


def _read_cache(root: str) -> dict[str, Any]:
    path = _locate_cache(root)
    with suppress(FactoryWagerError, ValueError, KeyError, TypeError):
        document = decode_json((path and read_trusted_file(path, _MAX_CACHE_BYTES)) or b"{}")
        return {"state": document["state"], "folders": [os.path.normpath(folder) for folder in document["folders"]]}
    return {}


def _write_cache(root: str, document: dict[str, Any]) -> None:
    if (path := _locate_cache(root)) is not None:
        with suppress(FactoryWagerError):
            make_private_directory(os.path.dirname(path))
            write_atomically(path, json.dumps(document).encode(), 0o600)
