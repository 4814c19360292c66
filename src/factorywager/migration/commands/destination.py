"""`find_destination`: choose the service and project in which `migrate` stores the values."""

from __future__ import annotations

import os
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from ...cli.project import current
from ...errors import NotFoundError
from ...formats import dotenv
from ...model.paths import format_path, identify_path
from ...project import folder_services
from ...project.dotenv.file_names import parse_profile
from ...project.location import may_have_project
from ...project.manifest_file import find_manifest_in
from ...project.needs.declaration_drafts import DeclarationDrafts
from ...project.needs.initial import derive_subproject_service
from ...project.outcome import wipe_outcomes
from ..importing.finding import can_manifest_cover
from ..project_services import ProjectServices, find_common_folder, is_settings_folder
from ..selection import find_tool_service
from ..starting.folder import TASK_FILES

if TYPE_CHECKING:
    from ...cli.session import Session
    from ...project.migrated.file_records import FileRecord
    from ...project.project import Project
    from ...project.value_files import ValueFile
    from ...records.journal import Journal
    from .migrate import Options


class MigrationDestination(NamedTuple):
    """The service and project that migrated values go to.

    Attributes:
        service: the service of the values.
        base_service: the project's service; each profile has an additional one.
        folder: the folder in which the search for the manifest begins, or that gets one.
        project: the folder's project; ``None`` if there is none yet.
        previous_service: the service of earlier values of the folder, if it is a different one.
        conflict_hint: the hint for a conflict with other values; ``None`` if they may be another project's.
        separate_service: a service that would separate this project's values from the conflicting ones.
        fallback: the folder's own service, if this is the shared one, for values that would overwrite others there.
    """

    service: str
    base_service: str
    folder: str
    project: Project | None = None
    previous_service: str | None = None
    conflict_hint: str | None = None
    separate_service: str | None = None
    fallback: MigrationDestination | None = None


def find_destination(
    session: Session, options: Options, sources: Sequence[ValueFile], journals: Sequence[Journal[FileRecord]]
) -> MigrationDestination:
    """The destination of these files' values: the service that the user has named, else that of their project.

    Outside a project it is the shared service, where programs that call ``Bun.secrets`` look for them.

    Args:
        journals: the earlier migrations.

    Raises:
        ArgumentValueError: the manifest is not valid, or lacks the files' profile; or they have several services.
    """
    cwd = identify_path(os.curdir)
    if not session.has_named_service and (named_service := find_tool_service(sources)) is not None:
        return MigrationDestination(named_service, session.settings.service, cwd)
    folder = find_common_folder([source.path for source in sources if source.path is not None])
    if folder is None and options.declare and (options.is_import or may_have_project(cwd)):
        folder = cwd  # piped values are for this project
    if folder is None:
        return MigrationDestination(session.service, session.service, cwd)
    profile = _infer_profile(session, sources) if options.declare else None
    project = _load_project(session, folder, profile)
    if options.declare and project is None and not _has_task_files(folder):
        folder = cwd
    services = ProjectServices.for_files([os.path.join(folder, ".env")], journals)
    if not options.declare and is_settings_folder(folder):
        services = services._replace(derived=None)
    parent_manifest = None if project is None else project.manifest
    is_member = project is not None and can_manifest_cover(project.directory, folder)
    if (
        options.declare
        and project is not None
        and (not is_member or _is_subproject(session, project, folder, services, sources))
    ):
        project = None
    shared = session.settings.service
    if session.has_named_service:
        return MigrationDestination(
            session.service,
            session.service,
            folder,
            project,
            separate_service=services.find_alternative(session.service),
        )
    if project is not None:
        manifest = project.manifest
        former = None if services.previous in (None, shared, manifest.service) else services.previous
        service, base = manifest.services[0], manifest.service
    else:
        drafts = DeclarationDrafts(folder)
        for source in sources:
            drafts.add_value_file(source, example=False)
        # The service to which references in the files already lead; `init` chooses it too.
        referenced_service = drafts.guess_service()
        is_loose = {referenced_service, services.previous} <= {None, shared} and folder_services.find_folder_service(
            folder
        ) is None
        if is_loose and not options.declare and services.derived is not None:
            hint = _advise_on_conflict(folder, cwd, is_new=services.previous is None)
            own_service = MigrationDestination(
                service=services.derived,
                base_service=services.derived,
                folder=folder,
                previous_service=referenced_service or services.previous,
                conflict_hint=hint,
            )
            return MigrationDestination(
                shared, shared, folder, conflict_hint=hint, separate_service=services.derived, fallback=own_service
            )
        base, former = referenced_service or services.preferred or shared, None
        # the manifest is shared with teammates, whose shared service has other entries
        if options.declare and base in (services.derived, shared):
            subproject_service = (
                derive_subproject_service(parent_manifest, folder)
                if parent_manifest is not None and is_member
                else None
            )
            base = subproject_service or services.derived or shared
        service = f"{base}/{profile}" if profile else base
    advice = (
        None
        if base == shared
        else _advise_on_conflict(folder, cwd, is_new=project is None and services.previous is None)
    )
    return MigrationDestination(
        service=service,
        base_service=base,
        folder=folder,
        project=project,
        previous_service=former,
        conflict_hint=advice,
        separate_service=services.find_alternative(service),
    )


def _advise_on_conflict(folder: str, cwd: str, *, is_new: bool) -> str:
    options_hint = "overwrite the stored values (force=True), or skip a variable (without=VARIABLE)"
    if is_new:  # what is there may be of another project with this name
        options_hint = f"use a separate service for this project (service=NAME), {options_hint}"
    return (
        options_hint
        if folder == cwd
        else f"run the command in {format_path(folder)} to store its secrets separately, or {options_hint}"
    )


def _infer_profile(session: Session, sources: Sequence[ValueFile]) -> str | None:
    """The profile of these files, by their names: ``production`` of ``.env.production``."""
    files = [os.path.basename(source.path or "") for source in sources]
    profiles = {parse_profile(file) if dotenv.recognizes(file) else None for file in files}
    return profiles.pop() if len(profiles) == 1 and not session.settings.profiles else None


def _load_project(session: Session, folder: str, profile: str | None) -> Project | None:
    """The project of a folder, in that profile."""
    if not may_have_project(folder):
        return None
    if profile is not None:
        session.settings = session.settings.under(profile=profile)
    with suppress(NotFoundError):
        return current.load_project(session, session.settings.profiles, folder)
    return None


def _is_subproject(
    session: Session, project: Project, folder: str, services: ProjectServices, sources: Sequence[ValueFile]
) -> bool:
    """Whether a folder is to be a project of its own below another one.

    It has programs of its own, or it is the current one, and the project above has values of the same variables.
    """
    if find_manifest_in(folder) is not None or services.previous == project.manifest.service:
        return False
    if _has_task_files(folder) or folder != identify_path(os.curdir):
        return _has_task_files(folder)
    names = [found.key for source in sources for found in source.values if found.key in project.manifest.declarations]
    resolver = current.create_resolver(session, project)
    try:
        outcomes = session.run(resolver.resolve_all(names))
    finally:
        resolver.close()
    wipe_outcomes(outcomes)
    return any(each.value is not None for each in outcomes.values())


def _has_task_files(folder: str) -> bool:
    return any(os.path.lexists(os.path.join(folder, name)) for name in ("manage.py", *TASK_FILES))
