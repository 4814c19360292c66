"""The audit log: a tamper-evident record of which program did what with which secret.

`AuditMiddleware` passes every operation to the log, once `fw audit on` has created one. It wraps the middleware that
may reject an operation, so rejections are recorded too. Without a log, the rest of this package is not imported.

=============  ======================================================================================
`recorder`     `AuditRecorder` records one operation; `cached_reads` counts cache hits
`log`          `AuditLog` writes records, from any number of threads and processes
`writing`      `LogWriter` repairs and appends to the files while the log's lock is held
`identity`     describes this process
`switching`    turns the log on and off, and keeps its initial seed in a store
`reading`      `LogReader` reads the records and decrypts their names
`summaries`    `summarize_log` tells who used which secret when; `summary_files` is its cache
`verifying`    finds missing and modified records, and compares the log with its anchors
`anchors`      copies of the log's end position, kept outside its files
=============  ======================================================================================

The file format is in ``middleware/audit/format/``.
"""

import os
from time import monotonic
from typing import TYPE_CHECKING, Any, Final

from factorywager.errors import UnavailableError, UnrecordedError
from factorywager.flow import Flow
from factorywager.middleware.stack import CallNext, OperationContext
from factorywager.model.home import default_vault_directory
from factorywager.model.operation import Operation, Verb
from factorywager.stores.choice import get_isolated_store

lazy from .recorder import AuditRecorder, get_active_log

if TYPE_CHECKING:
    from factorywager.middleware.cache import Cache


_RECHECK_SECONDS: Final = 5.0  # seconds after which a program that runs already notices that the log has been turned on


class AuditMiddleware:
    """The middleware that records operations in the audit log, if the log is on.

    Args:
        cache: its hits are counted.
        is_required: reject operations that cannot be recorded, regardless of the user's settings.
    """

    verbs: frozenset[Verb] | None = None
    every_read = False

    def __init__(self, cache: Cache | None, is_required: bool) -> None:
        self._cache = cache
        self.is_required = is_required
        self._recorder: AuditRecorder | None = None
        self._next_check = 0.0

    def __call__(self, operation: Operation, context: OperationContext, call_next: CallNext) -> Flow[Any]:
        now = monotonic()
        if now >= self._next_check:
            self._next_check = now + _RECHECK_SECONDS
            self._refresh_recorder()
        if (self._recorder is None and not self.is_required) or get_isolated_store() is not None:
            return call_next()
        if self._recorder is None:
            self._next_check = 0.0
            raise UnrecordedError(
                "an audit log is required, but audit logging is not enabled", hint="run `fw audit on`"
            )
        return self._recorder.run_recorded(operation, context, call_next)

    def close(self) -> None:
        """Record the reads that were counted."""
        if self._recorder is not None:
            self._recorder.close()

    def _refresh_recorder(self) -> None:
        """Find out whether the user's log is on."""
        try:
            directory = f"{default_vault_directory()}{os.sep}audit"
            os.stat(f"{directory}{os.sep}state")
        except OSError, UnavailableError:
            self._recorder = None
            return
        log = get_active_log(directory)
        if log is None:
            self._recorder = None
        elif self._recorder is None or self._recorder.log is not log:
            self._recorder = AuditRecorder(log, self._cache, self.is_required)
