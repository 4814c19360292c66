"""Show the audit log: which secret was read or changed, when, by which program, and the result.

The newest record is last. `!` marks a record that was tampered with; run `fw audit verify` for details. With
`--follow`, new records are printed as they arrive, until you press Ctrl-C.

At a terminal, secrets appear under their variable names, today's records have no date, and routine records are hidden
unless you pass `--all`: lookups that return no value, and the audit commands' reads of the log's key. Piped output and
`--json` have every record, with stored names.

Each row is one request to the store, so one command can add several. The operation `exists` checks for a secret without
reading it, and the result `missing` means that the secret was not found. `(hint)` marks a lookup that `fw` made only to
suggest a name or give a warning.
"""

import os
from datetime import UTC, date, datetime
from functools import partial
from time import sleep
from typing import TYPE_CHECKING, Final, NoReturn
lazy from json import dumps

from factorywager.cli.audit.display import is_routine, label_entries, label_program, label_reason
from factorywager.cli.audit_log import follow_events, read_latest_events
from factorywager.cli.entries.naming import match_name
from factorywager.cli.options import CommonOptions, flag, option, optional
from factorywager.cli.output import STDOUT
from factorywager.cli.results import Result, Table
from factorywager.cli.session import Session
from factorywager.cli.times import format_iso, format_local, parse_past_time
from factorywager.errors import ArgumentValueError
from factorywager.model.operation import Verb
from factorywager.model.plurals import format_count
from factorywager.model.ref import escape_text

if TYPE_CHECKING:
    from collections.abc import Iterator

    from factorywager.middleware.audit.format.event import AuditEvent

    from .documents import AuditRecord

_CHANGING: Final = frozenset(verb.name for verb in Verb.ALL if verb.writes)
_POLL_INTERVAL: Final = 0.2  # seconds between two polls for new records
_RECORD_FIELDS: Final = frozenset({"n", "t", "op", "who", "code"})  # of the one that describes a process


def _number(text: str) -> int:
    if not (text.isascii() and text.isdecimal() and 0 < len(text) <= 9):
        raise ArgumentValueError("expected an integer")
    return int(text)


class Options(CommonOptions):
    EXCLUSIVE = (("follow", "since"), ("follow", "until"), ("follow", "limit"))

    pattern: str | None = optional("PATTERN", "show only secrets with this name or variable; * and ? are wildcards")
    since: float | None = option(
        "--since",
        "WHEN",
        "show only records newer than this date or duration: 2h, 90d or 2027-01-31",
        read=parse_past_time,
    )
    until: float | None = option(
        "--until", "WHEN", "show only records older than this date or duration", read=parse_past_time
    )
    program: str | None = option("--program", "NAME", "show only operations by this program and its child processes")
    all: bool = flag("--all", help="show routine records at a terminal too")
    changes: bool = flag("--changes", help="show only operations that change secrets")
    failed: bool = flag("--failed", help="show only failed operations")
    follow: bool = flag("--follow", "-f", help="print new records until Ctrl-C; with --json, one object per line")
    limit: int = option(
        "--limit", "NUMBER", "show only the newest NUMBER records (default: 50)", read=_number, default=50
    )


def run(session: Session, options: Options) -> Result[list[AuditRecord]]:
    if options.follow:
        _follow(session, options)

    selected: list[tuple[AuditEvent, bool]] = []
    hidden = 0
    if options.limit:
        for event, trusted in _select_events(session, options):
            if _is_hidden(options, event, trusted):
                hidden += 1
                continue
            selected.append((event, trusted))
            if len(selected) == options.limit:
                break
    selected.reverse()

    notes = [f"Not shown: {format_count(hidden, 'routine record')}. Add --all to see everything."] if hidden else []
    if not selected:
        return Result(list, note=notes or "No matching records in the audit log.")

    spare = [""] if all(trusted for _, trusted in selected) else []
    spare += ["RESULT"] if all(event.outcome in ("", "ok") for event, _ in selected) else []
    headers = ("", "TIME", "OPERATION", "SECRET", "RESULT", "PROGRAM")
    table = Table(headers, [_row(session, options, *record) for record in selected], spare)
    return Result(lambda: [_document(*record) for record in selected], table=table, note=notes)


def _follow(session: Session, options: Options) -> NoReturn:
    """Print each new record that the options ask for, until the user or the reader of stdout ends it."""
    for event, trusted in follow_events(session, partial(sleep, _POLL_INTERVAL)):
        if _matches(session, event, options) and not _is_hidden(options, event, trusted):
            row = (
                dumps(_document(event, trusted))
                if options.json
                else "  ".join(filter(None, _row(session, options, event, trusted)))
            )
            session.output.write_line(escape_text(row))
    raise AssertionError("a log has no end")


def _is_for_person(options: Options) -> bool:
    return not options.json and os.isatty(STDOUT)


def _is_hidden(options: Options, event: AuditEvent, trusted: bool) -> bool:
    return trusted and not options.all and is_routine(event) and _is_for_person(options)


def _row(session: Session, options: Options, event: AuditEvent, trusted: bool) -> tuple[str, ...]:
    program = f"{label_program(event)} {event.purpose}".rstrip()
    time = format_local(_get_event_time(event), seconds=True)
    return (
        "" if trusted else "!",
        time.removeprefix(f"{date.today()} ") if _is_for_person(options) else time,
        event.record.op,
        label_entries(session, event, options.pattern) if _is_for_person(options) else event.entries_label,
        event.outcome,
        f"{program} ({label_reason(event)})" if event.reason else program,
    )


def _select_events(session: Session, options: Options) -> Iterator[tuple[AuditEvent, bool]]:
    """The records that the options ask for, the last one first."""
    for event, trusted in read_latest_events(session, options.since):
        if (options.until is None or event.record.time < options.until * 1e6) and _matches(session, event, options):
            yield event, trusted


def _matches(session: Session, event: AuditEvent, options: Options) -> bool:
    if not _matches_entries(session, event, options):
        return False
    if options.program is not None and options.program not in _programs(event):
        return False
    if options.changes and event.record.op not in _CHANGING:
        return False
    return event.failed or not options.failed


def _matches_entries(session: Session, event: AuditEvent, options: Options) -> bool:
    """Whether a record is about the selected service, and has an entry there that matches the pattern."""
    refs = [ref for ref in event.refs if options.service in (None, ref.service)]
    if not refs and options.service not in (None, event.service):
        return False

    if options.pattern is None:
        return True
    return any(match_name(session, options.pattern, ref) for ref in refs)


def _programs(event: AuditEvent) -> set[str]:
    """The names of the program, of its parent processes, and of the program that it acted for."""
    program = str(event.who.get("program", "")).rpartition("/")[2]
    return {program, event.purpose, *event.who.get("parents", ())}


def _get_event_time(event: AuditEvent) -> datetime:
    return datetime.fromtimestamp(event.record.time / 1e6, UTC)


def _document(event: AuditEvent, trusted: bool) -> AuditRecord:
    members = event.record.members
    return {
        "number": event.record.number,
        "time": format_iso(_get_event_time(event)),
        "operation": event.record.op,
        "store": members.get("store"),
        "service": event.service or None,
        "names": event.names,
        "end": event.outcome or None,
        "microseconds": members.get("us"),
        "reads": members.get("reads"),
        "command": members.get("by"),
        "purpose": event.purpose or None,
        "reason": event.reason or None,
        "process": {name: value for name, value in event.who.items() if name not in _RECORD_FIELDS},
        "trusted": trusted,
    }
