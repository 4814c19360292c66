"""`list_named`: the dates of a few entries, from a store that takes long to list a whole service."""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING, Any, Final

from ..model.operation import Verb

if TYPE_CHECKING:
    from ..flow import Flow
    from ..model import Info
    from ..stores.store import Terms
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
