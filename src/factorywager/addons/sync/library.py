"""`ServiceSync`: the work behind the library's `Sync`, which documents each method."""

import time
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import TYPE_CHECKING

from factorywager.api.discovery import list_program_files, list_search_folders
from factorywager.api.results import SyncChange, SyncPlan
from factorywager.errors import ArgumentTypeError, FactoryWagerError
from factorywager.flow import Flow
from factorywager.project.service_projects import find_owning_project

from .merging import EntryChange, SyncConsent
from .remote import SyncRemote
from .spellings import ProjectNames
from .syncer import Syncer

if TYPE_CHECKING:
    from factorywager.api.secrets_base import SecretsBase
    from factorywager.api.signatures import SyncPermissions
    from factorywager.project.manifest.compiled import Manifest


class ServiceSync:
    """The sync of one service with a service in another store."""

    def __init__(
        self, secrets: SecretsBase, service: str, other: SecretsBase, remote_service: str, prefix: str, owner: str
    ) -> None:
        self._secrets = secrets
        self._service = service
        self._other = other
        self._remote_service = remote_service
        self._prefix = prefix
        self._owner = owner

    def plan(self, allowed: SyncPermissions) -> Flow[SyncPlan]:
        consent = _build_consent(allowed)

        def act(syncs: Syncer) -> Flow[SyncPlan]:
            plan = yield from syncs.plan_for_saving(consent)
            return _build_plan(plan.changes, plan.seal)

        return self._run(act)

    def apply(self, seal: str | None, allowed: SyncPermissions) -> Flow[SyncPlan]:
        consent = _build_consent(allowed)

        def act(syncs: Syncer) -> Flow[SyncPlan]:
            outcome = yield from syncs.apply(consent, seal)
            if outcome.failure is not None:
                raise outcome.failure
            done = {change.name for change in outcome.done}
            return _build_plan(outcome.plan.changes, outcome.plan.seal, done, outcome.failed)

        return self._run(act)

    def undo(self) -> Flow[dict[str, bool]]:
        def act(syncs: Syncer) -> Flow[dict[str, bool]]:
            return {item.name: restored for item, restored in (yield from syncs.undo()).entries}

        return self._run(act)

    def _run[T](self, act: Callable[[Syncer], Flow[T]]) -> Flow[T]:
        ours, theirs = self._secrets.operations, self._other.operations
        remote = SyncRemote(
            name="",
            identity=self._owner,
            store=theirs.name,
            here=self._service,
            there=self._remote_service,
            prefix=self._prefix,
        )

        # These may be the records of `fw sync`, which pairs db-password with DB_PASSWORD.
        project = ProjectNames({}, {}) if self._owner != self._service and "/" in self._owner else None
        syncs = Syncer(ours, theirs, remote, int(time.time()), project, manifest=_find_manifest(self._service))
        try:
            return (yield from act(syncs))
        finally:
            syncs.close()


def _find_manifest(service: str) -> Manifest | None:
    """Return the manifest of the profile and app that have a service, if that is the program's project."""
    for folder in list_search_folders(list_program_files()):
        if (project := find_owning_project(folder, service)) is not None:
            return project.manifest
    return None


def _build_consent(allowed: SyncPermissions) -> SyncConsent:
    unknown = allowed.keys() - set(SyncConsent._fields)
    if unknown:
        raise ArgumentTypeError(f"unexpected keyword argument {min(unknown)!r}")
    if any(isinstance(names, str) for names in allowed.values()):
        raise ArgumentTypeError("Expected a list of names, not a single string")
    return SyncConsent(**allowed)


def _build_plan(
    changes: Sequence[EntryChange],
    seal: str,
    done: Collection[str] = (),
    failed: Mapping[str, FactoryWagerError] | None = None,
) -> SyncPlan:
    sync_changes = []
    for change in changes:
        if change.held is not None or change.action.value != "none":
            held = failed[change.name].message if failed and change.name in failed else change.held
            sync_changes.append(SyncChange(change.name, change.action.value, held, change.renamed, change.name in done))
    return SyncPlan(sync_changes, seal)
