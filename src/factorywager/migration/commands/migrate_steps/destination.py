"""`find_destination`: choose the service and project in which `migrate` stores the values."""

import os
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from factorywager.cli.project import current
from factorywager.errors import ArgumentValueError, NotFoundError
from factorywager.formats import dotenv
from factorywager.migration.importing.file_profiles import format_listed_path
from factorywager.migration.importing.finding import can_manifest_cover
from factorywager.migration.init.declaration_drafts import DeclarationDrafts
from factorywager.migration.init.initial import derive_subproject_service
from factorywager.migration.project_services import ProjectServices, find_common_folder, is_settings_folder
from factorywager.migration.selection import find_tool_service
from factorywager.model.paths import format_path, identify_path
from factorywager.model.shell import quote_argument
from factorywager.project import folder_services
from factorywager.project.dotenv.syntax.file_names import parse_mode, parse_profile
from factorywager.project.dotenv.syntax.profile_names import mentions_deployment, suggest_deployment
from factorywager.project.location import is_within, may_have_project
from factorywager.project.manifest_file import find_manifest_in
from factorywager.project.outcome import wipe_outcomes
from factorywager.project.survey.files import (
    TASK_FILES,
)

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.migration.commands.migrate import Options
    from factorywager.project.migrated.file_records import FileRecord
    from factorywager.project.project import Project
    from factorywager.project.value_files import ValueFile
    from factorywager.records.journal import Journal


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
        ArgumentValueError: the manifest is not valid, or lacks the files' profile; they have several services; or a
            deployment's secrets would become development's.
    """
    cwd = identify_path(os.curdir)
    if not session.has_named_service and (tool_service := find_tool_service(sources)) is not None:
        return MigrationDestination(tool_service, session.settings.service, cwd)

    folder = find_common_folder([source.path for source in sources if source.path is not None])
    if folder is None:
        # Piped values have no folder. If they are declared, as by `fw import -`, they are for the current one.
        is_for_this_project = options.declare and (options.is_import or may_have_project(cwd))
        if not is_for_this_project:
            return MigrationDestination(session.service, session.service, cwd)
        folder = cwd

    if options.declare:
        destination = _find_declared_destination(session, sources, journals, folder, cwd)
    else:
        destination = _find_undeclared_destination(session, sources, journals, folder, cwd)
        # Outside a project, there is no default profile to keep a deployment's file out of.
        if not destination.project:
            return destination

    is_users_choice = session.has_named_service or session.settings.profiles
    if not is_users_choice:
        _reject_deployment_files(sources, destination)
    return destination


def _reject_deployment_files(sources: Sequence[ValueFile], destination: MigrationDestination) -> None:
    """Keep a deployment's dotenv file out of a project's default profile, which the whole team may get.

    Raises:
        ArgumentValueError: there is such a file.
    """
    if destination.service != destination.base_service:
        return
    known = () if destination.project is None else destination.project.profiles
    for source in sources:
        if source.path is None or not dotenv.recognizes(name := os.path.basename(source.path)):
            continue
        is_inside = is_within(source.path, destination.folder)
        path = format_listed_path(source.path, destination.folder) if is_inside else name
        if mentions_deployment(parse_mode(name) or "") or suggest_deployment(path, known) is not None:
            file = format_path(source.path)
            raise ArgumentValueError(
                f"{file} is named like a deployment's file, but its secrets would become development's",
                hint=f"run `fw import {quote_argument(file)}`, which gives it a profile",
            )


def _find_declared_destination(
    session: Session, sources: Sequence[ValueFile], journals: Sequence[Journal[FileRecord]], folder: str, cwd: str
) -> MigrationDestination:
    """With `--declare`, the values go to the project whose manifest will declare them, which may be a new one."""
    profile = _infer_profile(session, sources)
    enclosing = _load_project(session, folder, profile)

    # A folder such as config/ has no programs of its own, so the new manifest belongs in the current one.
    if enclosing is None and not _has_task_files(folder):
        folder = cwd
    services = ProjectServices.for_files([os.path.join(folder, ".env")], journals)

    parent_manifest = None
    if enclosing is not None and can_manifest_cover(enclosing.directory, folder):
        if not _is_subproject(session, enclosing, folder, services, sources):
            return _use_project(session, enclosing, services, folder, cwd)
        parent_manifest = enclosing.manifest

    if session.has_named_service:
        return _use_named_service(session, None, services, folder)

    shared = session.settings.service
    referenced = _find_referenced_service(folder, sources)
    if {referenced, services.previous} <= {None, shared}:
        folder_services.find_folder_service(folder)  # raises if the record of the folder's service cannot be trusted

    base = referenced or services.preferred or shared
    # Teammates get the manifest too, and their shared service has other entries. So prefer one of the project's own.
    if base in (services.derived, shared):
        subproject_service = (
            None if parent_manifest is None else derive_subproject_service(parent_manifest.service, folder)
        )
        base = subproject_service or services.derived or shared
    return _use_folder_service(session, base, services, folder, cwd, profile=profile)


def _find_undeclared_destination(
    session: Session, sources: Sequence[ValueFile], journals: Sequence[Journal[FileRecord]], folder: str, cwd: str
) -> MigrationDestination:
    """Without `--declare`, the values go to the service that the folder already uses, or to the shared one."""
    project = _load_project(session, folder, None)
    services = ProjectServices.for_files([os.path.join(folder, ".env")], journals)
    # A folder such as ~/.aws is no project, so no service is named after it.
    if is_settings_folder(folder):
        services = services._replace(derived=None)

    if project is not None:
        return _use_project(session, project, services, folder, cwd)
    if session.has_named_service:
        return _use_named_service(session, None, services, folder)

    shared = session.settings.service
    referenced = _find_referenced_service(folder, sources)
    has_own_service = (
        referenced not in (None, shared)
        or services.previous not in (None, shared)
        or folder_services.find_folder_service(folder) is not None
    )
    if has_own_service or services.derived is None:
        return _use_folder_service(session, referenced or services.preferred or shared, services, folder, cwd)

    # The folder gets its own service only if its values would overwrite another folder's in the shared one.
    hint = _advise_on_conflict(folder, cwd, is_new=services.previous is None)
    fallback = MigrationDestination(
        service=services.derived,
        base_service=services.derived,
        folder=folder,
        previous_service=referenced or services.previous,
        conflict_hint=hint,
    )
    return MigrationDestination(
        shared, shared, folder, conflict_hint=hint, separate_service=services.derived, fallback=fallback
    )


def _find_referenced_service(folder: str, sources: Sequence[ValueFile]) -> str | None:
    """The service to which references in the files already lead; `init` chooses it too."""
    drafts = DeclarationDrafts(folder)
    for source in sources:
        drafts.add_value_file(source, example=False)
    return drafts.guess_service()


def _use_named_service(
    session: Session, project: Project | None, services: ProjectServices, folder: str
) -> MigrationDestination:
    service = session.service
    return MigrationDestination(service, service, folder, project, separate_service=services.find_alternative(service))


def _use_project(
    session: Session, project: Project, services: ProjectServices, folder: str, cwd: str
) -> MigrationDestination:
    manifest = project.manifest
    if session.has_named_service:
        return _use_named_service(session, project, services, folder)

    shared = session.settings.service
    return MigrationDestination(
        service=manifest.services[0],
        base_service=manifest.service,
        folder=folder,
        project=project,
        previous_service=None if services.previous in (shared, manifest.service) else services.previous,
        conflict_hint=None if manifest.service == shared else _advise_on_conflict(folder, cwd, is_new=False),
        separate_service=services.find_alternative(manifest.services[0]),
    )


def _use_folder_service(
    session: Session, base: str, services: ProjectServices, folder: str, cwd: str, *, profile: str | None = None
) -> MigrationDestination:
    service = f"{base}/{profile}" if profile else base
    is_shared = base == session.settings.service
    return MigrationDestination(
        service=service,
        base_service=base,
        folder=folder,
        conflict_hint=None if is_shared else _advise_on_conflict(folder, cwd, is_new=services.previous is None),
        separate_service=services.find_alternative(service),
    )


def _advise_on_conflict(folder: str, cwd: str, *, is_new: bool) -> str:
    options_hint = "overwrite the stored values (force=True), or skip a variable (without=VARIABLE)"
    if is_new:  # the stored values may belong to another project with this name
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
    names = [value.key for source in sources for value in source.values if value.key in project.manifest.declarations]
    resolver = current.create_resolver(session, project)
    try:
        outcomes = session.run(resolver.resolve_all(names))
    finally:
        resolver.close()
    wipe_outcomes(outcomes)
    return any(outcome.value is not None for outcome in outcomes.values())


def _has_task_files(folder: str) -> bool:
    return any(os.path.lexists(os.path.join(folder, name)) for name in ("manage.py", *TASK_FILES))
