"""The project that a command runs in, and its resolver.  Each is created once per session."""

import os
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError, NotFoundError
lazy from factorywager.model import __version__
lazy from factorywager.model.paths import get_current_directory
lazy from factorywager.project.inventory import take_inventory
lazy from factorywager.project.location import may_have_project
lazy from factorywager.project.ownership.guard import ServiceGuard
lazy from factorywager.project.project import load_project as read_project
lazy from factorywager.project.resolver import Resolver
lazy from factorywager.project.service_projects import ServiceFinder
lazy from factorywager.project.trust import Trust

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from factorywager.cli.session import Session
    from factorywager.model import Info, Secret
    from factorywager.project.inventory import Inventory
    from factorywager.project.manifest.compiled import Declaration, Manifest
    from factorywager.project.project import Project
    from factorywager.project.sources.lease_source import LeaseProvider


def project(session: Session) -> Project:
    """The project of the current directory, with the profiles that ``--profile`` or the settings name.

    Raises:
        NotFoundError: there is none.
        ArgumentValueError: its manifests are invalid.
    """
    return session.get_cached(_load_current_project)


def _load_current_project(session: Session) -> Project:
    return load_project(session, session.settings.profiles)


def load_project(session: Session, profiles: Sequence[str], directory: str | None = None) -> Project:
    """Read a project with other profiles than the settings', or of a different directory."""
    loaded = read_project(directory, profiles, os.environ, __version__)
    for warning in loaded.warnings:
        session.output.warning(warning)
    add_guard(session, loaded)
    return loaded


def add_guard(session: Session, project: Project) -> ServiceGuard:
    """Have the session check its operations on the services that a project's manifest names."""
    guard = ServiceGuard(project, partial(_is_allowed, project))
    session.guards.append(guard)
    return guard


def find_service_project(session: Session, service: str) -> Project | None:
    """This directory's project, loaded for the profile and the app that have a service, if any has."""
    if not may_have_project(get_current_directory()):
        return None
    return session.get_cached(_create_service_finder).find_project(service)


def _create_service_finder(session: Session) -> ServiceFinder:
    return ServiceFinder(session.settings.profiles)


def _is_allowed(project: Project) -> bool:
    return Trust().is_allowed(project)


def manifest(session: Session) -> Manifest | None:
    """The manifest of this directory's project; ``None`` outside of one.

    Raises:
        ArgumentValueError: the project's manifests are invalid.
    """
    if may_have_project(get_current_directory()):  # a quick check
        with suppress(NotFoundError):
            return project(session).manifest
    return None


def team_manifest(session: Session) -> Manifest | None:
    """The manifest of this directory's project, if that reads a team file."""
    with suppress(FactoryWagerError):  # a command with --service works in spite of a broken manifest
        loaded = manifest(session)
        return loaded if loaded is not None and loaded.reads_team else None
    return None


def resolver(session: Session) -> Resolver:
    """The resolver of the project's values; it never prompts."""
    return session.get_cached(_create_current_resolver)


def _create_current_resolver(session: Session) -> Resolver:
    return create_resolver(session, project(session))


def find_inventory(session: Session) -> Inventory | None:
    """The inventory of this directory's project, with all its profiles and members; ``None`` outside of one."""
    return session.get_cached(_take_inventory)


def make_listed_entries(_: Session) -> list[Info]:
    """For `Session.get_cached`: the services that a command has listed, and that `find_inventory` then does not."""
    return []


def _take_inventory(session: Session) -> Inventory | None:
    if manifest(session) is None:
        return None
    return session.run(take_inventory(resolver(session), listed=session.get_cached(make_listed_entries)))


def create_resolver(
    session: Session,
    project: Project,
    ask: Callable[[Declaration], Secret] | None = None,
    leases: LeaseProvider | None = None,
) -> Resolver:
    """A resolver of a project's values; the caller closes it."""
    return Resolver(
        project,
        session.operations,
        environment=os.environ,
        timeout=session.options.timeout,
        ask=ask,
        allowed=partial(_is_allowed, project),
        settings=session.settings,
        leases=leases,
    )
