"""Whether this user has imported or set up a checkout. The start hooks get secrets nowhere else."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from ...model import __version__
from ...model.home import user_home
from ...model.paths import identify_path
from ...system.repositories import find_worktree_root, list_search_path
from ..folder_services import find_folder_service, list_folder_services
from ..location import MANIFEST_NAME, is_within, may_have_project
from ..service_guard import find_ownership

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..project import Project


def is_in_own_checkout(directory: str) -> bool:
    """Whether a project in a folder's checkout is on record. A monorepo may have only its apps there."""
    return any(
        may_have_project(folder) and not _is_foreign(folder, service) for folder, service in _list_records(directory)
    )


def is_own_project(project: Project) -> bool:
    """Whether the manifests name the services on record, so that a changed one cannot reach other secrets."""
    from ..project import load_project

    records = dict(_list_records(project.directory))
    services = list(project.manifest.document["services"])
    named = {project.directory: project.manifest.service}
    for member in filter(may_have_project, filter(os.path.isdir, project.manifest.members)):
        named[member] = load_project(member, (), os.environ, __version__).manifest.service
    if any(records.get(folder, service) != service for folder, service in named.items()):
        return False
    # An import records only the folders with secrets. An app's service begins with that of its monorepo.
    top = services[0]
    prefix = f"{top}."
    apps = (
        service for folder, service in records.items() if folder != project.root and is_within(folder, project.root)
    )
    if records.get(project.root, top) != top or not (
        top in records.values() or any(app.startswith(prefix) for app in apps)
    ):
        return False
    return all(
        (service in (top, *records.values()) or service.startswith(prefix)) and not _is_foreign(project.root, service)
        for service in {*services, *named.values()}
    )


def _list_records(directory: str) -> Iterator[tuple[str, str]]:
    """Yield the recorded folders of a directory's checkout, each with its service.

    Outside of git, the checkout begins at the highest manifest. So it does if the repository is the home directory.
    """
    home = identify_path(user_home() or os.sep)
    repository = top = find_worktree_root(directory)
    if top is None or is_within(home, top):
        folders = [
            folder for folder in list_search_path(directory) if folder == directory or not is_within(home, folder)
        ]
        top = next(filter(_begins_project, reversed(folders)), None)
    for folder, service in list_folder_services(top) if top else ():
        if os.path.isdir(folder) and find_worktree_root(folder) == repository:
            yield folder, service


def _begins_project(folder: str) -> bool:
    return os.path.lexists(os.path.join(folder, MANIFEST_NAME)) or find_folder_service(folder, above=False) is not None


def _is_foreign(folder: str, service: str) -> bool:
    return find_ownership(folder, service).relation == "foreign"
