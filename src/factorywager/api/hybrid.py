"""The lookup behind `HybridConfig`: first the store (development), then the environment (deployment)."""

import os
from collections.abc import Collection, Iterable, Mapping, Sequence

from factorywager.errors import (
    ArgumentValueError,
    CorruptError,
    NotFoundError,
    StoreError,
    UnreadableWarning,
    again,
    warn,
)
from factorywager.flow import Flow
from factorywager.flow.blocking import scrub_error
from factorywager.model import Ref, Secret
from factorywager.model.partial_values import PartialValues
from factorywager.model.ref import format_ref_arguments
from factorywager.operations import Operations
from factorywager.operations.follow import follow
lazy from factorywager.model.utf8 import is_text
lazy from factorywager.project.legacy_names import find_stored_spelling

# The store's values of several entries of a service, or the failure of all.
type BulkRead = PartialValues[Secret] | StoreError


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
    *,
    tries_legacy_name: bool = True,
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
    failure: StoreError | None = None
    try:
        stored = yield from _read_store(operations, ref, bulk_read)
    except StoreError as error:
        if error.is_protected:
            raise
        stored = None
        failure = error
    if stored is not None:
        return (yield from follow(operations, stored))

    value = None
    for variable in variables:
        try:
            value = _read_variable(variable)
        except CorruptError as error:
            failure = failure or error
        if value is not None:
            break

    is_in_first_variable = value is not None and variable == variables[0]
    if tries_legacy_name and failure is None and not is_in_first_variable:
        other = yield from find_stored_spelling(operations, ref)
        if other != ref:
            stored = yield from operations.require(other)
            return (yield from follow(operations, stored))
    if value is not None:
        if failure is not None:
            warn(f"using ${variable} for {ref} because the store failed: {failure}", UnreadableWarning)
        return (yield from follow(operations, value, (ref.service, *services)))
    if failure is not None:
        raise failure
    places = ["the store", *(f"the environment variable {name}" for name in variables)]
    raise operations.error(
        NotFoundError,
        f"not found in {' or '.join(places)}",
        ref,
        hint=f"run `fw set {format_ref_arguments(ref)}` to store it, or set {variables[0]}",
    )


def _read_store(operations: Operations, ref: Ref, bulk_read: BulkRead | None) -> Flow[Secret | None]:
    """The store's value; one that is not text is a failure of the store, as the search is for text."""
    if isinstance(bulk_read, StoreError):
        raise again(bulk_read)
    value = (yield from operations.get(ref)) if bulk_read is None else bulk_read.get(ref.name)
    if value is not None:
        if not is_text(value):
            operations.text(ref, value)  # raises an error that names the entry
    return value


def _read_variable(variable: str) -> Secret | None:
    """The value of an environment variable; an empty one counts as not set."""
    value = os.environ.get(variable)
    try:
        return Secret(value) if value else None
    except ArgumentValueError:
        text = f"the environment variable {variable} is not valid UTF-8"
        raise CorruptError(text, hint="set it to UTF-8 text, or unset it") from None


def find_first[T](searches: Iterable[tuple[str, Flow[T]]]) -> Flow[T]:
    """The result of the first search that finds a value in its service.

    Raises:
        NotFoundError: none does, and this is the first one's error; or a reference leads nowhere.
    """
    missing = []
    for service, search in searches:
        try:
            return (yield from search)
        except NotFoundError as error:
            if error.service != service:
                raise
            missing.append(error)
    raise missing[0]


def collect_all[T](flows: Mapping[str, Flow[T]]) -> Flow[dict[str, T]]:
    """The results of several searches, by name.

    Raises:
        NotFoundError: some find nothing; one error has the reason of each.
    """
    results: dict[str, T] = {}
    missing: list[NotFoundError] = []
    for name, flow in flows.items():
        try:
            results[name] = yield from flow
        except NotFoundError as error:
            missing.append(error)

    if not missing:
        return results
    if len(missing) == 1:
        raise missing[0]
    raise NotFoundError(
        "\n  ".join(
            [f"{len(missing)} values are missing:", *(f"{failure.name}: {failure.message}" for failure in missing)]
        ),
        hint="store each one with `fw set`, or set its environment variable",
        store=missing[0].store,
        service=missing[0].service,
    )
