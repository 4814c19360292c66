"""Undo a migration: first the files, byte for byte, then its entries, so no value is ever lost.

::

    clean up     remove the drafts of a killed process
    examine      find the files to restore; errors come before any change
    journal: undoing
    files restored, one by one
    entries undone, as far as they still hold the migration's values
    records dropped

A file that the migration never came to change is left as it is, whatever it holds now.
"""

from __future__ import annotations

import os
from collections.abc import Sequence
from functools import partial
from typing import NamedTuple

from ..errors import ConflictError, FactoryWagerError, NotFoundError
from ..flow import Flow, Work
from ..flow.progress import Progress
from ..formats import registry
from ..ledger.fingerprints import Fingerprints
from ..ledger.journal import Journal, Stage
from ..ledger.ledger import Ledger
from ..ledger.records import Records
from ..model import Secret
from . import drafts, notes
from .checkout import find_shared
from .kept import is_copy, keep_move
from .leftovers import matches, pair, settle
from .notes import FileNote
from .transaction import MigrationContext, Phase
from .undo_entries import EntryVerdict, Prospect, UndoneItem, judge, take_back
from .undo_manifests import take_back_manifests


class _Return(NamedTuple):
    """A file that has to be restored.

    Attributes:
        now: its present bytes; ``None`` if it is gone.
        is_changed: whether it was changed after the migration.
        merged: its new content, if that differs from the content before the migration.
    """

    number: int
    file: FileNote
    path: str
    now: bytes | None
    is_changed: bool = False
    merged: bytes | None = None


class _Look(NamedTuple):
    """The files to restore, and the entries that hold the only copy of a value from a file that stays as it is."""

    returns: list[_Return]
    only_copies: set[str]

    def undone(self) -> list[UndoneItem]:
        return [UndoneItem("file", _show_file(one), "restored") for one in self.returns]


def _show_file(one: _Return) -> str:
    """The file as it was named, unless that name means another file in the current folder."""
    given = one.file.given
    return given if given and os.path.realpath(given) == one.path else os.path.relpath(one.path)


def undo(
    context: MigrationContext,
    ledger: Ledger[FileNote],
    journal: Journal[FileNote],
    journals: Sequence[Journal[FileNote]],
    *,
    force: bool,
    spare_shared: bool = True,
) -> Flow[list[UndoneItem]]:
    """Restore the files, and undo the entries that the migration wrote if they still hold its values.

    Args:
        journals: all there are.
        force: restore files over changes that were made after the migration changed them.
        spare_shared: keep the entries that another worktree may use; none can use those of an import that has failed.

    Raises:
        ConflictError: a file was changed or removed since, or cannot be looked at; nothing was undone.
    """
    yield from ledger.records.unlock(journal)
    journal = yield from settle(context, ledger, journal)
    look = yield from _examine(context, ledger.records, ledger.fingerprints, journal, Prospect(), force=force)
    yield from keep_move(ledger, journal)
    for one in look.returns:
        if one.merged is not None:
            journal = yield from _adopt(ledger, journal, one, one.merged)
    journal = yield from ledger.reach(journal, Stage.UNDOING)
    context.progress(Progress(Phase.UNDOING, 1, 1))
    for number, one in enumerate(look.returns, 1):
        yield from _restore(context, ledger, journal, one)
        context.progress(Progress(Phase.RESTORING, number, len(look.returns)))
    own = yield from take_back_manifests(context, ledger.records, journal, journals, ledger)
    verdicts = yield from judge(context, ledger.records, ledger.fingerprints, journal, journals, look.only_copies)
    if spare_shared:
        verdicts = yield from _spare_shared(context, ledger.records, journal, verdicts)
    yield from take_back(context, ledger, journal, verdicts)
    yield from ledger.drop(journal)
    context.progress(Progress(Phase.FINISHING, 1, 1))
    return [*look.undone(), *own, *(one.item for one in verdicts)]


def rehearse(
    context: MigrationContext,
    records: Records[FileNote],
    prints: Fingerprints,
    journal: Journal[FileNote],
    journals: Sequence[Journal[FileNote]],
    prospect: Prospect,
    *,
    force: bool,
) -> Flow[list[UndoneItem]]:
    """The result that `undo` would have; raises the errors that it would raise, and changes nothing."""
    yield from records.unlock(journal)
    look = yield from _examine(context, records, prints, journal, prospect, force=force)
    own = yield from take_back_manifests(context, records, journal, journals, prospect)
    verdicts = yield from judge(context, records, prints, journal, journals, look.only_copies, prospect)
    verdicts = yield from _spare_shared(context, records, journal, verdicts)
    yield from prospect.add_verdicts(records, journal, verdicts)
    return [*look.undone(), *own, *(one.item for one in verdicts)]


def _spare_shared(
    context: MigrationContext, records: Records[FileNote], journal: Journal[FileNote], verdicts: Sequence[EntryVerdict]
) -> Flow[list[EntryVerdict]]:
    """The same verdicts, but no entry is removed that another checkout of the project is known to need."""
    shared: dict[str, str] = yield Work(partial(find_shared, journal), context.operations.terms().deadline)
    copied = yield from is_copy(records, journal)
    return [
        one._replace(outcome="kept", reason="needed", needed_by=shared.get(one.name))
        if one.outcome == "removed" and (copied or one.name in shared)
        else one
        for one in verdicts
    ]


def _examine(
    context: MigrationContext,
    records: Records[FileNote],
    prints: Fingerprints,
    journal: Journal[FileNote],
    prospect: Prospect,
    *,
    force: bool,
) -> Flow[_Look]:
    """Return the files to restore once all are known to be restorable, and add them to the dry run state."""
    look = _Look([], set())
    for number, file in enumerate(journal.items):
        if file.path is None:
            if not force:
                raise ConflictError(
                    f"cannot check whether {file.title} still has these values, so undoing could lose them",
                    hint="if you have another copy of the values, undo anyway (force=True)",
                )
            continue
        one: _Return | None = yield Work(
            partial(_to_return, prints, journal, number, look.only_copies, prospect, force=force),
            context.operations.terms().deadline,
        )
        if one is None:
            continue
        raw = yield from _original(records, prints, journal, number)
        if one.is_changed:
            raw = yield from _merged(records, prints, journal, one, raw)
            one = one._replace(merged=raw)
        yield context.work(partial(_permitted, journal, one, raw))
        look.returns.append(one)
        prospect.files[one.path] = raw
    return look


def _to_return(
    prints: Fingerprints,
    journal: Journal[FileNote],
    number: int,
    only_copies: set[str],
    prospect: Prospect,
    *,
    force: bool,
) -> _Return | None:
    """Return the plan for restoring one file; ``None`` if it stays as it is.

    Args:
        only_copies: gets the entries whose values have left a file that stays as it is.

    Raises:
        ConflictError: it may not be restored.
    """
    file = journal.items[number]
    assert file.path is not None  # `_examine` has looked
    before, after = matches(prints, file)
    new, old = pair(journal, number)
    begun = file.begun is not False and not new.waits(after)
    now = new.prospect(before, after) if new.waits(lambda _: True) else old.prospect(after, before)
    now = prospect.files.get(old.path, now)
    if now is not None and before(now):
        return None
    if now is None and not force:
        raise ConflictError(
            f"{file.given} no longer exists; nothing was undone",
            hint=_gone_hint(journal, file.path),
        )
    if now is not None and not begun:
        only_copies |= _left(prints, file, now)
        return None
    is_changed = now is not None and not after(now)
    if is_changed and old.path != file.path:
        if not force:
            raise _changed_since(file)
        raise ConflictError(
            f"{file.path} is now a symbolic link to a file that the migration did not change",
            hint="remove the link, then run `fw migrate --undo --force` to recreate the file",
        )
    return _Return(number, file, old.path, now, is_changed and not force)


def _original(records: Records[FileNote], prints: Fingerprints, journal: Journal[FileNote], number: int) -> Flow[bytes]:
    """The content that a file gets back.

    Raises:
        NotFoundError: no copy was kept.
    """
    raw: bytes | None = None
    for name in (notes.merged_name(number), notes.original_name(number)):
        kept = yield from records.kept(journal, name)
        if kept is not None:
            with kept.lease() as view:
                raw = bytes(view)
            kept.wipe()
            if prints.fit(journal.items[number].before, "file", raw):
                return raw
    if raw is None:
        raise NotFoundError(f"no backup of {journal.items[number].given} was kept")
    return raw


def _adopt(
    ledger: Ledger[FileNote], journal: Journal[FileNote], one: _Return, merged: bytes
) -> Flow[Journal[FileNote]]:
    """Record the file as another program has changed it, in place of the migration's version.

    So the journal has both versions if this is interrupted and continued.
    """
    prints = ledger.fingerprints
    kept = Secret(merged)
    yield from ledger.keep(journal, notes.merged_name(one.number), kept)
    kept.wipe()
    file = one.file._replace(before=prints.of("file", merged), after=prints.of("file", one.now or b""))
    return (yield from ledger.advance(journal, one.number, file))


def _merged(
    records: Records[FileNote], prints: Fingerprints, journal: Journal[FileNote], one: _Return, before: bytes
) -> Flow[bytes]:
    """The file's present bytes with the values that have left it.

    Raises:
        ConflictError: the lines that they have left are no longer there.
    """
    from .merging import merged
    from .merging_edits import revert_edit

    edited = yield from notes.read_kept(records, journal, notes.edited_name(one.number))
    if edited is not None:
        original = yield from notes.read_kept(records, journal, notes.original_name(one.number))
        if one.file.is_mcp_config:
            from .mcp.undoing import revert_import

            return revert_import(one.file, original or before, edited, one.now or b"")
        return revert_edit(original or before, edited, one.now or b"")
    made = merged(prints, one.file, before, one.now or b"", (yield from notes.declared(records, journal)))
    if made is None:
        raise _changed_since(one.file)
    return made


def _changed_since(file: FileNote) -> ConflictError:
    return ConflictError(
        f"{file.given} was modified after the migration; nothing was undone",
        hint="save a copy of your changes, then overwrite the file with the original (force=True)",
    )


def _gone_hint(journal: Journal[FileNote], path: str) -> str:
    if os.path.isdir(os.path.dirname(path)):
        return "recreate the original file (force=True)"
    return (
        f"restore the file's folder, or keep the secrets and delete the migration record with `fw migrate --forget "
        f"--run {journal.identity}`"
    )


def _left(prints: Fingerprints, file: FileNote, now: bytes) -> set[str]:
    """The entries whose values are no longer in the file."""
    try:
        form = registry.by_name(file.format or "")
        held = {found.key: found.value for found in form.read(now, file.given or "", os.environ)}
    except FactoryWagerError:
        held = {}
    return {note.name for note in file.entries if not _is(prints, held.get(note.key, ""), note.hash)}


def _is(prints: Fingerprints, text: str, fingerprint: str) -> bool:
    value = Secret(text.encode(errors="surrogatepass"))
    try:
        return prints.fit_value(fingerprint, value)
    finally:
        value.wipe()


def _permitted(journal: Journal[FileNote], one: _Return, raw: bytes) -> None:
    """Check that a file can be restored.

    Raises:
        ConflictError, NotFoundError, AccessDeniedError, StorageFullError: see `drafts.rehearse`.
    """
    _, old = pair(journal, one.number)
    if one.now is not None:
        drafts.rehearse(old, raw)
    elif not os.path.isdir(os.path.dirname(one.path)):
        raise ConflictError(
            f"the folder of {one.path} no longer exists; nothing was undone", hint=_gone_hint(journal, one.path)
        )


def _restore(
    context: MigrationContext, ledger: Ledger[FileNote], journal: Journal[FileNote], one: _Return
) -> Flow[None]:
    raw = yield from _original(ledger.records, ledger.fingerprints, journal, one.number)
    _, draft = pair(journal, one.number)

    def work() -> None:
        if one.now is None:
            draft.write(raw, one.file.access.mode, within=one.file.access)
            draft.place()
        else:
            draft.write(raw, within=one.file.access)
            draft.swap(one.now)

    yield context.work(work)
