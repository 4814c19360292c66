"""The part of `after_change` for deleted values: report what `run` does without them."""

from collections.abc import Collection, Mapping, Sequence
from contextlib import closing, suppress
from itertools import filterfalse
from typing import TYPE_CHECKING, Final

from factorywager.cli.entries import naming
from factorywager.cli.entries.hints import get_hint_builder
from factorywager.cli.project import current
from factorywager.errors import FactoryWagerError
from factorywager.model.ref import variable_to_entry_name
from factorywager.model.settings import Settings
from factorywager.project.inventory import take_inventory
from factorywager.project.manifest.compiled import DEFAULT_PROFILE
lazy from factorywager.cli.project.unlinking import describe_removal, remove_links
lazy from factorywager.project.profile_inheritance import excludes_development

from .remaining_values import (
    advise_removal,
    is_place_of,
    make_reported_entries,
    make_reported_variables,
    may_supply,
)
lazy from .team_changes import find_push_obstacle

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.model import Ref
    from factorywager.project.dotenv.layout import DotenvLayout
    from factorywager.project.inventory import ValueLocation
    from factorywager.project.project import Project
    from factorywager.project.resolver import Resolver

# The kinds of places that are listed only if they have a value.
_KINDS_WITH_VALUES: Final = ("store", "dotenv", "file", "env")


def check_deleted(session: Session, project: Project, variables: Mapping[str, Ref]) -> None:
    """Warn of each variable that still has a value elsewhere, or without which `run` fails.

    An optional variable that has no value left loses its line, and so does one that the profile now inherits.

    Args:
        variables: the entries that were deleted.
    """
    reported = session.get_cached(make_reported_variables)
    names = [
        name for name in variables if name not in reported and not _is_leftover(session, project, name, variables[name])
    ]
    if not names:
        return

    is_undeclared = session.intent.undeclares
    with (
        closing(current.create_resolver(session, project)) as resolver,
        closing(session.run(take_inventory(resolver, names, everywhere=is_undeclared))) as inventory,
    ):
        for name in names:
            ref = variables[name]
            # A dry run still finds the entry.
            places = [place for place in inventory.list_places(name) if not is_place_of(session, place, ref)]
            places = [place for place in places if place.resolver.project.directory == project.directory]
            if session.intent.runs("remaining_values"):
                usable = places if is_undeclared else list(filterfalse(_is_developments, places))
                _warn_of_remaining_values(session, project, name, usable)
            if not is_undeclared:
                _check_declared(session, resolver, name, ref, places)


def _check_declared(session: Session, resolver: Resolver, name: str, ref: Ref, places: Sequence[ValueLocation]) -> None:
    """Warn if a start now stops without a variable, and remove the line of one that the profile no longer has."""
    project = resolver.project
    possible = list(filter(may_supply, places))  # one that cannot be read may have a value
    if possible and all(map(_is_developments, possible)):
        _warn_of_stopped_deployment(session, resolver, name)

    remaining = [place for place in possible if place.error is None]
    if not remaining and project.manifest.requires(project.manifest.declarations[name]):
        _warn_of_required(session, name, ref)
    elif all(_is_inherited(project, place) for place in possible):
        # Without a value, a reference would give the app an empty one.
        _unlink(session, resolver.dotenv.layout_by_variable.get(name), name)


def warn_if_required(session: Session, ref: Ref) -> None:
    """After `team push --prune`, warn if `run` fails now. The lines stay, because `sync --undo` would not add them."""
    project = naming.find_project(session, ref.service)
    if project is None:
        return
    declarations = filter(project.manifest.requires, naming.list_declarations(session, ref))
    names = [declaration.variable for declaration in declarations]
    with (
        suppress(FactoryWagerError),  # the deletion itself has succeeded
        closing(current.create_resolver(session, project)) as resolver,
        closing(session.run(take_inventory(resolver, names, everywhere=False))) as inventory,
    ):
        for name in names:
            if not any(map(may_supply, inventory.list_places(name))):
                _warn_of_required(session, name, ref)


def unlink_undeclared(session: Session, project: Project, refs: Collection[Ref]) -> None:
    """Remove the lines that stood for these entries, if the manifest no longer declares their variables."""
    manifest = project.manifest
    if not manifest.dotenvs or manifest.has_selected_profile:
        return
    deleted = {variable_to_entry_name(ref.name) for ref in refs if ref.service == manifest.service}
    with closing(current.create_resolver(session, project)) as resolver:
        layout = resolver.dotenv.layouts[-1]
        names = [line.name for line in resolver.dotenv.list_undeclared(layout)]
    for name in names:
        if variable_to_entry_name(name) in deleted:
            _unlink(session, layout, name)


def _unlink(session: Session, layout: DotenvLayout | None, name: str) -> None:
    if layout is not None:
        if files := remove_links(session, layout, name):
            session.output.note(describe_removal(session, name, files))


def _warn_of_remaining_values(session: Session, project: Project, name: str, places: Sequence[ValueLocation]) -> None:
    """Name the place that `run` uses next, or every place if the variable is leaving the manifest."""
    places = sorted(places, key=lambda place: not place.is_used)  # the team's value wins over an inherited one
    places = [place for place in places if place.error is not None or place.kind in _KINDS_WITH_VALUES]
    to_report = places if session.intent.undeclares else places[:1]
    for place in to_report:
        _warn_of_remaining_value(session, project, name, place)


def _warn_of_remaining_value(session: Session, project: Project, name: str, place: ValueLocation) -> None:
    if place.error is not None:
        session.output.warning(f"could not check whether {name} has a value elsewhere: {place.error.message}")
    elif (place.operations and place.operations.name, place.ref) not in session.get_cached(make_reported_entries):
        where, advice = advise_removal(session, place)
        if place.ref and place.operations and place.operations.name == "team":
            advice = find_push_obstacle(session, place.ref, in_team=True) or f"{advice} for everybody"
        inherited = ", which this profile inherits" if _is_inherited(project, place) else ""
        session.output.warning(f"{name} still has a value in {where}{inherited}; {advice}")


def _is_leftover(session: Session, project: Project, name: str, ref: Ref) -> bool:
    """Whether `--service` has named an app's entry from before its variable moved to the root."""
    manifest = project.manifest
    if not (session.has_named_service and manifest.members and manifest.reads_team):
        return False
    return ref.service == manifest.services[0] and not manifest.is_home_of(name)


def _is_inherited(project: Project, place: ValueLocation) -> bool:
    return place.ref is not None and project.manifest.select_service(place.ref.service) != place.ref.service


def _is_developments(place: ValueLocation) -> bool:
    """Whether it is an entry of the default profile, which the selected deployment does not get."""
    if place.ref is None or not place.is_refused:
        return False
    is_default = place.resolver.manifest.find_profile(place.ref.service) == DEFAULT_PROFILE
    return is_default and excludes_development(place.resolver)


def _warn_of_stopped_deployment(session: Session, resolver: Resolver, name: str) -> None:
    """Development still has a value, and so still needs the declaration."""
    inheritance = resolver.profile_inheritance
    if inheritance is None or not inheritance.needs_own_value(resolver.manifest.declarations[name]):
        return
    profile = resolver.manifest.profiles[-1]
    advice = f"if it needs none, declare `profile.{profile}.required = false`"
    session.output.warning(f"{profile} now lacks {name}, so its start stops; {advice}")


def _warn_of_required(session: Session, name: str, ref: Ref) -> None:
    is_here = naming.find_declared_variable(session, ref) == name
    store = Settings.current().store if session.store == "team" else None  # the user's own copy must go too
    command = get_hint_builder(session).format_command("delete", name, "--undeclare", store=store)
    advice = f"run `{command}`" if is_here else "remove its declaration"
    session.output.warning(f"the manifest still requires {name}; if you no longer need it, {advice}")
