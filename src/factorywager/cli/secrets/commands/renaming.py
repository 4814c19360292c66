"""What `fw secret move` does for a variable: every profile keeps its value under the new name, or nothing changes."""

from __future__ import annotations

from contextlib import closing, suppress
from typing import TYPE_CHECKING, NamedTuple

from ....errors import ConflictError, FactoryWagerError
from ....model import Ref
from ....model.paths import format_path
from ....project.dotenv.lines import get_shadowed_entry_name
from ....project.inventory import take_inventory
from ....project.manifest.compiled import DEFAULT_PROFILE
from ....project.team.file import list_team_entries
from ...project import current
from ...project.declaration_removal import plan_removal, require_only_in
from ...project.unlinking import rename_links
from ..hints import get_hint_builder
from ..labels import label_secret
from ..moving import EntryLocation
from ..remaining_values import is_place_of, make_reported_entries

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from ....operations import Operations
    from ....project.manifest.compiled import Manifest
    from ...session import Session
    from .declaring import PendingDeclaration


class RenamePlan(NamedTuple):
    """What becomes of a variable's entries.

    Attributes:
        moves: the new entry for each old one, with the selected profile's last.
        kept: the profiles that keep the old variable too. A script for an earlier release relies on that: it goes on to
            the next profile, or has only set a spare aside.
    """

    moves: Mapping[Ref, Ref] = {}
    kept: Sequence[str] = ()


def plan_rename(session: Session, old: tuple[str, Ref], new: tuple[str, Ref]) -> RenamePlan:
    """Give every profile's value to the new variable, or only the selected one's if the new variable has a value.

    Args:
        old, new: the variables, with their entries in the selected profile.

    Raises:
        ConflictError: a profile's value cannot move.
    """
    (variable, source), (new_variable, target) = old, new
    resolver = current.resolver(session)
    with closing(session.run(take_inventory(resolver, [variable, new_variable], callers_first=False))) as inventory:
        home = resolver.manifest.document["homes"][variable]  # an app may declare its own variable of this name
        manifests = [each for each in inventory.distinct if each.document["homes"].get(variable) == home]
        places = [each for each in inventory.places if each.kind != "env" and each.resolver.manifest in manifests]
    apps = [each.resolver.project for each in inventory.list_places(variable) if each.ref and each not in places]
    for folder in sorted({format_path(project.directory) for project in apps}):
        session.output.warning(f"{folder} has its own {variable}, which keeps its name; rename it there too")
    others = [each for each in places if each.variable == variable and not is_place_of(session, each, source)]
    shadowed = Ref(source.service, get_shadowed_entry_name(source.name))
    left = [each for each in others if not is_place_of(session, each, shadowed)]
    profiles = {DEFAULT_PROFILE if each.is_selected else each.resolver.manifest.profiles[-1] for each in left}
    kept = () if session.can_prompt_at_terminal else sorted(profiles)
    renamed = {each.ref.service for each in places if each.variable == new_variable and each.ref}
    if others and renamed:
        return RenamePlan({source: target}, kept) if kept else RenamePlan()
    sources: dict[Ref, Ref] = {}
    for place in others:
        ref = place.ref
        if ref and is_place_of(session, place, ref) and f"{ref.service}/".startswith(f"{resolver.manifest.service}/"):
            suffix = get_shadowed_entry_name("")
            sources.setdefault(Ref(ref.service, target.name + (suffix if ref.name.endswith(suffix) else "")), ref)
    moves = {ref: each for each, ref in (sources | {target: source}).items() if ref != source} | {source: target}
    stored = {ref.service for ref in moves if session.run(session.operations.exists(ref))}
    if session.store == "team" or resolver.manifest.reads_team:
        _check_copies(session, variable, manifests, stored | renamed)
    for place in others:
        if (place.is_used or place.kind == "dotenv") and not any(is_place_of(session, place, ref) for ref in moves):
            where = format_path(place.description) if place.kind == "dotenv" else place.description
            raise ConflictError(
                f"{variable} was not renamed: {where} has a value too", hint="move it to your store first"
            )
    return RenamePlan(moves, kept)


def _check_copies(session: Session, variable: str, manifests: Collection[Manifest], stored: Collection[str]) -> None:
    """Require that the store in use, in these services, has the values of the other one: the team's, or the user's."""
    from ..team_changes import get_team_copy_updater

    updater = get_team_copy_updater(session)
    shared = {*list_team_entries()}
    for manifest in manifests:
        declaration = manifest.declarations[variable]
        for ref in manifest.list_refs(declaration, "store"):
            if ref.service not in stored and (
                ref in shared or (updater and session.run(updater.copies.own.exists(ref)))
            ):
                pull = get_hint_builder(session).format_command("team pull", variable)
                hint = f"if only the team has it, add `--store team`, or run `{pull}` with each profile first"
                raise ConflictError(
                    f"{variable} was not renamed: the store in use has no readable {label_secret(session, ref)}",
                    hint=f"{'share it first' if session.store == 'team' else hint}; a restricted profile's secrets "
                    "can be renamed only by its members",
                )
        copies = updater and updater.find_copies(manifest.services[0])
        for each in session.run(copies.find_differences([declaration])) if copies else ():
            raise ConflictError(f"{variable} was not renamed: {each.detail}")


def list_locations(
    session: Session, operations: Operations, moves: Mapping[Ref, Ref]
) -> list[tuple[EntryLocation, EntryLocation]]:
    """Return the entries to move. At a terminal the team's move too, or its profiles could inherit the new name."""
    from ..team_changes import get_team_copy_updater

    places = [(operations, ref) for ref in moves]
    updater = get_team_copy_updater(session) if session.can_prompt_at_terminal else None
    if updater is not None and not updater.in_team:
        places = [*((updater.writer.declared(), ref) for ref in list_team_entries() if ref in moves), *places]
    return [(EntryLocation(store, ref), EntryLocation(store, moves[ref])) for store, ref in places]


def rename_variable(
    session: Session, old: str, new: tuple[str, Ref], kept: Sequence[str], pending: PendingDeclaration | None
) -> list[str]:
    """Once the entries have moved, give the old variable's lines and rules to the new one, and return the notes.

    Args:
        kept: see `RenamePlan`.
        pending: the new variable's declaration, if it needs one.
    """
    if DEFAULT_PROFILE in kept:  # `after_change` updates the lines, and says which value remains
        return [] if pending is None else pending.apply(session)
    notes = []
    resolver = current.resolver(session)
    if (layout := resolver.dotenv.layout_by_variable.get(old)) is not None:
        rename_links(session, layout, old, new[0], new[1].name, kept)
    with suppress(FactoryWagerError):  # `after_change` says that it is still required
        removal = plan_removal(session, old, hint="")
        if session.can_prompt_at_terminal:
            removal.apply(session)
        else:  # a script for an earlier release goes on to remove the declaration itself
            notes.append(require_only_in(session, old, kept))
        rules = {key: setting for key, setting in removal.keys.items() if key != "name"}
        pending = pending and pending._replace(keys={**rules, **pending.keys})
    declared = [] if pending is None else pending.apply(session)
    return notes if session.can_prompt_at_terminal else [*notes, *declared[:1]]


def describe_copies(session: Session, variable: str, refs: Collection[Ref]) -> list[str]:
    """In a team, say what is left to do for a renamed variable. The other store may still have its old entries."""
    from ..team_changes import get_team_copy_updater

    updater = get_team_copy_updater(session)
    if updater is None:
        return []
    session.get_cached(make_reported_entries).update((updater.operations.name, ref) for ref in refs)
    left = [ref for ref in list_team_entries() if ref in refs]
    if left and not (updater.in_team or session.can_prompt_at_terminal):
        labels = ", ".join(label_secret(session, ref) for ref in left)
        push = get_hint_builder(session).format_command("team push", variable)
        return [f"The team still has {labels}. Run `{push}` with each of those profiles."]
    return ["Commit the team files and the manifest."]
