"""Select the entries that `protect` changes, and find the other locations that hold the same variables."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from ....errors import ArgumentValueError, FactoryWagerError, NotFoundError
from ....model import Ref
from ....model.ref import describe_store, is_reserved, looks_like_variable, variable_to_entry_name
from ....model.reference import holds_reference
from ....operations.tool_credentials import find_login
from ...project import current
from ...secrets.hints import format_command
from ...secrets.labels import label_secret
from ...secrets.naming import resolve_for_changing

if TYPE_CHECKING:
    from ....project.inventory import Inventory, ValueLocation
    from ...session import Session


def select_named(session: Session, names: Sequence[str]) -> list[Ref]:
    """Return the entries of these names: in a project, all that it has for them."""
    inventory = current.find_inventory(session) if names and session.in_project else None
    entries = {} if inventory is None else _list_entries(session, inventory)
    refs: list[Ref] = []
    for name in names:
        found = [ref for ref, place in entries.items() if _is_named(name, ref, place)]
        if inventory is not None and not found and (places := inventory.list_places(name)):
            raise NotFoundError(
                f"{name} has no value in {describe_store(session.store)}"
                f"{' for this profile' if session.settings.profiles else ''}",
                hint=f"it is in {', '.join(each.description for each in places)}; "
                f"`{format_command(session, 'set', name)}` stores your own",
            )
        refs += (len(found) > 1 and _skip_references(session, found)) or found or [_find_entry(session, name)]
    for ref in refs:
        if is_reserved(ref.service):
            raise session.operations.error(ArgumentValueError, "FactoryWager's own entries cannot be protected", ref)
    return list(dict.fromkeys(refs))


def select_project(session: Session) -> list[Ref]:
    """Return the project's entries, except its settings."""
    if session.has_named_service:
        raise ArgumentValueError("--project cannot be used with --service or FACTORYWAGER_SERVICE")
    current.project(session)  # fails outside of one
    inventory = current.find_inventory(session)
    entries = {} if inventory is None else _list_entries(session, inventory)
    refs = _skip_references(session, [ref for ref, place in entries.items() if not place or place.declaration.secret])
    if not refs:
        raise NotFoundError(
            f"this project has no secrets in {describe_store(session.store)}", hint="run `fw import` or `fw set NAME`"
        )
    return refs


def list_other_places(session: Session, refs: Collection[Ref], *, is_project: bool) -> list[ValueLocation]:
    """Return the places that the variables of these entries have besides them, and manifests that could not be read."""
    with suppress(FactoryWagerError):  # a command with --service works in spite of a broken manifest
        if refs and (inventory := current.find_inventory(session)) is not None:
            names = {each.variable for each in inventory.places if _find_ref(session, each) in refs}
            names |= {each.variable for each in inventory.places if is_project and each.declaration.secret}
            return [
                each
                for each in inventory.places
                if (each.variable in names or (each.kind == "manifest" and session.in_project))
                and _find_ref(session, each) not in refs
                and each.kind not in ("prompt", "lease")  # these keep no value
            ]
    return []


def _find_entry(session: Session, name: str) -> Ref:
    """Return the secret of this name, or else a tool's credentials."""
    ref = resolve_for_changing(session, name)
    if ":" not in name or session.has_named_service or session.run(session.operations.exists(ref)):
        return ref
    return session.run(find_login(session.operations, name)) or ref


def _list_entries(session: Session, inventory: Inventory) -> dict[Ref, ValueLocation | None]:
    """The project's entries in the store in use, or the named profile's; one that is not declared has no place."""
    manifests = [each.manifest for each in inventory.resolvers]
    places = {ref: each for each in inventory.places if (ref := _find_ref(session, each)) is not None}
    services = [service for each in manifests for service in each.services]
    entries: dict[Ref, ValueLocation | None] = {**places}
    if session.settings.profiles:
        entries = {ref: each for ref, each in places.items() if each.is_selected and ref.service not in services}
        selected = [each for each in manifests if each.profiles[-1] == manifests[0].profiles[-1]]
        services = [each.select_service(service) for each in selected for service in each.services]
    for service in dict.fromkeys(services):
        refs = sorted(Ref(service, info.name) for info in session.run(session.operations.list(service)))
        entries |= {ref: places.get(ref) for ref in refs}
    return entries


def _find_ref(session: Session, place: ValueLocation) -> Ref | None:
    return place.ref if place.operations is not None and place.operations.name == session.store else None


def _is_named(name: str, ref: Ref, place: ValueLocation | None) -> bool:
    declared = () if place is None else (place.variable, place.declaration.entry)
    spellings = {variable_to_entry_name(each) if looks_like_variable(each) else each for each in (name, ref.name)}
    return name in declared or len(spellings) == 1


def _skip_references(session: Session, refs: Sequence[Ref]) -> list[Ref]:
    kept = []
    for ref in refs:
        value = session.run(session.operations.stored().require(ref))
        if holds_reference(value):
            session.output.warning(f"skipped {label_secret(session, ref)}, which is a reference")
        else:
            kept.append(ref)
        value.wipe()
    return kept
