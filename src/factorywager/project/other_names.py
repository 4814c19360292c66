"""Legacy entry names: `migrate` of version 1.3.8 named the entries of some variables differently.

There, ``DATABASE_PASSWORD`` became ``db-password`` in every service, and ``_AUTH`` became ``-auth``.  Nothing renames
these entries, and programs know them by either name.  So a search that finds none under one name tries the other, and
`migrate` continues with the entry that exists.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import Final

from ..errors import AccessDeniedError, ArgumentValueError, ConflictError
from ..flow import Flow
from ..model import Ref
from ..model.ref import entry_name
from ..model.standard_names import NAME_OF_VARIABLE, SERVICE, name_of
from ..operations import Operations

_OTHER: Final = {
    one: other
    for variable, then in NAME_OF_VARIABLE.items()
    for one, other in ((then, entry_name(variable)), (entry_name(variable), then))
}
_LEADS: Final = str.maketrans("-_", "_-")


def name_then(variable: str) -> str:
    """The name that version 1.3.8 gave the entry of an environment variable, in every service."""
    return NAME_OF_VARIABLE.get(variable) or variable.lower().replace("_", "-")


def other_name(ref: Ref) -> Ref | None:
    """The entry that may hold the same variable; ``None`` if every version gives it this name."""
    service, name = ref
    if service != SERVICE and name in _OTHER:
        other = _OTHER[name]
    else:
        rest = name.lstrip("-_")
        other = name[: len(name) - len(rest)].translate(_LEADS) + rest.replace('"', "")
    return Ref(service, other) if other not in ("", name) else None


def standing(operations: Operations, ref: Ref) -> Flow[Ref]:
    """The entry, or the one under its other name if only that is there."""
    other = other_name(ref)
    if other is None or (yield from operations.exists(ref)) or not (yield from operations.exists(other)):
        return ref
    return other


def has_other_spelling(operations: Operations, ref: Ref) -> Flow[bool]:
    """Whether an entry exists under its variable's name.  A policy or a store need not allow that name."""
    try:
        return (yield from operations.exists(ref))
    except (AccessDeniedError, ArgumentValueError, ConflictError):
        return False


def ask_prefers_variables(operations: Operations, service: str) -> Flow[bool]:
    """Whether a new entry of this service is named after its variable; see `spelling.prefers_variables`."""
    from ..stores.spelling import prefers_variables

    terms = operations.terms()
    return (yield from prefers_variables((yield from operations.serving(terms)), terms, service))


def select_own_spellings(operations: Operations, service: str, variables: Collection[str]) -> Flow[set[str]]:
    """The variables whose values go under their own names in a remote store, not under `entry_name`'s."""
    if not variables or not hasattr((yield from operations.serving(operations.terms())), "where"):
        return set()
    try:
        names = {info.name for info in (yield from operations.list(service))}
    except (ArgumentValueError, AccessDeniedError):
        return set()
    prefers = yield from ask_prefers_variables(operations, service)
    return {each for each in variables if entry_name(each) not in names and (prefers or each in names)}


def named_then(operations: Operations, service: str, variables: Iterable[str]) -> Flow[dict[str, str]]:
    """The entries, by variable, that have the names of version 1.3.8, unless there is a later one under today's."""
    now = {variable: name_of(service, variable) for variable in variables}
    then = {name: name_then(variable) for variable, name in now.items()}
    differing = {name: other for name, other in then.items() if other not in then}
    names = (yield from in_force(operations, service, differing)) if differing else {}
    return {variable: then[name] for variable, name in now.items() if names.get(name) == then[name]}


def in_force(operations: Operations, service: str, names: Mapping[str, str]) -> Flow[dict[str, str]]:
    """The one of its two names under which each entry exists; if both exist, that of the entry written last.

    The result is empty for a store that cannot list its entries, or must not.

    Args:
        names: the names of version 1.3.8, by those of today.
    """
    try:
        infos = yield from operations.list(service)
    except (ArgumentValueError, AccessDeniedError):
        return {}
    written = {info.name: info.modified.timestamp() if info.modified else 0 for info in infos}
    return {
        now: then if then in written and written[then] >= written.get(now, 0) else now for now, then in names.items()
    }
