"""Undo a migration's entries: decide which to remove and which to restore, then do it."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from datetime import datetime
from typing import Literal, NamedTuple, TypeAlias

from ..errors import AccessDeniedError, warn
from ..flow import Flow
from ..flow.progress import Progress
from ..model import Ref, Secret
from ..project.migrated import file_records
from ..project.migrated.file_records import EntryRecord, FileRecord
from ..records.fingerprints import Fingerprints
from ..records.journal import Journal
from ..records.reader import JournalReader
from ..records.writer import JournalWriter
from ..stores.abilities import RevisesMany
from ..stores.keychain.translate import NOT_THE_OWNER
from ..stores.keychain.translate import STORE as KEYCHAIN
from ..stores.store import Options
from .attachments import save_move
from .transaction import MigrationContext, MigrationPhase

_BATCH_SIZE = 250  # entries; other writers of the vault wait for less than a tenth of a second


_Reason: TypeAlias = Literal["changed", "needed"]


class UndoneItem(NamedTuple):
    """The outcome for one file or entry.

    Attributes:
        outcome: ``restored``; ``removed``; ``kept``; ``untouched`` (there was nothing to undo).
        reason: why it stays: it was ``changed`` since, or it is ``needed`` by other files.
        needed_by: such a file, or its checkout, if that is known.
    """

    what: Literal["file", "entry"]
    name: str
    outcome: Literal["restored", "removed", "kept", "untouched"]
    reason: _Reason | None = None
    needed_by: str | None = None


class DryRunState:
    """The state that simulated undos would leave, so that the next dry run starts from there.

    Attributes:
        undone: the identities of their migrations.
        files: contents by path; ``None`` for a file that would be removed.
        entries: values by entry; ``None`` for one that would be removed.
        lost: by path, the settings that were deleted after the import, and would not come back.
    """

    def __init__(self) -> None:
        self.undone: set[str] = set()
        self.files: dict[str, bytes | None] = {}
        self.entries: dict[Ref, Secret | None] = {}
        self.lost: dict[str, list[str]] = {}

    def add_verdicts(
        self, records: JournalReader[FileRecord], journal: Journal[FileRecord], verdicts: Sequence[EntryVerdict]
    ) -> Flow[None]:
        """Add the effects of `undo_entries`."""
        previous_values = yield from _read_previous_values(records, journal, index_entries(journal))
        self.undone.add(journal.identity)
        for verdict in verdicts:
            if verdict.outcome in ("restored", "removed"):
                self.entries[Ref(journal.items[0].service, verdict.name)] = previous_values.get(verdict.name)

    def wipe(self) -> None:
        """Zero the values."""
        for value in self.entries.values():
            if value is not None:
                value.wipe()


class _EntryClaim(NamedTuple):
    """The record of an entry in another migration's journal.

    Attributes:
        number: of the file whose value went there.
        is_referenced: whether that file refers to the entry since.
    """

    journal: Journal[FileRecord]
    number: int
    note: EntryRecord
    is_referenced: bool


class EntryVerdict(NamedTuple):
    """The decision on one entry.

    Attributes:
        outcome, reason, needed_by: as in `UndoneItem`.
        successors: other migrations' claims that take over the entry's previous value, so that undoing them
            restores it. Their files rely on the value of this migration, or they have overwritten it.
    """

    name: str
    outcome: Literal["restored", "removed", "kept", "untouched"]
    successors: Sequence[_EntryClaim] = ()
    reason: _Reason | None = None
    needed_by: str | None = None

    @property
    def item(self) -> UndoneItem:
        return UndoneItem("entry", self.name, self.outcome, self.reason, self.needed_by)


def index_entries(journal: Journal[FileRecord]) -> dict[str, EntryRecord]:
    """The entries of a migration, by name."""
    return {note.name: note for file in journal.items for note in file.entries}


def decide_verdicts(
    context: MigrationContext,
    records: JournalReader[FileRecord],
    fingerprints: Fingerprints,
    journal: Journal[FileRecord],
    journals: Sequence[Journal[FileRecord]],
    only_copies: set[str],
    dry_run_state: DryRunState | None = None,
) -> Flow[list[EntryVerdict]]:
    """Decide on each entry; changes nothing.

    An entry that still holds the migration's value gets its previous one, or is removed if it had none.  It is kept if
    a file relies on this value.  An entry is not removed either while a file refers to it at all.  One that was deleted
    since gets its previous value, which would be lost otherwise.

    Args:
        journals: all journals; other migrations' files may rely on these entries.
        only_copies: entries whose values have left a file that stays as it is.
    """
    service, entries = journal.items[0].service, index_entries(journal)
    claims = _find_claims(journal, journals)
    stored = yield from context.operations.get_readable(service, list(entries))
    previous_values = yield from _read_previous_values(records, journal, entries)
    overwriting = yield from _find_overwriting_claims(records, fingerprints, journal, claims)
    verdicts: list[EntryVerdict] = []
    for name, note in entries.items():
        current = (
            stored.get(name)
            if dry_run_state is None
            else dry_run_state.entries.get(Ref(service, name), stored.get(name))
        )
        is_changed = current is not None and not fingerprints.matches_value(note.hash, current)
        if name in stored.unreadable or (name in only_copies and current is not None):
            verdicts.append(EntryVerdict(name, "kept", reason="needed"))
            continue
        if note.state == "unchanged" or name in only_copies:
            verdicts.append(EntryVerdict(name, "untouched", reason="changed" if is_changed else None))
            continue
        referring = [claim for claim in claims.get(name, ()) if claim.is_referenced]
        relying = [claim for claim in referring if _is_same(fingerprints, claim.note, note, current)]
        # a migration that wrote the entry itself has a previous value of its own
        successors = (
            [claim for claim in relying if claim.note.state == "unchanged"] if relying else overwriting.get(name, [])
        )
        if current is None:
            is_lost = name in previous_values and not successors
            verdicts.append(EntryVerdict(name, "restored" if is_lost else "untouched", successors))
        elif is_changed:
            # an interrupted migration may never have overwritten it, or its undoing has restored it already
            verdicts.append(
                EntryVerdict(name, "kept", successors, None if previous_values.get(name) == current else "changed")
            )
        elif relying or (referring and name not in previous_values):
            user = (relying or referring)[0]
            verdicts.append(EntryVerdict(name, "kept", successors, "needed", user.journal.items[user.number].path))
        else:
            verdicts.append(EntryVerdict(name, "restored" if name in previous_values else "removed", successors))
    for secret in (*stored.values(), *previous_values.values()):
        secret.wipe()
    return verdicts


def _is_same(fingerprints: Fingerprints, first: EntryRecord, second: EntryRecord, current: Secret | None) -> bool:
    """Whether two migrations had the same value; under keys of their own, the entry's current value shows it."""
    if first.hash == second.hash:
        return True
    return (
        current is not None
        and fingerprints.matches_value(first.hash, current)
        and fingerprints.matches_value(second.hash, current)
    )


def undo_entries(
    context: MigrationContext,
    writer: JournalWriter[FileRecord],
    journal: Journal[FileRecord],
    verdicts: Sequence[EntryVerdict],
) -> Flow[list[str]]:
    """Remove or restore the entries as these verdicts say; returns those that the Keychain did not let us remove."""
    service, entries = journal.items[0].service, index_entries(journal)
    previous_values = yield from _read_previous_values(writer.reader, journal, entries)
    inherited: dict[tuple[str, int], tuple[_EntryClaim, dict[str, EntryRecord]]] = {}  # by the heir's file
    for verdict in verdicts:
        for heir in verdict.successors:
            _, inherited_entries = inherited.setdefault((heir.journal.identity, heir.number), (heir, {}))
            inherited_entries[verdict.name] = entries[verdict.name]
    for heir, inherited_entries in inherited.values():
        yield from _transfer_entries(writer, heir, inherited_entries, previous_values)
    protected = (yield from writer.reader.read_protected(journal)).values()
    is_one_file = isinstance((yield from context.operations.serving(context.operations.terms())), RevisesMany)
    values_by_expiry: dict[datetime | None, dict[str, Secret]] = {}  # by expiry date
    done = 0
    for verdict in verdicts:
        previous = previous_values.get(verdict.name)
        if verdict.outcome == "restored" and previous is not None:
            expires = entries[verdict.name].expires
            options = Options(None if expires is None else datetime.fromisoformat(expires))
            operations, ref = context.operations, Ref(service, verdict.name)
            if ref in protected and not (yield from operations.exists(ref)):  # deleted since
                operations = operations.protecting()
            if is_one_file and ref not in protected:
                values_by_expiry.setdefault(options.expires, {})[ref.name] = previous
            else:
                yield from operations.set(ref, previous, options)
        if verdict.outcome != "removed":
            done += 1
            context.progress(Progress(MigrationPhase.REVERTING, done, len(verdicts)))
    for date, values in values_by_expiry.items():
        yield from context.operations.set_many(service, values, Options(date))
    removed = [verdict.name for verdict in verdicts if verdict.outcome == "removed"]
    size = max(len(removed), 1) if is_one_file else _BATCH_SIZE
    undeleted: list[str] = []
    for at in range(0, len(removed), size):
        batch = removed[at : at + size]
        undeleted += yield from _delete_entries(context, service, batch)
        for _ in batch:
            done += 1
            context.progress(Progress(MigrationPhase.REVERTING, done, len(verdicts)))
    return undeleted


def _delete_entries(context: MigrationContext, service: str, names: Sequence[str]) -> Flow[list[str]]:
    """Delete entries; returns, with a warning, those that another application owns, such as Python before an update."""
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
    """Return the planned outcomes, corrected with the result of `undo_entries`."""
    return [
        item._replace(outcome="kept") if item.what == "entry" and item.name in undeleted else item for item in items
    ]


def _find_claims(journal: Journal[FileRecord], journals: Sequence[Journal[FileRecord]]) -> dict[str, list[_EntryClaim]]:
    """The other migrations' records of this one's entries, those of the earliest first."""
    service, names = journal.items[0].service, index_entries(journal).keys()
    claims: dict[str, list[_EntryClaim]] = {}
    for other in journals:
        for number, file in enumerate(other.items):
            if other.identity == journal.identity or file.service != service:
                continue
            for note in file.entries:
                if note.name in names:
                    claims.setdefault(note.name, []).append(_EntryClaim(other, number, note, file.after is not None))
    return claims


def _find_overwriting_claims(
    records: JournalReader[FileRecord],
    fingerprints: Fingerprints,
    journal: Journal[FileRecord],
    claims: Mapping[str, Sequence[_EntryClaim]],
) -> Flow[dict[str, list[_EntryClaim]]]:
    """The claims of the migrations that have overwritten this one's values, and would restore them."""
    following: dict[
        str, tuple[Journal[FileRecord], list[_EntryClaim]]
    ] = {}  # by the next migration that wrote an entry
    for entry_claims in claims.values():
        later = [
            claim
            for claim in entry_claims
            if claim.journal.identity > journal.identity and claim.note.state != "unchanged"
        ]
        for claim in later:
            if claim.journal.identity == later[0].journal.identity and claim.note.state == "conflict":
                following.setdefault(claim.journal.identity, (claim.journal, []))[1].append(claim)
    entries, found = index_entries(journal), dict[str, list[_EntryClaim]]()
    for other, journal_claims in following.values():
        previous_values = yield from _read_previous_values(
            records, other, {claim.note.name: claim.note for claim in journal_claims}
        )
        for claim in journal_claims:
            previous = previous_values.get(claim.note.name)
            if previous is not None and fingerprints.matches_value(entries[claim.note.name].hash, previous):
                found.setdefault(claim.note.name, []).append(claim)
        for previous in previous_values.values():
            previous.wipe()
    return found


def _read_previous_values(
    records: JournalReader[FileRecord], journal: Journal[FileRecord], entries: Mapping[str, EntryRecord]
) -> Flow[dict[str, Secret]]:
    """The values that the entries had before the migration overwrote them."""
    names = {
        file_records.get_previous_value_key(name): name for name, note in entries.items() if note.state == "conflict"
    }
    if not names:
        return {}
    found = yield from records.read_saved_many(journal, list(names))
    return {names[saved_name]: value for saved_name, value in found.items()}


def _transfer_entries(
    writer: JournalWriter[FileRecord],
    heir: _EntryClaim,
    inherited_entries: Mapping[str, EntryRecord],
    previous_values: Mapping[str, Secret],
) -> Flow[None]:
    """Hand entries on to a file of another migration: undoing that one then restores what was there before both."""
    for name in inherited_entries.keys() & previous_values.keys():
        yield from writer.save_value(heir.journal, file_records.get_previous_value_key(name), previous_values[name])
    file = heir.journal.items[heir.number]
    entries = tuple(
        note._replace(
            state="conflict" if note.name in previous_values else "new", expires=inherited_entries[note.name].expires
        )
        if note.name in inherited_entries
        else note
        for note in file.entries
    )
    yield from save_move(writer, heir.journal)
    yield from writer.update_item(heir.journal, heir.number, file._replace(entries=entries))
