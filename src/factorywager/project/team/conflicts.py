"""Describe a merge conflict in the team file. Every command uses these words, for every member."""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

from factorywager.errors import FactoryWagerError, again
from factorywager.model import Ref
from factorywager.model.settings import Settings
from factorywager.stores.team.file import STORE, MergeConflictError

from .checkout import find_older_entries

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.operations import Operations
    from factorywager.project.hints import HintBuilder


_RESOLVE: Final = "team resolve"


def add_advice[K](
    team: Operations, errors: Mapping[K, FactoryWagerError], hints: HintBuilder
) -> Flow[dict[K, FactoryWagerError]]:
    """Return the errors of reading some entries, each conflict with a hint that works in this folder and checkout."""
    conflicts = {
        key: Ref(error.service, error.name)
        for key, error in errors.items()
        if isinstance(error, MergeConflictError) and error.service and error.name
    }
    older = yield from find_older_entries(team, conflicts.values())  # a newer checkout may have resolved it
    advised = dict(errors)
    for key, ref in conflicts.items():
        advised[key] = again(errors[key])
        advised[key].hint = older.get(ref) or f"run `{_format_resolve_command(ref, hints)}` to keep one member's value"
    return advised


def describe_unreadable(name: str, error: FactoryWagerError) -> str:
    """Return a warning about a team's value that has a conflict or is damaged, from the result of `add_advice`."""
    return "; ".join(filter(None, (f"{name}: {error.message}", error.hint)))


def _format_resolve_command(ref: Ref, hints: HintBuilder) -> str:
    store = Settings.current().store  # `fw team` commands take no other store of the user's
    entry_name = hints.find_name(ref, STORE)
    if entry_name is None:
        return hints.format_exact_command(_RESOLVE, ref, "MEMBER", store=store)
    return hints.format_command(_RESOLVE, entry_name.name, "MEMBER", project=entry_name.project, store=store)
