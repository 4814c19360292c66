"""Whether this user has imported or set up a checkout. The start hooks get secrets nowhere else."""

import os
from typing import TYPE_CHECKING

from factorywager.model import __version__
from factorywager.model.home import user_home
from factorywager.model.paths import identify_path
from factorywager.model.settings import Settings, is_behind_broker
from factorywager.project.folder_services import (
    MIGRATED,
    SET_UP,
    find_folder_service,
    list_folder_services,
    plan_service_record,
)
from factorywager.project.location import MANIFEST_NAME, is_within, may_have_project
from factorywager.project.ownership.guard import ServiceGuard, find_ownership
from factorywager.project.project import Project, load_project
from factorywager.system.repositories import find_worktree_root, list_search_path
lazy from factorywager.project.hints import HintBuilder

if TYPE_CHECKING:
    from collections.abc import Iterator

    from factorywager.project.manifest_file import ManifestChange


def plan_checkout_record(folder: str, service: str) -> ManifestChange | None:
    """Return the change that puts a project's folder on record; ``None`` if it is, or if an agent asks."""
    if is_behind_broker() or find_folder_service(folder, above=False, own=True) == service:
        return None
    return plan_service_record(folder, service, SET_UP)


def plan_project_records(project: Project) -> list[ManifestChange]:
    """Like `plan_checkout_record`, also for the monorepo's top and apps, whose services may be named after packages."""
    services = {app.directory: app.manifest.service for app in (project, *map(_load_project, project.list_apps()))}
    services.setdefault(project.root, project.manifest.document["services"][0])
    return list(filter(None, (plan_checkout_record(*record) for record in services.items())))


def advise_setup(project: Project) -> str:
    """Say how a checkout gets on record. Without its profile, a server would get the example's settings."""
    if not project.manifest.has_selected_profile:
        return "run `fw setup`"
    return f"run `{HintBuilder(Settings.current()).format_command('setup', project=project)}`"


def is_in_own_checkout(directory: str) -> bool:
    """Whether a project in a folder's checkout is on record. A monorepo may have only its apps there.

    Raises:
        FactoryWagerError: a record, or the manifest of a repository that does not own its service, cannot be read.
    """
    return any(
        find_ownership(folder, service).relation != "foreign" or is_own_project(_load_project(folder))
        for folder, service in _list_records(directory)
        if may_have_project(folder)
    )


def is_own_project(project: Project) -> bool:
    """Whether the manifests name the services on record, so that a changed one cannot reach other secrets."""
    members = project.list_member_folders()
    submodules = [member for member in members if find_worktree_root(member) == member]
    records: dict[str, set[str]] = {}
    for directory in (project.directory, *submodules):
        for folder, service in _list_records(directory):
            records.setdefault(folder, set()).add(service)
    return all(_matches_records(app, records) for app in (project, *map(_load_project, members)))


def _matches_records(project: Project, records: dict[str, set[str]]) -> bool:
    """Whether a project names only services on record, given those by folder."""
    top, *apps = project.manifest.document["services"]
    if project.directory in records and project.manifest.service not in records[project.directory]:
        return False

    # An import records only the folders with secrets, so an app's record may stand for its monorepo.
    recorded = set().union(*records.values())
    if top not in recorded and not _has_recorded_app(project.root, top, records):
        return False

    unknown = {service for service in apps if service not in recorded and not service.startswith(f"{top}.")}
    if unknown and not unknown <= list_former_services(project.root):
        return False
    return not ServiceGuard(project, allowed=lambda: False).list_foreign_services()


def _has_recorded_app(root: str, top: str, records: dict[str, set[str]]) -> bool:
    """Whether a folder below a monorepo's root is on record with a service that begins with the monorepo's."""
    below = (folder for folder in records if is_within(os.path.dirname(folder), root))
    return any(service.startswith(f"{top}.") for folder in below for service in records[folder])


def list_former_services(root: str) -> set[str]:
    """The services on record for a workspace's folders that are gone, such as a renamed or deleted app's."""
    records = (record for kind in (MIGRATED, SET_UP) for record in list_folder_services(root, kind, own=True))
    return {service for folder, service in records if not os.path.isdir(folder)}


def _list_records(directory: str) -> Iterator[tuple[str, str]]:
    """Yield the recorded folders of a directory's checkout, each with its service.

    Outside of git, the checkout begins at the highest manifest. So it does if the repository is the home directory.
    """
    home = identify_path(user_home() or os.sep)
    repository = find_worktree_root(directory)
    top = repository
    if top is None or is_within(home, top):
        folders = [folder for folder in list_search_path(directory) if not is_within(home, folder)]
        top = next(filter(_begins_project, reversed(folders)), None)
    if top is None:
        return
    for kind in (MIGRATED, SET_UP):
        for folder, service in list_folder_services(top, kind, own=True):
            if os.path.isdir(folder) and find_worktree_root(folder) == repository:
                yield folder, service


def _begins_project(folder: str) -> bool:
    is_recorded = any(find_folder_service(folder, above=False, kind=kind) for kind in (MIGRATED, SET_UP))
    return is_recorded or os.path.lexists(os.path.join(folder, MANIFEST_NAME))


def _load_project(folder: str) -> Project:
    return load_project(folder, (), os.environ, __version__)
