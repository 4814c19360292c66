"""Find the profile and the app that a service belongs to."""

import os
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError
from factorywager.model.paths import get_current_directory
lazy from factorywager.model import __version__

from .location import may_have_project
lazy from .project import load_project

if TYPE_CHECKING:
    from .project import Project


def map_services_to_projects(folder: str | None, selected: Sequence[str]) -> dict[str, Project]:
    """Load a folder's project in each profile and each monorepo member, and return the first that has each service.

    Args:
        folder: where to start; ``None`` for the current directory.
        selected: the profiles to try first.
    """
    projects: dict[str, Project] = {}
    for project in _iterate_projects(folder, selected):
        projects = dict.fromkeys(project.manifest.services, project) | projects
    return projects


class ServiceFinder:
    """Looks a service up as in `map_services_to_projects`, but loads only as many projects as that takes."""

    def __init__(self, selected: Sequence[str]) -> None:
        self._unread = _iterate_projects(None, selected)
        self._projects: dict[str, Project] = {}

    def find_project(self, service: str) -> Project | None:
        while service not in self._projects and (project := next(self._unread, None)) is not None:
            for name in project.manifest.services:
                self._projects.setdefault(name, project)
        return self._projects.get(service)


def _iterate_projects(folder: str | None, selected: Sequence[str]) -> Iterator[Project]:
    if not may_have_project(folder or get_current_directory()):
        return
    selected_profiles = tuple(selected)
    # Each item is a directory and the profiles to load it with. The loop appends the items that it discovers.
    queue: list[tuple[str | None, tuple[str, ...]]] = [(folder, selected_profiles)]
    if selected_profiles:
        queue.append((folder, ()))
    queued = set(queue)
    for directory, profiles in queue:
        with suppress(FactoryWagerError):  # a command with --service works in spite of a broken manifest
            project = load_project(directory, profiles, os.environ, __version__)
            yield project

            discovered: list[tuple[str | None, tuple[str, ...]]] = []
            for profile in project.profiles:
                if profile != "default":
                    discovered.append((directory, (profile,)))
            # Every app and profile has the same apps, unless it lists more of its own.
            for member in project.list_member_folders() if directory != folder else project.list_apps():
                discovered += [(member, selected_profiles), (member, ())]
            queue += [item for item in dict.fromkeys(discovered) if item not in queued]
            queued.update(discovered)


def find_owning_project(folder: str | None, service: str) -> Project | None:
    """Return a folder's project in the app and the profile that have a service as their own, and do not inherit it."""
    project = map_services_to_projects(folder, ()).get(service)
    if project is None or project.manifest.select_service(service) == service:
        return project
    return map_services_to_projects(project.directory, [project.manifest.find_profile(service)]).get(service)
