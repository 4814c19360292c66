"""`Mirror`: a second store with copies of the rotated entries, such as the team file beside the user's own store."""

from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from collections.abc import Sequence

    from factorywager.flow import Flow
    from factorywager.model import Ref, Secret


class Mirror(Protocol):
    """A rotation invalidates the old value, so writing the copies is one of its steps, and is resumed with it."""

    def prepare(self, refs: Sequence[Ref]) -> Flow[dict[Ref, Secret]]:
        """Before the target is changed, check that these entries are current and that their copies can be written.

        Returns:
            The current values of the outdated or missing entries that a dry run has left as they are.

        Raises:
            ConflictError: the rotation must not go on.
        """
        ...

    def update(self, ref: Ref, replaced: Sequence[Secret], value: Secret) -> Flow[None]:
        """Give an entry's value to its copy, if that has one of the replaced values. It can be repeated."""
        ...
