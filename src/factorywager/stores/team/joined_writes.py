"""Replace a team file once for the changes of all flows in a `run_joined`, such as those of a workspace's apps."""

from collections.abc import Callable, Sequence
from copy import copy
from typing import TYPE_CHECKING, Any

from factorywager.errors import FactoryWagerError
from factorywager.flow.joining import Join

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.stores.store import Terms

    from .access import TeamAccess
    from .file import TeamFileContents
    from .unlocked_file import UnlockedTeamFile


class _PendingChange[T]:
    """One flow's change. It has a ``result`` only once the file has been replaced."""

    result: T

    def __init__(self, apply: Callable[[UnlockedTeamFile], tuple[TeamFileContents, T]]) -> None:
        self.apply = apply
        self.error: Exception | None = None


def write_joined[T](
    access: TeamAccess, change: Callable[[UnlockedTeamFile], tuple[TeamFileContents, T]], terms: Terms
) -> Flow[T]:
    """Like `TeamAccess.write`. A change that is rejected does not affect the others."""
    own = _PendingChange(change)
    group = yield Join(access, own)
    if group == [own]:
        return (yield from access.write(change, terms))

    if group:
        yield from _write_group(access, group, terms)
    if own.error is not None:
        raise own.error
    return own.result


def _write_group(access: TeamAccess, group: Sequence[_PendingChange[Any]], terms: Terms) -> Flow[None]:
    def apply_all(opened: UnlockedTeamFile) -> tuple[TeamFileContents, dict[_PendingChange[Any], Any]]:
        contents = opened.contents
        results = {}
        for pending in group:
            try:
                contents, results[pending] = pending.apply(opened._replace(contents=contents))
            except FactoryWagerError as error:
                pending.error = error
        return contents, results

    try:
        written = yield from access.write(apply_all, terms)
    except Exception as error:  # noqa: BLE001 - each flow raises it, and adds its own entry's name
        for pending in group:
            pending.error = copy(error)
    else:
        for pending, result in written.items():
            pending.result = result
