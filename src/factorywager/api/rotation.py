"""`RotationBody`: the library's equivalent of `fw rotate`, for the secrets of one service."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, TypeVar

from ..errors import NotFoundError
from ..flow import Flow
from ..flow.verb import verb
from ..model import Secret
from ..model.named_tuple import NamedTuple
from .configuration import BoundBody

if TYPE_CHECKING:
    from datetime import datetime

    from ..addons.rotation.record import RotationRecord
    from ..addons.rotation.rotations import Rotations
    from ..records.journal import Journal

T = TypeVar("T")


class RotationInfo(NamedTuple):
    """The state of one rotation.

    Attributes:
        name: the secret's name.
        also: other secrets that contain the same value.
        driver: the driver that updates the target system.
        state: ``done``, or the step that the rotation has reached.
        begun: when it started, as a UTC datetime.
        waits_until: the earliest time at which `Rotation.resume` can continue, or ``None`` if there is no need to wait.

    .. versionadded:: 1.4
    """

    name: str
    also: Sequence[str]
    driver: str
    state: str
    begun: datetime
    waits_until: datetime | None


class RotationBody(BoundBody):
    """Rotate secrets: update the target system and the store, then revoke the old value.

    Args:
        secrets, service: see `SecretsManager`.

    .. versionadded:: 1.4
    """

    @verb
    def rotate(
        self,
        name: str,
        driver: str,
        *,
        also: Sequence[str] = (),
        overlap: int | None = None,
        leaked: bool = False,
        options: Mapping[str, Any] | None = None,
        ask: Callable[[str], Secret] | None = None,
    ) -> Flow[RotationInfo]:
        """Rotate a secret. If the rotation has to wait, this returns early; finish it with `resume`.

        Args:
            driver: the driver for the target system. The rotation guide lists them.
            also: names of other secrets that contain the value, on its own or in a URL.
            overlap: how many seconds the old value stays valid, or ``None`` for the driver's default.
            leaked: the old value is compromised, so revoke it immediately and end its open sessions.
            options: driver options that describe the target. The error for an unknown option lists the valid ones.
            ask: a function that asks the user for the new value, for the ``by-hand`` driver. It blocks the event loop.

        Raises:
            NotFoundError: the secret does not exist.
            ConflictError: the previous rotation is unfinished, or the target rejected the new value. Nothing changed.
            StoreError: the rotation was interrupted. Call `resume` to continue it, or `undo` to reverse it.
        """
        from ..addons.rotation.rotations import RotationTask

        here = os.getcwd()
        task = RotationTask(self._ref(name), driver, options or {}, here, also, overlap, leaked)

        def act(rotations: Rotations) -> Flow[RotationInfo]:
            return _build_info((yield from rotations.rotate(task)))

        return self._run_locked(act, ask)

    @verb
    def resume(self, name: str, *, waits: bool = True, force: bool = False) -> Flow[RotationInfo]:
        """Continue a rotation, or an undo, that was interrupted or had to wait.

        Args:
            waits: keep the old value valid until the overlap has ended. With ``False``, revoke it now.
            force: overwrite the secret even if it was changed in the meantime.

        Raises:
            NotFoundError: there is no rotation to continue.
            ConflictError, StoreError: see `rotate`.
        """

        def act(rotations: Rotations) -> Flow[RotationInfo]:
            open_ones = [each for each in (yield from self._list_journals(rotations, name)) if each.unfinished]
            return _build_info(
                (yield from rotations.resume(self._require_last(open_ones, name), waits=waits, force=force))
            )

        return self._run_locked(act)

    @verb
    def undo(self, name: str, *, force: bool = False) -> Flow[None]:
        """Undo a secret's latest rotation, even a completed one, so that the target accepts the old value again.

        Args:
            force: overwrite the secret even if it was changed in the meantime.

        Raises:
            NotFoundError: there is no rotation to undo.
            ConflictError: the old value cannot be made valid again, or must not be (for example, it leaked).
            StoreError: the undo was interrupted. Call `resume` to continue it.
        """

        def act(rotations: Rotations) -> Flow[None]:
            yield from rotations.undo(
                self._require_last((yield from self._list_journals(rotations, name)), name), force=force
            )

        return self._run_locked(act)

    @verb
    def status(self, name: str | None = None) -> Flow[list[RotationInfo]]:
        """Return the rotations that are in progress or can be undone, oldest first, for one secret or the service."""

        def act(rotations: Rotations) -> Flow[list[RotationInfo]]:
            return [_build_info(journal) for journal in (yield from self._list_journals(rotations, name))]

        return self._run_locked(act)

    # --- within -------------------------------------------------------------------------------------

    def _run_locked(self, act: Callable[[Rotations], Flow[T]], ask: Callable[[str], Secret] | None = None) -> Flow[T]:
        """Act under the lock of the store's rotations, and release it."""
        from ..addons.rotation.drivers import make
        from ..addons.rotation.rotations import Rotations

        rotations = Rotations(self._secrets.operations, make, os.environ, int(time.time()), ask=ask)
        try:
            return (yield from act(rotations))
        finally:
            rotations.close()

    def _list_journals(self, rotations: Rotations, name: str | None) -> Flow[list[Journal[RotationRecord]]]:
        found = yield from rotations.journals()
        mine = [each for each in found if each.items[0].service == self._service]
        return [each for each in mine if name is None or name in each.items[0].names]

    def _require_last(self, journals: Sequence[Journal[RotationRecord]], name: str) -> Journal[RotationRecord]:
        if not journals:
            raise NotFoundError("no rotation found for this secret", service=self._service, name=name)
        return journals[-1]


def _build_info(journal: Journal[RotationRecord]) -> RotationInfo:
    from datetime import UTC, datetime

    from ..addons.rotation.record import describe_state

    (rotated,) = journal.items
    state = describe_state(journal)
    until = rotated.waits_until if state in ("installed", "draining") else None
    return RotationInfo(
        rotated.names[0],
        rotated.names[1:],
        rotated.driver,
        state,
        datetime.fromtimestamp(journal.begun, UTC),
        None if until is None else datetime.fromtimestamp(until, UTC),
    )
