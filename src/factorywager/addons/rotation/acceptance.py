"""Find out whether the target and the store accept a new value."""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

from factorywager.flow import Deadline, Flow, Pause
from factorywager.model import Ref
from factorywager.operations.limits import PlannedEntry, require_within_limits

if TYPE_CHECKING:
    from factorywager.model import Secret
    from factorywager.operations import Operations

    from .driver import Driver

# Seconds until a target whose parts do not agree yet is asked again: not too often, because it may lock a user.
_PAUSES: Final = (0.5, 1.0, 2.0, 4.0)


def wait_for_answer(driver: Driver, value: Secret, *, wanted: bool) -> Flow[bool]:
    """Whether the target accepts a value; it is asked until it gives the ``wanted`` answer, or had time for it."""
    if not driver.facts.answers:
        return wanted
    deadline, pauses = Deadline(driver.facts.patience), iter(_PAUSES)
    while (accepted := (yield from driver.verify(value))) is not wanted and not deadline.passed:
        yield Pause(next(pauses, _PAUSES[-1]))
    return accepted


def check_new_values(operations: Operations, values: Mapping[Ref, Secret]) -> Flow[None]:
    """Reject values that the store cannot hold, before the target depends on them.

    Raises:
        TooLongError: there is one.
    """
    hint = "move the secret to a store without this limit, then rotate it: `fw secret move NAME --to-store vault`"
    entries = [PlannedEntry(f"the new value of {ref.name}", ref, value) for ref, value in values.items()]
    return require_within_limits(operations, entries, lambda *_: hint)
