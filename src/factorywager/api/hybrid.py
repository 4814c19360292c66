"""The lookup behind `HybridConfig`: first the store (development), then the environment (deployment)."""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial
from typing import TypeAlias, TypeVar

from ..errors import ArgumentValueError, CorruptError, NotFoundError, StoreError, UnreadableWarning, again, warn
from ..flow import Flow
from ..flow.blocking import scrub_error
from ..model import Ref, Secret
from ..model.partial_values import PartialValues
from ..model.ref import format_ref_arguments
from ..operations import Operations
from ..operations.follow import follow
from ..stores.fallback import TriedStore, find_first

T = TypeVar("T")

_STORE = "the store"


# The store's values of several entries of a service, or the failure of all.
BulkRead: TypeAlias = PartialValues[Secret] | StoreError


def read_bulk(operations: Operations, service: str, names: Sequence[str]) -> Flow[BulkRead]:
    """Read several entries as one, for `find_in_store_or_env`.

    So the parts of a login belong together, also while another process replaces them; and a store that does not answer
    is waited for once.
    """
    try:
        return (yield from operations.get_readable(service, names))
    except StoreError as error:
        scrub_error(error)
        return error


def find_in_store_or_env(
    operations: Operations,
    ref: Ref,
    variables: Sequence[str],
    services: Collection[str] = (),
    bulk_read: BulkRead | None = None,
) -> Flow[Secret]:
    """The entry's value from the store, else from the first of the environment variables that is set.

    If the store failed and a variable is set, there is one `UnreadableWarning`.  A reference, in either place, is
    followed, so that a file that `migrate --replace` has changed serves as an environment.  If neither the store nor
    the first variable has it, the store may have it under its legacy name (`project.legacy_names`).

    Args:
        services: the services that a reference in the variable may name, besides the entry's own.
        bulk_read: the result of `read_bulk`, if the entry is one of several.

    Raises:
        AccessDeniedError: a reference in the variable names another service.
        NotFoundError: neither place has it, and the message names each; or a reference names an entry that does not
            exist.
        ConflictError: references lead in a circle.
        StoreError: the store failed and no variable is set.
    """
    lookups: list[tuple[str, Callable[[], Flow[Secret | None]]]] = [
        (_STORE, partial(_read_store, operations, ref, bulk_read))
    ]
    lookups += [(f"the environment variable {each}", partial(_read_variable, each)) for each in variables]
    tried: list[TriedStore] = []
    found = yield from find_first(lookups, lambda lookup: lookup(), lambda error: not error.is_protected, tried)
    failure = next((each.failure for each in tried if each.failure is not None), None)
    if len(tried) > 1 and failure is None:
        from ..project.legacy_names import find_stored_spelling

        other = yield from find_stored_spelling(operations, ref)
        if other != ref:
            return (yield from follow(operations, (yield from operations.require(other))))
    if found is not None:
        place, value = found
        if failure is not None:
            text = f"using ${place.split()[-1]} for {ref} because the store failed: {failure}"
            warn(text, UnreadableWarning)
        return (yield from follow(operations, value, None if place == _STORE else (ref.service, *services)))
    if failure is not None:
        raise failure
    raise operations.error(
        NotFoundError,
        f"not found in {' or '.join(each.name for each in tried)}",
        ref,
        hint=f"run `fw set {format_ref_arguments(ref)}` to store it, or set {variables[0]}",
    )


def _read_store(operations: Operations, ref: Ref, bulk_read: BulkRead | None) -> Flow[Secret | None]:
    """The store's value; one that is not text is a failure of the store, as the search is for text."""
    if isinstance(bulk_read, StoreError):
        raise again(bulk_read)
    value = (yield from operations.get(ref)) if bulk_read is None else bulk_read.get(ref.name)
    if value is not None:
        from ..model.utf8 import is_text

        if not is_text(value):
            operations.text(ref, value)  # raises an error that names the entry
    return value


def _read_variable(variable: str) -> Flow[Secret | None]:
    """The value of an environment variable; an empty one counts as not set."""
    yield from ()
    value = os.environ.get(variable)
    try:
        return Secret(value) if value else None
    except ArgumentValueError:
        text = f"the environment variable {variable} is not valid UTF-8"
        raise CorruptError(text, hint="set it to UTF-8 text, or unset it") from None


def collect_all(flows: Mapping[str, Flow[T]]) -> Flow[dict[str, T]]:
    """The results of several searches, by name.

    Raises:
        NotFoundError: some find nothing; one error has the reason of each.
    """
    found: dict[str, T] = {}
    missing: list[NotFoundError] = []
    for name, flow in flows.items():
        try:
            found[name] = yield from flow
        except NotFoundError as error:
            missing.append(error)
    if not missing:
        return found
    if len(missing) == 1:
        raise missing[0]
    raise NotFoundError(
        "\n  ".join([f"{len(missing)} values are missing:", *(f"{each.name}: {each.message}" for each in missing)]),
        hint="store each one with `fw set`, or set its environment variable",
        store=missing[0].store,
        service=missing[0].service,
    )
