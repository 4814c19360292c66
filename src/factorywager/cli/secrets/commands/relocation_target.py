"""The entry that TARGET, ``--to-service`` and ``--to-store`` name in a copy or move."""

from typing import TYPE_CHECKING

from factorywager.cli.entries.hints import format_entry_command
from factorywager.cli.entries.naming import (
    find_entry,
    find_first_existing,
    is_project_service,
    list_candidates,
    resolve_for_storing,
)
from factorywager.cli.secrets.moving import (
    EntryLocation,
)
from factorywager.errors import ArgumentValueError
from factorywager.model import Ref
from factorywager.model.ref import looks_like_variable
from factorywager.model.reference import Reference, format_reference, is_reference, parse

if TYPE_CHECKING:
    from factorywager.cli.session import Session

    from .relocation import RelocationOptions


def resolve_target(session: Session, options: RelocationOptions, old: EntryLocation, *, is_move: bool) -> EntryLocation:
    """The entry's new place.  A plain name is one of the same service if it is renamed, else one as `set` stores it."""
    ref, store = _parse_target(session, options, old.ref, is_move=is_move)
    target_session, operations = session, old.operations
    if store is not None:
        target_session = session.switch_store(store, session.open_store(store))
        operations = target_session.operations

    # Only in a project's services do STRIPE_KEY and stripe-key mean the same entry.
    if not is_project_service(session, ref.service):
        return EntryLocation(operations, ref)

    # Without a new name, an entry that the destination has in any spelling is the target.
    target = format_reference(ref)
    if options.target is None:
        existing = find_entry(target_session, target, reading=False)
        return EntryLocation(operations, existing or ref)

    # A target such as STRIPE_KEY names a variable, whose entry gets the usual spelling, stripe-key.
    project_chooses_service = session.in_project and options.to_service is None and not is_reference(options.target)
    names_variable = project_chooses_service and looks_like_variable(ref.name)

    # A move from stripe-key to stripe_key is taken literally. A copy is not, or the store would have both spellings.
    moves_within_store = is_move and target_session is session
    if moves_within_store and not names_variable and _is_respelling(session, old.ref, ref):
        return EntryLocation(operations, ref)

    return EntryLocation(operations, resolve_for_storing(target_session, target, is_plain=project_chooses_service))


def check_target(session: Session, old: EntryLocation, new: EntryLocation, *, is_move: bool) -> None:
    """Reject the source itself, and a move to a provider that forgets its entries, as the session does for memory."""
    session.run(new.operations.exists(new.ref))  # which also gives the store its name
    if new.ref == old.ref and new.operations.name == old.operations.name:
        raise ArgumentValueError("the source and the target are the same secret; nothing was changed")
    if is_move and not getattr(session.run(new.operations.serving(new.operations.terms())), "lasting", True):
        raise ArgumentValueError(
            f"the {new.operations.name} store is discarded when this command exits; nothing was changed",
            hint="choose another store with --to-store",
        )


def _parse_target(
    session: Session, options: RelocationOptions, source: Ref, *, is_move: bool
) -> tuple[Ref, str | None]:
    """Return the target as the user has spelled it, and its store if they have named one."""
    text = options.target
    if text is None and options.to_service is None and options.to_store is None:
        command = format_entry_command(session, "get", source, "--copy")
        hint = None if is_move else f"to copy the value to the clipboard, run `{command}`"
        raise ArgumentValueError("missing destination: specify TARGET, --to-service or --to-store", hint=hint)

    if text is not None and is_reference(text):
        reference = parse(text)
        ref, provider = reference.ref, reference.provider
        has_query = reference != Reference(ref, provider)
        names_store_twice = provider and options.to_store
        if has_query or options.to_service or names_store_twice:
            raise ArgumentValueError(
                "a TARGET reference cannot have ?version= or ?field=, or be combined with an option that also sets "
                "its service or store"
            )
    else:
        # A copy under a new name goes where `set` would store it.
        keeps_service = is_move or text is None
        default_service = source.service if keeps_service else session.service
        ref = Ref.of(options.to_service or default_service, text or source.name)
        provider = None

    return ref, options.to_store or provider


def _is_respelling(session: Session, old: Ref, new: Ref) -> bool:
    """Whether the new name is another spelling of the entry's own."""
    return find_first_existing(session, list_candidates(session, format_reference(new), reading=False)) == old
