"""Hints for a secret that a command did not find: it may be in another service, or have a similar name."""

from __future__ import annotations

import os
from contextlib import suppress
from typing import TYPE_CHECKING

from ..errors import FactoryWagerError
from ..model import Ref
from ..model.home import records_home
from ..model.ref import entry_name, typed
from ..model.settings import DEFAULT_SERVICE
from ..project.location import here
from ..project.naming import QUICK, open_for_hints

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..cli.session import Session
    from ..errors import NotFoundError
    from ..model import Foreign


def advise(session: Session, error: NotFoundError) -> None:
    """Give the error a better hint, if there is one, without a prompt."""
    if error.service is None or error.service not in session.own:
        return
    own = own_service(session)
    if error.name is None or session.store not in QUICK:
        error.hint = error.hint if own is None else said_of(own)
    elif own is not None and (near := _similar(session, own, error.name)) is not None:
        error.hint = said_of(own) + (f" and use the name {near}" if near != error.name else "")
    elif (near := _similar(session, error.service, error.name)) == error.name:
        return  # an earlier version is missing, or a part of the value
    elif near == entry_name(error.name) or (near and _elsewhere(session, error.name) is None):
        error.hint = f"did you mean {near}? {error.hint or ''}".rstrip()
    elif (same := _elsewhere(session, error.name)) is not None:
        error.hint = f"did you mean {typed(same)}?"
    elif (theirs := next((each for each in others(session) if each.name == error.name), None)) is not None:
        entry = typed(Ref(theirs.service, theirs.name))
        error.hint = f"{theirs.writer} has an entry with this name; run `fw adopt {entry}` to copy it"


def own_service(session: Session) -> str | None:
    """The service of this folder's latest migration, which an earlier version made, if no service was named."""
    if session.has_named_service or session.shared is not None:
        return None
    with suppress(FactoryWagerError):
        if os.path.isdir(records_home("migrations", session.store)):
            return _migrated(session)
    return None


def others(session: Session) -> Sequence[Foreign]:
    """The entries of other programs in this run's service, as far as they are known without a prompt."""
    with suppress(FactoryWagerError):
        return session.run(open_for_hints(session).list_foreign(session.service))
    return ()


def list_quietly(session: Session) -> Sequence[Ref] | None:
    """All secrets of a local store; None if listing them would be slow, need a prompt, or fail."""
    return session.once(_list_all)


def _list_all(session: Session) -> Sequence[Ref] | None:
    with suppress(FactoryWagerError):
        if session.store in QUICK:
            return [Ref(info.service, info.name) for info in session.run(open_for_hints(session).list())]
    return None


def said_of(own: str) -> str:
    """The hint, or the note, that names that service."""
    return f"this project's secrets are in another service; add `--service {own}`"


def _migrated(session: Session) -> str | None:
    import time

    from ..migration.migrations import Migrations
    from ..migration.project import ProjectServices

    operations = session.operations.internally("migrations")
    operations.interactive = False
    migrations = Migrations(operations, session.another, int(time.time()))
    try:
        file = os.path.join(os.path.realpath(here()), ".env")
        earlier = ProjectServices.of([file], session.run(migrations.journals())).earlier
    finally:
        migrations.close()
    return None if earlier == DEFAULT_SERVICE else earlier


def _elsewhere(session: Session, name: str) -> Ref | None:
    """The shared entry of this name, else the only one there is; it may be ``SERVICE/NAME``, as messages have it."""
    found = [ref for ref in list_quietly(session) or () if name in (str(ref), ref.name) or entry_name(name) == ref.name]
    common = [ref for ref in found if ref.service == session.shared]
    return next(iter(common), found[0] if len(found) == 1 else None)


def _similar(session: Session, service: str, name: str) -> str | None:
    """An entry that `migrate` would have made of the variable ``name``, or one whose name is nearly the same."""
    from ..model.standard_names import name_of
    from ..model.suggestions import suggest_name

    names = [ref.name for ref in list_quietly(session) or () if ref.service == service]
    wanted = name_of(service, name)
    same = [each for each in (name, wanted) if each in names]
    return same[0] if same else suggest_name(wanted, names, cutoff=0.75)
