"""Legacy entry names: `migrate` of version 1.3.8 named the entries of some variables differently.

There, ``DATABASE_PASSWORD`` became ``db-password`` in every service, and ``_AUTH`` became ``-auth``.  Nothing renames
these entries, and programs know them by either name.  So a search that finds none under one name tries the other, and
`migrate` continues with the entry that exists.
"""

from collections.abc import Iterable, Mapping
from typing import Final

from factorywager.errors import AccessDeniedError, ArgumentValueError
from factorywager.flow import Flow
from factorywager.model import Ref
from factorywager.model.ref import variable_to_entry_name
from factorywager.model.standard_names import NAME_OF_VARIABLE, SERVICE, name_for_variable
from factorywager.operations import Operations

_ALTERNATE_NAMES: Final = {
    name: other
    for variable, legacy in NAME_OF_VARIABLE.items()
    for name, other in ((legacy, variable_to_entry_name(variable)), (variable_to_entry_name(variable), legacy))
}
_SWAP_DASHES: Final = str.maketrans("-_", "_-")


def get_legacy_name(variable: str) -> str:
    """The name that version 1.3.8 gave the entry of an environment variable, in every service."""
    return NAME_OF_VARIABLE.get(variable) or variable.lower().replace("_", "-")


def get_alternate_ref(ref: Ref) -> Ref | None:
    """The entry that may hold the same variable; ``None`` if every version gives it this name."""
    service, name = ref
    if service != SERVICE and name in _ALTERNATE_NAMES:
        other = _ALTERNATE_NAMES[name]
    else:
        rest = name.lstrip("-_")
        other = name[: len(name) - len(rest)].translate(_SWAP_DASHES) + rest.replace('"', "")
    return Ref(service, other) if other not in ("", name) else None


def find_stored_spelling(operations: Operations, ref: Ref) -> Flow[Ref]:
    """The entry, or the one under its other name if only that one exists."""
    other = get_alternate_ref(ref)
    if other is None or (yield from operations.exists(ref)) or not (yield from operations.exists(other)):
        return ref
    return other


def find_legacy_names(operations: Operations, service: str, variables: Iterable[str]) -> Flow[dict[str, str]]:
    """The entries, by variable, that have the names of version 1.3.8, unless there is a later one under today's."""
    current = {variable: name_for_variable(service, variable) for variable in variables}
    legacy = {name: get_legacy_name(variable) for variable, name in current.items()}
    differing = {name: other for name, other in legacy.items() if other not in legacy}
    names = (yield from find_names_in_use(operations, service, differing)) if differing else {}
    return {variable: legacy[name] for variable, name in current.items() if names.get(name) == legacy[name]}


def find_names_in_use(operations: Operations, service: str, names: Mapping[str, str]) -> Flow[dict[str, str]]:
    """The one of its two names under which each entry exists; if both exist, that of the entry written last.

    The result is empty for a store that cannot list its entries, or must not.

    Args:
        names: the names of version 1.3.8, by those of today.
    """
    try:
        infos = yield from operations.list(service)
    except ArgumentValueError, AccessDeniedError:
        return {}
    written = {info.name: info.modified.timestamp() if info.modified else 0 for info in infos}
    return {
        current: legacy if legacy in written and written[legacy] >= written.get(current, 0) else current
        for current, legacy in names.items()
    }
