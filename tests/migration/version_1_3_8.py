"""Leaves what a migration of version 1.3.8 leaves, done or killed: written from that version's records, not its code.

Its records' vault held, in the service ``migrations``: ``journal/ID``, JSON with the fields below; ``ID/file/N``, the
bytes of each file; ``ID/former/NAME``, the value that an entry had before; and ``fingerprint-key``, 32 random bytes.  A
fingerprint was HMAC-SHA256 of ``value`` or ``file``, a NUL, and the bytes.
"""

import hashlib
import hmac
import json
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Final, Literal

from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.project.migrated.file_records import MIGRATION_JOURNALS
from factorywager.records.reader import JournalReader
from factorywager.records.vaults import make_record_directory
from factorywager.stores.store import Options
from factorywager.stores.vault.wire import Mode
from migration.workshop import NOW, Workshop

SERVICE: Final = "migrations"
KEY: Final = bytes(range(200, 232))  # no text, as most of its keys

type Moment = Literal["recorded", "drafted", "stored", "swapped", "changed", "done"]
"""When it was killed: behind each of its steps.  ``swapped``: the file is new, and its draft is what it was."""

MOMENTS: Final[tuple[Moment, ...]] = ("recorded", "drafted", "stored", "swapped", "changed", "done")


def leave(
    workshop: Workshop,
    moment: Moment,
    *,
    values: Mapping[str, str],
    former: Mapping[str, str] | None = None,
) -> tuple[bytes, bytes]:
    """Have a file of these values migrated with ``--blank --force``, until that moment.

    Args:
        former: what entries, by their variables, held before.

    Returns:
        The file before and after.
    """
    former, path = former or {}, workshop.file
    identity = f"{time.time_ns():020d}-0a1b2c3d"
    before = b"# kept\n" + "".join(f"{name}='{value}'\n" for name, value in values.items()).encode()
    after = b"# kept\n" + "".join(f"{name}=''\n" for name in values).encode()
    draft = path.with_name(f".factorywager-{identity}-0.new")
    reached = MOMENTS.index(moment)
    path.write_bytes(after if reached >= MOMENTS.index("swapped") else before)
    path.chmod(0o640)
    if moment in ("drafted", "stored", "swapped"):
        draft.write_bytes(before if moment == "swapped" else after)
    with workshop.operations() as operations:
        for name, value in {**former, **(values if reached >= MOMENTS.index("stored") else {})}.items():
            run(operations.set(Ref(workshop.service, name.lower()), Secret(value)))
    journal = {
        "identity": identity,
        "begun": NOW - 60,
        "undo_until": NOW + 30 * 86_400 - 60,
        "stage": "done" if moment == "done" else "writing",
        "service": workshop.service,
        "treatment": "blank",
        "files": [
            {
                "given": path.name,
                "path": str(path),
                "format": "dotenv",
                "before": _print(b"file", before),
                "after": _print(b"file", after),
                "mode": 0o640,
            }
        ],
        "entries": [
            {
                "file": 0,
                "key": name,
                "name": name.lower(),
                "state": "conflict" if name in former else "new",
                "hash": _print(b"value", value.encode()),
            }
            for name, value in values.items()
        ],
        "version": 1,
    }
    records = {f"journal/{identity}": json.dumps(journal).encode(), f"{identity}/file/0": before}
    records |= {f"{identity}/former/{name.lower()}": value.encode() for name, value in former.items()}
    _write(workshop, {**records, "fingerprint-key": KEY})
    return before, after


def left_in_records(workshop: Workshop) -> list[str]:
    """The names that are left in that version's part of the records' vault."""
    with workshop.operations() as operations:
        records = JournalReader.from_operations(operations, MIGRATION_JOURNALS)
        return [info.name for info in run(records.vault.list(SERVICE, records.terms()))]


def vault_of(workshop: Workshop) -> list[bytes]:
    """The bytes of the records' vault."""
    with workshop.operations() as operations:
        return [
            path.read_bytes()
            for path in sorted(Path(JournalReader.from_operations(operations, MIGRATION_JOURNALS).directory).iterdir())
        ]


def _print(kind: bytes, data: bytes) -> str:
    return hmac.new(KEY, kind + b"\0" + data, hashlib.sha256).hexdigest()


def _write(workshop: Workshop, records: Mapping[str, bytes]) -> None:
    with workshop.operations() as operations:
        vault, terms = (of := JournalReader.from_operations(operations, MIGRATION_JOURNALS)).vault, of.terms
        make_record_directory(of.directory)
        run(vault.admin.ensure(Mode.SEALED, terms()))
        run(vault.set_many(SERVICE, {name: Secret(raw) for name, raw in records.items()}, terms(), Options()))
        vault.close()
