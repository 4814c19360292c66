"""Choose, among the places that an `Inventory` has found for a variable, the one that `run` uses."""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from factorywager.flow import Flow
from factorywager.model.settings import Settings

from .dotenv.syntax.lines import get_shadowed_entry_name
from .manifest.compiled import Declaration
from .sources.team_precedence import ProfileEntries
lazy from .team.copies import TeamCopies
lazy from .team.shell_values import gives_way_to_team

if TYPE_CHECKING:
    from factorywager.operations import Operations

    from .inventory import ValueLocation
    from .resolver import Resolver
    from .team.copies import EntryPair
    from .team.known_copies import CopyDates


def choose_used(
    resolver: Resolver,
    by_variable: Mapping[str, Sequence[ValueLocation]],
    unreadable: ProfileEntries,
    *,
    is_start: bool,
) -> Flow[dict[str, ValueLocation]]:
    """Return the place that `run` takes each variable from, if it has one in this folder and profile."""
    used = {}
    # The variables that the team has too, by the two stores, so that those are compared once for all of them.
    shared: dict[tuple[Operations, Operations], list[tuple[ValueLocation, ValueLocation]]] = {}
    for name, places in by_variable.items():
        usable = _list_usable(resolver, places)
        # If the team's production entry is unreadable, only the environment may replace it, not a development value.
        if usable and usable[0].ref and unreadable.overrides(name, usable[0].ref.service):
            usable = [place for place in usable if place.kind == "env" or place.is_failed_team]
        if not usable:
            continue

        first, *later = usable
        used[name] = first
        if later and _is_stray_shell_value(first, later[0], is_start=is_start):
            used[name] = later[0]

        # The first place wins, except that an entry of the user's may still give way to the team's.
        if not first.operations or first.operations.name == "team":
            continue
        for place in later:
            if place.operations and place.operations.name == "team":
                shared.setdefault((first.operations, place.operations), []).append((first, place))
                break

    for (own_store, team_store), rivals in shared.items():
        used |= yield from _find_winning_team_places(resolver, own_store, team_store, rivals)
    return used


def _is_stray_shell_value(first: ValueLocation, second: ValueLocation, *, is_start: bool) -> bool:
    """Whether a chain's first place is the shell, and gives way to the second, which is the team's entry."""
    if first.kind != "env" or first.source is None:
        return False
    if second.ref is None or second.operations is None or second.operations.name != "team":
        return False
    return gives_way_to_team(first.resolver, first.declaration, second.ref, is_start=is_start)


def _find_winning_team_places(
    resolver: Resolver,
    own_store: Operations,
    team_store: Operations,
    rivals: Sequence[tuple[ValueLocation, ValueLocation]],
) -> Flow[dict[str, ValueLocation]]:
    """Return the team's place for each variable whose own value is an outdated copy, or is only inherited."""
    copies = TeamCopies(resolver.manifest, own_store, team_store, Settings.current().named_store)
    dates: dict[EntryPair, CopyDates] = {}
    in_different_profiles = []
    for own, team in rivals:
        for pair in copies.list_pairs(own.declaration):
            if pair.own != own.ref:
                continue
            if pair.team == team.ref:
                dates[pair] = (own.info and own.info.modified, team.info and team.info.modified)
            else:
                in_different_profiles.append(team.declaration)

    outdated = yield from copies.find_outdated(dates)
    inherited = yield from copies.find_inherited(in_different_profiles)
    replaced = {pair.name for pair in (*outdated, *inherited)}
    return {team.variable: team for _, team in rivals if team.variable in replaced}


def _list_usable(resolver: Resolver, places: Sequence[ValueLocation]) -> list[ValueLocation]:
    """Return the places of one variable that `run` would ask, in order."""
    if not places:
        return []
    name = places[0].variable
    dotenv = resolver.dotenv
    line = _select_primary_line(resolver, name, places)
    sources = _select_usable_sources(places[0].declaration, places)
    deciding_file = dotenv.find_overriding_file(name) or dotenv.find_disabling_file(name)

    if not sources:
        return line
    # A line that the user has typed (API_KEY=abc) or commented out wins over all but the caller's variable.
    if deciding_file and dotenv.read_caller_value(name) is None:
        return line
    return sources


def _select_primary_line(resolver: Resolver, name: str, places: Sequence[ValueLocation]) -> list[ValueLocation]:
    """Return the one place that is in a variable's primary dotenv file, or nothing."""
    layout = resolver.dotenv.layout_by_variable.get(name)
    if layout is None or (primary := layout.find_primary_file(name)) is None:
        return []
    for place in places:
        if place.description == primary.path:
            return [place]
    return []


def _select_usable_sources(declaration: Declaration, places: Sequence[ValueLocation]) -> list[ValueLocation]:
    """Return the places outside of dotenv files at which the search of `run` would end."""
    optional = {item.source for item in declaration.chain if item.continues_on_failure}
    usable = []
    for place in places:
        if place.kind == "dotenv" or place.is_refused:
            continue
        # A shadowed entry only preserves an overridden value, such as the one in .env if .env.local has another.
        if place.ref and is_shadowed_entry(place.ref.name):
            continue
        # The search goes on after a failed source that has `on_failure = "next"`.
        if place.error and place.source and place.source.name in optional:
            continue
        usable.append(place)
    return usable


def is_shadowed_entry(entry: str) -> bool:
    """Whether an entry only preserves an overridden value; see `get_shadowed_entry_name`."""
    return entry.endswith(get_shadowed_entry_name(""))
