"""`purge`: remove a secret, its versions, and the copies in the undo data of imports, rotations and other runs."""

import time
from collections.abc import Mapping, Sequence
from contextlib import closing
from typing import Any, Final, NamedTuple

from factorywager.errors import ArgumentValueError, ConflictError, PlatformError
from factorywager.flow import Flow
from factorywager.middleware.history import RECORD_KIND
from factorywager.model import Ref, Secret
from factorywager.model.home import records_directory
from factorywager.model.secret import is_protected
from factorywager.operations import Operations, leaks, make_offline_middleware
from factorywager.project.migrated.file_records import MIGRATION_JOURNALS
from factorywager.records.addon_journals import ADDON_JOURNALS, load_journal_kind
from factorywager.records.journal import Journal
from factorywager.records.reader import JournalKind, JournalReader
from factorywager.records.undo_copies import MIN_SEARCH_LENGTH, ValueSearch, journal_names_entry, may_have_stored_entry
from factorywager.records.vaults import KeyStore, RecordVault
from factorywager.records.writer import JournalWriter

PURGE_LIMITATIONS: Final = (
    "the issuer still accepts the value until you revoke it",
    "processes that have already read the value still have it",
    "stores that you synced or copied the secret to still have it",
    "existing backups of this machine still contain it",
    "plaintext copies remain, and `fw scan` can no longer find them",
    "the audit log keeps the secret's name, but never its value",
)
"""The places from which this program cannot remove a value."""


class PurgeResult(NamedTuple):
    """What a purge removed.

    Attributes:
        versions: how many versions the secret had.
        runs: by journal kind, how many migrations, rotations, … held one of them. These can no longer be undone.
    """

    versions: int
    runs: Mapping[str, int]


class _MatchingJournals:
    """The journals of one kind that hold a copy of a secret.

    Attributes:
        writer: holds the journals' lock; ``None`` while there is nothing to change.
        journals: the runs that involve the secret or contain one of its values.
    """

    def __init__(self, operations: Operations, kind: JournalKind[Any]) -> None:
        self.kind = kind
        self.reader: JournalReader[Any] = JournalReader.from_operations(operations, kind)
        self.writer: JournalWriter[Any] | None = None
        self.journals: list[Journal[Any]] = []

    def close(self) -> None:
        """Close the journals and release their lock."""
        self.reader.close()
        if self.writer is not None:
            self.writer.close()


def list_journal_kinds() -> list[JournalKind[Any]]:
    """Return the kinds of journals that may hold a copy of a secret on this machine."""
    return [MIGRATION_JOURNALS, *filter(None, map(load_journal_kind, ADDON_JOURNALS))]


def purge(operations: Operations, ref: Ref, *, dry_run: bool = False) -> Flow[PurgeResult]:
    """Remove an entry and everything that FactoryWager keeps of it. Safe to repeat if interrupted.

    What is left of the records gets a new key; older copies of them open only with the store's own.

    Args:
        dry_run: only report what would be removed.

    Raises:
        NotFoundError: neither the entry nor a record of it exists.
        ConflictError: a migration or a rotation of it is not finished, and needs what it has kept.
        DeadlineError: another process migrates, rotates or syncs, and did not end; nothing was changed.
        PlatformError: previous versions could not be removed.
    """
    operations = operations.stored()
    values = yield from _read_all_values(operations, ref)
    matches = [_MatchingJournals(operations, kind) for kind in list_journal_kinds()]

    try:
        for matching in matches:
            yield from _find_journals(operations, matching, ref, values, dry_run=dry_run)
        if not values and not any(matching.journals for matching in matches):
            raise operations.missing(ref)

        if not dry_run:
            for matching in matches:
                if matching.writer is not None and matching.journals:
                    yield from matching.writer.drop_and_rekey(matching.journals)
            yield from leaks.delete_leak_records(operations, ref)
            yield from _forget_offline_copy(operations, ref)
            # The entry goes last: while it exists, a repeated call can find the records that hold its values.
            yield from operations.delete(ref, for_good=True)
            # A deletion only warns if the history has kept a version, so check.
            if (yield from _has_any_value(operations, ref, values)):
                raise operations.error(
                    PlatformError, "some previous versions could not be removed", ref, hint="try again"
                )
            yield from rekey_history(operations)
    finally:
        for value in values:
            value.wipe()
        for matching in matches:
            matching.close()
    return PurgeResult(
        len(values), {matching.kind.name: len(matching.journals) for matching in matches if matching.journals}
    )


def find_undo_records(operations: Operations, ref: Ref, values: Sequence[Secret]) -> Flow[dict[str, list[str]]]:
    """Return the IDs of the runs that `delete_undo_records` would drop, by journal kind."""
    return _visit_runs(operations, ref, values, dry_run=True)


def delete_undo_records(operations: Operations, ref: Ref, values: Sequence[Secret]) -> Flow[dict[str, list[str]]]:
    """Drop the undo records that are about an entry or contain one of these values.

    Raises:
        ConflictError, DeadlineError: as `purge`.
    """
    return _visit_runs(operations, ref, values, dry_run=False)


def _visit_runs(
    operations: Operations, ref: Ref, values: Sequence[Secret], *, dry_run: bool
) -> Flow[dict[str, list[str]]]:
    run_ids = {}
    for kind in list_journal_kinds():
        if not values and kind.name != "integrations":  # the others encrypt what they keep of a protected entry
            continue
        with closing(_MatchingJournals(operations, kind)) as matching:
            yield from _find_journals(operations, matching, ref, values, dry_run=dry_run)
            if matching.journals:
                run_ids[kind.name] = [journal.identity for journal in matching.journals]
                if matching.writer is not None:
                    yield from matching.writer.drop_and_rekey(matching.journals)
    return run_ids


def count_undoable_runs(operations: Operations, ref: Ref) -> Flow[dict[str, int]]:
    """The numbers of migrations, rotations, … of an entry that can still be undone, by journal kind.

    Raises:
        ConflictError: one of them is not finished.
    """
    counts: dict[str, int] = {}
    for kind in list_journal_kinds():
        matching = _MatchingJournals(operations, kind)
        try:
            journals = yield from matching.reader.journals()
            journals = [
                journal
                for journal in journals
                if journal_names_entry(kind.name, map(kind.codec.encode, journal.items), ref)
            ]
        finally:
            matching.close()

        for journal in journals:
            _require_finished(operations, kind, journal, ref)
        if journals:
            counts[kind.name] = len(journals)
    return counts


def _require_finished(operations: Operations, kind: JournalKind[Any], journal: Journal[Any], ref: Ref) -> None:
    if journal.is_unfinished:
        raise operations.error(
            ConflictError,
            f"an unfinished {kind.singular} still holds a value of this secret",
            ref,
            hint=f"resume or undo the {kind.singular} first",
        )


def _read_all_values(operations: Operations, ref: Ref) -> Flow[list[Secret]]:
    """Every value of the entry that is kept."""
    values = []
    try:
        versions = yield from operations.versions(ref)
    except ArgumentValueError:  # this store keeps none
        value = yield from operations.get(ref)
        return [] if value is None else [value]
    for version in versions:
        value = yield from operations.get_version(ref, version.number)
        if value is not None:
            values.append(value)
    return values


def _has_any_value(operations: Operations, ref: Ref, values: Sequence[Secret]) -> Flow[bool]:
    """Whether the entry has one of these values; another program may have stored a new one by now."""
    remaining = yield from _read_all_values(operations, ref)
    try:
        return any(value in values for value in remaining)
    finally:
        for value in remaining:
            value.wipe()


def _find_journals(
    operations: Operations, matching: _MatchingJournals, ref: Ref, values: Sequence[Secret], *, dry_run: bool
) -> Flow[None]:
    """Find the runs of one kind that are about the entry, or have kept one of its values.

    Until ``matching`` is closed, no other process begins, resumes or undoes one.
    """
    journals = yield from matching.reader.journals()
    if journals and not dry_run:
        matching.writer = yield from matching.reader.open_writer()
        journals = yield from matching.writer.drop_expired(int(time.time()))
    search = ValueSearch(bytes(value.bytes) for value in values if journals and not is_protected(value))
    for journal in journals:
        items = [matching.kind.codec.encode(item) for item in journal.items]
        if not journal_names_entry(matching.kind.name, items, ref):
            contents = yield from matching.reader.read_all_saved(journal)
            has_moved = matching.kind.name == "integrations" and may_have_stored_entry(items, contents, ref)
            if not has_moved and not search.occurs_in(contents.values()):
                continue
        _require_finished(operations, matching.kind, journal, ref)
        matching.journals.append(journal)


def contains_value(value: Secret, contents: bytes) -> bool:
    """Return whether a value that is long enough to be recognized occurs in ``contents``."""
    with value.bytes as view:
        return len(view) >= MIN_SEARCH_LENGTH and bytes(view) in contents


def rekey_history(operations: Operations) -> Flow[None]:
    """Re-encrypt the previous versions of other entries with a new key, if there are any."""
    history_vault = RecordVault(
        records_directory(RECORD_KIND, operations.name), KeyStore(operations), "previous versions", "they are lost"
    )
    try:
        yield from history_vault.rekey(operations.terms())
    finally:
        history_vault.close()


def _forget_offline_copy(operations: Operations, ref: Ref) -> Flow[None]:
    """Remove an entry from the offline copy of a server, whether or not that is in use now."""
    offline, terms = make_offline_middleware(0, is_enabled=False), operations.terms()
    try:
        cache = offline.get_cache((yield from operations.serving(terms)), terms)
        if cache is not None:
            yield from cache.forget(ref.service, [ref.name], terms, rekey=True)
    finally:
        offline.close()
