"""Count the audit records relevant to PCI DSS, NIST SP 800-53, ISO 27001 and SOC 2.

Prints a count for each clause, followed by the result of `fw audit verify`. This is evidence for an audit: a log alone
cannot show that an organization is compliant.
"""

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.cli.audit.display import format_verdict_lines
from factorywager.cli.audit_log import describe_verdict, find_log, read_latest_events
from factorywager.cli.options import CommonOptions, option
from factorywager.cli.results import Result, Table
from factorywager.cli.session import Session
from factorywager.cli.times import parse_past_time
from factorywager.middleware.audit.format.event import AuditEvent
from factorywager.middleware.audit.verifying import verify
from factorywager.model.operation import Verb

if TYPE_CHECKING:
    from .documents import AuditReport

_WRITING: Final = frozenset(verb.name for verb in Verb.ALL if verb.writes)
_READING: Final = frozenset({*(verb.name for verb in Verb.ALL if verb.reads), "cached", "use"})
_STORE_OPERATIONS: Final = frozenset({"init", "unlock", "lock", "rekey"})
_LOG_OPERATIONS: Final = frozenset({"on", "off", "gap", "lost", "torn", "pruned", "replaced", "accepted"})


class Clause(NamedTuple):
    """The requirement of one or several clauses.

    Attributes:
        names: the clauses.
        description: what should be recorded.
        matches: whether a record is one of these.
    """

    names: str
    description: str
    matches: Callable[[AuditEvent], bool]


# Of PCI DSS 4.0.1, NIST SP 800-53 revision 5, ISO/IEC 27001:2022 and the SOC 2 criteria.  Records meet no more than a
# part of any of them.
CLAUSES: Final = (
    Clause("PCI DSS 10.2.1.1; ISO A.8.15; SOC 2 CC6.1", "access to credentials", lambda e: e.record.op in _READING),
    Clause("PCI DSS 10.2.1.2", "actions by administrators", lambda e: e.who.get("uid") == 0),
    Clause("PCI DSS 10.2.1.3", "access to the audit log", lambda e: e.service.endswith(".audit")),
    Clause("PCI DSS 10.2.1.4; SOC 2 CC7.2", "denied and failed access", lambda e: e.failed),
    Clause("PCI DSS 10.2.1.5; ISO A.5.17; NIST IA-5", "changes to credentials", lambda e: e.record.op in _WRITING),
    Clause("PCI DSS 10.2.1.6; NIST AU-5", "audit log starts, stops and gaps", lambda e: e.record.op in _LOG_OPERATIONS),
    Clause(
        "PCI DSS 10.2.1.7", "stores created, unlocked, locked or rekeyed", lambda e: e.record.op in _STORE_OPERATIONS
    ),
)


class Options(CommonOptions):
    since: float | None = option(
        "--since", "WHEN", "count only records newer than this date or duration", read=parse_past_time
    )


def run(session: Session, options: Options) -> Result[AuditReport]:
    counts = count_by_clause(event for event, trusted in read_latest_events(session, options.since) if trusted)
    log = find_log(session)
    try:
        verdict = session.run(verify(log.key_store, log.directory, log.state))
    finally:
        log.key_store.close()

    lines = describe_verdict(verdict)
    rows = [(clause.names, clause.description, f"{count:,}") for clause, count in zip(CLAUSES, counts, strict=True)]
    return Result(
        lambda: {
            "clauses": [
                {"clauses": clause.names, "wants": clause.description, "records": count}
                for clause, count in zip(CLAUSES, counts, strict=True)
            ],
            "log": lines,
        },
        table=Table(("CLAUSES", "REQUIREMENT", "RECORDS"), rows),
        text="\n".join(["", *format_verdict_lines(lines)]),
    )


def count_by_clause(events: Iterable[AuditEvent]) -> list[int]:
    """The number of records for each of `CLAUSES`."""
    counts = [0] * len(CLAUSES)
    for event in events:
        for index, clause in enumerate(CLAUSES):
            counts[index] += clause.matches(event)
    return counts
