"""`FullVaultEntries`: reads and writes the vault's entries together with their dates and all their versions."""

import time
from collections.abc import Iterator, Sequence
from typing import IO, Any, Final, NamedTuple
lazy import tempfile

from factorywager.errors import CorruptError
from factorywager.model import Ref
from factorywager.stores.abilities import Former, drop_excess_repeats
from factorywager.stores.full_entry import FullEntry, MergeFunction
from factorywager.system.files.descriptor import DEFAULT_FILE_ERRORS

from .entries import VaultEntries, from_microseconds, from_optional_microseconds, to_microseconds

_MAX_SPOOL_MEMORY: Final = 16 << 20  # bytes of a snapshot in memory; a larger one goes to an unnamed temporary file


class _SpooledEntry(NamedTuple):
    """An entry of a snapshot: its dates, and the revision, date and size of each value."""

    ref: Ref
    created: int
    expires: int | None
    revision: int
    values: Sequence[tuple[int, int, int]]


class FullVaultEntries(VaultEntries):
    """A view of `VaultEntries` that works with `FullEntry` objects."""

    @classmethod
    def of(cls, entries: VaultEntries) -> FullVaultEntries:
        return cls(entries._engine, entries._cipher)

    def snapshot(self) -> Iterator[FullEntry]:
        """Every entry, by service and name.

        The values are copied as they are, encrypted, and opened one by one afterwards: another writer waits for the
        copy only, and not for whatever is done with the entries.

        Raises:
            StorageFullError: there is no room for the copy.
        """
        spool = tempfile.SpooledTemporaryFile(_MAX_SPOOL_MEMORY)  # noqa: SIM115 - `_read_spool` closes it
        spooled: list[_SpooledEntry] = []
        try:
            with self._engine.reading():
                rows = self._engine.execute(
                    "select service, name, created, expires, revision from entries order by service, name"
                )
                for service, name, created, expires, revision in rows:
                    ref = Ref(service, name)
                    values = [self._spool_row(row, spool) for row in self._versions(ref)]
                    spooled.append(_SpooledEntry(ref, created, expires, revision, values))
            spool.seek(0)
        except OSError as error:
            spool.close()
            raise DEFAULT_FILE_ERRORS.translate(error, tempfile.gettempdir(), "write to") from None
        except BaseException:
            spool.close()
            raise
        return self._read_spool(spool, spooled)

    def get_full(self, ref: Ref) -> FullEntry | None:
        """One entry; ``None`` if it is absent."""
        rows = self._engine.execute(
            "select created, expires, revision from entries where service = ? and name = ?", ref
        )
        if not rows:
            return None
        created, expires, revision = rows[0]
        return self._build_full_entry(ref, created, expires, revision, self._versions(ref))

    def merge_entries(self, incoming: Sequence[FullEntry], decide: MergeFunction) -> None:
        """See `TransfersFullEntries.merge_entries`."""
        for entry in incoming:
            merged = decide(self.get_full(entry.ref), entry)
            if merged is not None:
                self.put(merged)

    def put(self, entry: FullEntry) -> None:
        """Replace an entry with this one, including its dates and versions."""
        ref, now = entry.ref, time.time_ns() // 1000
        # No version number is used twice.
        number = self._engine.fetch_value(
            "select coalesce(max(number), 0) from versions where service = ? and name = ?", ref
        )
        self._engine.execute("delete from versions where service = ? and name = ?", ref)

        assert entry.current is not None
        revision = written = 0
        for version_number, version in enumerate((*entry.former, entry.current), number + 1):
            revision, written = self._next_revision(), to_microseconds(version.written) or now
            self._engine.execute(
                "insert into versions values (?, ?, ?, ?, ?, ?)",
                (*ref, version_number, revision, written, self._encrypt(ref, revision, version.value)),
            )

        self._engine.execute(
            "insert into entries (service, name, created, modified, expires, revision) values (?1, ?2, ?3, ?4, ?5, ?6)"
            " on conflict do update set created = ?3, modified = ?4, expires = ?5, revision = ?6",
            (*ref, to_microseconds(entry.created) or written, written, to_microseconds(entry.expires), revision),
        )

    # --- internals ----------------------------------------------------------------------------

    def _versions(self, ref: Ref) -> list[tuple[Any, ...]]:
        """Revision, date and ciphertext of each version, the oldest first; none if their page is damaged."""
        try:
            return self._engine.execute(
                "select revision, written, sealed from versions where service = ? and name = ? order by number", ref
            )
        except CorruptError:
            return []

    def _spool_row(self, row: tuple[Any, ...], spool: IO[bytes]) -> tuple[int, int, int]:
        revision, written, ciphertext = row
        spool.write(ciphertext)
        return revision, written, len(ciphertext)

    def _read_spool(self, spool: IO[bytes], spooled: Sequence[_SpooledEntry]) -> Iterator[FullEntry]:
        with spool:
            for ref, created, expires, revision, values in spooled:
                rows = [(number, written, spool.read(size)) for number, written, size in values]
                yield self._build_full_entry(ref, created, expires, revision, rows)

    def _build_full_entry(
        self, ref: Ref, created: int, expires: int | None, revision: int, rows: Sequence[tuple[Any, ...]]
    ) -> FullEntry:
        versions: dict[int, Former] = {}
        for number, written, ciphertext in rows:
            try:
                versions[number] = Former(self._decrypt(ref, number, ciphertext), from_microseconds(written))
            except CorruptError:
                continue

        present = versions.pop(revision, None)
        lost = len(rows) - len(versions) - (present is not None) or int(present is None)
        former = tuple(versions.values())
        return FullEntry(
            ref=ref,
            current=present,
            former=tuple(drop_excess_repeats(former, present)) if present else former,
            created=from_microseconds(created),
            expires=from_optional_microseconds(expires),
            unreadable_count=lost,
        )
