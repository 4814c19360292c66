"""Look up secrets in the current project, for programs that specify no service.

`fw import` stores a project's values in the project's own service. `SecretsManager` and `HybridConfig` without a
service look there after the default service. If both have the secret, `HybridConfig` uses the project's, and
`SecretsManager` uses the default service's, because that is where it writes.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import cache, partial
from typing import TYPE_CHECKING

from ..errors import FactoryWagerError, NotFoundError
from ..flow import Flow
from ..model import Ref, Secret
from ..model.settings import Settings
from ..operations import Operations
from ..operations.follow import follow
from ..project.folder_services import find_folder_service, list_declared_services
from ..project.legacy_names import find_stored_spelling
from .discovery import list_program_files, list_search_folders, load_program_project

if TYPE_CHECKING:
    from ..project.project import Project
    from .secrets_base import SecretsBase


def get(operations: Operations, name: str) -> Flow[str | None]:
    """The value of the project's entry of that name; ``None`` if there is no project, or no such entry."""
    for service in _list_project_services():
        ref = yield from find_stored_spelling(operations, Ref(service, name))
        value = yield from operations.get(ref)
        if value is not None:
            return operations.text(ref, (yield from follow(operations, value)))
    return None


def find_shadowing_service(operations: Operations, shared: Ref) -> Flow[str | None]:
    """Return the project's service if both it and the shared service have the secret, else ``None``.

    The shared secret may belong to another project.
    """
    with suppress(FactoryWagerError):  # the read that follows reports it
        for service in _list_project_services():
            project_ref = yield from find_stored_spelling(operations, Ref(service, shared.name))
            if service != shared.service and (yield from operations.exists(project_ref)):
                return service if (yield from operations.exists(shared)) else None
    return None


def find_in_services(missing: NotFoundError, find: Callable[[str], Flow[str]]) -> Flow[str]:
    """The value in the first of the project's services that has it.

    Raises:
        NotFoundError: none has it, and it is ``missing``; or a reference there leads nowhere.
    """
    for service in _list_project_services():
        try:
            return (yield from find(service))
        except NotFoundError as error:
            if error.service != service:
                raise
    raise missing


def read_setting(secrets: SecretsBase, service: str | None, variables: Sequence[str]) -> Flow[Secret | None]:
    """The first of these variables that `fw import` has left in the project's dotenv file, such as ``DATABASE_HOST``.

    Args:
        service: one that the project must have; ``None`` for any.
    """
    services = _list_project_services()
    if not services or service not in (None, *services):
        return None
    from ..project.outcome import reveal_and_wipe
    from .project import ProjectCall

    call = ProjectCall({"secrets": secrets})
    try:
        resolver = yield from call.open_resolver()
    except NotFoundError:  # a folder that `migrate` gave a service has no manifest
        return None
    try:
        settings = reveal_and_wipe((yield from resolver.read_settings(variables)))
    finally:
        call.close(resolver)
    return next((Secret(settings[name]) for name in variables if settings.get(name)), None)


def _list_project_services() -> Sequence[str]:
    """The services of the program's project, without those that its manifest may not use."""
    from ..project.ownership.guard import ServiceGuard
    from ..project.trust import Trust

    for folder in list_search_folders(list_program_files()):
        with suppress(FactoryWagerError):
            load = cache(partial(_load_project, folder))
            if found := list_declared_services(folder, load):
                guard = ServiceGuard(load(), partial(Trust().is_allowed, load()))
                return list(filter(guard.may_reach, found))
            if folder_service := find_folder_service(folder):
                return (folder_service,)
    return ()


def _load_project(folder: str) -> Project:
    return load_program_project(folder, Settings.current())[0]
