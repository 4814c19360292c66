"""Find the entries of a workspace's apps that one rotation covers."""

import re
from contextlib import closing, suppress
from typing import TYPE_CHECKING, Final

from factorywager.addons.rotation.copies import group_by_service
from factorywager.addons.rotation.record import UNTIL_DEPLOYED
from factorywager.addons.rotation.same_credential import (
    AppValue,
    is_for_another_server,
    is_same_credential,
    normalize_host,
)
from factorywager.cli.changes.team_changes import find_outdated_copies, get_team_copy_updater
from factorywager.cli.entries.hints import format_entry_command, get_hint_builder
from factorywager.cli.entries.labels import label_secret
from factorywager.cli.entries.naming import find_declaration, find_manifest, list_declarations, resolve_for_changing
from factorywager.cli.project import current
from factorywager.cli.terminal.progress import make_step_progress
from factorywager.errors import AccessDeniedError, ConflictError, CorruptError, FactoryWagerError
from factorywager.flow.progress import Progress
from factorywager.matching.logins import contains_secret, list_contained_secrets
from factorywager.model import Ref
from factorywager.model.reference import is_reference
from factorywager.model.settings import Settings
from factorywager.project.manifest.policy import parse_seconds
from factorywager.project.service_projects import map_services_to_projects
from factorywager.project.workspace import find_copy_error
from factorywager.stores.team.file import STORE
lazy from factorywager.addons.rotation.drivers.redirections import ADDRESS_VARIABLES

from .report import warn_of_copy
from .team_mirror import TeamStores

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from factorywager.addons.rotation.rotations import RotationTask
    from factorywager.cli.session import Session
    from factorywager.operations import Operations
    from factorywager.project.manifest.compiled import Declaration
    from factorywager.project.project import Project

_PASSWORD_SUFFIX: Final = re.compile(r"(?:PASSWORD|PASSWD|PASS|PWD)\Z")
_ADDRESS_SUFFIXES: Final = ("HOST", "PORT", "USER", "USERNAME")


def list_app_services(session: Session) -> list[str]:
    """Return the services of the apps below this folder, in the selected profile."""
    projects = session.get_cached(_map_services)
    if not projects:
        return []
    here = current.project(session)
    folders = set(here.list_member_folders())
    return [
        service
        for service, project in projects.items()
        if project.directory in folders and project.manifest.find_profile(service) == here.manifest.profiles[-1]
    ]


def find_app_entries(session: Session, name: str) -> list[Ref]:
    """Return the apps' entries that a name means at the root; none if the root has a value of its own.

    The first one is the best to start from: it is in the command's store, and its manifest says how to rotate it.
    """
    services = [] if is_reference(name) else list_app_services(session)
    if not services or session.run(session.operations.exists(resolve_for_changing(session, name))):
        return []

    projects = session.get_cached(_map_services)
    named = {service: find_declaration(projects[service].manifest, name) for service in services}
    declared = {
        ref: declaration
        for ref, declaration in _map_declarations(session, services).items()
        if declaration is named[ref.service]
    }
    stored = _read_texts(session, session.operations, declared)
    updater = get_team_copy_updater(session)
    shared = {} if updater is None or updater.in_team else _read_other_store(session, updater.operations, declared)
    return sorted(stored | shared, key=lambda ref: (ref not in stored, declared[ref].rotate is None, ref))


def add_app_entries(session: Session, task: RotationTask) -> RotationTask:
    """Return the task with every entry of the workspace that has its credential in the same profile.

    Args:
        session: has the store in which the rotation runs.

    Raises:
        ConflictError: this rotation could not update one of them, or this folder is a copy of an app.
    """
    projects = session.get_cached(_map_services)
    if task.ref.service not in projects:
        return task
    if (error := find_copy_error(current.project(session))) is not None:
        raise error

    profiles = {service: project.manifest.find_profile(service) for service, project in projects.items()}
    declared = _map_declarations(session, [name for name in profiles if profiles[name] == profiles[task.ref.service]])
    if task.ref not in declared or (value := session.run(session.operations.get(task.ref))) is None:
        return task
    value.wipe()  # reading it has unlocked the key of the protected entries

    used, unreached = _read_candidates(session, declared)
    matcher = _Matcher(session, task, declared, used.get(task.ref) or "")
    task = task.add_entries(matcher.select_same(used))
    for ref in matcher.select_same(unreached):
        _report_unreached(session, task, ref)
    for ref in matcher.select_doubtful(used, task.refs):
        warn_of_copy(session, ref)
    for ref in matcher.select_locked(used):
        session.output.warning(f"{label_secret(session, ref)} is locked or unreadable, so it may keep the old value")
    return task


def add_declared_overlap(session: Session, task: RotationTask) -> RotationTask:
    """Return the task with the longest overlap that a manifest has for one of its entries, whatever the driver."""
    declarations = [declaration for ref in task.refs for declaration in list_declarations(session, ref)]
    overlaps = [parse_seconds(declaration.overlap) for declaration in declarations if declaration.overlap is not None]
    if task.overlap is not None:
        overlaps.append(task.overlap)
    return task._replace(overlap=max(overlaps, default=None))


class _Matcher:
    """Compares values with the one that a task rotates."""

    def __init__(self, session: Session, task: RotationTask, declared: Mapping[Ref, Declaration], text: str) -> None:
        self._session = session
        self._task = task
        self._declared = declared
        self._secrets = list_contained_secrets(text)
        self._rotated = self._describe(task.ref, text)

    def select_same(self, texts: Mapping[Ref, str | None]) -> list[Ref]:
        """Return the entries that have the same credential."""
        values = self._select_containing(texts)
        return [ref for ref, value in values.items() if is_same_credential(self._rotated, value, self._task.driver)]

    def select_doubtful(self, texts: Mapping[Ref, str | None], covered: Collection[Ref]) -> list[Ref]:
        """Return the other services' entries that contain the secret, and may or may not be for the same server."""
        others = {ref: texts[ref] for ref in texts.keys() - covered if ref.service != self._task.ref.service}
        values = self._select_containing(others)
        return sorted(ref for ref, value in values.items() if not is_for_another_server(self._rotated, value))

    def select_locked(self, texts: Mapping[Ref, str | None]) -> list[Ref]:
        """Return the entries of the same variable that could not be compared."""
        unread = [ref for ref, text in texts.items() if text is None and ref != self._task.ref]
        return [ref for ref in unread if self._declared[ref].variable == self._rotated.variable]

    def _select_containing(self, texts: Mapping[Ref, str | None]) -> dict[Ref, AppValue]:
        containing = {ref: text for ref, text in texts.items() if text and contains_secret(text, self._secrets)}
        return {ref: self._describe(ref, text) for ref, text in containing.items()}

    def _describe(self, ref: Ref, text: str) -> AppValue:
        session, declaration = self._session, self._declared[ref]
        names = list(ADDRESS_VARIABLES)
        if (suffix := _PASSWORD_SUFFIX.search(declaration.variable)) is not None:
            names += [declaration.variable[: suffix.start()] + other for other in _ADDRESS_SUFFIXES]

        with closing(current.create_resolver(session, session.get_cached(_map_services)[ref.service])) as resolver:
            settings = session.run(resolver.read_settings(names, unlock=False))
        address = {name: normalize_host(item.value.reveal()) for name, item in settings.items() if item.value}
        if url := (declaration.rotate or {}).get("url"):
            address["url"] = str(url)
        return AppValue(declaration.variable, text, address)


def _map_services(session: Session) -> Mapping[str, Project]:
    """Return the services of all apps and profiles; none outside a workspace."""
    manifest = find_manifest(session)
    if manifest is None or not manifest.members:
        return {}
    return map_services_to_projects(None, session.settings.profiles)


def _map_declarations(session: Session, services: Collection[str]) -> dict[Ref, Declaration]:
    """Return the entries in which these services may have a declared variable."""
    projects = session.get_cached(_map_services)
    declared: dict[Ref, Declaration] = {}
    for service in services:
        manifest = projects[service].manifest
        for variable, declaration in manifest.declarations.items():
            if declaration.foreign_entry is None and service in manifest.services_of(variable):
                declared |= dict.fromkeys(manifest.list_refs(declaration, "store", service), declaration)
    return declared


def _read_candidates(session: Session, refs: Collection[Ref]) -> tuple[dict[Ref, str | None], dict[Ref, str | None]]:
    """Return the values that a rotation in the session's store can change, and the other store's that it cannot."""
    stored = _read_texts(session, session.operations, refs)
    if get_team_copy_updater(session) is None:
        return stored, {}
    stores = session.get_cached(TeamStores)
    if stores.own is None:
        return stored, {}

    # Changing the team's entry must not share one that only the user has.
    if session.store == STORE:
        own = _read_other_store(session, stores.own, refs)
        return stored, {ref: text for ref, text in own.items() if ref not in stored}

    # `TeamMirror` first copies the team's value if the user has none, or an outdated one.
    shared = _read_other_store(session, stores.team, refs)
    differing = [ref for ref in stored if ref in shared and shared[ref] != stored[ref]]
    outdated = find_outdated_copies(session, differing)

    up_to_date = {ref: text for ref, text in stored.items() if ref not in outdated}
    unreached = {ref: shared[ref] for ref in differing if ref not in outdated}
    return shared | up_to_date, unreached


def _report_unreached(session: Session, task: RotationTask, ref: Ref) -> None:
    """Stop before an entry in the other store would be left with a dead value. A leak cannot wait for that."""
    label, is_in_team = label_secret(session, ref), session.store == STORE
    where = "in your own store" if is_in_team else "in the team file"
    stores = session.get_cached(TeamStores)
    if task.leaked or task.overlap == UNTIL_DEPLOYED:
        warn_of_copy(session, ref, f" {where}", stores.own.name if is_in_team and stores.own else STORE)
        return

    if is_in_team:
        pull = get_hint_builder(session).format_entry_command("team pull", task.ref, store=Settings.current().store)
        hint = f"run `{pull}`, then rotate it in your own store, which updates the team file too"
    else:
        hint = f"rotate the team's value instead: `{format_entry_command(session, 'rotate', task.ref, store=STORE)}`"
    raise ConflictError(f"{label} {where} has the same value, and would keep it; nothing was changed", hint=hint)


def _read_other_store(session: Session, operations: Operations, refs: Collection[Ref]) -> dict[Ref, str | None]:
    with suppress(FactoryWagerError):  # the user is no member, or a CI job has no store of its own
        return _read_texts(session, operations, refs)
    return {}


def _read_texts(session: Session, operations: Operations, refs: Collection[Ref]) -> dict[Ref, str | None]:
    """Return the entries that exist, each with its value; ``None`` if that is locked, damaged or not text."""
    operations = operations.internally("searched for the apps that share a secret").unprompted()
    names_by_service = group_by_service(refs)
    texts: dict[Ref, str | None] = {}
    with make_step_progress(session.output) as show_progress:
        for done, (service, names) in enumerate(names_by_service.items()):
            show_progress(Progress("comparing the apps", done, len(names_by_service)))
            with suppress(AccessDeniedError):  # another repository's service, or one that a policy hides
                values = session.run(operations.get_readable(service, names))
                texts |= {Ref(service, name): None for name in (*values, *values.unreadable)}
                for name, value in values.items():
                    with suppress(CorruptError):
                        texts[Ref(service, name)] = value.reveal()
                    value.wipe()
    return texts
