"""The shared implementation of `fw secret copy` and `fw secret move`: find the target, confirm, copy, and warn about
the old name.
"""

from contextlib import ExitStack, closing, suppress
from typing import TYPE_CHECKING, NamedTuple

from factorywager.cli.changes.reference_warnings import warn_of_referring_files
from factorywager.cli.changes.remaining_values import make_reported_entries, make_reported_variables
from factorywager.cli.entries.labels import label_secret
from factorywager.cli.entries.naming import (
    find_declared_variable,
    find_project,
    list_declarations,
)
from factorywager.cli.options import ConfirmedOptions, argument, option, optional, parse_new_name
from factorywager.cli.results import Result
from factorywager.cli.secrets.moving import (
    EntryLocation,
)
from factorywager.errors import ArgumentValueError, ConflictError, FactoryWagerError
from factorywager.model import Ref
from factorywager.model.plurals import join_with_and
from factorywager.model.ref import describe_store, is_reserved
from factorywager.model.reference import format_reference
from factorywager.model.settings import Settings
from factorywager.project.manifest.compiled import DEFAULT_PROFILE
from factorywager.project.team.file import TeamFileIndex
from factorywager.stores.team.profiles import find_profile

from .declaring import PendingDeclaration
from .relocation_target import check_target, resolve_target
from .relocation_transfers import Transfer, plan_transfer, remove_sources, write_targets
from .renaming import (
    RenamePlan,
    describe_copies,
    follow_team_rename,
    introduce_variable,
    move_choices,
    plan_rename,
    record_unshared_moves,
    retire_variable,
)

if TYPE_CHECKING:
    from collections.abc import Sequence

    from factorywager.cli.session import Session
    from factorywager.project.manifest.compiled import Declaration, Manifest

    from .documents import EntryPlace, RelocationResult


class RelocationOptions(ConfirmedOptions):
    """The options of `copy` and `rename`."""

    name: str = argument("NAME", "name of the secret")
    target: str | None = optional("TARGET", "new name, or an fw:// reference", read=parse_new_name)
    to_service: str | None = option("--to-service", "SERVICE", "destination service")
    to_store: str | None = option("--to-store", "STORE", "destination store")


class _VariableRename(NamedTuple):
    """A move that also renames a declared variable, and so may take the entries of other profiles along."""

    old_variable: str
    new_variable: str
    plan: RenamePlan
    declaration: PendingDeclaration | None


class _ProjectChange(NamedTuple):
    """What a copy or move means for the project's variables.

    Attributes:
        moves_variable: whether a declared variable loses its entry.
        declaration: the target's new declaration in that case.
        successor: the target's variable, if the entry moves within its store and service.
        rename: ``None`` if only the named entry is copied or moved.
    """

    moves_variable: bool
    declaration: PendingDeclaration | None
    successor: str | None = None
    rename: _VariableRename | None = None


def relocate_secret(
    session: Session, options: RelocationOptions, source: Ref, *, is_move: bool = False
) -> Result[RelocationResult]:
    """Copy an entry to the place that the options name.

    Args:
        is_move: whether the entry is deleted afterwards.

    Raises:
        ArgumentValueError: it would stay where it is, or belongs to this program itself.
        ConflictError: the target has a different value, and there is no terminal to ask at.
        CanceledError: the answer was no.
    """
    old = EntryLocation(session.operations.declared() if session.in_project else session.operations, source)
    if is_reserved(source.service):
        raise old.operations.error(
            ArgumentValueError, "this service is reserved for FactoryWager's internal use", source.service
        )
    new = resolve_target(session, options, old, is_move=is_move)

    with ExitStack() as resources:
        if new.operations is not old.operations:
            resources.enter_context(closing(new.operations))
        check_target(session, old, new, is_move=is_move)

        change = _plan_project_change(session, options, old, new, is_move=is_move)
        if change.rename is not None:
            return _rename_variable(session, options, old, new, change.rename, resources)

        # Read the entry, and ask about losses, before the first write.
        transfer = plan_transfer(session, options, old, new, resources, is_move=is_move)
        if change.moves_variable:
            declaration = change.declaration
        else:
            declaration = _plan_declaration(session, options.target, old, new, is_move=is_move)

        write_targets(session, [transfer])
        move_choices(session, [(old, new)] if is_move else ())
        if is_move:
            if change.successor:
                follow_team_rename(session, source, change.successor, new.ref.name)
            remove_sources(session, [transfer])

    _mark_reported(session, [transfer])
    what = _describe_move(session, old, new)
    if is_move:
        _warn_of_references(session, old, new, is_renamed=False)
    notes = [] if declaration is None else declaration.apply(session)
    commit = _advise_commit(session, [old, new] if is_move else [new])
    return _build_result(options, transfer, [transfer], what, [*notes, *commit], is_move=is_move)


def _rename_variable(
    session: Session,
    options: RelocationOptions,
    old: EntryLocation,
    new: EntryLocation,
    rename: _VariableRename,
    resources: ExitStack,
) -> Result[RelocationResult]:
    """Move the entries of a declared variable, and replace it in the manifest."""
    old_variable, new_variable, plan, declaration = rename

    # Read every entry, and ask about losses, before the first write.
    transfers = [plan_transfer(session, options, *move, resources, is_move=True) for move in plan.moves]
    named, also_moved = _select_moved(transfers, old.ref, plan)

    write_targets(session, transfers)
    move_choices(session, plan.moves)
    record_unshared_moves(session, plan.moves)
    notes_on_new = introduce_variable(session, old_variable, (new_variable, new.ref), plan.kept, declaration)

    # Outdated copies of the team's values do not move: under the new name, they would count as the user's own.
    for ref in plan.outdated:
        session.run(old.operations.delete(ref))
    remove_sources(session, also_moved)
    notes_on_old = retire_variable(session, old_variable, plan.kept)

    # The entry that the user has named goes last, so that the same command finishes an interrupted rename.
    remove_sources(session, [named])
    resources.close()  # this wipes the values, which the report does not need

    moved = [named, *also_moved]
    _mark_reported(session, moved)
    named_move = _describe_move(session, named.old, named.new)
    _warn_of_references(session, old, new, is_renamed=True)
    notes_on_team = describe_copies(session, new_variable, [transfer.old.ref for transfer in transfers])

    what = _describe_rename(rename, transfers, old.operations.name) or named_move
    if len(moved) < len(transfers):
        what += ", keeping the old name outside the selected profile"
    return _build_result(options, named, transfers, what, [*notes_on_old, *notes_on_new, *notes_on_team], is_move=True)


def _plan_project_change(
    session: Session, options: RelocationOptions, old: EntryLocation, new: EntryLocation, *, is_move: bool
) -> _ProjectChange:
    variable = find_declared_variable(session, old.ref) if is_move else None
    moves_variable = variable is not None
    declaration = None
    if variable:
        declaration = _plan_declaration(session, options.target, old, new, is_move=True, is_renamed=True)

    new_variable: str | None
    if declaration and declaration.project:
        new_variable = declaration.variable
    else:
        new_variable = find_declared_variable(session, new.ref)

    # Only a move within one store and service can rename a variable.
    is_in_place = (new.operations.name, new.ref.service) == (old.operations.name, old.ref.service)
    if not (is_move and is_in_place):
        return _ProjectChange(moves_variable, declaration)

    rename = None
    if variable is None:
        _reject_variable_of_other_folder(session, old.ref)
    elif new_variable and new_variable != variable:
        plan = plan_rename(session, (variable, old.ref), (new_variable, new.ref))
        if plan.moves:
            rename = _VariableRename(variable, new_variable, plan, declaration)
    return _ProjectChange(moves_variable, declaration, successor=new_variable, rename=rename)


def _select_moved(transfers: Sequence[Transfer], source: Ref, plan: RenamePlan) -> tuple[Transfer, list[Transfer]]:
    """Return the transfer of the entry that the user has named, and the others whose old entries are deleted."""
    # A script may repeat the move for each profile, so the other profiles get the new name and keep the old one.
    if plan.kept:
        transfers = [transfer for transfer in transfers if transfer.old.ref.service == source.service]

    named = next(transfer for transfer in reversed(transfers) if transfer.old.ref == source)
    return named, [transfer for transfer in transfers if transfer is not named]


def _mark_reported(session: Session, transfers: Sequence[Transfer]) -> None:
    """Keep the check that follows every change from warning of these entries again."""
    reported = session.get_cached(make_reported_entries)
    for transfer in transfers:
        reported.add((transfer.old.operations.name, transfer.old.ref))
        reported.add((transfer.new.operations.name, transfer.new.ref))


def _build_result(
    options: RelocationOptions,
    named: Transfer,
    transfers: Sequence[Transfer],
    what: str,
    notes: Sequence[str],
    *,
    is_move: bool,
) -> Result[RelocationResult]:
    verb = ("renamed", "rename") if is_move else ("copied", "copy")
    lost = list(dict.fromkeys(text for transfer in transfers for text in transfer.lost))
    without = f", without {' and '.join(lost)}" if lost else ""
    return Result(
        lambda: {
            "source": _describe_location(named.old),
            "target": _describe_location(named.new),
            "lost": lost,
            "dry_run": options.dry_run,
        },
        note=[f"{options.past_or_would(*verb).capitalize()} {what}{without}.", *notes],
    )


def _reject_variable_of_other_folder(session: Session, source: Ref) -> None:
    """At a terminal, reject moving only the entry of a variable that an app inherits, which would stop every app."""
    is_elsewhere = session.in_project and source.service != session.service
    if is_elsewhere and session.can_prompt_at_terminal and list_declarations(session, source):
        raise ConflictError(
            f"{label_secret(session, source)} was not renamed: another folder declares it",
            hint="run the command in the folder of that factorywager.toml",
        )


def _describe_rename(rename: _VariableRename, transfers: Sequence[Transfer], selected_store: str) -> str | None:
    """Return ``None`` if only one entry has moved, in the selected store."""
    names = f"{rename.old_variable} to {rename.new_variable}"
    profiles = sorted({find_profile(transfer.old.ref.service) or DEFAULT_PROFILE for transfer in transfers})
    if len(profiles) > 1:
        return f"{names} in {join_with_and(profiles)}"
    if any(transfer.old.operations.name != selected_store for transfer in transfers):
        return f"{names} for the team"
    return None


def _describe_move(session: Session, old: EntryLocation, new: EntryLocation) -> str:
    if old.operations.name != new.operations.name:
        return f"{old} to {new}"
    return (
        f"{label_secret(session, old.ref)} to {label_secret(session, new.ref)} in {describe_store(new.operations.name)}"
    )


def _plan_declaration(
    session: Session,
    target: str | None,
    old: EntryLocation,
    new: EntryLocation,
    *,
    is_move: bool,
    is_renamed: bool = False,
) -> PendingDeclaration | None:
    """A target in capitals is a variable, if the source is one or the project has dotenv files."""
    if target is None or not target.isupper() or new.operations is not old.operations:
        return None
    project = find_project(session, new.ref.service)
    if project is None or not (project.manifest.dotenvs or list_declarations(session, old.ref)):
        return None

    pending = PendingDeclaration.plan(session, target, new.ref)
    if pending is None:
        return None

    keys = dict(pending.keys)
    if is_renamed:  # a renamed variable is required where the old one was
        keys.pop("required", None)

    if pending.has_line or (is_move and session.can_prompt_at_terminal):
        return pending._replace(keys=keys)

    # Without a line in a dotenv file, the target may be a spare such as API_TOKEN_OLD, which is deleted later.
    # So a variable that a script renames becomes optional, and anything else is not declared at all.
    if is_move and list_declarations(session, old.ref):
        return pending._replace(keys={**keys, "required": False})
    return pending._replace(keys=keys, project=None)


def _warn_of_references(session: Session, old: EntryLocation, new: EntryLocation, *, is_renamed: bool) -> None:
    """Name the files that still read a moved entry, and its declarations unless they are renamed too."""
    is_same_store = new.operations.name == old.operations.name
    reference = format_reference(new.ref, None if is_same_store else new.operations.name)
    warn_of_referring_files(session, old.ref, instead=reference)
    if is_renamed or (project := find_project(session, old.ref.service)) is None:
        return

    manifest = project.manifest
    for declaration in list_declarations(session, old.ref):
        session.get_cached(make_reported_variables).add(declaration.variable)
        is_store_read = is_same_store or _reads_store(session, manifest, declaration, new.operations.name)
        if manifest.is_entry_of(declaration, new.ref.name) and new.ref.service == old.ref.service and is_store_read:
            continue
        services = manifest.services_of(declaration.variable)
        is_searched = new.ref.service in services and is_store_read
        key = f'name = "{new.ref.name}"' if is_searched else f'from = "{reference}"'
        session.output.warning(
            f"the manifest still reads {declaration.variable} from the old location; add {key} to its declaration"
        )


def _reads_store(session: Session, manifest: Manifest, declaration: Declaration, store: str) -> bool:
    """Whether a variable's chain has this store, under the project's own services and at its usual address."""
    for link in declaration.chain:
        source = manifest.sources[link.source]
        if not source.keys().isdisjoint(("service", "address", "path")):
            continue
        if store == (_find_default_store(session) if source["kind"] == "store" else source["kind"]):
            return True
    return False


def _find_default_store(session: Session) -> str | None:
    """Return the name of the store that `run` uses without ``--store``; ``None`` if there is none, as in CI."""
    with suppress(FactoryWagerError), closing(session.open_store(Settings.current().store)) as operations:
        return session.run(operations.serving(operations.terms())).name
    return None


def _advise_commit(session: Session, changed: Sequence[EntryLocation]) -> list[str]:
    """Until a team file is committed, `git checkout` can discard what may be the only copy of a value."""
    services = [location.ref.service for location in changed if location.operations.name == "team"]
    if session.dry_run or not services:
        return []
    index = TeamFileIndex("")
    return [f"Commit {join_with_and(sorted(set(map(index.name_file, services))))}."]


def _describe_location(location: EntryLocation) -> EntryPlace:
    return {"service": location.ref.service, "name": location.ref.name, "store": location.operations.name}
