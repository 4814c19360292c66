"""Reads the extra metadata of one entry that an `Overview` does not have. No value is kept."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from factorywager.errors import FactoryWagerError, NotFoundError
from factorywager.flow import Flow
from factorywager.model import Ref, Version
from factorywager.operations import Operations
lazy from factorywager.project.migrated.file_references import find_file_references

if TYPE_CHECKING:
    from factorywager.project.manifest.compiled import Declaration
    from factorywager.project.resolver import Resolver


class EntryDetails(NamedTuple):
    """An entry's versions, sources, uses and rotation settings.

    Attributes:
        versions: the latest first; empty if the store keeps none.
        sources: where the project looks for the value, in this order.
        places: where it is declared, and the files that refer to it.
        rotation: what a rotation changes, one line each; empty if the manifest does not say.
        is_protected: whether reading its value needs a passphrase or key.
    """

    versions: Sequence[Version] = ()
    sources: Sequence[str] = ()
    places: Sequence[str] = ()
    rotation: Sequence[str] = ()
    is_protected: bool = False


def read_entry_details(
    operations: Operations, resolver: Callable[[], Resolver], variable: str | None, ref: Ref
) -> Flow[EntryDetails]:
    """Read an entry's versions, sources, uses and rotation settings.

    Args:
        resolver: of this directory's project; raises `NotFoundError` outside of one.
        variable: the project's, if it has one for the entry.
    """
    versions: Sequence[Version] = ()
    with suppress(FactoryWagerError):  # the store keeps none
        versions = (yield from operations.versions(ref))[::-1]
    sources: list[str] = []
    places: list[str] = []
    rotation: list[str] = []
    with suppress(NotFoundError):
        declaration = None if variable is None else resolver().manifest.declarations.get(variable)
        if declaration is not None:
            sources = resolver().describe_sources(declaration)
            places += resolver().manifest.declared_at(declaration.variable)
            rotation = _describe_rotation(declaration)
    with suppress(FactoryWagerError):  # records that cannot be opened
        places += (yield from find_file_references(operations, [ref]))[ref]
    is_protected = False
    with suppress(FactoryWagerError):  # the store is locked
        is_protected = bool((yield from operations.find_protected(ref.service, [ref.name])))
    return EntryDetails(versions, sources, places, rotation, is_protected)


def _describe_rotation(declaration: Declaration) -> list[str]:
    config = dict(declaration.rotate or {})
    if not config:
        return []
    driver = config.get("driver")
    lines = ["manual: you enter the new value"] if driver == "by-hand" else []
    lines += [f"updates {driver}"] if driver not in (None, "by-hand") else []
    lines += [f"also updates {other}" for other in config.get("also", ())]
    if declaration.overlap is not None:
        lines.append(f"the old value stays valid for {declaration.overlap}")
    if declaration.window is not None:
        lines.append(f"only between {str(declaration.window).replace('-', ' and ')}")
    return lines
