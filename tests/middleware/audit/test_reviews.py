"""`audit review` finds what is new; `audit report` counts what clauses want; `audit show --follow` goes on."""

import json
import time

import pytest

from factorywager.blocking import Secrets
from factorywager.cli.audit.commands.report import count_by_clause
from factorywager.cli.main import EXIT_INTERRUPTED
from factorywager.middleware.audit import switching, writing
from factorywager.middleware.audit.format.event import AuditEvent
from factorywager.middleware.audit.format.record import LogRecord
from factorywager.middleware.audit.log import AuditLog
from factorywager.middleware.audit.reviewing import UnusualReason, find_unusual_events
from factorywager.model.ref import AUDIT_SERVICE
from harness.command_line import CommandLine
from harness.in_process import fw
from middleware.audit.workshop import SERVICE, turned_on, write

HOUR = 3600
NOON = 1_800_014_400  # 12:00 UTC


def event(seconds: int, program: str = "app", name: str = "token", end: str = "ok", op: str = "get") -> AuditEvent:
    members = {"end": end, "of": {"service": "com.example", "names": [name]}}
    return AuditEvent(
        "log", LogRecord(0, seconds * 1_000_000, op, members), {"program": f"/usr/bin/{program}", "uid": 1000}
    )


def test_review_flags_each_unusual_event_only_the_first_time() -> None:
    usual = [event(NOON - at * 24 * HOUR) for at in range(300, 0, -1)]
    later = [
        event(NOON),
        event(NOON + 1, "backdoor"),
        event(NOON + 2, "backdoor"),
        event(NOON + 3, name="database"),
        event(NOON + 4, end="ERR_SECRETS_LOCKED"),
        event(NOON + 15 * HOUR),
    ]
    found = find_unusual_events(((each, True) for each in [*usual, *later]), NOON)
    assert [(each.reason, each.event) for each in found] == [
        (UnusualReason.PROGRAM, later[1]),
        (UnusualReason.ENTRY, later[3]),
        (UnusualReason.FAILED, later[4]),
        (UnusualReason.HOUR, later[5]),
    ]


def test_review_flags_a_tampered_record() -> None:
    assert [each.reason for each in find_unusual_events([(event(NOON), False)], 0)] == [UnusualReason.DAMAGED]


def test_audit_report_counts_a_record_under_every_compliance_clause_that_it_matches() -> None:
    read, failed, written = (
        count_by_clause([event(NOON)]),
        count_by_clause([event(NOON, end="failed")]),
        count_by_clause([event(NOON, op="set")]),
    )
    assert read == [1, 0, 0, 0, 0, 0, 0]
    assert failed == [1, 0, 0, 1, 0, 0, 0]
    assert written == [0, 0, 0, 0, 1, 0, 0]


def test_follow_prints_each_new_record_and_no_earlier_one(monkeypatch: pytest.MonkeyPatch) -> None:
    turned_on()
    write(2)
    pauses = iter((lambda: write(3), lambda: None, lambda: write(1), _interrupted))
    monkeypatch.setattr("factorywager.cli.audit.commands.show.sleep", lambda _: next(pauses)())
    done = fw("audit show --follow --json --service", SERVICE, status=EXIT_INTERRUPTED)
    said = [json.loads(line) for line in done.out.splitlines()]
    assert [each["names"] for each in said] == [["entry-0"], ["entry-1"], ["entry-2"], ["entry-0"]]
    assert all(each["trusted"] for each in said)


def _interrupted() -> None:
    raise KeyboardInterrupt


def test_record_with_a_faked_time_is_still_shown_and_flagged(monkeypatch: pytest.MonkeyPatch) -> None:
    """As with faketime(1), by which any user gives a program any time."""
    turned_on()
    write(2)
    with monkeypatch.context() as clock:
        clock.setattr(writing, "time_ns", lambda: 10**18)
        write(1, AuditLog(switching.get_log_directory()))
    shown = fw("audit show --since 1h --json --service", SERVICE).json()
    assert [each["names"] for each in shown] == [["entry-0"], ["entry-1"], ["entry-0"]]
    now = int(time.time())
    faked = event(now - 900 * HOUR, "backdoor")
    found = find_unusual_events(
        [(each, True) for each in [event(now - 9), event(now - 2), faked, event(now - 1)]], now - 5
    )
    assert [each.event for each in found] == [faked]


def test_audit_show_with_service_option_includes_that_service_s_cached_reads() -> None:
    turned_on()
    secrets = Secrets("vault", cache=60)
    secrets.set(SERVICE, "token", "made-up")
    secrets.get(SERVICE, "token")
    secrets.get(SERVICE, "token")
    secrets.close()
    said = fw("audit show token --json --service", SERVICE).json()
    assert [(each["operation"], each["service"]) for each in said][-1] == ("cached", SERVICE)
    assert fw("audit show --json --service com.example.other").json() == []


def test_audit_off_always_prints_json_and_checkpoint_rejects_json() -> None:
    turned_on()
    for _ in range(2):
        assert fw("audit off --json").json()["on"] is False
    fw("audit checkpoint --json", status=2)  # a redirected one would hold nothing


def test_review_flags_audit_key_reads_except_by_audit_commands(command: CommandLine) -> None:
    def list_key_reads() -> list[str]:
        remarks = command.fw("audit review --json").json()
        return [each["program"] for each in remarks if (each["service"], each["operation"]) == (AUDIT_SERVICE, "get")]

    for action in ("on", "show", "verify"):
        command.fw("audit", action)
    assert list_key_reads() == []
    name = min(each["name"] for each in command.fw("list --service", AUDIT_SERVICE, "--json").json())
    command.fw("get --service", AUDIT_SERVICE, name)
    assert [each.split()[-1] for each in list_key_reads()] == ["get"]
