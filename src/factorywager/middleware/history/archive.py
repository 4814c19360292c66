"""Previous versions and expiry dates of one store's secrets, in a vault whose key is in that store."""

import os
from collections.abc import Mapping, Sequence
from contextlib import suppress
from datetime import datetime
from typing import TYPE_CHECKING, Final

from factorywager.errors import CorruptError
from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.model.digests import blake2b
from factorywager.model.named_tuple import NamedTuple
from factorywager.model.ref import HISTORY_SERVICE
from factorywager.model.stored_format import StoredFormat
from factorywager.records.vaults import RecordVault
from factorywager.stores.store import VERSIONS_KEPT
from factorywager.stores.vault.entries import VaultEntries, from_microseconds
from factorywager.stores.vault.translate import VAULT_FILE_ERRORS
from factorywager.system.files.private import create_private, try_remove
lazy from factorywager.model.info import Version

from . import BACKDATED_MARKER

if TYPE_CHECKING:
    from collections.abc import Callable

    from factorywager.stores.abilities import Former, PreviousVersionRows
    from factorywager.stores.store import Store, Terms


FORMAT: Final = StoredFormat("previous versions and expiry dates", 1)  # of how the entries of the vault are used
FORMAT_REF: Final = Ref(HISTORY_SERVICE, "format")  # no expiry date has such a name: see `_encode_ref`

EXPIRY_MARKER: Final = "dates"  # see `history.get_expiry_marker_path`
_BACKDATE_PREFIX: Final = "written/"  # before the `_encode_ref` of an entry: the record of its `Backdate`
_SUCCESSOR_PREFIX: Final = "next/"  # likewise: the record of which value has replaced its latest previous version
_SUCCESSOR_BYTES: Final = 4  # of a digest: enough to notice another value, and too few to identify one
_MAX_TIMESTAMP: Final = float(2**32)  # seconds since 1970: not every file system knows later times


class VersionHistory(NamedTuple):
    """The previous versions of one entry.

    Attributes:
        versions: its previous versions, oldest first.
        latest: the last of them; ``None`` if there is none.
        replaced: when that one was replaced.
        successor: the `_hash_value` of the value that replaced it; ``None`` if that is not known.
    """

    versions: Sequence[Version]
    latest: Secret | None
    replaced: datetime | None
    successor: str | None = None

    def has_gap_before(self, current: Secret) -> bool:
        """Whether a program that keeps no versions has written the entry since its latest previous version."""
        return self.successor is not None and self.successor != _hash_value(current)


class ExpiryRecord(NamedTuple):
    """An expiry date and when it was set. It applies only to the value that the secret had at that time."""

    expires: datetime
    since: datetime


class Backdate(NamedTuple):
    """When a restored value was first written, and when it was restored. A later change to the entry invalidates it."""

    written: datetime
    since: datetime


class HistoryArchive:
    """The previous versions of one store's entries, and the expiry dates of their current values.

    Every method that writes is one atomic transaction.

    Args:
        directory: where the vault is.
        store: keeps the vault's key, so that only users who can read an entry there can read its former values.
    """

    def __init__(self, directory: str, store: Store) -> None:
        self.directory = directory
        self._vault = RecordVault(directory, store, "previous versions", "they are lost")

    def read_history(self, ref: Ref, terms: Terms) -> Flow[VersionHistory]:
        """Return the previous versions of an entry."""

        def read(entries: VaultEntries) -> VersionHistory:
            versions = [
                Version(number, written if written and written.timestamp() else None, False)
                for number, written, _ in entries.versions(ref)
            ]
            replaced = entries.modified(ref)
            date = from_microseconds(replaced) if replaced else None
            return VersionHistory(versions, entries.get(ref), date, _read_successor(entries, ref))

        return self._read(read, terms, VersionHistory((), None, None))

    def get(self, ref: Ref, number: int, terms: Terms) -> Flow[Secret | None]:
        """Return one previous version."""
        return self._read(lambda entries: entries.get_version(ref, number), terms, None)

    def former(self, service: str, names: Sequence[str], terms: Terms) -> Flow[PreviousVersionRows]:
        """Return all previous versions of these entries."""
        return self._read(lambda entries: entries.previous_versions(service, names, latest=True), terms, [])

    def keep(
        self, service: str, values: Mapping[str, Secret], terms: Terms, successors: Mapping[str, Secret] | None = None
    ) -> Flow[None]:
        """Keep values that are about to be replaced, and a digest of the ``successors`` that replace them."""

        def add(entries: VaultEntries) -> None:
            for name, value in values.items():
                ref = Ref(service, name)
                if not _is_latest(entries, ref, value):
                    entries.set(
                        ref, value, None, written=_find_write_time(entries, ref), max_versions=VERSIONS_KEPT - 1
                    )
                if successors is not None:
                    record = f"{entries.modified(ref)} {_hash_value(successors[name])}"
                    entries.set(_locate_successor(ref), Secret(record), None, max_versions=1)

        return self._write(add, terms)

    def inherit(self, ref: Ref, former: Sequence[Former], terms: Terms) -> Flow[None]:
        """Add another entry's previous versions to this one, which now has that entry's value."""
        return self._write(lambda entries: _add(entries, ref, former), terms)

    def arrange(self, ref: Ref, former: Sequence[Former], terms: Terms) -> Flow[None]:
        """Replace an entry's previous versions with exactly these, oldest first."""

        def arrange(entries: VaultEntries) -> None:
            entries.delete(ref)
            _add(entries, ref, former)

        return self._write(arrange, terms)

    def read_expiries(self, terms: Terms) -> Flow[dict[Ref, ExpiryRecord]]:
        """The expiry dates that are known."""

        def read(entries: VaultEntries) -> dict[Ref, ExpiryRecord]:
            return {
                _decode_ref(info.name): ExpiryRecord(info.expires, info.modified)
                for info in entries.list(HISTORY_SERVICE)
                if info.expires is not None and info.modified is not None
            }

        return self._read(read, terms, {})

    def set_expiry(self, service: str, names: Sequence[str], expires: datetime | None, terms: Terms) -> Flow[None]:
        """Give these entries an expiry date, or take it from them."""

        def write(entries: VaultEntries) -> None:
            for name in names:
                ref = Ref(HISTORY_SERVICE, _encode_ref(service, name))
                if expires is None:
                    entries.delete(ref)
                else:
                    entries.set(ref, Secret("-"), expires, max_versions=1)
            self._publish_earliest_expiry(entries)

        return self._write(write, terms)

    def read_backdates(self, terms: Terms) -> Flow[dict[Ref, Backdate]]:
        """The original dates of restored values."""

        def read(entries: VaultEntries) -> dict[Ref, Backdate]:
            since = {
                info.name: info.modified
                for info in entries.list(HISTORY_SERVICE)
                if info.name.startswith(_BACKDATE_PREFIX)
            }
            return {
                _decode_ref(name.removeprefix(_BACKDATE_PREFIX)): Backdate(
                    datetime.fromisoformat(value.reveal()), restored
                )
                for name, value in entries.get_many(HISTORY_SERVICE, list(since)).items()
                if (restored := since[name]) is not None
            }

        return self._read(read, terms, {})

    def backdate(self, service: str, names: Sequence[str], written: datetime | None, terms: Terms) -> Flow[None]:
        """Record when the present values of these entries were first written; ``None``: when the store says."""

        def write(entries: VaultEntries) -> None:
            for name in names:
                ref = Ref(HISTORY_SERVICE, _BACKDATE_PREFIX + _encode_ref(service, name))
                if written is None:
                    entries.delete(ref)
                else:
                    entries.set(ref, Secret(written.isoformat()), None, max_versions=1)
            if written is not None:
                with suppress(FileExistsError):
                    create_private(f"{self.directory}{os.sep}{BACKDATED_MARKER}", b"", VAULT_FILE_ERRORS)

        return self._write(write, terms)

    def forget(self, service: str, names: Sequence[str], terms: Terms) -> Flow[None]:
        """Remove the previous versions and the expiry dates of these entries."""

        def remove(entries: VaultEntries) -> None:
            for name in names:
                entries.delete(Ref(service, name))
                entries.delete(_locate_successor(Ref(service, name)))
                entries.delete(Ref(HISTORY_SERVICE, _encode_ref(service, name)))
                entries.delete(Ref(HISTORY_SERVICE, _BACKDATE_PREFIX + _encode_ref(service, name)))
            self._publish_earliest_expiry(entries)

        return self._write(remove, terms)

    def close(self) -> None:
        """Close the vault; it opens again when it is next used."""
        self._vault.close()

    def _read[T](self, action: Callable[[VaultEntries], T], terms: Terms, absent: T) -> Flow[T]:
        def read(entries: VaultEntries) -> T:
            _check_format(entries)
            return action(entries)

        return self._vault.read(read, terms, absent)

    def _write(self, action: Callable[[VaultEntries], None], terms: Terms) -> Flow[None]:
        def write(entries: VaultEntries) -> None:
            if not _check_format(entries):
                entries.set(FORMAT_REF, Secret(str(FORMAT.number)), None, max_versions=1)
            action(entries)

        return self._vault.write(write, terms)

    def _publish_earliest_expiry(self, entries: VaultEntries) -> None:
        """Show the first expiry date as the time of a file, so that a read knows without opening this."""
        dates = [info.expires.timestamp() for info in entries.list(HISTORY_SERVICE) if info.expires is not None]
        path = f"{self.directory}{os.sep}{EXPIRY_MARKER}"
        if dates:
            first = max(0.0, min(*dates, _MAX_TIMESTAMP))
            with suppress(FileExistsError):
                create_private(path, b"", VAULT_FILE_ERRORS)
            os.utime(path, (first, first))
        else:
            try_remove(path)


def _add(entries: VaultEntries, ref: Ref, previous: Sequence[Former]) -> None:
    for value, written in previous:
        date = int(written.timestamp() * 1_000_000) if written else 0
        entries.set(ref, value, None, written=date, max_versions=VERSIONS_KEPT - 1)


def _find_write_time(entries: VaultEntries, ref: Ref) -> int:
    """When a value was written, in microseconds: its backdate, or when its predecessor was replaced."""
    restored = entries.get(Ref(HISTORY_SERVICE, _BACKDATE_PREFIX + _encode_ref(*ref)))
    if restored is None:
        return entries.modified(ref)
    return int(datetime.fromisoformat(restored.reveal()).timestamp() * 1_000_000)


def _locate_successor(ref: Ref) -> Ref:
    return Ref(HISTORY_SERVICE, _SUCCESSOR_PREFIX + _encode_ref(*ref))


def _read_successor(entries: VaultEntries, ref: Ref) -> str | None:
    """The record counts only for the version that it was written with: others may have been added without one."""
    record = entries.get(_locate_successor(ref))
    modified, _, digest = ("" if record is None else record.reveal()).partition(" ")
    return digest if modified == str(entries.modified(ref)) else None


def _hash_value(value: Secret) -> str:
    with value.bytes as view:
        return blake2b(view, digest_size=_SUCCESSOR_BYTES).hexdigest()


def _check_format(entries: VaultEntries) -> bool:
    """Reject an archive of a later version. Return whether the archive has a format number."""
    number = entries.get(FORMAT_REF)
    FORMAT.check_version_record(number)
    return number is not None


def _encode_ref(service: str, name: str) -> str:
    """An entry as one name."""
    return f"{len(service)}:{service}{name}"


def _decode_ref(key: str) -> Ref:
    """The entry of `_encode_ref`."""
    length, _, both = key.partition(":")
    return Ref(both[: int(length)], both[int(length) :])


def _is_latest(entries: VaultEntries, ref: Ref, value: Secret) -> bool:
    """Whether the value is already archived, because a process was killed before replacing it."""
    try:
        latest = entries.get(ref)
    except CorruptError:
        return False
    if latest is None:
        return False
    try:
        return latest == value
    finally:
        latest.wipe()
