"""Undo a migration's entries: `decide_verdicts` decides what happens to each, and `undo_entries` does it.

Terms:

- A migration's journal has a *record* of each entry that it moved a value to. The record's state is ``new`` if the
  migration created the entry, ``conflict`` if it overwrote another value, and ``unchanged`` if the entry had the same
  value already.
- The *previous value* is the one that a migration overwrote. Its journal keeps a copy.
- A *claim* is another migration's record of the same entry.
- A claim *refers* to the entry if that migration rewrote its file, which therefore needs the entry. It also *relies*
  on this migration if both moved the same value, unless it is the earlier one and there is a previous value: that is
  what its file got until this migration.
- A *successor* is a claim that takes over this migration's record and previous value. Undoing the successor later
  restores what was there before both migrations, so they can be undone in any order.
"""

from collections.abc import Collection, Mapping, Sequence
from datetime import datetime
from itertools import batched
from typing import Literal, NamedTuple

from factorywager.errors import AccessDeniedError, warn
from factorywager.flow import Flow
from factorywager.flow.progress import Progress
from factorywager.model import Ref, Secret
from factorywager.project.migrated import file_records
from factorywager.project.migrated.file_records import EntryRecord, FileRecord
from factorywager.records.deletions import record_released
from factorywager.records.fingerprints import Fingerprints
from factorywager.records.journal import Journal
from factorywager.records.reader import JournalReader
from factorywager.records.writer import JournalWriter
from factorywager.stores.abilities import RevisesMany
from factorywager.stores.keychain.translate import NOT_THE_OWNER
from factorywager.stores.keychain.translate import STORE as KEYCHAIN
from factorywager.stores.store import Options

from .attachments import save_move
from .transaction import MigrationContext, MigrationPhase

_BATCH_SIZE = 250  # entries; other writers of the vault wait for less than a tenth of a second


type _Outcome = Literal["restored", "removed", "kept", "untouched"]
type _Reason = Literal["changed", "needed"]


class UndoneItem(NamedTuple):
    """The outcome for one file or entry.

    Attributes:
        outcome: ``restored``, ``removed``, ``kept``, or ``untouched`` if there was nothing to undo.
        reason: why the item stays. It was ``changed`` after the migration, or it is ``needed`` by other files.
        needed_by: a file or checkout that needs the item, if one is known.
    """

    what: Literal["file", "entry"]
    name: str
    outcome: _Outcome
    reason: _Reason | None = None
    needed_by: str | None = None


class DryRunState:
    """The state that simulated undos would leave, so that the next dry run starts from there.

    Attributes:
        undone: the identities of the migrations that would be undone.
        files: the contents of files, by path. A file that would be removed has ``None``.
        entries: the values of entries. An entry that would be removed has ``None``.
        lost: the settings that were deleted after the import and would not come back, by the path of their file.
    """

    def __init__(self) -> None:
        self.undone: set[str] = set()
        self.files: dict[str, bytes | None] = {}
        self.entries: dict[Ref, Secret | None] = {}
        self.lost: dict[str, list[str]] = {}

    def add_verdicts(
        self, records: JournalReader[FileRecord], journal: Journal[FileRecord], verdicts: Sequence[EntryVerdict]
    ) -> Flow[None]:
        """Record the effects that `undo_entries` would have with these verdicts."""
        previous_values = yield from _read_previous_values(records, journal, index_entries(journal))
        self.undone.add(journal.identity)
        for verdict in verdicts:
            if verdict.outcome in ("restored", "removed"):
                ref = Ref(journal.items[0].service, verdict.name)
                self.entries[ref] = previous_values.get(verdict.name)

    def wipe(self) -> None:
        """Overwrite the values of the entries with zeros."""
        for value in self.entries.values():
            if value is not None:
                value.wipe()


class _EntryClaim(NamedTuple):
    """The record of an entry in another migration's journal.

    Attributes:
        file_number: the index in that journal of the file whose value went to the entry.
        is_referring: whether that migration rewrote the file, so that it needs the entry.
    """

    journal: Journal[FileRecord]
    file_number: int
    record: EntryRecord
    is_referring: bool


class EntryVerdict(NamedTuple):
    """The decision on one entry.

    Attributes:
        outcome, reason, needed_by: as in `UndoneItem`.
        successors: the claims that take over the entry's previous value. Their files rely on the value of this
            migration, or their migration has overwritten it.
    """

    name: str
    outcome: _Outcome
    successors: Sequence[_EntryClaim] = ()
    reason: _Reason | None = None
    needed_by: str | None = None

    @property
    def item(self) -> UndoneItem:
        """The verdict as it is reported to the user."""
        return UndoneItem("entry", self.name, self.outcome, reason=self.reason, needed_by=self.needed_by)


def index_entries(journal: Journal[FileRecord]) -> dict[str, EntryRecord]:
    """Return the records of a migration's entries, by the entry's name."""
    return {record.name: record for file in journal.items for record in file.entries}


def decide_verdicts(
    context: MigrationContext,
    records: JournalReader[FileRecord],
    fingerprints: Fingerprints,
    journal: Journal[FileRecord],
    journals: Sequence[Journal[FileRecord]],
    only_copies: set[str],
    dry_run_state: DryRunState | None = None,
) -> Flow[list[EntryVerdict]]:
    """Decide what undoing a migration does to each of its entries, without changing anything.

    The first rule that fits an entry decides:

    1. It is kept if it cannot be read, or if it is in ``only_copies``. If such a copy is gone, nothing is done.
    2. It is left untouched if the migration did not write it.
    3. If it was deleted since, it gets its previous value, unless a successor takes that over.
    4. It is kept if its value was changed since.
    5. It is kept if another file relies on its value, or refers to it and there is no previous value to get instead.
    6. It gets its previous value, or is removed if it had none.

    Args:
        journals: the journals of all migrations, whose files may need these entries.
        only_copies: the entries whose values have left a file that is not being restored.
        dry_run_state: the effects of earlier simulated undos, which count instead of what the store holds.
    """
    service = journal.items[0].service
    entries = index_entries(journal)
    claims = _find_claims(journal, journals)
    stored_values = yield from context.operations.get_readable(service, list(entries))
    previous_values = yield from _read_previous_values(records, journal, entries)
    overwriting_claims = yield from _find_overwriting_claims(records, fingerprints, journal, claims)

    verdicts: list[EntryVerdict] = []
    for name, record in entries.items():
        if name in stored_values.unreadable:
            verdicts.append(EntryVerdict(name, "kept", reason="needed"))
            continue

        current_value = stored_values.get(name)
        if dry_run_state is not None:
            current_value = dry_run_state.entries.get(Ref(service, name), current_value)
        is_changed = current_value is not None and not fingerprints.matches_value(record.hash, current_value)

        if name in only_copies and current_value is not None:
            verdicts.append(EntryVerdict(name, "kept", reason="needed"))
            continue
        if record.state == "unchanged" or name in only_copies:
            verdicts.append(EntryVerdict(name, "untouched", reason="changed" if is_changed else None))
            continue

        referring = [claim for claim in claims.get(name, ()) if claim.is_referring]
        relying = [claim for claim in referring if _have_same_value(fingerprints, claim.record, record, current_value)]
        previous_value = previous_values.get(name)
        if previous_value is None:
            # The entry would be removed, which breaks every file that refers to it.
            needing = relying or referring
            successors = _select_successors(relying, is_shared=True)
        else:
            # The file of an earlier migration got the previous value until this one, so it can have that again.
            needing = [claim for claim in relying if claim.journal.identity > journal.identity]
            successors = _select_successors(needing, is_shared=False)

        verdict = _decide_written_entry(
            name,
            current_value,
            previous_value,
            is_changed=is_changed,
            needing=needing,
            successors=successors or overwriting_claims.get(name, []),
        )
        verdicts.append(verdict)

    for value in (*stored_values.values(), *previous_values.values()):
        value.wipe()
    return verdicts


def _decide_written_entry(
    name: str,
    current_value: Secret | None,
    previous_value: Secret | None,
    *,
    is_changed: bool,
    needing: Sequence[_EntryClaim],
    successors: Sequence[_EntryClaim],
) -> EntryVerdict:
    """Apply rules 3 to 6 of `decide_verdicts` to an entry that the migration wrote.

    Args:
        is_changed: whether the entry has another value than the one that the migration wrote.
        needing: the claims whose files need the entry as it is.
    """
    if current_value is None:
        if previous_value is None or successors:
            return EntryVerdict(name, "untouched", successors)
        return EntryVerdict(name, "restored", successors)

    if is_changed:
        # The previous value is no change by the user: the migration or its undo was interrupted.
        if previous_value == current_value:
            return EntryVerdict(name, "kept", successors)
        return EntryVerdict(name, "kept", successors, reason="changed")

    if needing:
        claim = needing[0]
        file = claim.journal.items[claim.file_number]
        return EntryVerdict(name, "kept", successors, reason="needed", needed_by=file.path)

    if previous_value is None:
        return EntryVerdict(name, "removed", successors)
    return EntryVerdict(name, "restored", successors)


def _select_successors(relying: Sequence[_EntryClaim], *, is_shared: bool) -> list[_EntryClaim]:
    """Return the relying claims that take over a record.

    Args:
        is_shared: whether all of them do. A previous value goes only to the earliest, on which the others then rely.
    """
    # A relying migration that wrote the entry itself has a previous value of its own.
    claims = [claim for claim in relying if claim.record.state == "unchanged"]
    earliest = min((claim.journal.identity for claim in claims), default=None)
    return [claim for claim in claims if is_shared or claim.journal.identity == earliest]


def _have_same_value(
    fingerprints: Fingerprints, first: EntryRecord, second: EntryRecord, current_value: Secret | None
) -> bool:
    """Tell whether two migrations moved the same value.

    Fingerprints that were made with different keys differ even then. In that case, both must match the current value.
    """
    if first.hash == second.hash:
        return True
    return (
        current_value is not None
        and fingerprints.matches_value(first.hash, current_value)
        and fingerprints.matches_value(second.hash, current_value)
    )


def undo_entries(
    context: MigrationContext,
    writer: JournalWriter[FileRecord],
    journal: Journal[FileRecord],
    verdicts: Sequence[EntryVerdict],
) -> Flow[list[str]]:
    """Carry out the verdicts: update the journals of the successors, restore previous values, and remove entries.

    Returns:
        The entries that stay because the Keychain does not let this program remove them.
    """
    service = journal.items[0].service
    entries = index_entries(journal)
    previous_values = yield from _read_previous_values(writer.reader, journal, entries)
    yield from _transfer_to_successors(writer, verdicts, entries, previous_values)

    protected_attachments = yield from writer.reader.read_protected(journal)
    protected_refs = protected_attachments.values()
    store = yield from context.operations.serving(context.operations.terms())
    record_released(store.name, [Ref(service, verdict.name) for verdict in verdicts if verdict.outcome == "removed"])
    # Such a store rewrites a whole file for each change, so it gets as few changes as possible.
    is_one_file = isinstance(store, RevisesMany)

    done = 0
    deferred_values: dict[datetime | None, dict[str, Secret]] = {}  # by expiry date and entry
    for verdict in verdicts:
        if verdict.outcome == "removed":
            continue
        previous_value = previous_values.get(verdict.name)
        if verdict.outcome == "restored" and previous_value is not None:
            expiry_text = entries[verdict.name].expires
            expires = None if expiry_text is None else datetime.fromisoformat(expiry_text)
            ref = Ref(service, verdict.name)
            if ref in protected_refs:
                # An existing entry keeps its protection. One that was deleted since must be protected again.
                exists = yield from context.operations.exists(ref)
                operations = context.operations if exists else context.operations.protecting()
                yield from operations.set(ref, previous_value, Options(expires))
            elif is_one_file:
                deferred_values.setdefault(expires, {})[ref.name] = previous_value
            else:
                yield from context.operations.set(ref, previous_value, Options(expires))
        done += 1
        context.progress(Progress(MigrationPhase.REVERTING, done, len(verdicts)))
    for expires, values in deferred_values.items():
        yield from context.operations.set_many(service, values, Options(expires))
    for value in previous_values.values():
        value.wipe()

    names_to_remove = [verdict.name for verdict in verdicts if verdict.outcome == "removed"]
    batch_size = max(len(names_to_remove), 1) if is_one_file else _BATCH_SIZE
    undeleted: list[str] = []
    for batch in batched(names_to_remove, batch_size, strict=False):
        undeleted += yield from _delete_entries(context, service, batch)
        for _ in batch:
            done += 1
            context.progress(Progress(MigrationPhase.REVERTING, done, len(verdicts)))
    return undeleted


def _delete_entries(context: MigrationContext, service: str, names: Sequence[str]) -> Flow[list[str]]:
    """Delete entries, and return those that stay because another application owns them in the Keychain.

    Python counts as another application after an update. The user gets a warning for each entry that stays.
    """
    if context.operations.name != KEYCHAIN:
        yield from context.operations.delete_many(service, names)
        return []
    undeleted = []
    for name in names:
        try:
            yield from context.operations.delete_many(service, [name])
        except AccessDeniedError as error:
            if error.native != NOT_THE_OWNER:
                raise
            warn(f"{name} is still in the Keychain, because another application created it; {error.hint}", UserWarning)
            undeleted.append(name)
    return undeleted


def mark_undeleted(items: Sequence[UndoneItem], undeleted: Collection[str]) -> list[UndoneItem]:
    """Return the planned outcomes, with ``kept`` for the entries that `undo_entries` could not remove."""
    outcomes = []
    for item in items:
        if item.what == "entry" and item.name in undeleted:
            outcomes.append(item._replace(outcome="kept"))
        else:
            outcomes.append(item)
    return outcomes


def _find_claims(journal: Journal[FileRecord], journals: Sequence[Journal[FileRecord]]) -> dict[str, list[_EntryClaim]]:
    """Return the claims on each entry of a migration, the earliest first."""
    service = journal.items[0].service
    entries = index_entries(journal)
    claims: dict[str, list[_EntryClaim]] = {}
    for other_journal in journals:
        if other_journal.identity == journal.identity:
            continue
        for file_number, file in enumerate(other_journal.items):
            if file.service != service:
                continue
            for record in file.entries:
                if record.name in entries:
                    claim = _EntryClaim(other_journal, file_number, record, is_referring=file.after is not None)
                    claims.setdefault(record.name, []).append(claim)
    return claims


def _find_overwriting_claims(
    records: JournalReader[FileRecord],
    fingerprints: Fingerprints,
    journal: Journal[FileRecord],
    claims: Mapping[str, Sequence[_EntryClaim]],
) -> Flow[dict[str, list[_EntryClaim]]]:
    """Return the claims whose previous value is the one that this migration stored, by entry.

    Only the next migration that wrote an entry can have such a claim.
    """
    # The candidates are grouped by the identity of their journal, so that each journal is read once.
    candidates: dict[str, list[_EntryClaim]] = {}
    for entry_claims in claims.values():
        # Identities sort by the time at which their migrations began.
        later_claims = [claim for claim in entry_claims if claim.journal.identity > journal.identity]
        later_writes = [claim for claim in later_claims if claim.record.state != "unchanged"]
        if not later_writes:
            continue
        next_identity = later_writes[0].journal.identity
        for claim in later_writes:
            if claim.journal.identity == next_identity and claim.record.state == "conflict":
                candidates.setdefault(next_identity, []).append(claim)

    entries = index_entries(journal)
    overwriting_claims: dict[str, list[_EntryClaim]] = {}
    for journal_claims in candidates.values():
        later_journal = journal_claims[0].journal
        later_entries = {claim.record.name: claim.record for claim in journal_claims}
        overwritten_values = yield from _read_previous_values(records, later_journal, later_entries)
        for claim in journal_claims:
            name = claim.record.name
            value = overwritten_values.get(name)
            if value is not None and fingerprints.matches_value(entries[name].hash, value):
                overwriting_claims.setdefault(name, []).append(claim)
        for value in overwritten_values.values():
            value.wipe()
    return overwriting_claims


def _read_previous_values(
    records: JournalReader[FileRecord], journal: Journal[FileRecord], entries: Mapping[str, EntryRecord]
) -> Flow[dict[str, Secret]]:
    """Return the values that these entries had before the migration overwrote them, by entry."""
    overwritten = [name for name, record in entries.items() if record.state == "conflict"]
    if not overwritten:
        return {}
    names_by_key = {file_records.get_previous_value_key(name): name for name in overwritten}
    values_by_key = yield from records.read_saved_many(journal, list(names_by_key))
    return {names_by_key[key]: value for key, value in values_by_key.items()}


def _transfer_to_successors(
    writer: JournalWriter[FileRecord],
    verdicts: Sequence[EntryVerdict],
    entries: Mapping[str, EntryRecord],
    previous_values: Mapping[str, Secret],
) -> Flow[None]:
    """Rewrite the successors' journals as if their migrations had found the entries as they were before this one."""
    claims_by_file: dict[tuple[str, int], list[_EntryClaim]] = {}
    for verdict in verdicts:
        for claim in verdict.successors:
            claims_by_file.setdefault((claim.journal.identity, claim.file_number), []).append(claim)

    for file_claims in claims_by_file.values():
        successor_journal = file_claims[0].journal
        file_number = file_claims[0].file_number
        names = {claim.record.name for claim in file_claims}
        for name in names & previous_values.keys():
            key = file_records.get_previous_value_key(name)
            # Saving wipes the value, which another successor or the entry itself may still need.
            copy = Secret(previous_values[name].bytes)
            yield from writer.save_value(successor_journal, key, copy)

        file = successor_journal.items[file_number]
        new_records = []
        for record in file.entries:
            if record.name in names:
                state = "conflict" if record.name in previous_values else "new"
                new_records.append(record._replace(state=state, expires=entries[record.name].expires))
            else:
                new_records.append(record)
        # If the successor's folder has moved, its journal must keep the new paths.
        yield from save_move(writer, successor_journal)
        yield from writer.update_item(successor_journal, file_number, file._replace(entries=tuple(new_records)))
