"""`ServiceRotations`: the work behind the library's `Rotation`, which documents each method."""

import os
import time
from collections.abc import Callable, Mapping, Sequence
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

from factorywager.api.results import RotationInfo
from factorywager.errors import ArgumentValueError, BestPracticeWarning, NotFoundError, warn
from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.model.settings import Settings
from factorywager.records.journal import Journal

from .drivers import make
from .host_guard import HostGuard, join_labels
from .record import RotationRecord, describe_state
from .rotations import Rotations, RotationTask

if TYPE_CHECKING:
    from factorywager.api.secrets_base import SecretsBase

    from .host_guard import AffectedHost, Revocation


class ServiceRotations:
    """The rotations of one service's secrets."""

    def __init__(self, secrets: SecretsBase, service: str) -> None:
        self._secrets = secrets
        self._service = service

    def rotate(
        self,
        ref: Ref,
        driver: str,
        *,
        also: Sequence[str],
        overlap: int | None,
        leaked: bool,
        options: Mapping[str, Any] | None,
        ask: Callable[[str], Secret] | None,
        ignore_hosts: bool,
    ) -> Flow[RotationInfo]:
        if overlap and leaked:
            raise ArgumentValueError("a leaked value is revoked at once, without an overlap", hint="omit `overlap`")

        here = os.getcwd()  # noqa: TID251 - commands start there
        task = RotationTask(ref, driver, options or {}, here, also, overlap, leaked)

        def act(rotations: Rotations) -> Flow[RotationInfo]:
            return _build_info((yield from rotations.rotate(task)))

        return self._run_locked(act, ask, ignore_hosts=ignore_hosts)

    def resume(self, name: str, *, waits: bool, force: bool, ignore_hosts: bool) -> Flow[RotationInfo]:
        def act(rotations: Rotations) -> Flow[RotationInfo]:
            unfinished = [
                journal for journal in (yield from self._list_journals(rotations, name)) if journal.is_unfinished
            ]
            return _build_info(
                (yield from rotations.resume(self._require_last(unfinished, name), waits=waits, force=force))
            )

        return self._run_locked(act, ignore_hosts=ignore_hosts)

    def undo(self, name: str, *, force: bool, ignore_hosts: bool) -> Flow[None]:
        def act(rotations: Rotations) -> Flow[None]:
            yield from rotations.undo(
                self._require_last((yield from self._list_journals(rotations, name)), name), force=force
            )

        return self._run_locked(act, ignore_hosts=ignore_hosts)

    def status(self, name: str | None) -> Flow[list[RotationInfo]]:
        def act(rotations: Rotations) -> Flow[list[RotationInfo]]:
            return [_build_info(journal) for journal in (yield from self._list_journals(rotations, name))]

        return self._run_locked(act)

    def _run_locked[T](
        self,
        act: Callable[[Rotations], Flow[T]],
        ask: Callable[[str], Secret] | None = None,
        *,
        ignore_hosts: bool = False,
    ) -> Flow[T]:
        """Act under the lock of the store's rotations, and release it."""
        operations = self._secrets.operations
        guard = None if ignore_hosts else HostGuard([(operations, None)], Settings.current(), _warn_of_hosts)
        rotations = Rotations(operations, make, os.environ, int(time.time()), ask=ask, guard=guard)
        try:
            return (yield from act(rotations))
        finally:
            rotations.close()

    def _list_journals(self, rotations: Rotations, name: str | None) -> Flow[list[Journal[RotationRecord]]]:
        journals = yield from rotations.journals()
        in_service = [journal for journal in journals if journal.items[0].service == self._service]
        return [journal for journal in in_service if name is None or name in journal.items[0].names]

    def _require_last(self, journals: Sequence[Journal[RotationRecord]], name: str) -> Journal[RotationRecord]:
        if not journals:
            raise NotFoundError("no rotation found for this secret", service=self._service, name=name)
        return journals[-1]


def _warn_of_hosts(revocation: Revocation, hosts: Sequence[AffectedHost]) -> bool:
    name = revocation.refs[0].name
    warn(f"a value of {name} that {join_labels(hosts)} may use stops working; run `fw push`", BestPracticeWarning)
    return True


def _build_info(journal: Journal[RotationRecord]) -> RotationInfo:
    (rotated,) = journal.items
    state = describe_state(journal)
    until = rotated.waits_until if state in ("installed", "draining") else None
    return RotationInfo(
        name=rotated.names[0],
        also=rotated.names[1:],
        driver=rotated.driver,
        state=state,
        begun=datetime.fromtimestamp(journal.begun, UTC),
        waits_until=None if until is None else datetime.fromtimestamp(until, UTC),
    )
