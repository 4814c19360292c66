"""Export the audit log for a log collector or SIEM, oldest record first.

With `--cursor`, each export continues where the last one stopped. The cursor file is updated only after all records are
printed, so an interrupted export is repeated and no record is lost. A repeated record keeps its number.
"""

from socket import gethostname
from typing import Final

from factorywager.cli.audit_log import find_log_and_seed
from factorywager.cli.options import CommonOptions, argument, option, parse_output_path
from factorywager.cli.output import write
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.errors import ArgumentValueError, CorruptError, NotFoundError
from factorywager.flow import Deadline
from factorywager.middleware.audit.format.collectors import FORMATTERS
from factorywager.middleware.audit.format.event import AuditEvent
from factorywager.middleware.audit.reading import METADATA_OPS, LogReader
from factorywager.middleware.audit.writing import ERROR_STORE_NAME
from factorywager.model.plurals import format_count
from factorywager.model.stored_format import StoredFormat
from factorywager.system.files.reading import FileKind, read_user_file
from factorywager.system.files.writing import write_atomically

_CURSOR: Final = FileKind("an export cursor", 1 << 10)
# ``LOG NUMBER``; a later form has its number as a third word, which this one lacks because earlier versions reject it
_FORMAT: Final = StoredFormat("the cursor", 1)


class Options(CommonOptions):
    form: str = argument("FORMAT", "output format: syslog, journal, otlp, ecs, ocsf or cef", choices=tuple(FORMATTERS))
    cursor: str | None = option(
        "--cursor",
        "FILE",
        "save the position in FILE, and export only records added since the last run",
        read=parse_output_path,
    )


def run(session: Session, options: Options) -> Result[None]:
    if options.json:
        raise ArgumentValueError(
            "--json cannot be combined with an export format", hint="remove --json, or run `fw audit show --json`"
        )

    opened, seed = find_log_and_seed(session)
    log = opened.state.log_id
    start = number = 0 if options.cursor is None else _read_cursor(options.cursor, log, options.timeout)
    if start > opened.state.step.number:
        records = format_count(opened.state.step.number, "record")
        raise CorruptError(
            f"the cursor is at record {start:,}, but the log has only {records}",
            hint="run `fw audit verify`; to export the whole log again, use a new cursor file",
            store=ERROR_STORE_NAME,
        )

    formatter, host = FORMATTERS[options.form], gethostname()
    for entry in LogReader(opened.directory, seed).iter_from(start):
        if start and number == start < entry.record.number:
            removed = format_count(entry.record.number - start, "record")
            session.output.warning(f"the log was pruned before {removed} could be exported")
        if entry.record.op not in METADATA_OPS:
            write(formatter(AuditEvent(log, entry.record, entry.who), host))
        number = entry.record.number + 1

    if options.cursor is not None and number > start:
        write_atomically(options.cursor, f"{log} {number}\n".encode(), 0o600)
    return Result()


def _read_cursor(path: str, log: str, timeout: float) -> int:
    """The number of the record to begin with.

    Raises:
        ArgumentValueError: the file is something else, or belongs to a different log.
        UnavailableError: a later version wrote it.
    """
    try:
        raw = read_user_file(path, _CURSOR, Deadline(timeout)).raw
    except NotFoundError:
        return 0
    words = raw.decode(errors="replace").split()
    if len(words) == 3 and words[0] == log:
        _FORMAT.check_version(words.pop())
    if len(words) != 2 or words[0] != log or not (words[1].isascii() and words[1].isdecimal()):
        raise ArgumentValueError(f"{path}: not a cursor for this audit log", hint="use a new cursor file")
    return int(words[1])
