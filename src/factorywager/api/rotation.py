"""`RotationBody`: the rotations of one service's entries, as `factorywager rotate` does them."""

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

    from ..ledger.journal import Journal
    from ..rotation.rotated import Rotated
    from ..rotation.rotations import Rotations

T = TypeVar("T")


class RotationInfo(NamedTuple):
    """The state of one rotation.

    Attributes:
        name: the entry.
        also: further entries that hold the value.
        driver: the driver of the system that accepts it.
        state: ``done``, or the step that it has reached.
        begun: aware, UTC.
        waits_until: the time from which `Rotation.resume` can continue; ``None`` if there is no need to wait.

    .. versionadded:: 1.4
    """

    name: str
    also: Sequence[str]
    driver: str
    state: str
    begun: datetime
    waits_until: datetime | None


class RotationBody(BoundBody):
    """Replaces values by new ones, in the systems that accept them and in the store, and then ends the old ones.

    Args:
        secrets, service: as for `SecretsManager`.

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
        """Rotate one entry, as far as that is possible without waiting.

        Args:
            driver: the driver of the system that accepts the value; docs/guides/rotate.md lists them.
            also: names of further entries that hold the value, or a URL with it.
            overlap: seconds for which the old value stays valid; ``None`` for the driver's default.
            leaked: others may have the old value, so it ends at once, together with its open sessions.
            options: the driver's options, which describe the target; the error for a wrong one lists them.
            ask: asks a person for the new value, for the driver ``by-hand``; in asyncio the loop waits meanwhile.

        Raises:
            NotFoundError: there is no such entry.
            ConflictError: its last rotation is not finished, or the target refused the new value; nothing was changed.
            StoreError: it was interrupted: `resume` continues it, and `undo` reverses it.
        """
        from ..rotation.rotations import Task

        here = os.getcwd()
        task = Task(self._ref(name), driver, options or {}, here, also, overlap, leaked)

        def act(rotations: Rotations) -> Flow[RotationInfo]:
            return _info((yield from rotations.rotate(task)))

        return self._with(act, ask)

    @verb
    def resume(self, name: str, *, waits: bool = True, force: bool = False) -> Flow[RotationInfo]:
        """Continue an entry's rotation, or its undo, after an interruption or a wait.

        Args:
            waits: whether the old value stays valid for the rotation's whole overlap.
            force: overwrite an entry that was changed in the meantime.

        Raises:
            NotFoundError: there is no rotation to continue.
            ConflictError, StoreError: as `rotate`.
        """

        def act(rotations: Rotations) -> Flow[RotationInfo]:
            open_ones = [each for each in (yield from self._of(rotations, name)) if each.unfinished]
            return _info((yield from rotations.resume(self._last(open_ones, name), waits=waits, force=force)))

        return self._with(act)

    @verb
    def undo(self, name: str, *, force: bool = False) -> Flow[None]:
        """Undo an entry's latest rotation, even a completed one: the target accepts the old value again.

        Args:
            force: overwrite an entry that was changed in the meantime.

        Raises:
            NotFoundError: there is none.
            ConflictError: the old value cannot or must not become valid again.
            StoreError: it was interrupted: `resume` continues it.
        """

        def act(rotations: Rotations) -> Flow[None]:
            yield from rotations.undo(self._last((yield from self._of(rotations, name)), name), force=force)

        return self._with(act)

    @verb
    def status(self, name: str | None = None) -> Flow[list[RotationInfo]]:
        """The rotations that are under way or can be undone, the earliest first; of one entry, or of the service."""

        def act(rotations: Rotations) -> Flow[list[RotationInfo]]:
            return [_info(journal) for journal in (yield from self._of(rotations, name))]

        return self._with(act)

    # --- within -------------------------------------------------------------------------------------

    def _with(self, act: Callable[[Rotations], Flow[T]], ask: Callable[[str], Secret] | None = None) -> Flow[T]:
        """Act under the lock of the store's rotations, and release it."""
        from ..rotation.drivers import make
        from ..rotation.rotations import Rotations

        rotations = Rotations(self._secrets.operations, make, os.environ, int(time.time()), ask=ask)
        try:
            return (yield from act(rotations))
        finally:
            rotations.close()

    def _of(self, rotations: Rotations, name: str | None) -> Flow[list[Journal[Rotated]]]:
        found = yield from rotations.journals()
        mine = [each for each in found if each.items[0].service == self._service]
        return [each for each in mine if name is None or name in each.items[0].names]

    def _last(self, journals: Sequence[Journal[Rotated]], name: str) -> Journal[Rotated]:
        if not journals:
            raise NotFoundError("no rotation found for this secret", service=self._service, name=name)
        return journals[-1]


def _info(journal: Journal[Rotated]) -> RotationInfo:
    from datetime import UTC, datetime

    from ..rotation.rotated import said

    (rotated,) = journal.items
    state = said(journal)
    until = rotated.waits_until if state in ("installed", "draining") else None
    return RotationInfo(
        rotated.names[0],
        rotated.names[1:],
        rotated.driver,
        state,
        datetime.fromtimestamp(journal.begun, UTC),
        None if until is None else datetime.fromtimestamp(until, UTC),
    )
