"""Find the stored values that a copied app gets from its original's service."""

import os
from collections.abc import Sequence
from contextlib import closing
from typing import TYPE_CHECKING, NamedTuple

from factorywager.errors import ConflictError
from factorywager.migration.checkout import open_resolver
from factorywager.model import Ref, __version__
from factorywager.model.paths import format_path
from factorywager.project.dotenv.syntax.lines import get_shadowed_entry_name
from factorywager.project.inventory import ValueLocation, take_inventory
from factorywager.project.manifest.compiled import DEFAULT_PROFILE
from factorywager.project.project import load_project
from factorywager.stores.team.file import STORE as TEAM

if TYPE_CHECKING:
    from datetime import datetime

    from factorywager.flow import Flow
    from factorywager.model import Secret
    from factorywager.operations import Operations
    from factorywager.project.project import Project


class CopiedValue(NamedTuple):
    """One entry of the original.

    Attributes:
        label: its variable, or else its name.
        value: as it is stored, so a protected one is still encrypted.
    """

    ref: Ref
    label: str
    value: Secret
    expires: datetime | None


class CopiedValues(NamedTuple):
    """The result of `read_copied_values`.

    Attributes:
        restricted: by profile, the variables whose values only that profile's members can read.
        replaced: the variables that are left out, because the app's files have values of their own.
    """

    values: Sequence[CopiedValue]
    restricted: dict[str, list[str]]
    replaced: Sequence[str]


def read_copied_values(operations: Operations, app: Project) -> Flow[CopiedValues]:
    """Read the entries of an app's service in every profile: the user's, or the team's where `run` takes that.

    Raises:
        ConflictError: a value is in a source for which a copy in the user's store would not stand in.
        FactoryWagerError: a store cannot be read.
    """
    values: list[CopiedValue] = []
    restricted: dict[str, list[str]] = {}
    replaced: list[str] = []
    for profile in dict.fromkeys([DEFAULT_PROFILE, *app.profiles]):
        project = load_project(app.directory, [profile], os.environ, __version__)
        with closing(open_resolver(operations, project)) as resolver:
            inventory = yield from take_inventory(resolver, everywhere=False, callers_first=False, follows_main="never")
            places = inventory.places
            own_lines = [place.variable for place in places if _is_own_line(place)]
            values += yield from _read_profile(operations, project.manifest.services[0], places, own_lines)
        replaced += own_lines
        if names := [place.variable for place in places if place.is_restricted and _is_own(place)]:
            restricted[profile] = list(dict.fromkeys(names))
    return CopiedValues(values, restricted, replaced)


def _read_profile(
    operations: Operations, service: str, places: Sequence[ValueLocation], replaced: Sequence[str]
) -> Flow[list[CopiedValue]]:
    for place in places:
        if place.error is not None and place.is_used and not place.is_restricted:
            raise place.error

    # The service may have entries that no variable names, such as those of the library.
    infos = {info.name: info for info in (yield from operations.list(service))}
    stores = dict.fromkeys(infos, operations)
    labels = {}
    for place in places:
        if place.ref is None or place.operations is None or place.error or place.ref.service != service:
            continue
        if place.variable in replaced and not place.ref.name.endswith(get_shadowed_entry_name("")):
            stores.pop(place.ref.name, None)
        elif place.is_used or place.ref.name not in stores:
            _require_copyable(operations, place)
            stores[place.ref.name] = place.operations
        labels[place.ref.name] = place.variable

    values = []
    for name, store in stores.items():
        value = yield from store.stored().require(Ref(service, name))
        expires = infos[name].expires if name in infos else None
        values.append(CopiedValue(Ref(service, name), labels.get(name, name), value, expires or value.expires))
    return values


def _is_own(place: ValueLocation) -> bool:
    """Whether the app declares a variable itself, rather than inheriting it."""
    manifest = place.resolver.manifest
    return manifest.find_home_service(place.variable) == manifest.services[0]


def _is_own_line(place: ValueLocation) -> bool:
    """Whether the app's file for this profile has a value in plaintext, which the import is about to move."""
    if place.kind != "dotenv" or not place.is_used:
        return False
    profile = place.resolver.manifest.profiles[-1]
    files = (file for layout in place.resolver.dotenv.layouts for file in layout.imported)
    return any(file.path == place.description and (file.mode or DEFAULT_PROFILE) == profile for file in files)


def _require_copyable(operations: Operations, place: ValueLocation) -> None:
    assert place.operations is not None
    manifest = place.resolver.manifest
    is_searched = any(manifest.sources[item.source]["kind"] == "store" for item in place.declaration.chain)
    if place.operations.name == operations.name or (place.operations.name == TEAM and is_searched):
        return
    raise ConflictError(
        f"{format_path(place.resolver.project.directory)} is a copy of another app, and `fw import` cannot copy "
        f"{place.variable} from {place.description}; nothing was changed",
        hint="give the app another `service` in its manifest, and store its values under that service",
    )
