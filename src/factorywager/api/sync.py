"""`SyncBase`: the library's equivalent of `fw store sync`, which keeps one service in sync with another store."""

from typing import TYPE_CHECKING, Unpack

from factorywager.errors import ArgumentTypeError, ArgumentValueError
from factorywager.flow import Flow
from factorywager.flow.verb import verb

from .arguments import read_name
from .configuration import ServiceBoundBase
from .results import SyncPlan
from .secrets_base import SecretsBase
lazy from .signatures import SyncPermissions

if TYPE_CHECKING:
    from factorywager.addons.sync.library import ServiceSync


class SyncBase(ServiceBoundBase):
    """Keep the secrets of one service in sync with another store, the remote.

    Args:
        secrets, service: the local side; see `SecretsManager`.
        other: a `Secrets` or `AsyncSecrets` object for the remote. Its service defaults to the local one.
        prefix: a prefix for every name in the remote.
        owner: identifies who manages the remote's secrets, and must be the same on every machine. Defaults to the
            service. Use ``PROJECT/REMOTE`` to continue from what `fw store sync` has done for that project.
    """

    def __init__(
        self,
        secrets: SecretsBase | None = None,
        *,
        other: SecretsBase,
        service: str | None = None,
        prefix: str = "",
        owner: str | None = None,
    ) -> None:
        super().__init__(secrets, service=service)
        if not isinstance(other, SecretsBase):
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
    def plan(self, **allowed: Unpack[SyncPermissions]) -> Flow[SyncPlan]:
        """Return the changes that `apply` would make. Only values that changed since the last sync are read.

        Args:
            allowed: see `apply`.

        Raises:
            StoreError: one of the stores could not be listed.
        """
        return self._open().plan(allowed)

    @verb
    def apply(self, *, seal: str | None = None, **allowed: Unpack[SyncPermissions]) -> Flow[SyncPlan]:
        """Sync the two stores. Secrets with a conflict are left unchanged on both sides.

        Args:
            seal: the seal of a plan. The call fails if the changes differ from that plan.
            allowed: ``prune``, ``deletions``, ``adopt``, ``here``, ``there`` and ``newer``, which correspond to the
                options of `fw store sync`.

        Raises:
            ConflictError: something changed after the plan with that seal was made.
            StoreError: the sync was interrupted. The next call continues it.
        """
        return self._open().apply(seal, allowed)

    @verb
    def undo(self) -> Flow[dict[str, bool]]:
        """Undo the latest `apply` in both stores. This is possible for 30 days.

        Returns:
            For each secret's name, whether it was restored. A secret that has changed since is left alone.

        Raises:
            NotFoundError: there is nothing to undo.
        """
        return self._open().undo()

    def _open(self) -> ServiceSync:
        from factorywager.addons.sync.library import ServiceSync  # noqa: PLC0415 - freezegun would load it

        return ServiceSync(
            self._secrets,
            self._service,
            self._other,
            remote_service=self._remote_service,
            prefix=self._prefix,
            owner=self._owner,
        )
