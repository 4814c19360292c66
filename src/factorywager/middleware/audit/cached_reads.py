"""`CachedReads`: record once a minute how often a cache returned each value.

A program that is killed loses at most that minute's counts.
"""

import atexit
import weakref
from collections import Counter
from functools import partial
from typing import TYPE_CHECKING, Final

from factorywager.flow import forks
from factorywager.flow.threads import Timer
from factorywager.model import Ref

from .format.record import RecordDraft, draft_record

if TYPE_CHECKING:
    from factorywager.middleware.cache import Cache

    from .log import AuditLog

_SECONDS: Final = 60.0


class CachedReads:
    """Writes the counts of one cache to the log.

    Args:
        store: the name of the cache's store.
    """

    def __init__(self, log: AuditLog, cache: Cache, store: str) -> None:
        self._log = log
        self._cache = cache
        self._store = store
        self._counts: Counter[Ref] = Counter()  # not recorded yet
        self._timer: Timer | None = None
        forks.reset_in_child(self)
        atexit.register(_record, weakref.ref(self))

    def after_fork(self) -> None:
        self._timer = None  # its thread is the parent's
        self._counts.clear()

    def schedule(self) -> None:
        """Record the next counts in a minute."""
        if self._timer is None:
            self._timer = Timer(_SECONDS, partial(_record, weakref.ref(self)))
            try:
                self._timer.start()
            except RuntimeError:  # no further thread can be started: the counts wait for the next read, or for the end
                self._timer = None

    def record(self) -> None:
        """Record the reads since the last time."""
        self._stop()
        self._counts.update(self._cache.take_counts())
        if self._counts and self._log.try_write_with_retries([self._draft()]):
            self._counts.clear()
        if self._counts or not self._cache.is_empty:
            self.schedule()

    def close(self) -> None:
        """Record, and stop."""
        self.record()
        self._stop()

    def _stop(self) -> None:
        timer, self._timer = self._timer, None
        if timer is not None:
            timer.cancel()

    def _draft(self) -> RecordDraft:
        members = {"who": self._log.writer_id, "store": self._store, "reads": self._counts.total()}
        return draft_record("cached", members, {"reads": [[*ref, count] for ref, count in self._counts.items()]})


def _record(reference: weakref.ref[CachedReads]) -> None:
    cached_reads = reference()
    if cached_reads is not None:
        cached_reads.record()
