"""`SyncBody`: the library's equivalent of `fw sync`, which keeps one service in sync with another store."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import TYPE_CHECKING, TypeVar

from ..errors import ArgumentTypeError, ArgumentValueError, FactoryWagerError
from ..flow import Flow
from ..flow.verb import verb
from ..model.named_tuple import NamedTuple
from .arguments import read_name
from .body import SecretsBody
from .configuration import BoundBody

if TYPE_CHECKING:
    from typing import Unpack

    from ..addons.sync.merging import EntryChange, SyncConsent
    from ..addons.sync.syncer import Syncer
    from .forms import Allowed

T = TypeVar("T")


class SyncChange(NamedTuple):
    """A planned or applied change to one secret.

    Attributes:
        name: the secret's name.
        action: ``pull``, ``push``, ``delete-here``, ``delete-there``, ``conflict``, or ``none``.
        held: why the change is held back, or ``None`` if it is not.
        renamed: for a deletion, the name of the secret that now has the value.
        done: whether the change was applied.

    .. versionadded:: 1.4
    """

    name: str
    action: str
    held: str | None
    renamed: str | None
    done: bool


class SyncPlan(NamedTuple):
    """The planned or applied changes that bring two stores in sync. It contains no values.

    Attributes:
        changes: one `SyncChange` for each secret that is out of sync.
        seal: a fingerprint of the plan. Two plans have the same seal only if nothing changed between them.

    .. versionadded:: 1.4
    """

    changes: Sequence[SyncChange]
    seal: str


class SyncBody(BoundBody):
    """Keep the secrets of one service in sync with another store, the remote.

    Args:
        secrets, service: the local side; see `SecretsManager`.
        other: a `Secrets` or `AsyncSecrets` object for the remote. Its service defaults to the local one.
        prefix: a prefix for every name in the remote.
        owner: identifies who manages the remote's secrets, and must be the same on every machine. Defaults to the
            service. Use ``PROJECT/REMOTE`` to continue from what `fw sync` has done for that project.

    .. versionadded:: 1.4
    """

    def __init__(
        self,
        secrets: SecretsBody | None = None,
        *,
        other: SecretsBody,
        service: str | None = None,
        prefix: str = "",
        owner: str | None = None,
    ) -> None:
        super().__init__(secrets, service=service)
        if not isinstance(other, SecretsBody):
            raise ArgumentTypeError("Expected 'other' to be a Secrets or AsyncSecrets object")
        if not isinstance(prefix, str):
            raise ArgumentTypeError("Expected 'prefix' to be a string")
        self._other = other
        self._remote_service = other._service or self._service
        self._prefix = prefix
        self._owner = self._service if owner is None else read_name(owner)
        if other is self._secrets and self._remote_service == self._service:
            raise ArgumentValueError("cannot sync a service with itself", hint="specify a different store or service")

    @verb
    def plan(self, **allowed: Unpack[Allowed]) -> Flow[SyncPlan]:
        """Return the changes that `apply` would make. Only values that changed since the last sync are read.

        Args:
            allowed: see `apply`.

        Raises:
            StoreError: one of the stores could not be listed.
        """
        consent = _build_consent(allowed)

        def act(syncs: Syncer) -> Flow[SyncPlan]:
            plan = yield from syncs.plan_for_saving(consent)
            return _build_plan(plan.changes, plan.seal)

        return self._run(act)

    @verb
    def apply(self, *, seal: str | None = None, **allowed: Unpack[Allowed]) -> Flow[SyncPlan]:
        """Sync the two stores. Secrets with a conflict are left unchanged on both sides.

        Args:
            seal: the seal of a plan. The call fails if the changes differ from that plan.
            allowed: ``prune``, ``deletions``, ``adopt``, ``here``, ``there`` and ``newer``, which correspond to the
                options of `fw sync apply`.

        Raises:
            ConflictError: something changed after the plan with that seal was made.
            StoreError: the sync was interrupted. The next call continues it.
        """
        consent = _build_consent(allowed)

        def act(syncs: Syncer) -> Flow[SyncPlan]:
            outcome = yield from syncs.apply(consent, seal)
            if outcome.failure is not None:
                raise outcome.failure
            done = {change.name for change in outcome.done}
            return _build_plan(outcome.plan.changes, outcome.plan.seal, done, outcome.failed)

        return self._run(act)

    @verb
    def undo(self) -> Flow[dict[str, bool]]:
        """Undo the latest `apply` in both stores. This is possible for 30 days.

        Returns:
            For each secret's name, whether it was restored. A secret that has changed since is left alone.

        Raises:
            NotFoundError: there is nothing to undo.
        """

        def act(syncs: Syncer) -> Flow[dict[str, bool]]:
            return {item.name: restored for item, restored in (yield from syncs.undo()).entries}

        return self._run(act)

    def _run(self, act: Callable[[Syncer], Flow[T]]) -> Flow[T]:
        from ..addons.sync.remote import SyncRemote
        from ..addons.sync.spellings import ProjectNames
        from ..addons.sync.syncer import Syncer

        ours, theirs = self._secrets.operations, self._other.operations
        remote = SyncRemote("", self._owner, theirs.name, self._service, self._remote_service, self._prefix)
        # These may be the records of `fw sync`, which pairs db-password with DB_PASSWORD.
        project = ProjectNames({}, {}) if self._owner != self._service and "/" in self._owner else None
        syncs = Syncer(ours, theirs, remote, int(time.time()), project)
        try:
            return (yield from act(syncs))
        finally:
            syncs.close()


def _build_consent(allowed: Allowed) -> SyncConsent:
    from ..addons.sync.merging import SyncConsent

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
    found = []
    for each in changes:
        if each.held is not None or each.action.value != "none":
            held = failed[each.name].message if failed and each.name in failed else each.held
            found.append(SyncChange(each.name, each.action.value, held, each.renamed, each.name in done))
    return SyncPlan(found, seal)
