"""`guard` and `RedactingFilter` for the standard library's logging, and `RedactingProcessor` for structlog."""

import logging
from collections.abc import Mapping
from typing import Any

from factorywager.model import Secret

from .redaction import Redactor
from .redaction.records import redact_record, resolve_exc_info
lazy from .redaction import hooks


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
        super().__init__()
        self._redactor = Redactor(values)
        hooks.install_reports(self._redactor)

    def filter(self, record: logging.LogRecord) -> logging.LogRecord:
        """The record, without values."""
        return redact_record(self._redactor, record)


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
