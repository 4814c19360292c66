"""`RotationBase`: the library's equivalent of `fw rotate`, for the secrets of one service."""

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from factorywager.flow import Flow
from factorywager.flow.verb import verb
from factorywager.model import Secret

from .configuration import ServiceBoundBase
from .results import RotationInfo

if TYPE_CHECKING:
    from factorywager.addons.rotation.library import ServiceRotations


class RotationBase(ServiceBoundBase):
    """Rotate secrets: update the target system and the store, then revoke the old value.

    Args:
        secrets, service: see `SecretsManager`.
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
        ignore_hosts: bool = False,
    ) -> Flow[RotationInfo]:
        """Rotate a secret. If the rotation has to wait, this returns early; finish it with `resume`.

        Args:
            driver: the driver for the target system. The rotation reference lists them.
            also: names of other secrets that contain the value, on its own or in a URL.
            overlap: how many seconds the old value stays valid, or ``None`` for the driver's default.
            leaked: the old value is compromised, so revoke it immediately and end its open sessions.
            options: driver options that describe the target. The error for an unknown option lists the valid ones.
            ask: a function that asks the user for the new value, for the ``by-hand`` driver. It blocks the event loop.
            ignore_hosts: issue no `BestPracticeWarning` if a value that `fw push` has sent to a host stops working.

        Raises:
            NotFoundError: the secret does not exist.
            ConflictError: the previous rotation is unfinished, or the target rejected the new value. Nothing changed.
            StoreError: the rotation was interrupted. Call `resume` to continue it, or `undo` to reverse it.
        """
        return self._open().rotate(
            self._ref(name),
            driver,
            also=also,
            overlap=overlap,
            leaked=leaked,
            options=options,
            ask=ask,
            ignore_hosts=ignore_hosts,
        )

    @verb
    def resume(
        self, name: str, *, waits: bool = True, force: bool = False, ignore_hosts: bool = False
    ) -> Flow[RotationInfo]:
        """Continue a rotation, or an undo, that was interrupted or had to wait.

        Args:
            waits: keep the old value valid until the overlap has ended. With ``False``, revoke it now.
            force: overwrite the secret even if it was changed in the meantime.
            ignore_hosts: see `rotate`.

        Raises:
            NotFoundError: there is no rotation to continue.
            ConflictError, StoreError: see `rotate`.
        """
        return self._open().resume(name, waits=waits, force=force, ignore_hosts=ignore_hosts)

    @verb
    def undo(self, name: str, *, force: bool = False, ignore_hosts: bool = False) -> Flow[None]:
        """Undo a secret's latest rotation, even a completed one, so that the target accepts the old value again.

        Args:
            force: overwrite the secret even if it was changed in the meantime.
            ignore_hosts: see `rotate`.

        Raises:
            NotFoundError: there is no rotation to undo.
            ConflictError: the old value cannot be made valid again, or must not be (for example, it leaked).
            StoreError: the undo was interrupted. Call `resume` to continue it.
        """
        return self._open().undo(name, force=force, ignore_hosts=ignore_hosts)

    @verb
    def status(self, name: str | None = None) -> Flow[list[RotationInfo]]:
        """Return the rotations that are in progress or can be undone, oldest first, for one secret or the service."""
        return self._open().status(name)

    def _open(self) -> ServiceRotations:
        from factorywager.addons.rotation.library import ServiceRotations  # noqa: PLC0415 - freezegun would load it

        return ServiceRotations(self._secrets, self._service)
