"""What `fw secret move` does for a variable: every profile keeps its value under the new name, or nothing changes."""

from contextlib import closing, suppress
from typing import TYPE_CHECKING, NamedTuple

from factorywager.cli.changes.remaining_values import is_place_of, make_reported_entries
from factorywager.cli.changes.team_changes import find_outdated_copies, get_team_copy_updater
from factorywager.cli.entries.hints import get_hint_builder
from factorywager.cli.entries.labels import label_secret
from factorywager.cli.project import current
from factorywager.cli.project.declaration_removal import plan_removal, require_only_in
from factorywager.cli.project.unlinking import rename_links
from factorywager.cli.secrets.moving import EntryLocation
from factorywager.errors import ConflictError, FactoryWagerError
from factorywager.model import Ref
from factorywager.model.paths import format_path
from factorywager.model.plurals import join_first, join_with_and
from factorywager.model.ref import variable_to_entry_name
from factorywager.project.dotenv.checks.team_lines import list_retired
from factorywager.project.dotenv.syntax.lines import get_shadowed_entry_name
from factorywager.project.inventory import ValueLocation, take_inventory
from factorywager.project.manifest.compiled import DEFAULT_PROFILE
from factorywager.project.team.checkout import find_readers
from factorywager.project.team.chosen_versions import copy_chosen_versions
from factorywager.project.team.copies import read_entries, wipe_entries
from factorywager.project.team.file import list_team_entries
from factorywager.project.team.overrides import has_choice
from factorywager.project.team.renamed_values import record_rename
from factorywager.project.team.sharing import find_personal
from factorywager.system.git import read_committed_file
lazy from factorywager.cli.project.inherited_links import list_inheriting_layouts

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from factorywager.cli.session import Session
    from factorywager.operations import Operations
    from factorywager.project.manifest.compiled import Manifest

    from .declaring import PendingDeclaration

type _Move = tuple[EntryLocation, EntryLocation]


class RenamePlan(NamedTuple):
    """What becomes of a variable's entries.

    Attributes:
        moves: each old entry with its new one. The selected profile's is the last.
        kept: the profiles that keep the old variable too. A script for an earlier release relies on that: it goes on to
            the next profile, or has only set a spare aside.
        outdated: the user's outdated copies of the team's values. Under the new name, they would count as their own.
    """

    moves: Sequence[_Move] = ()
    kept: Sequence[str] = ()
    outdated: Sequence[Ref] = ()


def plan_rename(session: Session, old: tuple[str, Ref], new: tuple[str, Ref]) -> RenamePlan:
    """Give every profile's value to the new variable, or only the selected one's if the new variable has a value.

    Args:
        old, new: the variables, with their entries in the selected profile.

    Raises:
        ConflictError: a profile's value cannot move.
        CanceledError: the user does not want to rename the team's entries.
    """
    variable, source = old
    new_variable, target = new
    manifests, places = _find_places(session, variable, new_variable)
    old_places = [place for place in places if place.variable == variable]
    other_places = [place for place in old_places if not is_place_of(session, place, source)]
    kept = _list_kept_profiles(session, other_places, source)

    # At a terminal the team's entries move too, or its profiles could inherit the new name.
    own_store = session.operations.declared()
    team_store = _open_team_store(session)
    team_moves = [] if team_store is None else _list_moves(session, team_store, old_places, source, target)
    own_moves = _list_moves(session, own_store, old_places, source, target)
    selected_move = (EntryLocation(own_store, source), EntryLocation(own_store, target))
    if all(origin.ref != source for origin, _ in (*team_moves, *own_moves)):
        own_moves.append(selected_move)  # reading it fails with the usual error
    moves = [*team_moves, *own_moves]

    # The new variable may have a value already. A script then moves only the selected profile's. A person goes on only
    # to finish an interrupted rename; otherwise the empty plan makes this an ordinary move of one entry.
    taken_services = _find_services(places, new_variable)
    if other_places and taken_services:
        if kept:
            return RenamePlan([selected_move], kept)
        if not _was_interrupted(session, moves):
            return RenamePlan()

    # No profile may be left behind with a value under the old name.
    outdated = []
    if session.store == "team" or current.team_manifest(session) is not None:
        services = {origin.ref.service for origin, _ in moves if session.run(origin.operations.exists(origin.ref))}
        _require_all_profiles(session, variable, manifests, services | taken_services)
        outdated = _find_outdated(session, variable, manifests, moves_team=bool(team_moves))
    _require_movable(variable, other_places, moves)

    if team_store is not None and team_moves:
        readers = session.run(find_readers(team_store, source.service))
        session.confirm(source, f"Rename {variable} for the team ({join_first(readers.members)})?")

    # An outdated copy of the team's value does not move: under the new name, it would count as the user's own.
    current_moves = [(origin, destination) for origin, destination in own_moves if origin.ref not in outdated]
    return RenamePlan([*team_moves, *current_moves], kept, outdated)


def _find_services(places: Sequence[ValueLocation], variable: str) -> set[str]:
    """Return the services in which a variable has an entry."""
    return {place.ref.service for place in places if place.variable == variable and place.ref}


def _find_places(session: Session, variable: str, new_variable: str) -> tuple[list[Manifest], list[ValueLocation]]:
    """Return the manifests of all profiles and apps that share the variable, and both variables' places in them."""
    resolver = current.resolver(session)
    home = resolver.manifest.document["homes"][variable]  # an app may declare its own variable of this name
    search = take_inventory(resolver, [variable, new_variable], callers_first=False, follows_main="never")
    with closing(session.run(search)) as inventory:
        manifests = [manifest for manifest in inventory.distinct if manifest.document["homes"].get(variable) == home]
    places = [place for place in inventory.places if place.kind != "env" and place.resolver.manifest in manifests]
    apps = [place.resolver.project for place in inventory.list_places(variable) if place.ref and place not in places]
    for folder in sorted({format_path(project.directory) for project in apps}):
        session.output.warning(f"{folder} has its own {variable}, which keeps its name; rename it there too")
    return manifests, places


def _list_kept_profiles(session: Session, other_places: Sequence[ValueLocation], source: Ref) -> list[str]:
    if session.can_prompt_at_terminal:
        return []
    shadowed = Ref(source.service, get_shadowed_entry_name(source.name))
    places = [place for place in other_places if not is_place_of(session, place, shadowed)]
    return sorted({DEFAULT_PROFILE if place.is_selected else place.resolver.manifest.profiles[-1] for place in places})


def _open_team_store(session: Session) -> Operations | None:
    updater = get_team_copy_updater(session) if session.can_prompt_at_terminal else None
    return None if updater is None or updater.in_team else updater.writer.declared()


def _list_moves(
    session: Session, store: Operations, places: Sequence[ValueLocation], source: Ref, target: Ref
) -> list[_Move]:
    """Return the moves of the project's entries in one store, with the source's last."""
    service = current.project(session).manifest.service
    suffix = get_shadowed_entry_name("")
    refs = [place.ref for place in places if place.ref and place.operations and place.operations.name == store.name]
    old_by_new = {target: source} if source in refs else {}
    for ref in refs:
        name = target.name + suffix if ref.name.endswith(suffix) else target.name
        if f"{ref.service}/".startswith(f"{service}/"):
            old_by_new.setdefault(Ref(ref.service, name), ref)
    return [(EntryLocation(store, old), EntryLocation(store, new)) for new, old in reversed(old_by_new.items())]


def _was_interrupted(session: Session, moves: Sequence[_Move]) -> bool:
    """Whether every new entry has the old one's value already, apart from outdated copies, which do not move."""
    refs = [location.ref for move in moves for location in move]
    session.allow_protected(refs)
    outdated = find_outdated_copies(session, refs)
    for old, new in moves:
        values = session.run(read_entries(old.operations, [old.ref, new.ref]))
        is_copied = values.get(old.ref) is not None and values[old.ref] == values.get(new.ref)
        wipe_entries(values)
        if not is_copied and (old.operations.name == "team" or old.ref not in outdated):
            return False
    return True


def _require_all_profiles(
    session: Session, variable: str, manifests: Collection[Manifest], moved_services: Collection[str]
) -> None:
    """Reject a rename that would leave a profile's value behind, in the team file or in the user's store."""
    updater = get_team_copy_updater(session)
    shared = {*list_team_entries()}
    refs = [ref for manifest in manifests for ref in manifest.list_refs(manifest.declarations[variable], "store")]

    for ref in refs:
        if ref.service in moved_services:
            continue
        if ref in shared or (updater and session.run(updater.copies.own.exists(ref))):
            hint = "a restricted profile's secrets can be renamed only by its members"
            if session.store == "team":
                hint = f"share it first; {hint}"
            elif not session.can_prompt_at_terminal:
                hint = f"if only the team has it, run the command at a terminal, or add `--store team`; {hint}"
            raise ConflictError(
                f"{variable} was not renamed: the store in use has no readable {label_secret(session, ref)}", hint=hint
            )


def _find_outdated(session: Session, variable: str, manifests: Collection[Manifest], *, moves_team: bool) -> list[Ref]:
    """Return the user's outdated copies.

    Raises:
        ConflictError: the two stores differ, and the rename would change which value wins.
    """
    updater = get_team_copy_updater(session)
    outdated = []
    for manifest in manifests:
        copies = updater and updater.find_copies(manifest.services[0])
        if not copies:
            continue
        for difference in session.run(copies.find_differences([manifest.declarations[variable]])):
            if not (moves_team and difference.is_harmless):
                raise ConflictError(f"{variable} was not renamed: {difference.detail}")
            if difference.is_outdated:
                outdated.append(difference.pair.own)
    return outdated


def _require_movable(variable: str, places: Sequence[ValueLocation], moves: Sequence[_Move]) -> None:
    moved = {(old.operations.name, old.ref) for old, _ in moves}
    for place in places:
        is_moved = place.operations is not None and (place.operations.name, place.ref) in moved
        if (place.is_used or place.kind == "dotenv") and not is_moved:
            where = format_path(place.description) if place.kind == "dotenv" else place.description
            raise ConflictError(
                f"{variable} was not renamed: {where} has a value too", hint="move it to your store first"
            )


def introduce_variable(
    session: Session, old: str, new: tuple[str, Ref], kept: Sequence[str], pending: PendingDeclaration | None
) -> list[str]:
    """Once the new entries exist, give the new variable the old one's rules and lines, and return the notes.

    Args:
        kept: see `RenamePlan`.
        pending: the new variable's declaration, if it needs one.

    Raises:
        FactoryWagerError: the manifest or a dotenv file cannot be changed.
    """
    if DEFAULT_PROFILE in kept:  # `after_change` updates the lines, and says which value remains
        return [] if pending is None else pending.apply(session)

    notes = [] if pending is None else _declare_successor(session, old, pending)

    variable, ref = new
    if (layout := current.resolver(session).dotenv.layout_by_variable.get(old)) is not None:
        rename_links(session, layout, old, variable, ref.name, kept)

    manifest = current.project(session).manifest
    if manifest.members and old in manifest.declarations:
        for app_layout in list_inheriting_layouts(current.resolver(session), old):
            rename_links(session, app_layout, old, variable, ref.name, kept)
    return [] if session.can_prompt_at_terminal else notes[:1]


def _declare_successor(session: Session, old: str, pending: PendingDeclaration) -> list[str]:
    """Declare the new variable with the old one's rules, and return the notes."""
    with suppress(FactoryWagerError):
        rules = {key: rule for key, rule in plan_removal(session, old, hint="").keys.items() if key != "name"}
        pending = pending._replace(keys={**rules, **pending.keys})

    notes = pending.apply(session)
    if pending.project is not None and not notes:  # a warning has given the reason
        raise ConflictError(f"{old} keeps its name", hint="run the command again once the manifest can be changed")
    return notes


def follow_team_rename(session: Session, source: Ref, new_variable: str, entry: str) -> None:
    """Rename the selected profile's lines too, when the user's value moves from a name that the team has retired."""
    resolver = current.resolver(session)
    for layout in resolver.dotenv.layouts:
        files = layout.list_profile_files()
        kept = [file.mode for file in layout.imported if file not in files]
        for name in list_retired(resolver, layout, files):
            if variable_to_entry_name(name) == source.name:
                rename_links(session, layout, name, new_variable, entry, kept)


def retire_variable(session: Session, old: str, kept: Sequence[str]) -> list[str]:
    """Stop requiring the old variable, and return the notes."""
    if DEFAULT_PROFILE in kept:
        return []
    with suppress(ConflictError):  # `after_change` says that it is still required
        removal = plan_removal(session, old, hint="")
        if not session.can_prompt_at_terminal:  # a script for an earlier release goes on to remove the declaration
            return [require_only_in(session, old, kept)]
        removal.apply(session)
    return []


def move_choices(session: Session, moves: Sequence[_Move]) -> None:
    """Let a value that the user has chosen in place of the team's stay their choice, in every checkout."""
    updater = None if session.dry_run else get_team_copy_updater(session)
    if updater is None:
        return
    team_names = {ref.name for ref in list_team_entries()}
    for old, new in moves:
        store = old.operations
        if new.operations is not store:
            continue
        copy_chosen_versions(store.name, old.ref, new.ref)
        if has_choice(store.name, old.ref):
            updater.keep_personal(new.ref)

        # A value that moves to a name which the team does not have was only set aside.
        is_team_rename = new.ref.service == old.ref.service and new.ref.name in team_names
        if is_team_rename and store.name != "team" and session.run(find_personal(updater.manifest, store, [old.ref])):
            record_rename(store.name, old.ref, new.ref.name)


def record_unshared_moves(session: Session, moves: Sequence[_Move]) -> None:
    """Let the checkouts that have a variable's old name find those of its values that no team file has."""
    if session.dry_run:
        return
    shared = {*list_team_entries()}
    for old, new in moves:
        if old.operations.name != "team" and new.ref.service == old.ref.service and old.ref not in shared:
            record_rename(old.operations.name, old.ref, new.ref.name)


def describe_copies(session: Session, variable: str, refs: Collection[Ref]) -> list[str]:
    """In a team, say what is left to do for a renamed variable. The other store may still have its old entries."""
    updater = get_team_copy_updater(session)
    if updater is None:
        return []
    session.get_cached(make_reported_entries).update((updater.operations.name, ref) for ref in refs)

    # Only a rename at a terminal, or one with `--store team`, has moved the team's entries too.
    left_in_team = [ref for ref in list_team_entries() if ref in refs]
    if left_in_team and not updater.in_team and not session.can_prompt_at_terminal:
        labels = ", ".join(label_secret(session, ref) for ref in left_in_team)
        push = get_hint_builder(session).format_command("team push", variable)
        return [f"The team still has {labels}. Run `{push}` with each of those profiles."]

    files = ["the team files", "the manifest", *_list_committed_files(session, variable)]
    return [f"Commit {join_with_and(files)}."]


def _list_committed_files(session: Session, variable: str) -> list[str]:
    """Return the imported dotenv files that mention a variable and are in git."""
    layouts = current.resolver(session).dotenv.layouts
    paths = [file.path for layout in layouts for file in layout.imported if variable in file.text]
    return [format_path(path) for path in paths if session.run(read_committed_file(path, session.start_deadline()))]
