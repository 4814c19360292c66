"""Tell the user when `fw get NAME` still finds a value after `delete` or `purge`.

These commands only change the project's own entry, while reading also looks in other profiles, in the shared service
and under the name that `migrate` gives a variable.  A script that removes a leaked value must not miss those.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from ..errors import ConflictError, FactoryWagerError
from ..model import Ref
from ..model.ref import typed
from . import current
from .naming import declared, list_own_entries
from .other_names import standing

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..cli.session import Session
    from ..operations import Operations


def require_absent(session: Session, name: str, missing: Ref) -> None:
    """Check that a name, whose entry ``missing`` does not exist, has no value elsewhere.

    Raises:
        ConflictError: it has one.
    """
    if (found := _find_leftover(session, name, missing)) is not None:
        where, command = found
        raise session.operations.error(
            ConflictError, f"nothing was deleted, but a secret with this name exists at {where}", missing, hint=command
        )


def warn_of_leftover(session: Session, name: str, removed: Ref) -> None:
    """Warn if a name has another value now that its entry is removed."""
    with suppress(FactoryWagerError):  # the removal itself has succeeded
        if (found := _find_leftover(session, name, removed)) is not None:
            where, command = found
            session.output.warning(f"{name} still has a value at {where}; {command}")


def create_named_set(_: Session) -> set[tuple[str, Ref]]:
    """For `Session.once`: the entries that need no warning as missed copies, each with its store's name."""
    return set()


def _find_leftover(session: Session, name: str, removed: Ref) -> tuple[str, str] | None:
    """The place of the name's next value, and advice on removing it."""
    for operations, candidate in _list_candidates(session, name):
        is_here = operations.name == session.store
        ref = session.run(standing(operations, candidate))
        if not (is_here and ref == removed) and session.run(operations.exists(ref)):
            from ..model.shell import quote_argument

            store = session.store_option if is_here else f" --store {quote_argument(operations.name)}"
            shared = ", which all projects share" if ref.service == session.shared else ""
            command = f"fw {session.command}{store} {typed(ref)}"
            session.once(create_named_set).add((operations.name, ref))
            return f"{ref} (store: {operations.name}){shared}", f"run `{command}` to delete it"
    return None


def _list_candidates(session: Session, name: str) -> Iterator[tuple[Operations, Ref]]:
    """The entries that `get` reads for a name, in its order."""
    if name.startswith("fw://"):
        return
    yield from ((session.operations, ref) for ref in list_own_entries(session, name))
    if (declaration := declared(session, name)) is not None:
        for source in current.resolver(session).list_stores(declaration):
            yield from ((source.operations, ref) for ref in source.refs(declaration))
    if session.shared is not None:
        yield session.operations, Ref.of(session.shared, name)
