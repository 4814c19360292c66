"""Check entries against their store's limits before a change of several steps begins."""

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, NamedTuple

from factorywager.errors import ArgumentValueError, FactoryWagerError, TooLongError
from factorywager.stores.limits import check_limits
from factorywager.stores.store import check_value

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.model import Ref, Secret

    from . import Operations


class PlannedEntry(NamedTuple):
    """An entry that is about to be written.

    Attributes:
        label: the name that the user knows, such as the variable's.
    """

    label: str
    ref: Ref
    value: Secret


def require_within_limits(
    operations: Operations,
    entries: Iterable[PlannedEntry],
    advise: Callable[[list[str], str | None], str] | None = None,
    *,
    outcome: str = "; nothing was changed",
) -> Flow[None]:
    """Reject the entries that the store cannot hold; nothing is written.

    Args:
        advise: makes the hint from the labels of the rejected entries and the store's own hint.
        outcome: the end of the message.

    Raises:
        TooLongError, ArgumentValueError: the first entry's error, with the labels of all.
    """
    store = yield from operations.serving(operations.terms())
    rejected: dict[str, FactoryWagerError] = {}
    entries = list(entries)
    for service in dict.fromkeys(entry.ref.service for entry in entries):
        yield from operations.plan_service(service)

    for label, ref, value in entries:
        yield from operations.reject_new_long_names(ref.service, [ref.name])
        try:
            check_value(store, value)
            check_limits(store, ref, value)
        except (TooLongError, ArgumentValueError) as error:
            rejected.setdefault(label, error)
    if not rejected:
        return

    by_reason: dict[str, list[str]] = {}
    for label, rejection in rejected.items():
        by_reason.setdefault(rejection.message, []).append(label)
    reasons = "; ".join(f"cannot store {', '.join(labels)}: {reason}" for reason, labels in by_reason.items())
    first = next(iter(rejected.values()))
    hint = first.hint if advise is None else advise(list(rejected), first.hint)
    raise operations.error(type(first), reasons + outcome, hint=hint)
