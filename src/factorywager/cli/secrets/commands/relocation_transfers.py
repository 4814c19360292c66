"""One entry's part in a copy or move: read it, ask about losses, write the target, and remove the source."""

from contextlib import ExitStack
from typing import TYPE_CHECKING, NamedTuple

from factorywager.cli.entries.hints import format_entry_command
from factorywager.cli.entries.labels import label_secret
from factorywager.cli.project.current import team_manifest
from factorywager.cli.secrets.moving import (
    EntryLocation,
    SourceEntry,
    copy_leak_records,
    copy_protection_key,
    fit_to_store,
    read_source_entry,
    remove_source,
    write_entry_copy,
)
from factorywager.errors import ArgumentValueError, CanceledError, ConflictError
from factorywager.middleware.verbs.protecting import can_protect
from factorywager.model import Ref, Secret
from factorywager.model.ref import describe_store, escape_text
from factorywager.model.secret import is_protected
from factorywager.operations.limits import PlannedEntry, require_within_limits
lazy from factorywager.cli.changes.team_changes import find_outdated_copies
lazy from factorywager.cli.secrets.protecting import plan_protection, protect_entry
lazy from factorywager.cli.secrets.purging import count_undoable_runs

if TYPE_CHECKING:
    from collections.abc import Sequence

    from factorywager.cli.secrets.protecting import ProtectionPlan
    from factorywager.cli.session import Session

    from .relocation import RelocationOptions


class Transfer(NamedTuple):
    """One entry that is about to be copied.

    Attributes:
        kept, lost: see `fit_to_store`.
    """

    old: EntryLocation
    new: EntryLocation
    source_entry: SourceEntry
    kept: SourceEntry
    lost: list[str]
    protection_plan: ProtectionPlan | None


def plan_transfer(
    session: Session,
    options: RelocationOptions,
    old: EntryLocation,
    new: EntryLocation,
    resources: ExitStack,
    *,
    is_move: bool,
) -> Transfer:
    """Read an entry, check that the target can take it, and ask before anything is lost."""
    if session.run(old.operations.find_protected(old.ref.service, [old.ref.name])):
        _require_protection(session, old, new)
        session.allow_protected([old.ref])
    source_entry = session.run(read_source_entry(old))
    resources.callback(source_entry.wipe)
    planned = PlannedEntry(str(new.ref), new.ref, source_entry.value)
    session.run(require_within_limits(new.operations, [planned], _advise_target))
    kept, lost = session.run(fit_to_store(source_entry, new.operations))
    if is_move:
        session.run(count_undoable_runs(session.operations, old.ref))  # raises if one of them is not finished
    if old.operations.name != "team":
        _warn_if_outdated(session, old.ref)
    protection_plan = _plan_target(session, new) if source_entry.is_protected else None
    _confirm_losses(session, options, new, source_entry, lost if is_move else [], protection_plan)
    return Transfer(old, new, source_entry, kept, lost, protection_plan)


def write_targets(session: Session, transfers: Sequence[Transfer]) -> None:
    for old, new, source_entry, kept, _, protection_plan in transfers:
        if session.dry_run:
            session.run(new.operations.set(new.ref, Secret(source_entry.value.bytes)))
            continue
        if source_entry.is_protected:
            _prepare_target(session, old, new, protection_plan)
        session.run(write_entry_copy(kept, new))
        session.run(copy_leak_records(old, new))


def remove_sources(session: Session, transfers: Sequence[Transfer]) -> None:
    for old, new, source_entry, *_ in transfers:
        session.run(old.operations.delete(old.ref) if session.dry_run else remove_source(old, source_entry, new))


def _warn_if_outdated(session: Session, ref: Ref) -> None:
    """Under its new name, nothing would show that the value is not the one that `run` has used."""
    if team_manifest(session) is not None:
        if ref in find_outdated_copies(session, [ref]):
            session.output.warning(
                f"your copy of {label_secret(session, ref)} is outdated; for the team's value, add `--store team`"
            )


def _advise_target(*_: object) -> str:
    return "choose another name, or a store without this limit, such as `--to-store vault`"


def _require_protection(session: Session, old: EntryLocation, new: EntryLocation) -> None:
    """Reject a target store in which a protected value would be readable."""
    if not can_protect(new.operations.name):
        raise old.operations.error(
            ArgumentValueError,
            f"the secret is protected, which the {new.operations.name} store does not support; nothing was changed",
            old.ref,
            hint="to store it there unprotected, first run "
            f"`{format_entry_command(session, 'protect', old.ref, '--undo')}`",
        )


def _plan_target(session: Session, new: EntryLocation) -> ProtectionPlan | None:
    """Return the plan to protect a target that exists: its versions may equal the protected value."""
    if not session.run(new.operations.exists(new.ref)):
        return None
    plan = session.run(plan_protection(new.operations, new.ref))
    return plan if plan.plaintext_values else None


def _prepare_target(
    session: Session, old: EntryLocation, new: EntryLocation, protection_plan: ProtectionPlan | None
) -> None:
    session.run(copy_protection_key(old, new))
    if protection_plan is not None:
        session.run(protect_entry(new.operations, protection_plan))


def _confirm_losses(
    session: Session,
    options: RelocationOptions,
    new: EntryLocation,
    source_entry: SourceEntry,
    lost: Sequence[str],
    protection_plan: ProtectionPlan | None,
) -> None:
    """Ask before anything is lost: the target's value, or data that cannot be moved and is deleted with the source."""
    losses = _list_target_losses(session, new, source_entry, protection_plan)
    if lost:
        what = " and ".join(lost)
        if any(is_protected(version.value) for version in source_entry.previous_versions):
            losses.append(f"{what} would be lost: a protected version moves only with a protected secret")
        else:
            losses.append(f"{describe_store(new.operations.name)} cannot keep {what}")

    if not losses or options.yes:
        return

    # A script needs --yes even for a dry run. At a terminal, a dry run asks nothing.
    summary = "; ".join(losses)
    if not session.can_prompt_at_terminal:
        raise new.operations.error(
            ConflictError, f"{summary}; nothing was changed", hint="add --yes to continue anyway"
        )
    if not options.dry_run and not session.prompts.confirm(f"{summary}. Continue?"):
        raise new.operations.error(CanceledError, "nothing was changed", new.ref)


def _list_target_losses(
    session: Session, new: EntryLocation, source_entry: SourceEntry, protection_plan: ProtectionPlan | None
) -> list[str]:
    """Return a clause for each thing that the target has now, and would lose."""
    losses = []

    # A protected source has been decrypted, so the target must be too for the comparison.
    reader = new.operations if source_entry.is_protected else new.operations.stored()
    existing = session.run(reader.get(new.ref))
    if existing is not None:
        if existing != source_entry.value:
            losses.append(f"{escape_text(str(new))} already has a different value")
        existing.wipe()

    if protection_plan is not None and (protection_plan.version_count or protection_plan.runs):
        losses.append(f"protecting {escape_text(str(new))} deletes its previous versions and undo data")
    return losses
