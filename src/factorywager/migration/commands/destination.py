"""`destination_of`: find the service to which the values of files go, and its project."""

from __future__ import annotations

import os
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from ...errors import ArgumentValueError, NotFoundError
from ...formats import dotenv
from ...project import current, folders
from ...project.dotenv.file_names import profile_of
from ...project.location import may_have_project
from ...project.manifest_file import manifest_in
from ...project.needs.declaration_drafts import Drafts
from ...project.needs.initial import part_of
from ...project.outcome import wipe
from ..importing.finding import may_include
from ..project import ProjectServices, folder_of, is_settings_folder
from ..selection import service_of
from ..starting.folder import TASK_FILES

if TYPE_CHECKING:
    from ...cli.session import Session
    from ...ledger.journal import Journal
    from ...project.project import Project
    from ...project.value_files import ValueFile
    from ..notes import FileNote
    from .migrate import Options


class Destination(NamedTuple):
    """The service and project that migrated values go to.

    Attributes:
        service: that of the values.
        base: that of the project, which has a further one for each profile.
        folder: the folder in which the search for the manifest begins, or that gets one.
        project: the folder's project; ``None`` if there is none yet.
        former: the service of earlier values of the folder, if it is a different one.
        advice: the hint for a conflict with other values; ``None`` if they may be another project's.
        apart: a service that would keep this project's values apart from those.
        fallback: the folder's own service, if this is the shared one, for values that would overwrite others there.
    """

    service: str
    base: str
    folder: str
    project: Project | None = None
    former: str | None = None
    advice: str | None = None
    apart: str | None = None
    fallback: Destination | None = None


def destination_of(
    session: Session, options: Options, read: Sequence[ValueFile], journals: Sequence[Journal[FileNote]]
) -> Destination:
    """The destination of these files' values: the service that the user has named, else that of their project.

    Outside a project it is the shared service, where programs that call ``Bun.secrets`` look for them.

    Args:
        journals: the earlier migrations.

    Raises:
        ArgumentValueError: the manifest is not valid, or lacks the files' profile; or they have several services.
    """
    here = os.path.realpath(os.curdir)
    if not session.has_named_service and (told := service_of(read)) is not None:
        return Destination(told, session.settings.service, here)
    folder = folder_of([source.path for source in read if source.path is not None])
    if folder is None:
        return Destination(session.service, session.service, here)
    profile = _profile(session, read) if options.declare else None
    project = _project(session, folder, profile)
    if options.declare and project is None and not _has_programs(folder):
        folder = here
    services = ProjectServices.of([os.path.join(folder, ".env")], journals)
    if not options.declare and is_settings_folder(folder):
        services = services._replace(own=None)
    above = None if project is None else project.manifest
    is_member = project is not None and may_include(project.directory, folder)
    if (
        options.declare
        and project is not None
        and (not is_member or _is_part(session, project, folder, services, read))
    ):
        project = None
    shared = session.settings.service
    if session.has_named_service:
        return Destination(
            session.service, session.service, folder, project, apart=services.other_than(session.service)
        )
    if project is not None:
        own = project.manifest
        former = None if services.earlier in (None, shared, own.service) else services.earlier
        service, base = own.services[0], own.service
    else:
        drafts = Drafts(folder)
        for source in read:
            drafts.read(source, example=False)
        referred = drafts.service()  # where references in the files lead already: `init` chooses it, too
        is_loose = {referred, services.earlier} <= {None, shared} and folders.service_of(folder) is None
        if is_loose and not options.declare and services.own is not None:
            hint = _advice(folder, here, is_new=services.earlier is None)
            own_service = Destination(services.own, services.own, folder, None, referred or services.earlier, hint)
            return Destination(shared, shared, folder, advice=hint, apart=services.own, fallback=own_service)
        base, former = referred or services.proposed or shared, None
        if options.declare and base in (services.own, shared):  # others get the file, and share other things
            part = part_of(above, folder) if above is not None and is_member else None
            base = part or services.own or shared
        service = f"{base}/{profile}" if profile else base
    advice = None if base == shared else _advice(folder, here, is_new=project is None and services.earlier is None)
    return Destination(service, base, folder, project, former, advice, services.other_than(service))


def _advice(folder: str, here: str, *, is_new: bool) -> str:
    taking = "overwrite the stored values (force=True), or skip a variable (without=VARIABLE)"
    if is_new:  # what is there may be of another project with this name
        taking = f"use a separate service for this project (service=NAME), {taking}"
    return (
        taking
        if folder == here
        else f"run the command in {os.path.relpath(folder)} to store its secrets separately, or {taking}"
    )


def _profile(session: Session, read: Sequence[ValueFile]) -> str | None:
    """The profile of these files, by their names: ``production`` of ``.env.production``."""
    files = [os.path.basename(source.path or "") for source in read]
    profiles = {profile_of(file) if dotenv.recognizes(file) else None for file in files}
    return profiles.pop() if len(profiles) == 1 and not session.settings.profiles else None


def _project(session: Session, folder: str, profile: str | None) -> Project | None:
    """The project of a folder, in that profile."""
    if not may_have_project(folder):
        return None
    if profile is not None:
        session.settings = session.settings.under(profile=profile)
    with suppress(NotFoundError):
        try:
            return current.project_of(session, session.settings.profiles, folder)
        except ArgumentValueError as error:
            if profile is not None and "profile" in error.message and profile in error.message:
                error.hint = f'add `[profiles.{profile}]` with `inherits = ["default"]` to factorywager.toml'
            raise
    return None


def _is_part(
    session: Session, project: Project, folder: str, services: ProjectServices, read: Sequence[ValueFile]
) -> bool:
    """Whether a folder is to be a project of its own below another one.

    It has programs of its own, or it is the current one, and the project above has values of the same variables.
    """
    if manifest_in(folder) is not None or services.earlier == project.manifest.service:
        return False
    if _has_programs(folder) or folder != os.path.realpath(os.curdir):
        return _has_programs(folder)
    names = [found.key for source in read for found in source.found if found.key in project.manifest.declarations]
    resolver = current.resolver_of(session, project)
    try:
        outcomes = session.run(resolver.resolve_all(names))
    finally:
        resolver.close()
    wipe(outcomes)
    return any(each.value is not None for each in outcomes.values())


def _has_programs(folder: str) -> bool:
    return any(os.path.lexists(os.path.join(folder, name)) for name in ("manage.py", *TASK_FILES))
