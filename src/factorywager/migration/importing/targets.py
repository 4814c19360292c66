"""`ImportTarget`: the manifest and the service that a folder's secrets go to."""

import os
import re
from collections.abc import Collection, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, NamedTuple
lazy import tomllib

from factorywager.errors import ConflictError, NotFoundError
from factorywager.migration.init.declaration_drafts import DeclarationDrafts
from factorywager.migration.init.initial import derive_subproject_service
from factorywager.migration.project_services import ProjectServices
from factorywager.model import __version__
from factorywager.model.paths import identify_path
from factorywager.model.settings import DEFAULT_SERVICE
from factorywager.project.location import may_have_project
from factorywager.project.manifest.compiled import DotenvTable
from factorywager.project.manifest_file import ManifestFile, find_manifest_in
from factorywager.project.project import Project, load_project

from .finding import can_manifest_cover, is_app

if TYPE_CHECKING:
    from collections.abc import Mapping

    from factorywager.project.manifest.compiled import Declaration
    from factorywager.project.migrated.file_records import FileRecord
    from factorywager.project.value_files import ValueFile
    from factorywager.records.journal import Journal


class ImportTarget(NamedTuple):
    """A folder that secrets are imported into: it has a manifest, or is about to get one.

    Attributes:
        service: the service of its entries in the default profile.
        project: the project that applies to the folder now, which may be a parent's.
        manifest_file: its own manifest; ``None`` if it has none yet.
        manifest_tables: the tables of that manifest.
    """

    folder: str
    service: str
    project: Project | None
    manifest_file: ManifestFile | None
    manifest_tables: Mapping[str, Any]

    @property
    def declarations(self) -> Mapping[str, Declaration]:
        """The folder's current declarations, including inherited ones."""
        return {} if self.project is None else self.project.manifest.declarations

    @property
    def dotenv_table(self) -> DotenvTable:
        """Its ``[dotenv]`` table; empty if it has none."""
        tables = () if self.project is None else self.project.manifest.dotenvs
        return next((table for table in tables if table.directory == self.folder), DotenvTable(self.folder))

    def get_profile_service(self, profile: str | None) -> str:
        """The service of a profile's entries."""
        return self.service if profile is None else f"{self.service}/{profile}"


class ServiceDefaults(NamedTuple):
    """The inputs for choosing a new manifest's service.

    Attributes:
        default: the one that all projects share, or the one that the user named.
        journals: the earlier migrations.
    """

    default: str
    is_named: bool
    journals: Sequence[Journal[FileRecord]]


def find_project(folder: str, profiles: Sequence[str] = ()) -> Project | None:
    """The project that applies to a folder; ``None`` if there is none."""
    if may_have_project(folder):
        with suppress(NotFoundError):
            return load_project(folder, profiles, os.environ, __version__)
    return None


def choose_manifest_folder(folder: str, sources: Sequence[ValueFile]) -> str:
    """The folder whose manifest gets these files' secrets.

    A folder below a project gets its own if it is an app, or if the project has other values of the same variables.
    """
    project = find_project(folder)
    if project is None or is_app(folder):
        return folder

    # Files that the project has imported before stay with it.
    imported_paths = _list_imported_paths(project)
    new_sources = [source for source in sources if source.path not in imported_paths]
    if not new_sources:
        return project.directory

    # If the project declares DB_PASSWORD already, that of a new file needs an entry in another manifest.
    new_names = {value.key for source in new_sources for value in source.values}
    if not new_names.isdisjoint(project.manifest.declarations):
        return folder
    # A manifest in the home directory, for example, takes no other folder's secrets.
    if not can_manifest_cover(project.directory, folder):
        return folder
    return project.directory


def _list_imported_paths(project: Project) -> set[str]:
    """Return the real paths of the files in a project's own ``[dotenv]`` table."""
    for table in project.manifest.dotenvs:
        if table.directory == project.directory:
            return {identify_path(os.path.join(table.directory, file)) for file in table.files}
    return set()


def find_target(
    folder: str,
    sources: Sequence[ValueFile],
    services: ServiceDefaults,
    taken: Collection[str],
    root: ImportTarget | None = None,
) -> ImportTarget:
    """The target of a folder.

    Args:
        taken: the services of the other folders of this import.
        root: the one that lists the folder as its app.

    Raises:
        ConflictError: the user named a service, and the manifest has another one.
    """
    project, file = find_project(folder), find_manifest_in(folder)
    if project is not None:
        project.require_checked_out()
    if file is None or project is None:
        service = _choose_service(folder, sources, project, services, taken, root)
        return ImportTarget(folder, service, project, None, {})
    written = tomllib.loads(file.text)
    for name in file.parent_tables:
        written = written[name]
    service = project.manifest.service
    if services.is_named and not taken and services.default.partition("/")[0] != service != services.default:
        raise ConflictError(
            f"this project uses the service {service}, not {services.default}",
            hint="run the command without --service",
        )
    return ImportTarget(folder, service, project, file, written)


def find_existing_target(folder: str) -> ImportTarget:
    """The target of a folder that has been imported, as its manifest is now."""
    return find_target(folder, (), ServiceDefaults(DEFAULT_SERVICE, is_named=False, journals=()), ())


def _choose_service(
    folder: str,
    sources: Sequence[ValueFile],
    parent_project: Project | None,
    services: ServiceDefaults,
    taken: Collection[str],
    root: ImportTarget | None,
) -> str:
    known = ProjectServices.for_files([os.path.join(folder, ".env")], services.journals)
    service = services.default
    if not services.is_named:
        drafts = DeclarationDrafts(folder)  # references in the files show where their values are already
        for source in sources:
            if b"fw://" in source.raw:
                drafts.add_value_file(source, example=False)
        service = drafts.guess_service() or known.preferred or service
        if service in (known.derived, services.default):
            above = _find_service_above(folder, parent_project, root, known)
            service = (above and derive_subproject_service(above, folder)) or known.derived or services.default

    others = {
        *taken,
        *(() if parent_project is None else [parent_project.manifest.service, *_list_members(parent_project, folder)]),
    }
    parts = [
        re.sub(r"[^a-z0-9_-]+", "-", subproject_service.lower())
        for subproject_service in reversed(folder.split(os.sep))
    ]
    while service in others:
        service = f"{service}.{parts.pop(0) or 'app'}"
    return service


def _find_service_above(
    folder: str, parent_project: Project | None, root: ImportTarget | None, known: ProjectServices
) -> str | None:
    """The service that an app's begins with; ``None`` if the app is named after its remote or itself."""
    if parent_project is not None and can_manifest_cover(parent_project.directory, folder):
        return parent_project.manifest.service
    # A package's name, as in `local.api`, is that of many other repositories' apps too.
    if root is None or not known.is_local or known.previous or not can_manifest_cover(root.folder, folder):
        return None
    return None if (known.derived or "").startswith(f"{root.service}.") else root.service


def _list_members(project: Project, excluded: str) -> list[str]:
    """The services of a project's members."""
    folders = [folder for folder in project.list_apps() if folder != excluded]
    return [member.manifest.service for member in map(find_project, folders) if member is not None]
