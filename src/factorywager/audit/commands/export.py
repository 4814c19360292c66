"""Prints the audit log for a log collector, the earliest record first.

With `--cursor`, it continues where the last run ended.  FILE is written after everything was printed, so a run that
was killed is repeated: no record is missing, and a repeated record has the same number.
"""

from __future__ import annotations

from socket import gethostname
from typing import Final

from ...cli.options import CommonOptions, argument, file_to_write, option
from ...cli.output import write
from ...cli.results import Result
from ...cli.session import Session
from ...errors import ArgumentValueError, CorruptError, NotFoundError
from ...flow import Deadline
from ...model.stored_format import StoredFormat
from ...transports.files.reading import FileKind, read_named
from ...transports.files.writing import write_over
from ..format.collectors import FORMS
from ..format.event import AuditEvent
from ..reading import HELPING, LogReader
from ..writing import STORE
from .parts import seeded

_CURSOR: Final = FileKind("a cursor of the audit log", 1 << 10)
# ``LOG NUMBER``; a later form has its number as a third word, which this one lacks because earlier versions refuse it
_FORMAT: Final = StoredFormat("the cursor", 1)


class Options(CommonOptions):
    form: str = argument("FORM", "syslog, journal, otlp, ecs, ocsf or cef", choices=tuple(FORMS))
    cursor: str | None = option(
        "--cursor", "FILE", "continue after the last run with the same FILE", read=file_to_write
    )


def run(session: Session, options: Options) -> Result[None]:
    if options.json:
        raise ArgumentValueError(
            "FORM already selects the format", hint="leave --json out; `audit show --json` prints it"
        )
    found, seed = seeded(session)
    log = found.state.log
    start = number = 0 if options.cursor is None else _position(options.cursor, log, options.timeout)
    if start > found.state.step.number:
        raise CorruptError(
            f"{start:,} records have been exported, and the log has {found.state.step.number:,}",
            hint="run `fw audit verify`; to export all records that it has now, name a new cursor",
            store=STORE,
        )
    form, host = FORMS[options.form], gethostname()
    for entry in LogReader(found.directory, seed).since(start):
        if start and number == start < entry.record.number:
            session.output.warning(f"{entry.record.number - start:,} records were removed before they were exported")
        if entry.record.op not in HELPING:
            write(form(AuditEvent(log, entry.record, entry.who), host))
        number = entry.record.number + 1
    if options.cursor is not None and number > start:
        write_over(options.cursor, f"{log} {number}\n".encode(), 0o600)
    return Result()


def _position(path: str, log: str, timeout: float) -> int:
    """The number of the record to begin with.

    Raises:
        ArgumentValueError: the file is something else, or belongs to a different log.
        UnavailableError: a later version wrote it.
    """
    try:
        raw = read_named(path, _CURSOR, Deadline(timeout)).raw
    except NotFoundError:
        return 0
    words = raw.decode(errors="replace").split()
    if len(words) == 3 and words[0] == log:
        _FORMAT.checked(words.pop())
    if len(words) != 2 or words[0] != log or not (words[1].isascii() and words[1].isdecimal()):
        raise ArgumentValueError(f"{path}: this is not a cursor of this audit log", hint="name a new file")
    return int(words[1])
