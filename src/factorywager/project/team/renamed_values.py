"""Give a value that was renamed to the checkouts that still know it by its old name.

All worktrees and branches share the user's store, but each has its own team file. Without the old entry, the others
would get the team's value, or none. So a rename leaves a record with the new name.
"""

import os
from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.errors import StoreError
from factorywager.model import Ref
from factorywager.model.home import records_directory
from factorywager.project.manifest.compiled import Declaration
from factorywager.project.sources.source import RENAME_RECORDS
from factorywager.system.files.private import try_remove

from .entries import find_source
from .known_copies import locate_records
from .overrides import replace_record
from .sharing import find_personal

if TYPE_CHECKING:
    from collections.abc import Iterator

    from factorywager.flow import Flow
    from factorywager.operations import Operations
    from factorywager.project.manifest.compiled import Manifest
    from factorywager.project.sources.search import ChainLookup, ChainSearch


def record_rename(store: str, old: Ref, new_name: str) -> None:
    """Record the name that a value has from now on, in the same service."""
    with suppress(StoreError, OSError):
        replace_record(_locate_record(store, old), new_name)


def forget_rename(store: str, old: Ref) -> None:
    """Call this when a later value of the old name is deleted, so that the renamed one does not take its place."""
    with suppress(StoreError, OSError):
        try_remove(_locate_record(store, old))


def find_renamed_value(
    manifest: Manifest, own: Operations, search: ChainSearch, current: ChainLookup
) -> Flow[ChainLookup | None]:
    """Return the search for the user's value that won until it was renamed.

    Args:
        current: a search that has ended at the team's value, or without any.
    """
    declaration = current.declaration
    source = find_source(manifest, declaration, "store")
    sources = [item.source for item in declaration.chain]
    if source is None:
        return None
    if current.source is not None and sources.index(source) > sources.index(current.source.name):
        return None

    for old in _list_winning_entries(manifest, current, source):
        for new in _follow_records(own.name, old):
            # A checkout that declares the new name has seen the rename, so there the old name is another secret.
            if manifest.list_declarations(new.name):
                break
            if not (yield from own.exists(new)):
                continue
            # Where this checkout's team has the same entry, only a personal value wins over it.
            is_shared = current.source is not None and current.service in (None, old.service)
            if is_shared and not (yield from find_personal(manifest, own, [new])):
                continue

            chain = [{"source": source, "name": new.name}]
            renamed = Declaration(declaration.variable, {**declaration.table, "chain": chain})
            lookup = (yield from search.start_anew().run([renamed]))[declaration.variable]
            if lookup.value is not None or lookup.failure is not None:
                return lookup
    return None


def _list_winning_entries(manifest: Manifest, current: ChainLookup, source: str) -> list[Ref]:
    """Return the user's entries that would win over the team's. One that a profile only inherits would not."""
    services = manifest.services_of(current.declaration.variable)
    weaker = services[services.index(current.service) + 1 :] if current.service in services else ()
    refs = manifest.list_refs(current.declaration, source, manifest.sources[source].get("service"))
    return [ref for ref in refs if ref.service not in weaker]


def _follow_records(store: str, entry: Ref) -> Iterator[Ref]:
    """Yield an entry's later names in turn. A rename back to an earlier name closes a circle."""
    seen = {entry}
    while (entry := _read_record(store, entry)) not in seen:
        seen.add(entry)
        yield entry


def _read_record(store: str, entry: Ref) -> Ref:
    """Return the entry under its next name; the same one if it was not renamed."""
    try:
        with open(_locate_record(store, entry), "rb") as file:
            name = file.read().decode(errors="replace")
    except OSError:
        return entry
    return Ref(entry.service, name) if Ref.possible(entry.service, name) else entry


def _locate_record(store: str, entry: Ref) -> str:
    name = os.path.basename(locate_records(store, [entry])[entry])
    return os.path.join(records_directory(*RENAME_RECORDS), name)
