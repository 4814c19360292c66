"""Records in the audit log which secret was sent to which server, and how often.

There is one record a minute for each entry and server.  A broker that is killed loses at most that minute's counts.
"""

import os
import threading
from collections import Counter
from typing import TYPE_CHECKING

from factorywager.middleware.audit.format.record import draft_record
from factorywager.model import Ref
from factorywager.model.home import default_vault_directory
from factorywager.model.plurals import format_count
lazy from factorywager.middleware.audit.recorder import get_active_log

if TYPE_CHECKING:
    from factorywager.middleware.audit.log import AuditLog


class UseRecorder:
    """Counts the uses of each secret and server, and writes them to the audit log.

    Args:
        store: the name of the store that has the entries.
        purpose: the program that sends the requests.
    """

    def __init__(self, store: str, purpose: str) -> None:
        self._store = store
        self._purpose = purpose
        self._lock = threading.Lock()
        self._counts: Counter[tuple[Ref, str]] = Counter()

    def count(self, entry: Ref, server: str) -> None:
        with self._lock:
            self._counts[entry, server] += 1

    def flush(self) -> None:
        """Record the uses since the last time, if the log is on."""
        with self._lock:
            counts, self._counts = self._counts, Counter()
        if not counts or (log := _open_audit_log()) is None:
            return
        drafts = []
        for (entry, server), count in counts.items():
            requests = f"{server}, {format_count(count, 'request')}"
            members = {"who": log.writer_id, "store": self._store, "end": "ok", "by": "run"}
            details = {"service": entry.service, "names": [entry.name], "for": self._purpose, "reason": requests}
            drafts.append(draft_record("use", members, details))
        if not log.try_write_with_retries(drafts):
            for _ in drafts:
                log.count_missed()


def _open_audit_log() -> AuditLog | None:
    """The user's log, if there is one; a program that runs already notices when it is turned on."""
    directory = f"{default_vault_directory()}{os.sep}audit"
    if not os.path.exists(f"{directory}{os.sep}state"):
        return None
    return get_active_log(directory)
