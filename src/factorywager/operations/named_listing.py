"""Partial listings, for a store that takes long to list a whole service: a few entries, only dates, or only names."""

from collections.abc import Callable, Collection
from typing import TYPE_CHECKING, Any, Final, cast

from factorywager.model.operation import Verb

if TYPE_CHECKING:
    from datetime import datetime

    from factorywager.flow import Flow
    from factorywager.model import Info
    from factorywager.stores.store import Terms

    from . import Operations

_MAX_NAMES: Final = 8  # a keyring searches for each; chosen to cover the spellings of two variables


def list_named(operations: Operations, service: str, names: Collection[str]) -> Flow[list[Info] | None]:
    """Return those of the entries that exist, as `Operations.list` would; ``None`` if the caller should use that."""

    def list_entries(store: Any, terms: Terms) -> Flow[list[Info]]:
        infos: list[Info] = yield from store.list_named(service, names, terms)
        return infos

    if len(names) > _MAX_NAMES or not hasattr((yield from operations.serving(operations.terms())), "list_named"):
        return None
    return (yield from operations.administer(Verb.LIST, list_entries, service))


def list_undated(operations: Operations, service: str | None) -> Flow[list[Info] | None]:
    """Like `Operations.list`, but dates may be missing; ``None`` if the caller should use that."""
    if service is not None or not hasattr((yield from operations.serving(operations.terms())), "list_undated"):
        return None
    infos: list[Info] = yield from operations.administer(
        Verb.LIST, lambda store, terms: cast("Any", store).list_undated(terms)
    )
    return infos


def list_selected(
    operations: Operations, accepts: Callable[[str], bool], names: Collection[str] = ()
) -> Flow[list[Info]]:
    """List the whole store, for a caller that needs only the accepted services and the entries with these names.

    Any other entry may have an empty name and no dates, which is enough to count it.
    """
    if not hasattr((yield from operations.serving(operations.terms())), "list_selected"):
        return (yield from operations.list())
    infos: list[Info] = yield from operations.administer(
        Verb.LIST, lambda store, terms: cast("Any", store).list_selected(accepts, names, terms)
    )
    return infos


def list_modified_times(
    operations: Operations, service: str, names: Collection[str]
) -> Flow[dict[str, datetime | None]]:
    """Return when these entries were last written, by name. Other entries of the service may be included."""

    def list_entries(store: Any, terms: Terms) -> Flow[list[Info]]:
        entries: list[Info] = yield from store.list_modified(service, terms)
        return entries

    infos = yield from list_named(operations, service, names)
    if infos is None:
        if hasattr((yield from operations.serving(operations.terms())), "list_modified"):
            infos = yield from operations.administer(Verb.LIST, list_entries, service)
        else:
            infos = yield from operations.list(service)
    return {info.name: info.modified for info in infos}


def list_names(operations: Operations, service: str) -> Flow[list[str]]:
    """Return the names that `Operations.list` would, without reading dates if the store can."""

    def collect_names(store: Any, terms: Terms) -> Flow[list[str]]:
        names: set[str] = set()

        def note_name(name: str) -> bool:
            names.add(name)
            return False  # dates are read only for the accepted names

        yield from store.list_matching(service, note_name, terms)
        return sorted(names)

    if not hasattr((yield from operations.serving(operations.terms())), "list_matching"):
        return [info.name for info in (yield from operations.list(service))]
    return (yield from operations.administer(Verb.LIST, collect_names, service))
