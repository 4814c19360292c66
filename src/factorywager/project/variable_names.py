"""Entries that are named exactly like their variables, as other tools name them in a remote store."""

from collections.abc import Collection

from factorywager.errors import AccessDeniedError, ArgumentValueError, ConflictError
from factorywager.flow import Flow
from factorywager.model import Ref
from factorywager.model.ref import variable_to_entry_name
from factorywager.operations import Operations
lazy from factorywager.stores.spelling import prefers_variables


def has_other_spelling(operations: Operations, ref: Ref) -> Flow[bool]:
    """Whether an entry exists under its variable's name.  A policy or a store need not allow that name."""
    try:
        return (yield from operations.exists(ref))
    except (AccessDeniedError, ArgumentValueError, ConflictError) as error:
        return error.is_undecryptable


def prefers_variable_names(operations: Operations, service: str) -> Flow[bool]:
    """Whether a new entry of this service is named after its variable; see `spelling.prefers_variables`."""
    terms = operations.terms()
    return (yield from prefers_variables((yield from operations.serving(terms)), terms, service))


def select_stored_verbatim(operations: Operations, service: str, variables: Collection[str]) -> Flow[set[str]]:
    """The variables whose values go under their own names in a remote store, not under `variable_to_entry_name`'s."""
    if not variables or not hasattr((yield from operations.serving(operations.terms())), "where"):
        return set()
    try:
        names = {info.name for info in (yield from operations.list(service))}
    except ArgumentValueError, AccessDeniedError:
        return set()
    prefers = yield from prefers_variable_names(operations, service)
    return {
        variable
        for variable in variables
        if variable_to_entry_name(variable) not in names and (prefers or variable in names)
    }
