"""`redact_record`: mask the secrets in a `logging.LogRecord`."""

import sys
from copy import copy
from logging import LogRecord
from typing import TYPE_CHECKING, Any, Final

from .objects import ObjectWalk, TextCollector

if TYPE_CHECKING:
    from . import Redactor

# Fields of every record that come from Python, not from the application.
_STANDARD_FIELDS: Final = {
    *("levelno", "levelname", "pathname", "filename", "module", "lineno", "funcName"),
    *("created", "msecs", "relativeCreated", "thread", "process"),
}
_MASK: Final = "[masked:"


def redact_record(redactor: Redactor, record: LogRecord) -> LogRecord:
    """The record itself if it has no value, else a copy.

    In the copy, each argument and each field is cleaned in its place: uvicorn's formatter needs five arguments, and
    structlog's a dict.
    """
    try:
        return _redact_record(redactor, record)
    except Exception as error:  # noqa: BLE001 - nothing may cost a line of the log, or show a value
        text = f"(message hidden: redaction failed with {type(error).__name__})"
        clean = copy(record)
        vars(clean).update(
            {name: text for name, value in vars(record).items() if value and name not in _STANDARD_FIELDS}
        )
        clean.args, clean.exc_info, clean.exc_text, clean.stack_info = (), None, None, None
        return clean


def _redact_record(redactor: Redactor, record: LogRecord) -> LogRecord:
    event = resolve_exc_info(record.msg)  # structlog's, for a `ProcessorFormatter`
    if event is not record.msg:
        record = copy(record)
        record.msg = event

    message = _message(record)
    collector = TextCollector(redactor)
    texts = collector.texts
    if message is not None:
        texts.append(message)
    for name, value in vars(record).items():
        if type(value) is str:  # nearly all are: this takes half the time of a call for each
            if name not in _STANDARD_FIELDS:
                texts.append(value)
        elif value and name not in _STANDARD_FIELDS:
            items = value if name == "args" and type(value) is tuple else (value,)
            for item in items:
                collector(item)
    if not collector.must_copy and not redactor.finds(texts):
        return record

    clean = copy(record)
    walk = ObjectWalk(redactor)
    vars(clean).update({name: walk(value) for name, value in vars(record).items() if name not in _STANDARD_FIELDS})
    if message is not None and not isinstance(record.msg, dict):
        _flatten_message(redactor, clean, redactor.text(message))
    return clean


def resolve_exc_info(event: Any) -> Any:
    """An event of structlog with the exception that is being handled, if the event only refers to it."""
    match event:
        case (tuple() as args, dict() as options):  # for a function of `logging`
            return tuple(map(resolve_exc_info, args)), resolve_exc_info(options)
        case {"exc_info": BaseException() as error}:
            return {**event, "exc_info": (type(error), error, error.__traceback__)}
        case {"exc_info": info} if info and not isinstance(info, tuple) and sys.exc_info()[1] is not None:
            return {**event, "exc_info": sys.exc_info()}
    return event


def _flatten_message(redactor: Redactor, record: LogRecord, message: str) -> None:
    """Format the message now if masking its parts is not enough: a value spans them, or a ``%d`` formats it."""
    parts = _message(record)
    if parts is not None and parts.count(_MASK) >= message.count(_MASK) and redactor.text(parts) == parts:
        return
    # Some formatters read the arguments, so these stay: the message takes them, and writes nothing of them.
    consume_args = "%.0s" * len(record.args) if isinstance(record.args, tuple) else ""
    record.msg = message.replace("%", "%%") + consume_args
    if _message(record) != message:
        record.msg, record.args = message, ()
    if _message(record) != message:  # it is of a class that forms its message in another way
        record.__class__ = LogRecord


def _message(record: LogRecord) -> str | None:
    try:
        return record.getMessage()
    except Exception:  # noqa: BLE001 - wrong arguments, which logging reports with the arguments themselves
        return None
