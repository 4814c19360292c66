"""Adopt the entries that other programs wrote into the same store: choose, plan, apply.

Planning writes nothing. Applying a plan copies each value into a FactoryWager entry, and reads it back to verify it.
The original is deleted only on request, and only after that check.
"""

from collections.abc import Sequence
from typing import Literal, NamedTuple

from factorywager.errors import ConflictError, CorruptError, NotFoundError
from factorywager.flow import Flow
from factorywager.flow.progress import OnProgress, Progress, ignore_progress
from factorywager.model import Foreign, Ref, Secret
from factorywager.model.suggestions import suggest_name
from factorywager.model.utf8 import is_utf8
from factorywager.operations import Operations, checked
from factorywager.operations.limits import PlannedEntry, require_within_limits

_LISTING_HINT = "run `fw list --all --all-writers` to see which program wrote each entry"


class Adoption(NamedTuple):
    """The outcome for one entry of another program.

    Attributes:
        state: ``new``; ``unchanged`` (ours has this value already); ``conflict`` (ours, or a third program's of
            the same name, has another value); ``empty`` (there is nothing to store: here an empty value deletes);
            ``nameless`` (it has no user name, which an entry needs).
    """

    entry: Foreign
    value: Secret
    state: Literal["new", "unchanged", "conflict", "empty", "nameless"]


def choose_entries(
    operations: Operations, service: str | None, names: Sequence[str], writers: Sequence[str]
) -> Flow[list[Foreign]]:
    """The entries of one service or of all, of these names and writers if any are given.

    Raises:
        NotFoundError: there is none, or none of one of the names or writers.
    """
    available = yield from operations.list_foreign(service, nameless=True)
    chosen = []
    for entry in available:
        if names and entry.name not in names:
            continue
        if writers and entry.writer not in writers:
            continue
        chosen.append(entry)

    matched = _list_names_and_writers(chosen)
    absent = [name for name in (*names, *writers) if name not in matched]
    if absent:
        message = f"no entries from other programs match {', '.join(absent)}; nothing was adopted"
        raise operations.error(NotFoundError, message, service, hint=_build_absent_hint(absent[0], available))
    if not chosen:
        message = "no entries from other programs found; nothing was adopted"
        raise operations.error(NotFoundError, message, service, hint=_LISTING_HINT)
    return chosen


def _list_names_and_writers(entries: Sequence[Foreign]) -> set[str]:
    return {entry.name for entry in entries} | {entry.writer for entry in entries}


def _build_absent_hint(name: str, available: Sequence[Foreign]) -> str:
    # A name that exists, but only with another writer, is not misspelled.
    known = sorted(_list_names_and_writers(available))
    if name not in known and (suggestion := suggest_name(name, known)):
        return f"did you mean {suggestion}?"
    return _LISTING_HINT


def plan_adoptions(
    operations: Operations, chosen: Sequence[Foreign], *, progress: OnProgress = ignore_progress
) -> Flow[list[Adoption]]:
    """The outcome for each entry, compared with the store's current entries.  Changes nothing.

    Args:
        progress: called before each entry.

    Raises:
        CorruptError: a value is not text, or not in its writer's format.
    """
    adoptions: list[Adoption] = []
    first: dict[Ref, Secret] = {}
    for number, entry in enumerate(chosen):
        progress(Progress("comparing entries", number, len(chosen)))
        if not entry.name:
            adoptions.append(Adoption(entry, Secret(""), "nameless"))
            continue

        value = yield from operations.get_foreign(entry)
        if value is None:
            continue  # removed since it was listed
        _check_text(entry, value)
        if value.empty:
            adoptions.append(Adoption(entry, value, "empty"))
            continue

        stored = yield from operations.get(entry.ref)
        first_value = first.setdefault(entry.ref, value)
        if first_value != value or (stored is not None and stored != value):
            state: Literal["new", "unchanged", "conflict"] = "conflict"
        else:
            state = "new" if stored is None else "unchanged"
        adoptions.append(Adoption(entry, value, state))
        if stored is not None:
            stored.wipe()
    return adoptions


def apply_adoptions(
    operations: Operations,
    adoptions: Sequence[Adoption],
    done: dict[str, bool],
    *,
    remove: bool,
    progress: OnProgress = ignore_progress,
) -> Flow[None]:
    """Carry out a plan entry by entry, and stop at the first error.

    Args:
        done: filled meanwhile, so that a caller knows the state after a failure: for the handle of each entry that was
            adopted, whether the original was removed.
        remove: delete the other program's entry once ours has been read back.
        progress: called after each entry.

    Raises:
        ConflictError: entries hold other values, in which case nothing was written; or another program has changed one
            since the plan was made.
        TooLongError, ArgumentValueError: the store cannot hold a name or value; nothing was written.
    """
    conflicts = {str(adoption.entry.ref) for adoption in adoptions if adoption.state == "conflict"}
    if conflicts:
        raise operations.error(
            ConflictError,
            f"conflicting values for {', '.join(sorted(conflicts))}; nothing was adopted",
            hint="compare them with `fw list --all --all-writers --show`, then delete the wrong one or choose a "
            "program (writers=NAME)",
        )

    adoptable = [adoption for adoption in adoptions if adoption.state not in ("empty", "nameless")]
    new = [
        PlannedEntry(str(adoption.entry.ref), adoption.entry.ref, adoption.value)
        for adoption in adoptable
        if adoption.state == "new"
    ]
    yield from require_within_limits(
        operations, new, lambda *_: "adopt the remaining entries by name with `fw secret adopt NAME`"
    )

    for number, adoption in enumerate(adoptable, 1):
        # When the plan was made, the entry was absent or had this value.
        ref = adoption.entry.ref
        if operations.unlocker.keys and (yield from operations.find_protected(ref.service, [ref.name])):
            if (yield from operations.get(ref)) != adoption.value:
                raise operations.error(ConflictError, "another process just stored a different value", ref)
        else:
            yield from checked.create(operations, ref, adoption.value)
        done[adoption.entry.handle] = (yield from _remove(operations, adoption)) if remove else False
        progress(Progress("adopting entries", number, len(adoptable)))


def _remove(operations: Operations, adoption: Adoption) -> Flow[bool]:
    """Remove the original, unless it was changed since: then it is newer than what was adopted."""
    current = yield from operations.get_foreign(adoption.entry)
    if current is None:
        return False
    same = current == adoption.value
    current.wipe()
    if not same:
        raise operations.error(
            ConflictError,
            f"{adoption.entry.writer} changed its entry while it was being adopted, so the entry was not removed",
            adoption.entry.ref,
            hint="run `fw secret adopt` again",
        )
    return (yield from operations.delete_foreign(adoption.entry))


def _check_text(entry: Foreign, value: Secret) -> None:
    """Reject a value that our entries cannot hold.

    Raises:
        CorruptError: it is not UTF-8 text, or has NUL bytes.
    """
    with value.bytes as view:
        is_text = is_utf8(view) and 0 not in view
    if not is_text:
        raise CorruptError(
            f"the value stored by {entry.writer} is not valid text; nothing was adopted",
            hint="skip this entry by listing the others: `fw secret adopt NAME…`",
            store=entry.store,
            service=entry.service,
            name=entry.name,
        )
