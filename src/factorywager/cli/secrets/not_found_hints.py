"""Hints for a secret that a command did not find: it may be in another service, or have a similar name."""

from __future__ import annotations

import os
from contextlib import closing, suppress
from typing import TYPE_CHECKING

from ...errors import FactoryWagerError
from ...model import Ref
from ...model.home import records_directory
from ...model.paths import identify_path
from ...model.ref import format_ref_arguments, variable_to_entry_name
from ...model.settings import DEFAULT_SERVICE
from ...project.location import get_current_directory
from ...stores.default_store import VAULT
from ...stores.registry import list_other_local_stores
from .naming import LOCAL_STORES, open_for_hints

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...errors import NotFoundError
    from ...model import Foreign
    from ..session import Session


def improve_not_found_hint(session: Session, error: NotFoundError) -> None:
    """Give the error a better hint, if there is one, without a prompt."""
    if error.service is None or error.service not in session.services:
        return
    legacy_service = find_legacy_service(session)
    if error.name is None or session.store not in LOCAL_STORES:
        error.hint = error.hint if legacy_service is None else format_service_hint(legacy_service)
    elif (
        legacy_service is not None and (similar := _find_similar_name(session, legacy_service, error.name)) is not None
    ):
        error.hint = format_service_hint(legacy_service) + (
            f" and use the name {similar}" if similar != error.name else ""
        )
    elif (similar := _find_similar_name(session, error.service, error.name)) == error.name:
        return  # a previous version is missing, or a part of the value
    elif similar == variable_to_entry_name(error.name) or (similar and _find_elsewhere(session, error.name) is None):
        error.hint = f"did you mean {similar}? {error.hint or ''}".rstrip()
    elif (elsewhere := _find_elsewhere(session, error.name)) is not None:
        error.hint = f"did you mean {format_ref_arguments(elsewhere)}?"
    elif (
        foreign := next((each for each in list_foreign_entries(session) if each.name == error.name), None)
    ) is not None:
        entry = format_ref_arguments(Ref(foreign.service, foreign.name))
        error.hint = f"{foreign.writer} has an entry with this name; run `fw secret adopt {entry}` to copy it"


def mention_project_in_vault(session: Session, error: NotFoundError) -> None:
    """Change the hint if the project was imported with ``--store vault``, and the keyring has none of its secrets."""
    if session.settings.named_store is not None or session.shared_service is None:
        return
    with suppress(FactoryWagerError):
        if VAULT not in list_other_local_stores(session.store):
            return
        with closing(session.open_store(VAULT)) as vault:
            in_vault = session.run(vault.unprompted().list(session.service))
        if in_vault and not session.run(open_for_hints(session).list(session.service)):
            error.hint = (
                "this project's secrets are in the vault; add `--store vault`, or run `fw store init --move-projects` "
                "to use it for all projects"
            )


def find_legacy_service(session: Session) -> str | None:
    """The service of this folder's latest migration, which an earlier version made, if no service was named."""
    if session.has_named_service or session.shared_service is not None:
        return None
    with suppress(FactoryWagerError):
        if os.path.isdir(records_directory("migrations", session.store)):
            return _find_migrated_service(session)
    return None


def list_foreign_entries(session: Session) -> Sequence[Foreign]:
    """The entries of other programs in this run's service, as far as they are known without a prompt."""
    with suppress(FactoryWagerError):
        return session.run(open_for_hints(session).list_foreign(session.service))
    return ()


def list_refs_for_hints(session: Session) -> Sequence[Ref] | None:
    """All secrets of a local store; None if listing them would be slow, need a prompt, or fail."""
    return session.get_cached(_list_all)


def _list_all(session: Session) -> Sequence[Ref] | None:
    with suppress(FactoryWagerError):
        if session.store in LOCAL_STORES:
            return [Ref(info.service, info.name) for info in session.run(open_for_hints(session).list())]
    return None


def format_service_hint(legacy_service: str) -> str:
    """Return the hint that the project's secrets are in the given service."""
    return f"this project's secrets are in another service; add `--service {legacy_service}`"


def _find_migrated_service(session: Session) -> str | None:
    from ...project.migrated.journals import find_migrated_service, read_journals

    operations = session.operations.internally("migrations")
    operations.interactive = False
    folder = identify_path(get_current_directory())
    earlier = find_migrated_service(folder, session.run(read_journals(operations)))
    return None if earlier == DEFAULT_SERVICE else earlier


def _find_elsewhere(session: Session, name: str) -> Ref | None:
    """The shared entry of this name, else the only one there is; it may be ``SERVICE/NAME``, as messages have it."""
    found = [
        ref
        for ref in list_refs_for_hints(session) or ()
        if name in (str(ref), ref.name) or variable_to_entry_name(name) == ref.name
    ]
    common = [ref for ref in found if ref.service == session.shared_service]
    return next(iter(common), found[0] if len(found) == 1 else None)


def _find_similar_name(session: Session, service: str, name: str) -> str | None:
    """An entry that `migrate` would have made of the variable ``name``, or one whose name is nearly the same."""
    from ...model.standard_names import name_for_variable
    from ...model.suggestions import suggest_name

    names = [ref.name for ref in list_refs_for_hints(session) or () if ref.service == service]
    wanted = name_for_variable(service, name)
    same = [each for each in (name, wanted) if each in names]
    return same[0] if same else suggest_name(wanted, names, cutoff=0.75)
