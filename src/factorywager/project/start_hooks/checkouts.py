"""Whether this user has imported or set up a checkout. The start hooks get secrets nowhere else."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...system.repositories import find_worktree_root
from ..folder_services import find_folder_service, list_folder_services

if TYPE_CHECKING:
    from ..project import Project


def is_in_own_checkout(directory: str) -> bool:
    """Whether a folder, or any other of its repository, is on record. A monorepo may have only its apps there."""
    if find_folder_service(directory) is not None:
        return True
    top = find_worktree_root(directory)
    return top is not None and any(find_worktree_root(folder) == top for folder, _ in list_folder_services())


def is_own_project(project: Project) -> bool:
    """Whether the manifest names the service on record, so that a changed one cannot reach other secrets."""
    services = project.manifest.services
    if find_folder_service(project.directory) in services:
        return True
    recorded = (find_folder_service(member, above=False) for member in project.manifest.members)
    return any(service is not None and service.startswith(services[-1]) for service in recorded)
