"""`FullVaultEntries`: reads and writes the vault's entries together with their dates and all their versions."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from typing import IO, Any, Final, NamedTuple

from ...errors import CorruptError
from ...model import Ref
from ...transports.files.descriptor import PLAIN
from ..abilities import Former
from ..whole import Decide, WholeEntry
from .entries import Entries, microseconds_of, moment, moment_or_none

_HELD: Final = 16 << 20  # bytes of a snapshot in memory; what is more lies in a file without a name


class _Place(NamedTuple):
    """An entry of a snapshot: its dates, and the revision, date and size of each value."""

    ref: Ref
    created: int
    expires: int | None
    revision: int
    values: Sequence[tuple[int, int, int]]


class WholeEntries(Entries):
    """A view of `VaultEntries` that works with `FullEntry` objects."""

    @classmethod
    def of(cls, entries: Entries) -> WholeEntries:
        return cls(entries._engine, entries._sealer)

    def snapshot(self) -> Iterator[WholeEntry]:
        """Every entry, by service and name.

        The values are copied as they are, encrypted, and opened one by one afterwards: another writer waits for the
        copy only, and not for whatever is done with the entries.

        Raises:
            StorageFullError: there is no room for the copy.
        """
        from tempfile import SpooledTemporaryFile, gettempdir

        spool = SpooledTemporaryFile(_HELD)  # noqa: SIM115 - `_opened_from` closes it
        places: list[_Place] = []
        try:
            with self._engine.reading():
                rows = self._engine.execute(
                    "select service, name, created, expires, revision from entries order by service, name"
                )
                for service, name, created, expires, revision in rows:
                    ref = Ref(service, name)
                    values = [self._copied(row, spool) for row in self._versions(ref)]
                    places.append(_Place(ref, created, expires, revision, values))
            spool.seek(0)
        except OSError as error:
            spool.close()
            raise PLAIN.of(error, gettempdir(), "write to") from None
        except BaseException:
            spool.close()
            raise
        return self._opened_from(spool, places)

    def whole(self, ref: Ref) -> WholeEntry | None:
        """One entry; ``None`` if it is absent."""
        rows = self._engine.execute(
            "select created, expires, revision from entries where service = ? and name = ?", ref
        )
        if not rows:
            return None
        created, expires, revision = rows[0]
        return self._whole(ref, created, expires, revision, self._versions(ref))

    def combine(self, given: Sequence[WholeEntry], decide: Decide) -> None:
        """See `Copies.combine`."""
        for each in given:
            made = decide(self.whole(each.ref), each)
            if made is not None:
                self.put(made)

    def put(self, whole: WholeEntry) -> None:
        """Make an entry what this one is, with its dates."""
        ref, now = whole.ref, time.time_ns() // 1000
        number = self._engine.value(
            "select coalesce(max(number), 0) from versions where service = ? and name = ?", ref
        )  # no number is used twice
        self._engine.execute("delete from versions where service = ? and name = ?", ref)
        assert whole.present is not None
        revision = written = 0
        for at, each in enumerate((*whole.former, whole.present), number + 1):
            revision, written = self._next_revision(), microseconds_of(each.written) or now
            self._engine.execute(
                "insert into versions values (?, ?, ?, ?, ?, ?)",
                (*ref, at, revision, written, self._sealed(ref, revision, each.value)),
            )
        self._engine.execute(
            "insert into entries (service, name, created, modified, expires, revision) values (?1, ?2, ?3, ?4, ?5, ?6)"
            " on conflict do update set created = ?3, modified = ?4, expires = ?5, revision = ?6",
            (*ref, microseconds_of(whole.created) or written, written, microseconds_of(whole.expires), revision),
        )

    # --- within -------------------------------------------------------------------------------

    def _versions(self, ref: Ref) -> list[tuple[Any, ...]]:
        """Revision, date and sealed value of each version, the oldest first; none if their page is damaged."""
        try:
            return self._engine.execute(
                "select revision, written, sealed from versions where service = ? and name = ? order by number", ref
            )
        except CorruptError:
            return []

    def _copied(self, row: tuple[Any, ...], spool: IO[bytes]) -> tuple[int, int, int]:
        revision, written, sealed = row
        spool.write(sealed)
        return revision, written, len(sealed)

    def _opened_from(self, spool: IO[bytes], places: Sequence[_Place]) -> Iterator[WholeEntry]:
        with spool:
            for ref, created, expires, revision, values in places:
                rows = [(number, written, spool.read(size)) for number, written, size in values]
                yield self._whole(ref, created, expires, revision, rows)

    def _whole(
        self, ref: Ref, created: int, expires: int | None, revision: int, rows: Sequence[tuple[Any, ...]]
    ) -> WholeEntry:
        found: dict[int, Former] = {}
        for number, written, sealed in rows:
            try:
                found[number] = Former(self._opened(ref, number, sealed), moment(written))
            except CorruptError:
                continue
        present = found.pop(revision, None)
        lost = len(rows) - len(found) - (present is not None) or int(present is None)
        return WholeEntry(ref, present, tuple(found.values()), moment(created), moment_or_none(expires), lost)
