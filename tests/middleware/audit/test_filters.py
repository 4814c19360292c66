"""The options with which `audit show`, `audit review` and `audit report` select records."""

import time

import pytest

from factorywager.flow.blocking import run
from factorywager.middleware.audit import switching, writing
from factorywager.middleware.audit.format.record import draft_record
from factorywager.middleware.audit.log import AuditLog
from harness.in_process import fw
from middleware.audit.workshop import SERVICE, turned_on

_DAY = 86_400 * 10**9  # nanoseconds


def _record_read(name: str, program: str, end: str) -> None:
    process = draft_record("who", {"who": program, "program": f"/usr/bin/{program}"})
    read = draft_record("get", {"who": program, "end": end}, {"service": SERVICE, "names": [name]})
    run(AuditLog(switching.get_log_directory()).write([process, read]))


@pytest.fixture(autouse=True)
def log(own_environment: None, monkeypatch: pytest.MonkeyPatch) -> None:
    """A read that failed 30 days ago, and two of today, of which the last failed."""
    with monkeypatch.context() as past:
        past.setattr(writing, "time_ns", lambda: time.time_ns() - 30 * _DAY)
        turned_on()
        _record_read("old", "app", "ERR_SECRETS_LOCKED")
    _record_read("read", "deploy", "ok")
    _record_read("locked", "app", "ERR_SECRETS_LOCKED")


@pytest.mark.parametrize(
    ("options", "names"),
    [
        ("--until 7d", ["old"]),
        ("--failed", ["old", "locked"]),
        ("--limit 2", ["read", "locked"]),
        ("--program deploy", ["read"]),
    ],
)
def test_show_has_only_the_selected_records(options: str, names: list[str]) -> None:
    records = fw(f"audit show --json --service {SERVICE} {options}").json()
    assert [name for record in records for name in record["names"]] == names


def test_review_covers_a_week_unless_since_is_given() -> None:
    def count_remarks(options: str) -> int:
        return sum(remark["service"] == SERVICE for remark in fw(f"audit review --json {options}").json())

    assert count_remarks("--since 60d") > count_remarks("") > 0


def test_report_counts_only_the_records_since_a_time() -> None:
    def count_failures(options: str) -> int:
        return fw(f"audit report --json {options}").json()["clauses"][3]["records"]  # the clause on failed attempts

    assert (count_failures(""), count_failures("--since 7d")) == (2, 1)
