"""Which entries a scan searches for: all that can be found, and each of the others is listed with its reason."""

import os
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from factorywager.addons.scan import page, proof
from factorywager.addons.scan.commands.report import build_findings_table
from factorywager.addons.scan.document import coverage, finding_document
from factorywager.addons.scan.finding import Findings, ScanTarget
from factorywager.addons.scan.scan import ScanReport, Scope
from factorywager.addons.scan.scanner import Scanner
from factorywager.addons.scan.searcher import Searcher
from factorywager.addons.scan.stored_values import TOO_SHORT, SkippedEntry, StoredValue
from factorywager.cli.command_session import CommandSession
from factorywager.cli.options import CommonOptions
from factorywager.cli.output import Output
from factorywager.cli.statuses import EXIT_FOUND, EXIT_SCAN_INCOMPLETE
from factorywager.detection.common_words import is_common_word
from factorywager.errors import CorruptError
from factorywager.flow import Flow, blocking
from factorywager.model import Ref, Secret
from factorywager.model.partial_values import PartialValues
from factorywager.operations import Operations
from factorywager.records.fingerprints import Fingerprints
from factorywager.stores.memory import MemoryStore
from factorywager.stores.store import Terms
from harness.command_line import CommandLine

_VALUE = "madeup_0123456789abcdefghijklmnop"
_SERVICE = "com.example.scan"


class _Damaged(MemoryStore):
    """Cannot read the entries whose names begin with ``bad``."""

    def get_many(self, service: str, names: Any, terms: Terms) -> Flow[PartialValues[Secret]]:
        found = PartialValues.of((yield from super().get_many(service, names, terms)))
        for name in [name for name in dict(found) if name.startswith("bad")]:
            dict.pop(found, name).wipe()
            found.unreadable[name] = CorruptError("the value is damaged")
        return found


@pytest.fixture
def damaged() -> Operations:
    operations = Operations(_Damaged())
    for name, value in (("bad", "unreadable-0123456789"), ("good", _VALUE)):
        blocking.run(operations.set(Ref(_SERVICE, name), Secret(value)))
    return operations


def test_unreadable_entry_is_reported_and_the_others_are_searched_for(damaged: Operations, tmp_path: Path) -> None:
    (tmp_path / "f").write_text(_VALUE)
    made = blocking.run(proof.prove(damaged, Scope([str(tmp_path)]), "1"))
    assert [each["path"] for each in made["scan"]["found"]] == [f"{tmp_path}{os.sep}f"]
    assert made["complete"] is False
    (left,) = made["scan"]["left_out"]
    assert (left["service"], left["name"]) == (_SERVICE, "bad")
    assert left["why"].startswith("cannot be read: ")


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("log-level", "warning"),
        ("log-level", "WARNING"),
        ("node-env", "production"),
        ("mode", "maintenance"),
        ("aws-default-region", "eu-central-1"),
        ("tz", "Europe/Berlin"),
        ("lang", "en_US.UTF-8"),
        ("content-type", "application/json"),
        ("app-url", "http://localhost:3000"),
        ("max-age", "3600000"),
        ("db-password", "password"),
        ("api-key", "changeme"),
        ("release-date", "2026-01-31"),
        ("bind", "127.0.0.1:8080"),
        ("padding", "xxxxxxxx"),
    ],
)
def test_stored_value_that_is_a_common_word_is_listed_as_skipped_and_not_searched_for(
    name: str, value: str, keep: Callable[..., None], search: Callable[..., ScanReport], tmp_path: Path
) -> None:
    keep(**{name: value, "token": _VALUE})
    (tmp_path / "f").write_text(f"{value}\n" * 50 + _VALUE)
    report = search(tmp_path)
    assert [finding.refs[0].name for finding in report.findings] == ["token"]
    assert [(left.ref.name, left.why) for left in report.left_out] == [(name, "an ordinary word")]
    assert len(search(tmp_path, only=[name]).findings) == 50


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("db-password", "horsebattery"),
        ("db-password", "maintenance"),
        ("pin", "84610273"),
        ("recovery-code", "abcd-efgh-ijkl"),
        ("token", "correct horse battery staple"),
        ("anything", "hunter2horse"),
        ("anything", "correcthorsebatterystaple"),
        ("callback", "https://hooks.example.com/T0/B0/x"),
    ],
)
def test_plausible_secret_is_not_classified_as_a_common_word(name: str, value: str) -> None:
    assert not is_common_word(value, [name])


def test_common_word_is_searched_for_if_any_of_its_names_suggests_a_secret() -> None:
    assert is_common_word("maintenance", ["mode", "state"])
    assert not is_common_word("maintenance", ["mode", "admin-password"])


def test_skipped_secrets_are_listed_with_a_reason_and_a_hint(command: CommandLine) -> None:
    for name, value in (("log-level", "warning"), ("pin", "1234")):
        command.fw("set", name, stdin=value)
    (command.directory / "f").write_text("warning 1234\n" * 1000)
    done = command.fw("scan f", status=EXIT_SCAN_INCOMPLETE)
    assert done.err.endswith("but the scan is incomplete (searched 1 file; 2 secrets skipped, see --verbose).\n")
    assert "--only NAME" in done.err
    assert "com.factorywager.cli/log-level" in done.err
    assert "com.factorywager.cli/pin" in done.err
    assert "there are no secrets to search for" in done.err
    page = command.fw("prove f", status=EXIT_SCAN_INCOMPLETE)
    assert page.text.startswith("Inconclusive: there were no secrets to search for")
    assert "NOT searched for: com.factorywager.cli/log-level (common word)" in page.text
    made = command.fw("prove --json f", status=EXIT_SCAN_INCOMPLETE).json()
    assert made["complete"] is False
    assert {(each["name"], each["why"]) for each in made["scan"]["left_out"]} == {
        ("log-level", "an ordinary word"),
        ("pin", "too short"),
    }


@pytest.mark.long
def test_a_leaked_value_is_searched_for_until_it_is_revoked(command: CommandLine) -> None:
    """Whoever finds a copy can use it until then."""
    command.fw("set token", stdin=_VALUE)
    (command.directory / "f").write_text(_VALUE)
    rotate = ("rotate", "token", "--driver", "by-hand", "--leaked")
    command.fw(*rotate, stdin="madeup_new_0123456789")
    found = command.fw("scan f", status=EXIT_FOUND)
    assert b"com.factorywager.cli/token (previous version)" in found.out
    assert "--leaked" not in found.err  # it has been replaced
    made = command.fw("prove --json f", status=EXIT_FOUND).json()
    assert [(each["replaced"], each["rotate"], each["places"]) for each in made["remains"]] == [(True, False, ["f"])]
    (step,) = (each["command"] for each in made["remains"])
    assert step == "factorywager revoke token --service com.factorywager.cli"
    assert "fw secret revoke token" in command.fw("status").text
    for number in range(10):  # more than are kept
        command.fw("set token", stdin=f"madeup_later_0123456789_{number}")
    for forgotten in (True, False, True):
        status = EXIT_SCAN_INCOMPLETE if forgotten else 0
        later = command.fw("scan f", status=status)
        assert ("the leaked value of com.factorywager.cli/token because it is no longer" in later.err) is forgotten
        assert command.fw("prove --json f", status=status).json()["clean"] is not forgotten
        assert ("leaked" in command.fw("status").text) is forgotten
        command.fw("revoke token", "--done" if forgotten else "--undo")


def test_leaked_value_is_still_tracked_after_its_entry_is_renamed_or_deleted(command: CommandLine) -> None:
    command.fw("set token", stdin=_VALUE)
    command.fw("rotate token --driver by-hand --leaked", stdin="madeup_new_0123456789")
    command.fw("rename token renamed")
    (command.directory / "f").write_text(_VALUE)
    assert b"com.factorywager.cli/renamed (previous version)" in command.fw("scan f", status=EXIT_FOUND).out
    command.fw("delete renamed --yes")
    assert "the leaked value of com.factorywager.cli/renamed" in command.fw("scan f", status=EXIT_SCAN_INCOMPLETE).err
    command.fw("revoke renamed --done")
    assert "renamed" not in command.fw("scan f", status=EXIT_SCAN_INCOMPLETE).err


def test_scan_searches_for_previous_versions_of_a_secret_until_they_are_revoked(command: CommandLine) -> None:
    """Whoever replaces a token with `set` has told nobody but the store."""
    (command.directory / "notes.txt").write_text(f"{_VALUE}\n")
    for value in (_VALUE, "madeup_new_0123456789"):
        command.fw("set token", stdin=value)
    for name in ("scan", "prove"):
        command.fw(name, ".", status=EXIT_FOUND)
    command.fw("revoke token --done")
    for name in ("scan", "prove"):
        command.fw(name, ".")
        done = command.fw(name, ".", "--earlier", status=EXIT_FOUND)
        assert "fw secret revoke" not in done.output
    command.fw("restore token 1")
    assert b"token " in command.fw("scan .", status=EXIT_FOUND).out  # it is valid again, whatever was told


def test_value_replaced_by_a_rotation_is_not_searched_for(command: CommandLine) -> None:
    (command.directory / "notes.txt").write_text(_VALUE)
    command.fw("set key", stdin=_VALUE)
    command.fw("rotate key --driver generated")
    command.fw("scan .")
    command.fw("rotate --undo")
    command.fw("scan .", status=EXIT_FOUND)
    command.fw("set key", stdin="madeup_new_0123456789")
    assert b"key (previous version)" in command.fw("scan .", status=EXIT_FOUND).out


class _Server(MemoryStore):
    """Has to be asked for each earlier value."""

    former = None  # type: ignore[assignment]


def test_previous_versions_on_a_remote_backend_are_searched_only_on_request(tmp_path: Path) -> None:
    operations = Operations(_Server())
    for name, values in {"once": ["one-0123456789"], "twice": [_VALUE, "two-0123456789"]}.items():
        for value in values:
            blocking.run(operations.set(Ref(_SERVICE, name), Secret(value)))
    (tmp_path / "f").write_text(_VALUE)
    made = blocking.run(proof.build_unsealed_report(operations, Scope([str(tmp_path)]), "1"))
    assert made["scan"]["earlier"] == 1
    assert made["complete"] is False
    assert page.verdict(made).endswith("skipped: previous versions of 1 secret")
    made = blocking.run(proof.build_unsealed_report(operations, Scope([str(tmp_path)], earlier=True), "1"))
    assert [each["replaced"] for each in made["scan"]["found"]] == [True]


def test_finding_shows_the_json_field_with_its_entry(tmp_path: Path) -> None:
    """A password in a stored document, which is too short, or was found."""
    ref = Ref(_SERVICE, "database")
    stored = StoredValue((ref, ref), Secret(_VALUE), members=("password", ""))
    short = SkippedEntry(ref, TOO_SHORT, "pin", is_secret=True)
    findings = Findings()
    (tmp_path / "f").write_text(_VALUE)
    searcher = Searcher([stored])
    scanner = Scanner(searcher, [stored], Fingerprints(), findings)
    scanner.window.buffer[: len(_VALUE)] = _VALUE.encode()
    scanner.search(ScanTarget("file", "f"), len(_VALUE))
    (found,) = findings.found
    assert finding_document(found)["entries"] == [
        {"service": _SERVICE, "name": "database", "member": "password"},
        {"service": _SERVICE, "name": "database"},
    ]
    report = ScanReport([], [], [short], 1, {"file": 1}, 1, 0.0, 0, True, None, [], [], [], [])
    table = build_findings_table(CommandSession("scan", CommonOptions(), Output()), report._replace(findings=[found]))
    assert f"{_SERVICE}/database · password, {_SERVICE}/database" in table.rows[0]
    assert not report.is_clean
    assert coverage(report)["left_out"] == [
        {"service": _SERVICE, "name": "database", "member": "pin", "why": "too short", "replaced": False}
    ]
