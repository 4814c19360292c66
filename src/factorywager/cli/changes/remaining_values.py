"""Find and describe the other places that have a value of a name.

A command changes one entry. A variable may also be in another profile, source, dotenv file or app, and a name also in
the shared service or under another spelling. A script that removes a leaked value must not miss those.
"""

from contextlib import closing, suppress
from typing import TYPE_CHECKING

from factorywager.cli.entries import naming
from factorywager.cli.entries.labels import label_service
from factorywager.cli.project import current
from factorywager.errors import FactoryWagerError
from factorywager.model.paths import format_path
from factorywager.model.ref import describe_store
lazy from factorywager.cli.entries.hints import format_entry_command
lazy from factorywager.project.dotenv.checks.hiding import find_hidden_values
lazy from factorywager.project.inventory import take_inventory
lazy from factorywager.project.team.file import list_team_entries

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.model import Ref
    from factorywager.project.inventory import ValueLocation


def warn_of_other_entry(session: Session, name: str, removed: Ref) -> None:
    """Warn if `fw get` now finds a name in an entry that `run` does not read; `after_change` names the others."""
    try:
        shared = naming.list_shared_candidates(session, name)
        read_by_run = naming.find_named_declaration(session, name) is not None
        others = [*(() if read_by_run else naming.list_candidates(session, name)), *shared]
        ref = naming.find_first_existing(session, (other for other in others if other != removed))
    except FactoryWagerError as error:  # the removal itself has succeeded
        session.output.warning(f"could not check whether {name} has a value elsewhere: {error.message}")
        return
    if ref is not None:
        where = f"{describe_place(session, session.store, ref)}{', which all projects share' if ref in shared else ''}"
        session.output.warning(f"{name} still has a value in {where}; {_advise_deleting(session, session.store, ref)}")


def warn_of_hiding_line(session: Session, ref: Ref) -> None:
    """For `get`: warn of each variable for which a dotenv file keeps an entry's value from `run`."""
    project = naming.find_project(session, ref.service)
    if project is None or not project.manifest.dotenvs:
        return
    names = [declaration.variable for declaration in naming.list_declarations(session, ref)]
    with suppress(FactoryWagerError), closing(current.create_resolver(session, project)) as resolver:
        for line in session.run(find_hidden_values(resolver, names)):
            session.output.warning(line.warning)


def find_used_place(session: Session, name: str) -> ValueLocation | None:
    """The place from which `run` takes the variable that a name means."""
    declaration = naming.find_named_declaration(session, name)
    if declaration is None:
        return None
    inventory = session.run(take_inventory(current.resolver(session), [declaration.variable], everywhere=False))
    return next((place for place in inventory.places if place.is_used and place.error is None), None)


def is_only_value(session: Session, variable: str, ref: Ref, *, in_team: bool = False) -> bool:
    """Whether no other profile, source or app of the project has a value of a variable, or may have one.

    Args:
        in_team: whether the team's entry of the same name counts as this one.
    """
    # The inventory omits the restricted profiles of which the user is no member.
    namesakes = [entry for entry in list_team_entries() if entry.name == ref.name] if in_team else []
    if any(entry.service.startswith(f"{ref.service}/") for entry in namesakes):
        return False
    with closing(session.run(take_inventory(current.resolver(session), [variable]))) as inventory:
        places = [place for place in inventory.places if may_supply(place)]
    entries = {(session.store, ref), ("team", ref)} if in_team else {(session.store, ref)}
    return bool(places) and all(place.operations and (place.operations.name, place.ref) in entries for place in places)


def may_supply(place: ValueLocation) -> bool:
    """Whether a place may give `run` a value that it requires. The environment and an unused line do not count."""
    if place.kind == "dotenv":
        return place.is_used and place.is_selected
    return place.kind != "env"


def make_reported_entries(_: Session) -> set[tuple[str, Ref]]:
    """For `Session.get_cached`: the (store name, entry) pairs that were already reported and need no other warning."""
    return set()


def make_reported_variables(_: Session) -> set[str]:
    """For `Session.get_cached`: the variables that the command has reported as invalid or moved."""
    return set()


def is_place_of(session: Session, place: ValueLocation, ref: Ref) -> bool:
    """Whether a place is this entry of the store in use."""
    return place.ref == ref and place.operations is not None and place.operations.name == session.store


def advise_removal(session: Session, place: ValueLocation) -> tuple[str, str]:
    """A place as a message names it, and how to remove its value."""
    if place.operations is None or place.ref is None:
        where = format_path(place.description) if place.kind == "dotenv" else place.description
        return where, "change or remove it there"
    return describe_place(session, place.operations.name, place.ref), _advise_deleting(
        session, place.operations.name, place.ref
    )


def describe_place(session: Session, store: str, ref: Ref) -> str:
    """An entry's place in a sentence: ``the vault (production)``. Its name is added if that is not a variable's."""
    is_variable = session.in_project and naming.list_declarations(session, ref)
    where = label_service(session, ref.service) if is_variable else ref
    return f"{'the team file' if store == 'team' else describe_store(store)} ({where})"


def _advise_deleting(session: Session, store: str, ref: Ref) -> str:
    session.get_cached(make_reported_entries).add((store, ref))
    command = "secret purge" if session.intent.purges else "delete"
    if store == "team" and command == "delete" and session.can_prompt_at_terminal:
        store = session.store  # the command asks about the team's value
    return f"run `{format_entry_command(session, command, ref, store=store)}` to delete it"
