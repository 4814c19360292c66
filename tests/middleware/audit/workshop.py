"""An audit log in this test's home, and what its tests do with it."""

import os
from collections.abc import Sequence
from pathlib import Path

from factorywager import middleware as core
from factorywager.flow.blocking import run
from factorywager.middleware.audit import switching
from factorywager.middleware.audit.format.record import RecordDraft, draft_record
from factorywager.middleware.audit.format.state import LogState
from factorywager.middleware.audit.log import AuditLog
from factorywager.middleware.audit.reading import AuditEntry, LogReader
from factorywager.middleware.audit.verifying import LogVerdict, verify
from factorywager.middleware.audit.writing import read_log_state
from factorywager.middleware.stack import MiddlewareStack
from factorywager.model import Ref, Secret
from factorywager.model.operation import ANONYMOUS_CALLER
from factorywager.operations import Operations
from factorywager.stores.vault.store import VaultStore

SERVICE = "com.example.audited"
TOKEN = Ref(SERVICE, "token")


def operations(**conditions: object) -> Operations:
    """The test's vault, over a connection of its own."""
    return Operations(VaultStore(os.environ["FACTORYWAGER_HOME"]), **conditions)  # type: ignore[arg-type]


def turned_on(*switches: int) -> Path:
    """Turn the log on; returns its directory."""
    vault = operations()
    run(switching.turn_on(vault, sum(switches)))
    vault.close()
    return Path(switching.get_log_directory())


def state() -> LogState:
    found = read_log_state(switching.get_log_directory())
    assert found is not None
    return found


def verdict() -> LogVerdict:
    """What a check says, by somebody whose own look at the key is not recorded."""
    return run(verify(_quiet(), switching.get_log_directory(), state()))


def entries() -> list[AuditEntry]:
    """All records but those that only help to read the others, the first one first."""
    reader = LogReader(switching.get_log_directory(), run(switching.read_seed(_quiet(), state())))
    return [entry for entry in reader.iter_newest_first() if entry.record.op not in ("head", "who")][::-1]


def _quiet() -> core.BaseOperations:
    """The vault, without the link that records: a check must not change what it checks."""
    store = VaultStore(os.environ["FACTORYWAGER_HOME"])
    return core.BaseOperations(
        store, MiddlewareStack([]), timeout=30, interactive=False, strict=False, caller=ANONYMOUS_CALLER
    )


def write(number: int, log: AuditLog | None = None) -> None:
    """Record that many made-up reads."""
    writer = log or AuditLog(switching.get_log_directory())
    for at in range(number):
        run(writer.write([read_of(at)]))
    if log is None:
        writer.close()  # Windows cannot delete an open segment


def read_of(number: int) -> RecordDraft:
    return draft_record("get", {"who": "test", "end": "ok"}, {"service": SERVICE, "names": [f"entry-{number}"]})


def lines(directory: Path) -> list[bytes]:
    return (directory / "00000001.jsonl").read_bytes().splitlines(keepends=True)


def put(directory: Path, content: Sequence[bytes]) -> None:
    (directory / "00000001.jsonl").write_bytes(b"".join(content))


def store(value: str = "made-up") -> None:
    run(operations().set(TOKEN, Secret(value)))
