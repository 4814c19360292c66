"""Which folders are a workspace's apps, and which of them is a copy of another.

``members`` marks a workspace's root, and lists the apps that `fw import` has seen. Any other folder below the root
that has a manifest is an app too, unless it is a sample or another project. So renaming, moving, adding or deleting one
needs no command.

Being an app grants nothing: `ServiceGuard` and `Trust` judge each manifest by itself, and `fw allow` at the root covers
only the listed ones.
"""

import os
from collections.abc import Collection, Sequence
from itertools import repeat
from typing import TYPE_CHECKING, Final

from factorywager.errors import ConflictError
from factorywager.model.paths import format_path, identify_path, make_relative_path

from .app_search import find_unlisted_manifests, list_sparse_folders
from .location import has_manifest, is_within

if TYPE_CHECKING:
    from .project import Project

# A manifest in such a folder is a fixture or a template.
_SAMPLE_FOLDERS: Final = frozenset(
    {"test", "tests", "__tests__", "testdata", "fixtures", "__fixtures__", "example", "examples", "template",
     "templates", "sample", "samples", "node_modules", "vendor", "third_party", "third-party"}
)  # fmt: skip


def find_apps(project: Project, *, is_thorough: bool = False) -> list[str]:
    """Return the folders of all apps in a project's workspace, the listed ones first. A sparse checkout lacks some.

    Args:
        is_thorough: whether to search all untracked folders too, which may take as long as the rest of `fw run`.
            Later calls know the apps that this finds.
    """
    listed = list(dict.fromkeys(project.manifest.members))
    if not listed:
        return []

    missing = {folder for folder in listed if not has_manifest(folder)}
    candidates = find_unlisted_manifests(project.root, listed, missing, is_thorough=is_thorough)
    unlisted = [folder for folder in candidates if _is_app(project, folder, missing)]

    absent = {folder for folder in missing if not _is_on_other_branch(project, folder, unlisted)}
    return [folder for folder in (*listed, *unlisted) if folder not in absent]


def find_apps_below(project: Project) -> list[str]:
    """Return the folders of the apps below a project's own. In an app's folder, nothing is searched."""
    below = os.path.join(project.directory, "")
    if not any(map(str.startswith, project.manifest.members, repeat(below))):
        return []
    return [folder for folder in find_apps(project) if folder.startswith(below)]


def find_deleted_apps(project: Project) -> set[str]:
    """Return the listed folders that were deleted or renamed, unlike those that a sparse checkout lacks."""
    gone = {folder for folder in project.manifest.members if not os.path.lexists(folder)}
    return gone and gone - list_sparse_folders(project.root)


def find_copies(apps: Sequence[Project]) -> dict[str, str]:
    """Return the folders of the copies among all apps of a workspace, each with that of its original.

    A copy is an unlisted app with the service of another. Two listed apps with one service share it on purpose, and a
    renamed app is no copy, because its old folder is gone. If that was copied too, each counts as a copy of the other.
    """
    by_service: dict[str, list[Project]] = {}
    for app in apps:
        by_service.setdefault(app.manifest.service, []).append(app)

    originals = {}
    for sharing in by_service.values():
        for app in sharing:
            others = [other.directory for other in sharing if _may_stem_from(app, other)]
            if others and _may_be_copy(app):
                originals[app.directory] = others[0]
    return originals


def find_original(app: Project) -> str | None:
    """Return the folder of the app of which this one is a copy, if it is one; see `find_copies`."""
    if not _may_be_copy(app):
        return None
    folders = find_apps(app)
    if app.directory not in folders:
        folders = find_apps(app, is_thorough=True)
    # A fixture or an ignored folder may use an app's service: `fw import` would not separate it.
    if app.directory not in folders:
        return None
    others = filter(None, map(app.load_folder, filter(has_manifest, folders)))
    return find_copies([*others, app]).get(app.directory)


def find_copy_error(app: Project) -> ConflictError | None:
    """Return the error for a command that would treat a copied app as its original; ``None`` if it is no copy."""
    original = find_original(app)
    if original is None:
        return None
    copy, other = (format_path(make_relative_path(folder, app.root)) for folder in (app.directory, original))
    return ConflictError(
        f"{copy} is a copy of {other}, and still uses that app's secrets",
        hint="run `fw import` to give it its own secrets, with the same values; to share them, add it to `members`",
    )


def _may_be_copy(app: Project) -> bool:
    """Whether a project is an unlisted app that names a service."""
    listed = app.manifest.members
    if not listed or app.directory in listed:
        return False
    # The root has the listed apps below it, and an app may be listed through a link.
    if any(is_within(identify_path(folder), app.directory) for folder in listed):
        return False
    parent = app.load_folder(os.path.dirname(app.directory))
    return parent is not None and app.manifest.service not in parent.manifest.document["services"]


def _may_stem_from(app: Project, other: Project) -> bool:
    """A manifest with another name and no imported files was written by hand, to use the other's service."""
    if app.directory == other.directory:
        return False
    is_imported = any(table.directory == app.directory for table in app.manifest.dotenvs)
    return is_imported or app.manifest.project == other.manifest.project


def _is_app(project: Project, folder: str, missing: Collection[str]) -> bool:
    """Whether an unlisted folder with a manifest is an app."""
    listed = project.manifest.members
    # A manifest between the root and its apps has what they share.
    if any(is_within(member, folder) for member in listed):
        return False
    if _is_sample(project, folder, missing):
        return False

    app = project.load_folder(folder)
    # A broken manifest may be a template, and must not stop the others. A renamed app's has to be reported.
    if app is None:
        return (_is_beside_app(project, folder) or _has_name_of(folder, missing)) and _has_lost_app(project, missing)
    # With `root = true`, or as another repository, a folder does not inherit the list.
    if set(listed).isdisjoint(app.manifest.members):
        return False
    if folder in map(identify_path, listed):
        return False
    if _is_in_apps_folder(project, folder) or not _has_unrelated_service(app):
        return True
    # Nothing tells which service a moved app had.
    return _has_lost_app(project, missing)


def _has_unrelated_service(app: Project) -> bool:
    """Whether a manifest names a service that was chosen for another project, as a vendored one does."""
    service = app.manifest.service
    if service == app.manifest.project:  # it names none
        return False

    parent = app.load_folder(os.path.dirname(app.directory))
    above = () if parent is None else parent.manifest.document["services"]
    if any(f"{service}.".startswith(f"{other}.") for other in above):
        return False
    listed = filter(None, map(app.load_folder, filter(has_manifest, app.manifest.members)))
    return all(other.manifest.service != service for other in listed)


def _has_lost_app(project: Project, missing: Collection[str]) -> bool:
    """Whether a listed app may have moved, unlike one that a sparse checkout lacks."""
    return bool(missing) and not list_sparse_folders(project.root).issuperset(missing)


def _is_sample(project: Project, folder: str, missing: Collection[str]) -> bool:
    if _is_in_apps_folder(project, folder):
        return False
    if _has_name_of(folder, missing):
        return False
    return not _SAMPLE_FOLDERS.isdisjoint(make_relative_path(folder, project.root).split(os.sep))


def _is_in_apps_folder(project: Project, folder: str) -> bool:
    """Whether a folder is in one that is only for apps, where even apps/templates is one."""
    return os.path.dirname(folder) != project.root and _is_beside_app(project, folder)


def _is_beside_app(project: Project, folder: str) -> bool:
    return os.path.dirname(folder) in map(os.path.dirname, project.manifest.members)


def _has_name_of(folder: str, others: Collection[str]) -> bool:
    return os.path.basename(folder) in map(os.path.basename, others)


def _is_on_other_branch(project: Project, folder: str, unlisted: Sequence[str]) -> bool:
    """Whether a listed folder without a manifest is an imported app whose manifest only another branch has."""
    if not os.path.isdir(folder):
        return False
    app = project.load_folder(folder)
    if app is None or app.directory != identify_path(folder):
        return False

    # After a pulled rename, the ignored dotenv file stays in the old folder.
    others = filter(None, map(project.load_folder, unlisted))
    return all(other.manifest.service != app.manifest.service for other in others)
