"""`Driver`: the interface of a target, a system whose credentials can be rotated."""

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple, Protocol, runtime_checkable

from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.operations import Operations


class Facts(NamedTuple):
    """How a target behaves.

    Attributes:
        overlap: it accepts the old value beside the new one; otherwise installing the new one ends the old one.
        mints: it makes the values itself, so that one that was revoked cannot be installed again.
        at_once: making a new value ends the old one, and the target can be asked for the new one at any time.
        by_hand: a person makes them, and revokes them.
        answers: it can be asked whether it accepts a value.
        patience: seconds until all its parts agree: until then a rejection means nothing.
        settling: seconds between installing a value and using it.
        lasts: seconds for which the old value stays valid unless the user chooses another time.
    """

    overlap: bool = False
    mints: bool = False
    at_once: bool = False
    by_hand: bool = False
    answers: bool = True
    patience: float = 0.0
    settling: int = 0
    lasts: int = 0


class Driver(Protocol):
    """The operations that a rotation needs from one target. Saving the new value is the store's job.

    Every verb is a flow, can be repeated, and may have been interrupted at any point before.  An error means that it is
    not known whether it has happened; only a `ConflictError` means that the target refused, and that nothing was
    changed.
    """

    @property
    def facts(self) -> Facts: ...

    def mint(self, old: Secret, identity: str) -> Flow[Secret]:
        """Create a new value.

        Args:
            identity: of the rotation; it begins with the time of that, 20 digits of nanoseconds since 1970.  A target
                that makes the values marks them with it, and gives the same one, or one in its place, if it is asked
                again.

        Raises:
            ConflictError, AccessDeniedError: the target refuses, and has made none.
        """
        ...

    def install(self, new: Secret, old: Secret | None) -> Flow[None]:
        """Make the target accept ``new``.

        Args:
            old: what it accepts so far; ``None`` if it refuses the stored value already.

        Raises:
            ConflictError: the target refuses the new value, or accepts neither of them, and nothing was changed.
        """
        ...

    def verify(self, value: Secret) -> Flow[bool]:
        """Whether the target accepts a value, asked over a connection of its own."""
        ...

    def drain(self, old: Secret) -> Flow[bool]:
        """Whether the old value is no longer in use, as far as the target knows."""
        ...

    def revoke(self, value: Secret, valid: Secret, *, sessions: bool) -> Flow[None]:
        """Make the target reject a value.

        Args:
            valid: the value that it goes on to accept.
            sessions: whether to end what was opened with it, too.
        """
        ...


@runtime_checkable
class Checking(Protocol):
    """A driver that checks its target before a rotation starts."""

    def check(self, old: Secret) -> Flow[None]:
        """Check for problems before the rotation starts.

        Args:
            old: the entry's value; the target may refuse it.

        Raises:
            ConflictError: the target would refuse a new value, forget it, or change more than that.
        """
        ...


class Means(NamedTuple):
    """The arguments that a driver is created with.

    Attributes:
        ref: the entry.
        options: the target's settings, from the user or the manifest.
        directory: where relative paths among these begin, and programs run.
        operations: the store, for credentials that the driver needs itself.
        environment: for programs that it starts.
        ask: asks a person for a value, with this question; ``None`` if prompts are not allowed.
    """

    ref: Ref
    options: Mapping[str, Any]
    directory: str
    operations: Operations
    environment: Mapping[str, str]
    ask: Callable[[str], Secret] | None = None


class ContinuedMeans(Means):
    """The `Means` to resume or undo a rotation, whose target was chosen when it started."""

    __slots__ = ()
