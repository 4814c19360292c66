"""`guard` and `RedactingFilter` for the standard library's logging, and `RedactingProcessor` for structlog."""

from __future__ import annotations

import logging
import sys
from collections.abc import Mapping
from typing import Any

from factorywager.model import Secret

from .redaction import Redactor
from .redaction.records import redact_record, resolve_exc_info


def guard(values: Mapping[str, str | Secret] | None = None) -> None:
    """Mask secrets in all log output of this process, however logging is configured before or after this call.

    This covers every handler, warnings, `traceback.print_exc`, uncaught exceptions in the main thread, other threads
    and child processes, and unraisable exceptions. Call it again to mask more values, or after a library has replaced
    `sys.excepthook`.

    Args:
        values: the values to mask; see `Redactor`.

    Raises:
        NotFoundError, StoreError: see `Redactor`.
    """
    from .redaction import hooks

    hooks.redactor._add_or_read(values)
    hooks.install()


class RedactingFilter(logging.Filter):
    """A logging filter that masks secrets in messages, arguments, tracebacks and ``extra`` fields.

    Add it to a handler, because a filter on a logger does not see the records of child loggers. Other handlers still
    receive the original records.

    Args:
        values: the values to mask; see `Redactor`.

    Raises:
        NotFoundError, StoreError: see `Redactor`.
    """

    def __init__(self, values: Mapping[str, str | Secret] | None = None) -> None:
        from .redaction import hooks

        super().__init__()
        self._redactor = Redactor(values)
        hooks.install_reports(self._redactor)

    def filter(self, record: logging.LogRecord) -> Any:
        """The record, without values."""
        clean = redact_record(self._redactor, record)
        if clean is record or sys.version_info >= (3, 12):
            return clean

        handler = _find_calling_handler()
        if handler is None:
            vars(record).update(vars(clean))
            return record

        following = logging.Filterer()
        following.filters = handler.filters[handler.filters.index(self) + 1 :]
        if following.filter(clean):
            handler.acquire()
            try:
                handler.emit(clean)
            finally:
                handler.release()
        return False


def _find_calling_handler() -> logging.Handler | None:
    """Return the handler whose filters are running, if Python 3.11's `Handler.handle` called them.

    That takes no other record from a filter, as it does from 3.12 on.  So the filter gives the handler its copy.
    """
    frame = sys._getframe(2)
    handling = frame.f_back
    if frame.f_code is not _FILTER or handling is None or handling.f_code is not _HANDLE:
        return None
    handler: logging.Handler = frame.f_locals["self"]
    return handler


_FILTER, _HANDLE = logging.Filterer.filter.__code__, logging.Handler.handle.__code__


class RedactingProcessor:
    """A structlog processor that masks secrets in an event, or in its rendered text.

    Put it before the renderer, which may print a traceback's variables and wrap them across lines.

    Args:
        values: the values to mask; see `Redactor`.

    Raises:
        NotFoundError, StoreError: see `Redactor`.
    """

    def __init__(self, values: Mapping[str, str | Secret] | None = None) -> None:
        self._redactor = Redactor(values)

    def __call__(self, logger: Any, method_name: str, event: Any) -> Any:
        return self._redactor.within(resolve_exc_info(event))
