"""Choose the service for a folder's values, so that two projects do not share entries by accident.

It is the folder's existing service, or else one derived from the project's name in the git remote or the package
manifest.
"""

import os
import re
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple
from zlib import crc32
lazy import tomllib
lazy from unicodedata import normalize

from factorywager.errors import ArgumentValueError
from factorywager.formats.names import may_be_secret
from factorywager.model.paths import identify_path, make_relative_path
from factorywager.model.ref import validate_name
from factorywager.project.folder_services import list_folder_services
from factorywager.project.migrated.file_records import FileRecord
from factorywager.project.migrated.journals import find_migrated_service
from factorywager.project.ownership.guard import find_ownership
from factorywager.project.ownership.repository_identity import REMOTE_ADDRESS, read_remote_urls
from factorywager.project.survey.files import get_table, read_text
from factorywager.project.survey.packages import read_package
from factorywager.records.journal import Journal
from factorywager.system.repositories import find_worktree_root, resolve_git_file

from .importing.finding import find_repository_root

_LOCAL_DOMAIN: Final = "local"  # in place of a domain, for a project that is only on this machine

_INVALID_CHARACTERS: Final = re.compile(r"[^a-z0-9_-]+")


class ProjectServices(NamedTuple):
    """The services that a folder's values may go to.

    Attributes:
        previous: of the latest migration of files in this folder, or on record for it; ``None`` if there was none.
        derived: derived from the project's name; ``None`` without files.
    """

    previous: str | None = None
    derived: str | None = None

    @classmethod
    def for_files(cls, paths: Sequence[str], journals: Sequence[Journal[FileRecord]]) -> ProjectServices:
        """Return the services for the common folder of these files.

        Args:
            paths: absolute, free of symbolic links.
            journals: the earlier migrations.
        """
        if (folder := find_common_folder(paths)) is None:
            return cls()
        return cls(find_migrated_service(folder, journals), _derive_service(folder))

    @property
    def preferred(self) -> str | None:
        """The service to propose: the same as the last time."""
        return self.previous or self.derived

    @property
    def is_local(self) -> bool:
        """Whether the project has no remote to be named after."""
        return (self.derived or "").startswith(f"{_LOCAL_DOMAIN}.")

    def find_alternative(self, service: str) -> str | None:
        """A service other than this one, to separate the project's values from those of other projects."""
        return next((candidate for candidate in self if candidate not in (None, service)), None)


def find_common_folder(paths: Sequence[str]) -> str | None:
    """The folder of these files, or the one that holds the folders of all of them; ``None`` without files.

    Args:
        paths: absolute, free of symbolic links.
    """
    folders = {os.path.dirname(path) for path in paths}
    try:
        return os.path.commonpath(folders) if folders else None  # noqa: TID251
    except ValueError:  # on several drives
        return None


def is_settings_folder(folder: str) -> bool:
    """Whether a folder has the user's own settings, such as ``~/.aws``, as long as nobody makes a project of it."""
    home = identify_path(os.path.expanduser("~"))
    root = find_worktree_root(folder) or folder
    inner = make_relative_path(root, home) if root.startswith(home + os.sep) else root
    return root in (home, os.sep) or any(part.startswith(".") for part in inner.split(os.sep) if part)


def _derive_service(folder: str) -> str:
    taken = _list_taken_services(folder)
    for parts in _list_name_candidates(folder, len(taken)):
        service = ".".join(part for part in map(_slugify, parts) if part)
        try:
            is_usable = "." in service and service not in taken and not may_be_secret(service)
            if is_usable and find_ownership(folder, service).relation != "foreign":
                return validate_name(service)
        except ArgumentValueError:
            continue
    return f"{_LOCAL_DOMAIN}.project-{crc32(os.fsencode(folder)):08x}"  # no name is usable


def _list_taken_services(folder: str) -> set[str]:
    """The services of other projects that are only on this machine: many packages are called ``app``."""
    identity = _identify_folder(folder)
    return {
        service
        for other, service in list_folder_services()
        if service.startswith(f"{_LOCAL_DOMAIN}.") and os.path.isdir(other) and _identify_folder(other) != identity
    }


def _identify_folder(folder: str) -> tuple[str, str]:
    """The place of a folder in its repository, which is the same in each work tree; else the folder itself."""
    top = find_worktree_root(folder)
    return (
        (folder, "") if top is None else (identify_path(_find_repository(top) or top), make_relative_path(folder, top))
    )


def _slugify(name: str) -> str:
    """Turn a name into a part of a service.

    A name with letters that have no ASCII equivalent gets a checksum, to keep different names apart.
    """
    part = _INVALID_CHARACTERS.sub("-", name.lower()).strip("-_")
    if all(normalize("NFKD", character)[0].isascii() for character in name if character.isalpha()):
        return part
    return f"{part or 'project'}-{crc32(normalize('NFC', name).encode(errors='surrogateescape')) % 10_000:04}"


def _list_name_candidates(folder: str, taken_count: int) -> Iterator[list[str]]:
    """The possible names of the project, the best first: one more than are taken."""
    root = find_repository_root(folder) or folder
    remote = _find_remote(root)
    subfolders = make_relative_path(folder, root).split(os.sep) if folder != root else []
    if remote is not None:
        yield [*reversed(remote["host"].split(".")), *remote["path"].removesuffix(".git").split("/"), *subfolders]
    python_name = _read_pyproject_name(read_text(os.path.join(folder, "pyproject.toml")))
    for name in (python_name, read_package(folder).name):
        if name:
            yield [_LOCAL_DOMAIN, *name.split("/")]
    yield [_LOCAL_DOMAIN, os.path.basename(root), *subfolders]
    for number in range(2, taken_count + 2):
        yield [_LOCAL_DOMAIN, f"{os.path.basename(root)}-{number}", *subfolders]


def _find_remote(root: str) -> re.Match[str] | None:
    """The remote from which a repository came: ``origin``, else its first one."""
    if (git_dir := _find_repository(root)) is None:
        return None
    remotes = dict(reversed(read_remote_urls(git_dir)))
    url = remotes.get("origin") or next(reversed(remotes.values()), "")
    return REMOTE_ADDRESS.fullmatch(url)


def _find_repository(top: str) -> str | None:
    """The repository of a work tree."""
    git_dir = os.path.join(top, ".git")
    try:
        return resolve_git_file(git_dir) if os.path.isfile(git_dir) else git_dir
    except OSError:
        return None


def _read_pyproject_name(text: str) -> str | None:
    try:
        document = tomllib.loads(text)
    except ValueError, RecursionError:
        return None
    name = get_table(document, "project").get("name") or get_table(document, "tool", "poetry").get("name")
    return name if isinstance(name, str) else None
