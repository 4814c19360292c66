"""Let `fw set` without a profile change development's value, if that is the one that the app uses."""

import copy
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from factorywager.cli.entries.naming import find_named_declaration
from factorywager.cli.project import current
from factorywager.errors import FactoryWagerError
lazy from factorywager.project.inventory import take_inventory

if TYPE_CHECKING:
    from factorywager.cli.session import Session

_DEVELOPMENT: Final = "development"


def choose_profile_session(session: Session, name: str) -> Session:
    """Switch to development if its dotenv file has a variable that the default profile lacks; else return ``session``.

    A value in the default profile would be set directly, and so override the files of all modes, also production's.
    """
    declaration = find_named_declaration(session, name)
    if declaration is None or declaration.required or _DEVELOPMENT not in current.project(session).profiles:
        return session

    with suppress(FactoryWagerError):  # storing the value reports a store that fails
        if _is_only_in_development(session, declaration.variable):
            session.output.note(f"{declaration.variable} belongs to the profile {_DEVELOPMENT}.")
            return session.get_cached(_open_development_session)
    return session


def _is_only_in_development(session: Session, variable: str) -> bool:
    resolver = current.resolver(session)
    layout = resolver.dotenv.layout_by_variable.get(variable)
    if layout is None or resolver.manifest.has_selected_profile or layout.find_base_file(variable) is not None:
        return False
    files = layout.find_rivals(variable, None)
    if not any(file.mode == _DEVELOPMENT and file.lines[variable].refers_to_store for file in files):
        return False
    places = session.run(take_inventory(resolver, [variable], everywhere=False)).places
    return not any(place.kind == "store" for place in places)


def _open_development_session(session: Session) -> Session:
    options = copy.copy(session.options)
    options.profile = _DEVELOPMENT
    return type(session)(session.command, options, session.output, ends_process=session.ends_process)
