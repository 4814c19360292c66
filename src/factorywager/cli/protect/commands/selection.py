"""Select the entries that `protect` changes, and find the other locations that hold the same variables."""

from collections.abc import Collection, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.cli.entries.hints import format_command
from factorywager.cli.entries.labels import label_secret
from factorywager.cli.entries.naming import resolve_for_changing
from factorywager.cli.project import current
from factorywager.errors import ArgumentValueError, FactoryWagerError, NotFoundError
from factorywager.model import Ref
from factorywager.model.ref import describe_store, is_reserved, looks_like_variable, variable_to_entry_name
from factorywager.model.reference import holds_reference
from factorywager.operations.tool_credentials import find_login

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.project.inventory import Inventory, ValueLocation
    from factorywager.project.manifest.compiled import Manifest


def select_named(session: Session, names: Sequence[str]) -> list[Ref]:
    """Return the entries of these names: in a project, all that it has for them."""
    inventory = current.find_inventory(session) if names and session.in_project else None
    entries = {} if inventory is None else _list_entries(session, inventory)

    refs: list[Ref] = []
    for name in names:
        matching = [ref for ref, place in entries.items() if _is_named(name, ref, place)]
        if len(matching) > 1:
            # STRIPE_KEY may have an entry in each profile. References among them are skipped, unless all are.
            refs += _skip_references(session, matching) or matching
        elif matching:
            refs += matching
        else:
            if inventory is not None:
                _reject_value_elsewhere(session, inventory, name)
            refs.append(_find_entry(session, name))

    for ref in refs:
        if is_reserved(ref.service):
            raise session.operations.error(ArgumentValueError, "FactoryWager's own entries cannot be protected", ref)
    return list(dict.fromkeys(refs))


def _reject_value_elsewhere(session: Session, inventory: Inventory, name: str) -> None:
    """Fail if a variable without an entry has its value in another place, such as the team file."""
    places = inventory.list_places(name)
    if not places:
        return

    scope = " for this profile" if session.settings.profiles else ""
    where = ", ".join(place.description for place in places)
    raise NotFoundError(
        f"{name} has no value in {describe_store(session.store)}{scope}",
        hint=f"it is in {where}; `{format_command(session, 'set', name)}` stores your own",
    )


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
    if not refs:
        return []

    with suppress(FactoryWagerError):  # a command with --service works in spite of a broken manifest
        inventory = current.find_inventory(session)
        if inventory is None:
            return []

        # With --project, every secret counts, also one that has no entry in this store.
        variables = {place.variable for place in inventory.places if _find_ref(session, place) in refs}
        if is_project:
            variables |= {place.variable for place in inventory.places if place.declaration.secret}

        others = []
        for place in inventory.places:
            if _find_ref(session, place) in refs:
                continue
            if place.kind in ("prompt", "lease"):  # these keep no value
                continue
            # A manifest that could not be read may declare any of the variables.
            if place.variable in variables or (place.kind == "manifest" and session.in_project):
                others.append(place)
        return others
    return []


def _find_entry(session: Session, name: str) -> Ref:
    """Return the secret of this name, or else a tool's credentials."""
    ref = resolve_for_changing(session, name)
    if ":" not in name or session.has_named_service or session.run(session.operations.exists(ref)):
        return ref
    return session.run(find_login(session.operations, name)) or ref


def _list_entries(session: Session, inventory: Inventory) -> dict[Ref, ValueLocation | None]:
    """The project's entries in the store in use, or the named profile's; one that is not declared has no place."""
    manifests = [resolver.manifest for resolver in inventory.resolvers]
    places = {ref: place for place in inventory.places if (ref := _find_ref(session, place)) is not None}
    all_services = [service for manifest in manifests for service in manifest.services]

    entries: dict[Ref, ValueLocation | None]
    if session.settings.profiles:
        # `--profile production` means production's own services, without the entries that it inherits, and the entries
        # that it reads from outside the project's services.
        services = _list_profile_services(manifests)
        entries = {ref: place for ref, place in places.items() if place.is_selected and ref.service not in all_services}
    else:
        services = all_services
        entries = {**places}

    # The inventory knows only declared variables, so the services are listed for the other entries.
    for service in dict.fromkeys(services):
        infos = session.run(session.operations.list(service))
        for ref in sorted(Ref(service, info.name) for info in infos):
            entries[ref] = places.get(ref)
    return entries


def _list_profile_services(manifests: Sequence[Manifest]) -> list[str]:
    """The services that belong to the first manifest's selected profile itself."""
    services = []
    for manifest in manifests:
        if manifest.profiles[-1] == manifests[0].profiles[-1]:
            services += [manifest.select_service(service) for service in manifest.services]
    return services


def _find_ref(session: Session, place: ValueLocation) -> Ref | None:
    return place.ref if place.operations is not None and place.operations.name == session.store else None


def _is_named(name: str, ref: Ref, place: ValueLocation | None) -> bool:
    declared = () if place is None else (place.variable, place.declaration.entry)
    spellings = {
        variable_to_entry_name(spelling) if looks_like_variable(spelling) else spelling for spelling in (name, ref.name)
    }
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
