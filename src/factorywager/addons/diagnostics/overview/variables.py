"""Adds a project's secrets to an `Overview`, from its inventory."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import TYPE_CHECKING

from ....model import Info, Ref
from ....model.paths import format_path
from ....project.manifest.policy import compute_due_date
from ....project.sources.source import describe_failure
from .overview import Overview, SecretOrigin

if TYPE_CHECKING:
    from ....project.inventory import Inventory, ValueLocation
    from ....project.resolver import Resolver


def add_variables(overview: Overview, inventory: Inventory, *, is_whole: bool) -> Overview:
    """Return the overview with what the manifest says about its entries.

    Args:
        is_whole: whether it is about the whole project, and so gets the entries of other services and sources too.
    """
    entries = {Ref(info.service, info.name): info for info in overview.entries}
    places: dict[Ref, ValueLocation] = {}
    origins, elsewhere = {}, Counter(overview.elsewhere)
    for place in inventory.places:
        is_here = (place.kind if place.operations is None else place.operations.name) == overview.store
        ref = place.ref or _name_value(inventory, place)
        if ref is None or ref in places or not (is_here if ref in entries else is_whole):
            continue
        places[ref] = place
        if ref not in entries and is_here:
            elsewhere -= Counter([ref.service])
        elif not is_here:
            origins[ref] = SecretOrigin(place.description, _name_store(place), place.is_used and place.is_selected)
        entries.setdefault(ref, place.info or Info(*ref, place.kind))
    used = {place.ref: place for place in inventory.places if place.is_used and place.ref and place.ref in places}
    dates = {}
    for ref, place in used.items():
        if (info := place.info) and (
            date := compute_due_date(place.declaration, info.modified or info.created, info.expires)
        ):
            dates[ref] = date
    order = {service: at for at, service in enumerate(dict.fromkeys(ref.service for ref in entries))}
    failures = {_describe_unreadable(each): each for each in inventory.failures if is_whole}
    selected = [text for text, place in failures.items() if place.is_selected or place.is_restricted]
    manifest = inventory.resolvers[0].manifest
    return overview._replace(
        project=manifest.project,
        service=manifest.service,
        entries=sorted(entries.values(), key=lambda info: order[info.service]),
        origins=origins,
        elsewhere=elsewhere,
        variables={
            ref: place.variable
            for ref, place in places.items()
            if place.is_used or place.resolver.manifest.is_entry_of(place.declaration, ref.name)
        },
        missing=list(_find_missing(inventory)) if is_whole or manifest.service in overview.services else (),
        failures=selected,
        unknown=[*overview.unknown, *(text for text in failures if text not in selected)],
        by_hand={ref for ref, place in used.items() if (place.declaration.rotate or {}).get("driver") == "by-hand"},
        due={ref: date.describe(overview.now) for ref, date in dates.items() if date.at <= overview.now},
        governed=frozenset(dates),
    )


def _describe_unreadable(place: ValueLocation) -> str:
    assert place.error is not None
    error = place.error
    if place.is_restricted or (error.store == "team" and place.ref is None):  # the same for all variables
        advice = f"; {error.hint}" if error.hint else ""
        return f"could not read the team's secrets: {error.message}{advice}"
    return f"could not read {describe_failure(place.description, error)}"


def _name_value(inventory: Inventory, place: ValueLocation) -> Ref | None:
    """The key for a secret that has no entry in any store, such as one from the environment."""
    if place.error or not (place.is_used and place.declaration.secret):
        return None
    if any(each.ref and each.resolver is place.resolver for each in inventory.list_places(place.variable)):
        return None
    return Ref(place.resolver.manifest.find_home_service(place.variable), place.declaration.entry)


def _name_store(place: ValueLocation) -> str | None:
    """A source with an address or credentials of its own is not the store that ``--store`` would open."""
    if place.operations is None or place.source is None:
        return None
    config = place.resolver.manifest.sources[place.source.name]
    return config["kind"] if config.keys().isdisjoint(("address", "path", "auth")) else None


def _find_missing(inventory: Inventory) -> Iterator[str]:
    """Yield what `check` misses: the variables of this folder and of the apps below it, in the selected profiles."""
    first = inventory.resolvers[0]
    folders = {each.project.directory: each for each in reversed(inventory.resolvers)}
    for folder, resolver in sorted(folders.items()):
        manifest, declared = resolver.manifest, resolver.manifest.declarations
        names = list(declared if resolver is first else resolver.dotenv.layouts[-1].table.variables)
        present = {name for name in declared if _has_value(inventory, resolver, name)}
        present |= {name for name in names if declared[name].compose and present >= {*resolver.list_inputs([name])}}
        missing = [name for name in names if name not in present and manifest.requires(declared[name])]
        missing = [name for name in missing if resolver.dotenv.explain_absence(name) is None]
        for group in manifest.find_violated_groups(present, names):
            if group.rule == "all_or_none":
                missing += [name for name in group.members if name not in present]
            elif not group.present:
                missing.append(" or ".join(group.members))
        yield from (name if resolver is first else f"{name} ({format_path(folder)})" for name in missing)


def _has_value(inventory: Inventory, resolver: Resolver, name: str) -> bool:
    """A place that could not be read counts, and so does one that an app inherits, which is listed only once."""
    declaration, services = resolver.manifest.declarations[name], resolver.manifest.services_of(name)
    file = resolver.dotenv.find_fallback(name, lambda _, each: each.mode in resolver.manifest.profiles)
    if file is not None and not file.lines[name].refers_to_store:
        return True
    return (declaration.default is not None and resolver.may_default(declaration)) or any(
        each.is_used and (each.resolver is resolver or (each.ref.service in services if each.ref else each.is_selected))
        for each in inventory.list_places(name)
    )
