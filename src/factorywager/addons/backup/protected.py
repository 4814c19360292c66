"""Keep protected secrets protected when a backup is restored."""

import json
from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.errors import CorruptError
from factorywager.flow.blocking import run
from factorywager.middleware.protection.envelope import Envelope, encrypt_value
from factorywager.model import Ref
from factorywager.model.secret import is_protected
from factorywager.records import journal as journal_format
from factorywager.records.undo_copies import ValueSearch, may_have_stored_entry
from factorywager.stores.abilities import Former

from .lines import BackupEntry

if TYPE_CHECKING:
    from factorywager.middleware.protection.keys import KeyRecords
    from factorywager.model import Secret
    from factorywager.operations import Operations
    from factorywager.stores.full_entry import FullEntry

    from .lines import BackupItem


def is_protected_entry(entry: FullEntry | None) -> bool:
    return entry is not None and entry.current is not None and is_protected(entry.current.value)


def is_reencrypted(entry: FullEntry, earlier: FullEntry) -> bool:
    """Return whether an entry looks like an earlier one after `fw protect` or `--rekey`, which keep its date."""
    now, then = entry.current, earlier.current
    if now is None or then is None or now.written is None or then.written is None or not is_protected(now.value):
        return False
    with suppress(CorruptError):
        if is_protected(then.value) and Envelope.parse(then.value).key_id == Envelope.parse(now.value).key_id:
            return False
    return int(now.written.timestamp()) == int(then.written.timestamp())  # some stores keep whole seconds


def encrypt_entry(entry: FullEntry, template: Secret, keys: KeyRecords) -> FullEntry:
    """Return the entry with every version encrypted, to the key of the stored form ``template``."""

    def encrypt(version: Former) -> Former:
        if is_protected(version.value):
            return version
        public = keys.find(Envelope.parse(template).key_id).public
        return version._replace(value=encrypt_value(public, entry.ref, version.value))

    return entry._replace(current=entry.current and encrypt(entry.current), former=[*map(encrypt, entry.former)])


def find_exposing_runs(items: Iterable[BackupItem], protected: Collection[Ref]) -> set[str]:
    """Return the IDs of the runs among a backup's pieces that keep a now protected value in plaintext."""
    values: list[bytes] = []
    runs: dict[tuple[str, str], dict[str, bytes]] = {}
    for item in items:
        if not isinstance(item, BackupEntry) or (present := item.whole.current) is None:
            continue
        if item.room in ("migrations", "rotations", "syncs", "integrations"):
            name = item.whole.ref.name
            key = "journal" if name.startswith("journal/") else name.partition("/")[2].removeprefix("kept/")
            runs.setdefault((item.room, get_run_id(name)), {})[key] = bytes(present.value.bytes)
        elif not item.room and item.whole.ref in protected:
            values += [
                bytes(version.value.bytes)
                for version in (*item.whole.former, present)
                if not is_protected(version.value)
            ]
    search = ValueSearch(values)

    def is_exposing(record_kind: str, records: Mapping[str, bytes]) -> bool:
        journal = records.get("journal", b"{}")
        if record_kind != "integrations":
            is_named = any(_is_in_journal(ref, journal) for ref in protected)
        else:
            is_named = any(
                may_have_stored_entry(json.loads(journal).get("items", ()), records, ref) for ref in protected
            )
        return journal_format.PROTECTED_NAME not in records and (is_named or search.occurs_in(records.values()))

    return {identity for (record_kind, identity), records in runs.items() if is_exposing(record_kind, records)}


def find_protected_refs(operations: Operations) -> set[Ref]:
    """Return all protected entries of a store."""
    services = {info.service for info in run(operations.list())}
    return {Ref(service, name) for service in services for name in run(operations.find_protected(service))}


def get_run_id(record: str) -> str:
    """Return the ID of the run that a record belongs to."""
    return record.removeprefix("journal/").partition("/")[0]


def _is_in_journal(ref: Ref, journal: bytes) -> bool:
    # a sync has the service at the end of a longer text
    return json.dumps(ref.name).encode() in journal and json.dumps(ref.service)[1:].encode() in journal
