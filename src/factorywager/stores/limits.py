"""`check_limits`: reject an entry that a store cannot hold, without contacting the store."""

from typing import TYPE_CHECKING, Protocol, runtime_checkable

from factorywager.errors import TooLongError

if TYPE_CHECKING:
    from factorywager.model import Ref, Secret

    from .store import Store


@runtime_checkable
class ChecksLimits(Protocol):
    """Knows its limits on names and values, so that a change of several steps can fail before the first one."""

    def check_limits(self, ref: Ref, value: Secret) -> None:
        """Raise what ``set`` would raise for this name or value; does no I/O."""
        ...


def check_limits(store: Store, ref: Ref, value: Secret) -> None:
    """Apply the store's own check, or else its ``longest_value`` (`abilities.Limited`).

    Raises:
        TooLongError, ArgumentValueError: the store cannot hold this name or value.
    """
    if isinstance(store, ChecksLimits):
        store.check_limits(ref, value)
    elif (longest := getattr(store, "longest_value", None)) is not None:
        with value.bytes as view:
            if len(view) > longest:
                raise TooLongError(
                    f"value too long: this store allows at most {longest:,} bytes",
                    hint="use the vault (FACTORYWAGER_STORE=vault)",
                    store=store.name,
                )
