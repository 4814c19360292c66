"""Which of the team's entries a variable reads, according to the manifest, and which ones the team has."""

from collections.abc import Container
from contextlib import suppress
from functools import lru_cache
from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError
from factorywager.model.settings import Settings
from factorywager.stores.provider import find_store_address
from factorywager.stores.team import storage
from factorywager.stores.team.file import STORE, decode_team_file
from factorywager.stores.team.profiles import list_team_files

if TYPE_CHECKING:
    from factorywager.model import Ref
    from factorywager.project.manifest.compiled import Declaration, Manifest


def find_source(manifest: Manifest, declaration: Declaration, *kinds: str) -> str | None:
    """Return the first source in a variable's chain that is of one of these kinds."""
    return next((item.source for item in declaration.chain if manifest.sources[item.source]["kind"] in kinds), None)


def list_team_refs(manifest: Manifest, declaration: Declaration, kind: str = "team") -> list[Ref]:
    """Return the team's entries that may hold a variable, strongest first; none if it is not shared.

    Args:
        kind: of another source that reads the team file, as ``store`` does under ``--store team``.
    """
    source = find_source(manifest, declaration, "team", kind)
    if source is None or declaration.foreign_entry is not None:
        return []
    return manifest.list_refs(declaration, source, manifest.sources[source].get("service"))


def read_line_names(directory: str) -> list[Container[tuple[str, ...]]]:
    """Return the names of the lines in each of the team's files, also those of deletions. It needs no key."""
    address = find_store_address(STORE, Settings.current())
    main = storage.find(address) if address else storage.find_nearest(directory)
    names: list[Container[tuple[str, ...]]] = []
    for path in list_team_files(main).values():
        with suppress(FactoryWagerError):  # whoever reads a value from the file reports it
            names.append(decode_team_file(_get_reader(path).read(path)).lines)
    return names


@lru_cache(maxsize=16)  # every app of a workspace asks about the same files
def _get_reader(_path: str) -> storage.RepeatedReader:
    return storage.RepeatedReader()
