"""Adds a project's secrets to an `Overview`, from its inventory."""

from collections import Counter
from collections.abc import Container, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from factorywager.model import Info, Ref
from factorywager.model.paths import format_path
from factorywager.project.manifest.policy import compute_due_date
from factorywager.project.sources.source import describe_failure

from .overview import Overview, SecretOrigin

if TYPE_CHECKING:
    from factorywager.project.inventory import Inventory, ValueLocation
    from factorywager.project.resolver import Resolver


def add_variables(overview: Overview, inventory: Inventory, *, is_whole: bool) -> Overview:
    """Return the overview with what the manifest says about its entries.

    Args:
        is_whole: whether it is about the whole project, and so gets the entries of other services and sources too.
    """
    entries = {Ref(info.service, info.name): info for info in overview.entries}
    places = _select_places(inventory, overview.store, entries, is_whole=is_whole)

    origins = {}
    variables = {}
    elsewhere = Counter(overview.elsewhere)
    for ref, place in places.items():
        if not _is_in_store(place, overview.store):
            origins[ref] = SecretOrigin(place.description, _name_store(place), place.is_used and place.is_selected)
        elif ref not in entries:
            # An entry of another profile, such as staging, is listed now, so it no longer counts as being elsewhere.
            elsewhere -= Counter([ref.service])
        entries.setdefault(ref, place.info or Info(*ref, place.kind))
        if place.is_used or place.resolver.manifest.is_entry_of(place.declaration, ref.name):
            variables[ref] = place.variable

    used = {place.ref: place for place in inventory.places if place.is_used and place.ref and place.ref in places}
    overview = _add_rotation_policy(overview, used)
    overview = _add_failures(overview, inventory.failures if is_whole else ())

    # `fw status --service` reports missing secrets too, if it is given the project's own service.
    manifest = inventory.resolvers[0].manifest
    should_list_missing = is_whole or manifest.service in overview.services
    return overview._replace(
        project=manifest.project,
        service=manifest.service,
        entries=_sort_by_service(entries),
        origins=origins,
        elsewhere=elsewhere,
        variables=variables,
        missing=list(_find_missing(inventory)) if should_list_missing else (),
    )


def _select_places(
    inventory: Inventory, store: str, listed: Container[Ref], *, is_whole: bool
) -> dict[Ref, ValueLocation]:
    """Return the one place that each of the project's rows stands for.

    Args:
        listed: the entries of ``store`` that the overview already has.
    """
    places: dict[Ref, ValueLocation] = {}
    for place in inventory.places:
        ref = place.ref or _name_value(inventory, place)
        if ref is None:
            continue
        # A listed row is about this store's entry, even if the team file has one with the same name.
        has_row = _is_in_store(place, store) if ref in listed else is_whole
        if has_row:
            places.setdefault(ref, place)  # the inventory lists the strongest place first
    return places


def _is_in_store(place: ValueLocation, store: str) -> bool:
    return (place.kind if place.operations is None else place.operations.name) == store


def _sort_by_service(entries: Mapping[Ref, Info]) -> list[Info]:
    """Return the entries grouped by service, with the services in the order of their first entries."""
    services = dict.fromkeys(ref.service for ref in entries)
    ranks = {service: rank for rank, service in enumerate(services)}
    return sorted(entries.values(), key=lambda info: ranks[info.service])


def _add_rotation_policy(overview: Overview, used: Mapping[Ref, ValueLocation]) -> Overview:
    """Return the overview with when and how the manifest wants these entries replaced."""
    by_hand = set()
    governed = set()
    due = {}
    for ref, place in used.items():
        rotation = place.declaration.rotate or {}
        if rotation.get("driver") == "by-hand":
            by_hand.add(ref)

        info = place.info
        if not info:
            continue
        date = compute_due_date(place.declaration, info.modified or info.created, info.expires)
        if date is not None:
            governed.add(ref)
            if date.at <= overview.now:
                due[ref] = date.describe(overview.now)
    return overview._replace(by_hand=by_hand, due=due, governed=frozenset(governed))


def _add_failures(overview: Overview, unreadable: Sequence[ValueLocation]) -> Overview:
    """Return the overview with the places that could not be read. Each message appears once."""
    places_by_message = {_describe_unreadable(place): place for place in unreadable}
    failures = []
    unknown = list(overview.unknown)
    for message, place in places_by_message.items():
        # The inventory has a restricted profile only if the user has selected it.
        if place.is_selected or place.is_restricted:
            failures.append(message)
        else:
            # A developer who has no access to production must still get status 0 in another profile.
            unknown.append(message)
    return overview._replace(failures=failures, unknown=unknown)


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
    if any(other.ref and other.resolver is place.resolver for other in inventory.list_places(place.variable)):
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
    # The first resolver of each folder is the one with the selected profiles.
    resolvers_by_folder = {resolver.project.directory: resolver for resolver in reversed(inventory.resolvers)}
    for folder, resolver in sorted(resolvers_by_folder.items()):
        if resolver is inventory.resolvers[0]:
            yield from _list_missing_in_folder(inventory, resolver, list(resolver.manifest.declarations))
        else:
            # The root reports its own variables, unless the app's dotenv file has them too.
            tables = (table for table in resolver.manifest.dotenvs if table.directory == folder)
            imported = {name for table in tables for name in table.variables}
            at_root = inventory.resolvers[0].manifest.declarations
            app_variables = [name for name in resolver.manifest.declarations if name in imported or name not in at_root]
            for name in _list_missing_in_folder(inventory, resolver, app_variables):
                yield f"{name} ({format_path(folder)})"


def _list_missing_in_folder(inventory: Inventory, resolver: Resolver, names: Sequence[str]) -> list[str]:
    """Return those of the variables that need a value and have none. Alternatives are one item: ``A or B``."""
    manifest = resolver.manifest
    declared = manifest.declarations
    present = {name for name in declared if _has_value(inventory, resolver, name)}
    # A variable with `compose = "x${TOKEN}"` has a value if TOKEN has one.
    present |= {name for name in names if declared[name].compose and present.issuperset(resolver.list_inputs([name]))}

    missing = []
    for name in names:
        if name in present or not manifest.requires(declared[name]):
            continue
        # The app may do without a required variable, for example if its line in .env is commented out.
        if resolver.dotenv.explain_absence(name) is None:
            missing.append(name)

    for group in manifest.find_violated_groups(present, names):
        if group.rule == "all_or_none":
            missing += [name for name in group.members if name not in present]
        elif not group.present:
            missing.append(" or ".join(group.members))
    return missing


def _has_value(inventory: Inventory, resolver: Resolver, name: str) -> bool:
    """A place that could not be read counts, and so does one that an app inherits, which is listed only once."""
    declaration, services = resolver.manifest.declarations[name], resolver.manifest.services_of(name)
    file = resolver.dotenv.find_fallback(name, lambda _, dotenv_file: dotenv_file.mode in resolver.manifest.profiles)
    if file is not None and not file.lines[name].refers_to_store:
        return True
    return (declaration.default is not None and resolver.may_default(declaration)) or any(
        place.is_used
        and (place.resolver is resolver or (place.ref.service in services if place.ref else place.is_selected))
        for place in inventory.list_places(name)
    )
