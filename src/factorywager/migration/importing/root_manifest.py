"""Keep the manifest at a workspace's root current: the apps that it lists, and the profiles that they have."""

import os
from collections.abc import Collection, Iterable, Sequence
from typing import TYPE_CHECKING

from factorywager.migration.checkout import load_project
from factorywager.model.paths import identify_path, make_relative_path
from factorywager.project.location import is_within
from factorywager.project.manifest.compiled import DEFAULT_PROFILE
from factorywager.project.workspace import find_apps, find_copies, find_deleted_apps, find_original

from .manifests import draft_manifest
from .targets import find_existing_target

if TYPE_CHECKING:
    from factorywager.project.manifest_file import ManifestChange
    from factorywager.project.project import Project

    from .planning import FolderPlan
    from .targets import ImportTarget


def draft_root_manifest(
    root: ImportTarget, plan: FolderPlan | None, imported: Sequence[str], profiles: Iterable[str | None] = ()
) -> ManifestChange | None:
    """Return the root's new manifest, or ``None`` if it stays as it is; raises as `draft_manifest`.

    Args:
        plan: for the root's own secrets.
        imported: the folders of the apps that this import gives a service of their own, or secrets.
        profiles: those that it gives them.
    """
    listed = root.manifest_tables.get("project", {}).get("members", [])
    project = root.project if listed else None
    apps = [] if project is None else _load_apps(project)
    deleted = () if project is None else find_deleted_apps(project)

    # Listing a copy would make it share its original's secrets for good.
    copies = find_copies(apps)
    folders = [*(app.directory for app in apps if app.directory not in copies), *imported]

    members = {identify_path(os.path.join(root.folder, member)): member for member in listed}
    for folder in folders:
        members.setdefault(folder, make_relative_path(folder, root.folder).replace(os.sep, "/"))
    current = [member for folder, member in members.items() if folder not in deleted]

    shared = _list_shared_profiles(apps, profiles)
    return draft_manifest(root, plan, members=None if current == listed else current, profiles=shared)


def plan_listing(root_folder: str, apps: Sequence[str]) -> ManifestChange | None:
    """Return the change that adds apps to a workspace's ``members``; ``None`` if that folder lists no apps."""
    root = find_existing_target(root_folder)
    if not root.manifest_tables.get("project", {}).get("members"):
        return None
    return draft_root_manifest(root, None, apps)


def list_new_app(folder: str) -> None:
    """List a folder that has just got a manifest, so that `fw run` at the root finds it before ``git add``."""
    app = load_project(folder)
    # A fixture's manifest makes no app.
    if app is None or folder not in find_apps(app, is_thorough=True) or find_original(app) is not None:
        return
    if change := plan_listing(app.root, [folder]):
        change.write()


def _load_apps(root: Project) -> list[Project]:
    folders = [
        folder for folder in find_apps(root, is_thorough=True) if is_within(os.path.dirname(folder), root.directory)
    ]
    return list(filter(None, map(load_project, folders)))


def _list_shared_profiles(apps: Collection[Project], new: Iterable[str | None]) -> list[str]:
    """Return the apps' profiles that the root can declare."""
    profiles = dict.fromkeys([*(name for app in apps for name in app.profiles), *filter(None, new)])
    profiles.pop(DEFAULT_PROFILE, None)

    # An app would take `inherits` from the root, and with it the development values that it has done without.
    for app in apps:
        for name in profiles.keys() & app.profiles:
            selected = load_project(app.directory, [name])
            if selected is None or DEFAULT_PROFILE not in selected.manifest.profiles:
                del profiles[name]
    return list(profiles)
