"""Keep protected secrets protected when a backup is restored."""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable
from contextlib import suppress
from typing import TYPE_CHECKING

from ..errors import CorruptError
from ..ledger import records as ledger
from ..model.secret import is_protected
from ..protection.envelope import Envelope, encrypt_value
from ..stores.abilities import Former
from .lines import BackupEntry

if TYPE_CHECKING:
    from ..model import Ref, Secret
    from ..protection.keys import KeyRecords
    from ..stores.whole import WholeEntry
    from .file import Backup

_SHORTEST = 6  # bytes; a shorter value occurs in unrelated files


def is_protected_entry(whole: WholeEntry | None) -> bool:
    return whole is not None and whole.present is not None and is_protected(whole.present.value)


def is_reencrypted(whole: WholeEntry, earlier: WholeEntry) -> bool:
    """Return whether an entry looks like an earlier one after `fw protect` or `--rekey`, which keep its date."""
    now, then = whole.present, earlier.present
    if now is None or then is None or now.written is None or then.written is None or not is_protected(now.value):
        return False
    with suppress(CorruptError):
        if is_protected(then.value) and Envelope.parse(then.value).key_id == Envelope.parse(now.value).key_id:
            return False
    return int(now.written.timestamp()) == int(then.written.timestamp())  # some stores keep whole seconds


def encrypt_entry(whole: WholeEntry, like: Secret, keys: KeyRecords) -> WholeEntry:
    """Return the entry with every version encrypted, to the key of the stored form ``like``."""

    def encrypt(each: Former) -> Former:
        if is_protected(each.value):
            return each
        public = keys.find(Envelope.parse(like).key_id).public
        return each._replace(value=encrypt_value(public, whole.ref, each.value))

    return whole._replace(present=whole.present and encrypt(whole.present), former=[*map(encrypt, whole.former)])


def find_exposing_runs(backup: Backup, protected: Collection[Ref]) -> set[str]:
    """Return the IDs of the backup's runs that keep a now protected value in plaintext."""
    values = [
        bytes(each.value.bytes)
        for piece in _list_entries(backup)
        if not piece.room and piece.whole.ref in protected
        for each in (*piece.whole.former, piece.whole.present)
        if each is not None and len(each.value) >= _SHORTEST and not is_protected(each.value)
    ]
    exposing, encrypted = set(), set()
    for piece in _list_entries(backup):
        if not piece.room or piece.whole.present is None:
            continue
        name, raw = piece.whole.ref.name, bytes(piece.whole.present.value.bytes)
        if name.endswith(f"/kept/{ledger.PROTECTED_NAME}"):
            encrypted.add(get_run(name))
        elif any(value in raw for value in values) or (
            name.startswith("journal/") and any(_is_named(ref, raw) for ref in protected)
        ):
            exposing.add(get_run(name))
    return exposing - encrypted


def get_run(record: str) -> str:
    """Return the ID of the run that a record belongs to."""
    return record.removeprefix("journal/").partition("/")[0]


def _is_named(ref: Ref, journal: bytes) -> bool:
    # a sync has the service at the end of a longer text
    return json.dumps(ref.name).encode() in journal and json.dumps(ref.service)[1:].encode() in journal


def _list_entries(backup: Backup) -> Iterable[BackupEntry]:
    pieces = (piece for piece in backup.pieces() if isinstance(piece, BackupEntry))
    return (piece for piece in pieces if piece.room in ("", "migrations", "rotations", "syncs", "integrations"))
