"""Tell the user when a change does not reach `fw run` or `fw get`, because another place has a value too.

A command changes one entry. A variable may also be in another profile, source, dotenv file or app, and a name also in
the shared service or under another spelling. A script that removes a leaked value must not miss those.
"""

from __future__ import annotations

import os
from contextlib import closing, suppress
from typing import TYPE_CHECKING, Final

from ...errors import FactoryWagerError
from ..project import current
from . import naming

if TYPE_CHECKING:
    from ...model import Ref
    from ...project.inventory import ValueLocation
    from ...project.manifest.compiled import Declaration
    from ...project.project import Project
    from ..session import Session

_KINDS_WITH_VALUES: Final = (
    "store",
    "dotenv",
    "file",
    "env",
)  # the kinds of places that are listed only if they have a value


def warn_if_value_remains(session: Session, name: str, removed: Ref) -> None:
    """Warn if a name has another value now that its entry is removed, or was not there."""
    try:
        if (found := _find_remaining_value(session, name, removed)) is not None:
            session.output.warning(f"{name} still has a value at {found[0]}; {found[1]}")
    except FactoryWagerError as error:  # the removal itself has succeeded
        session.output.warning(f"could not check whether {name} has a value elsewhere: {error.message}")


def warn_if_unused(session: Session, ref: Ref) -> None:
    """Warn of each variable for which `run` does not take the value that was just written to an entry."""
    project = naming.find_project(session, ref.service)
    if project is None or session.dry_run:
        return
    with suppress(FactoryWagerError):  # the change itself has succeeded
        named = naming.find_named_declaration(session, ref.name)  # one that is not read from this entry
        for declaration in naming.list_declarations(session, ref) or ([named] if named else []):
            if _report_hiding_line(session, project, declaration):
                continue
            places = _list_places(session, project, declaration, until_store=True)
            used = next((place for place in places if place.is_used), None)
            if used is not None and used.error is None and not _is_entry(session, used, ref):
                where, advice = _advise_removal(session, used)
                session.output.warning(f"`fw run` still takes {used.variable} from {where}; {advice}")
            elif used is None:
                session.output.warning(
                    f"`fw run` does not read {ref} here; run `fw project explain {declaration.variable}` to see where "
                    f"it looks"
                )
        if (variable := naming.find_variable(session, ref)) is not None and (
            apps := [os.path.relpath(each.directory) for each in naming.list_apps_declaring(session, variable)]
        ):
            session.output.warning(f"{variable} keeps its own value in {', '.join(apps)}; to change it, run this there")


def warn_if_hidden(session: Session, ref: Ref) -> None:
    """Warn of each variable for which a line in a dotenv file keeps an entry's value from `run`."""
    if (project := naming.find_project(session, ref.service)) is not None:
        with suppress(FactoryWagerError):  # the command itself has succeeded
            for declaration in naming.list_declarations(session, ref):
                _report_hiding_line(session, project, declaration)


def find_used_place(session: Session, name: str) -> ValueLocation | None:
    """The place from which `run` takes the variable that a name means."""
    declaration = naming.find_named_declaration(session, name)
    places = [] if declaration is None else _list_places(session, current.project(session), declaration)
    return next((place for place in places if place.is_used and place.error is None), None)


def has_any_value(session: Session, variable: str) -> bool:
    """Whether any profile, source or app of the project has a value of a variable, or may have one."""
    from ...project.inventory import take_inventory

    with closing(session.run(take_inventory(current.resolver(session), [variable]))) as inventory:
        return any(place.kind != "env" for place in inventory.places)


def make_reported_entries(_: Session) -> set[tuple[str, Ref]]:
    """For `Session.get_cached`: the (store name, entry) pairs that were already reported and need no other warning."""
    return set()


def _report_hiding_line(session: Session, project: Project, declaration: Declaration) -> bool:
    """Warn if a variable has a stored value that a dotenv file hides, and return whether it has."""
    if not project.manifest.dotenvs:
        return False
    from ...project.dotenv.hiding import describe_hiding_line

    with closing(current.create_resolver(session, project)) as resolver:
        warning = describe_hiding_line(resolver, declaration.variable)
    if warning is None or all(place.ref is None for place in _list_places(session, project, declaration)):
        return False
    session.output.warning(warning)
    return True


def _find_remaining_value(session: Session, name: str, removed: Ref) -> tuple[str, str] | None:
    """The place of the name's next value, and advice on removing it."""
    if (declaration := naming.find_named_declaration(session, name)) is not None:
        for place in _list_places(session, current.project(session), declaration):
            if place.error is not None:
                raise place.error
            if place.kind in _KINDS_WITH_VALUES and not _is_entry(session, place, removed):
                return _advise_removal(session, place)
    others = [*naming.list_candidates(session, name), *naming.list_shared_candidates(session, name)]
    if (ref := naming.find_first_existing(session, (each for each in others if each != removed))) is None:
        return None
    shared = ", which all projects share" if ref in naming.list_shared_candidates(session, name) else ""
    return f"{ref} (store: {session.store}){shared}", _advise_deleting(session, session.store, ref)


def _list_places(
    session: Session, project: Project, declaration: Declaration, *, until_store: bool = False
) -> list[ValueLocation]:
    """A variable's places in one project, strongest first.

    Args:
        until_store: whether to skip the sources after the store in use, which cannot win and may be slow to answer.
    """
    from ...project.inventory import take_inventory

    if until_store:
        project = project._replace(manifest=project.manifest.truncate_chain(declaration, ("store", session.store)))
    with closing(current.create_resolver(session, project)) as resolver:
        return session.run(take_inventory(resolver, [declaration.variable], everywhere=False)).places


def _is_entry(session: Session, place: ValueLocation, ref: Ref) -> bool:
    return place.ref == ref and place.operations is not None and place.operations.name == session.store


def _advise_removal(session: Session, place: ValueLocation) -> tuple[str, str]:
    if place.operations is None or place.ref is None:
        where = os.path.relpath(place.description) if place.kind == "dotenv" else place.description
        return where, "change or remove it there"
    return f"{place.ref} (store: {place.operations.name})", _advise_deleting(session, place.operations.name, place.ref)


def _advise_deleting(session: Session, store: str, ref: Ref) -> str:
    session.get_cached(make_reported_entries).add((store, ref))
    command = "purge" if session.command == "purge" else "delete"
    return f"run `{naming.format_command(session, command, store, ref)}` to delete it"
