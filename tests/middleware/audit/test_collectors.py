"""What collectors of logs get: rsyslog and systemd's journal read theirs; the others' have what they demand."""

import json
import subprocess
import time
from pathlib import Path

import pytest

from factorywager.flow.blocking import run
from factorywager.middleware.audit import pruning, switching, writing
from factorywager.middleware.audit.format.collectors import FORMATTERS
from factorywager.middleware.audit.format.event import AuditEvent
from factorywager.middleware.audit.format.record import LogRecord
from factorywager.testing.waiting import eventually
from harness.command_line import CommandLine
from harness.in_process import fw
from harness.parts import require
from middleware.audit.workshop import operations, state, turned_on, write

HARD = 'a "name"] with = \\ | and\nlines é'


def event(end: str = "ok", name: str = HARD) -> AuditEvent:
    of = {"service": "com.example.sent", "names": [name]}
    members = {"store": "vault", "end": end, "us": 250, "by": "run", "of": of}
    who = {"pid": 4711, "uid": 1000, "program": "/usr/bin/tool", "python": "/usr/bin/python3"}
    return AuditEvent("7c1e55d09ab24f36", LogRecord(17, 1_800_000_000_123_456, "get", members), who)


@pytest.mark.external
def test_rsyslog_parses_every_field_of_the_syslog_format(tmp_path: Path) -> None:
    (rsyslogd,) = require("rsyslogd")
    socket, out = tmp_path / "socket", tmp_path / "out"
    configuration = tmp_path / "rsyslog.conf"
    properties = [
        "pri",
        "timestamp:::date-rfc3339",
        "hostname",
        "app-name",
        "procid",
        "msgid",
        "structured-data",
        "msg",
    ]
    template = r"\n".join(f"%{each}%" for each in properties)
    configuration.write_text(
        f'module(load="imuxsock" SysSock.Use="off")\n'
        f'input(type="imuxsock" Socket="{socket}" UseSpecialParser="off" ParseHostname="on"\n'
        '  UseSysTimeStamp="off" IgnoreTimestamp="off")\n'
        f'template(name="all" type="string" string="{template}\\n")\n'
        f'action(type="omfile" file="{out}" template="all")\n'
    )
    daemon = subprocess.Popen([rsyslogd, "-n", "-f", str(configuration), "-i", str(tmp_path / "pid")])
    try:
        eventually(socket.exists, "rsyslogd has no socket")
        send(socket, FORMATTERS["syslog"](event("ERR_SECRETS_LOCKED"), "laptop"))
        eventually(lambda: out.exists() and out.read_text().count("\n") >= 8, "rsyslogd has not written the message")
    finally:
        daemon.terminate()
        daemon.wait(60)
    pri, moment, host, program, pid, op, data, text = out.read_text().splitlines()[:8]
    assert (pri, host, program, pid, op) == ("108", "laptop", "factorywager", "4711", "get")
    assert moment.startswith("2027-01-15T08:00:00.123456")
    assert 'seq="17"' in data
    assert "ERR_SECRETS_LOCKED (tool run)" in text


def send(path: Path, message: bytes) -> None:
    import socket

    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as out:
        out.sendto(message, str(path))


@pytest.mark.external
def test_journalctl_reads_the_fields_of_the_journal_format(tmp_path: Path) -> None:
    remote, journalctl = require("/lib/systemd/systemd-journal-remote", "journalctl")
    journal = tmp_path / "one.journal"
    messages = FORMATTERS["journal"](event(), "laptop") + FORMATTERS["journal"](event("missing", "plain"), "laptop")
    subprocess.run([remote, f"--output={journal}", "-"], input=messages, check=True, timeout=60)
    shown = subprocess.run(
        [journalctl, f"--file={journal}", "--output=json"], capture_output=True, check=True, timeout=60
    )
    hard, plain = map(json.loads, shown.stdout.splitlines())
    assert hard["FW_ENTRIES"] == HARD
    assert hard["__REALTIME_TIMESTAMP"] == "1800000000123456"
    assert plain["FW_ENTRIES"] == "plain"
    assert plain["FW_END"] == "missing"


def test_cef_format_escapes_equals_signs_backslashes_and_newlines_in_values() -> None:
    text = FORMATTERS["cef"](event(), "laptop").decode()
    assert text.count("\n") == 1
    assert r'cs2=a "name"] with \= \\ | and\nlines é' in text
    assert text.startswith("CEF:0|FactoryWager|factorywager|1|get|get of a credential|2|rt=1800000000123 ")


@pytest.mark.parametrize("name", ["数据库" * 900, 'a"]\\' * 900, "🔑" * 900, "x" * 9000])
def test_syslog_message_is_truncated_to_2048_bytes_and_keeps_key_fields(name: str) -> None:
    sent = event("ERR_SECRETS_LOCKED", name)
    sent.record.members["of"]["service"] = name[:1000]
    message = FORMATTERS["syslog"](sent, "Büro PC").removesuffix(b"\n")
    assert 1_900 < len(message) <= 2_048
    text = message.decode()
    assert " B?ro?PC factorywager 4711 get [audit@32473 log=" in text
    assert 'seq="17" end="ERR_SECRETS_LOCKED"' in text
    assert text.endswith("… ERR_SECRETS_LOCKED (tool run)")


# The types that ECS 9.5 expects for a category (`expected_event_types` in its schemas/event.yml)
EXPECTED = {
    "iam": {"admin", "change", "creation", "deletion", "group", "info", "user"},
    "file": {"access", "change", "creation", "deletion", "info"},
}


@pytest.mark.parametrize("op", ["get", "list", "set", "create_many", "delete"])
def test_ecs_event_type_is_valid_for_each_of_its_categories(op: str) -> None:
    sent = event()
    said = json.loads(FORMATTERS["ecs"](sent._replace(record=sent.record._replace(op=op)), "laptop"))["event"]
    assert set(said["type"]) <= set.intersection(*(EXPECTED[each] for each in said["category"]))


@pytest.mark.parametrize("form", ["ecs", "ocsf", "otlp"])
def test_ecs_ocsf_and_otlp_formats_write_one_json_line_with_the_record_s_id(form: str) -> None:
    line = FORMATTERS[form](event("ERR_SECRETS_LOCKED"), "laptop")
    assert line.count(b"\n") == 1
    assert "7c1e55d09ab24f36-17" in json.dumps(json.loads(line))


def test_audit_export_with_cursor_option_resumes_after_the_last_exported_record(command: CommandLine) -> None:
    command.fw("audit on")
    command.fw("set one made-up")
    first = command.fw("audit export ecs --cursor cursor")
    command.fw("set two made-up")
    second = command.fw("audit export ecs --cursor cursor")
    sent = [json.loads(line) for done in (first, second) for line in done.out.splitlines()]
    numbers = [each["event"]["sequence"] for each in sent]
    assert numbers == sorted(set(numbers))
    assert [each["factorywager"]["entries"] for each in sent if each["event"]["action"] == "set"] == [["one"], ["two"]]
    (command.directory / "cursor").write_text("another 5")
    assert "not a cursor" in command.fw("audit export ecs --cursor cursor", status=2).err


def test_export_reports_pruned_records_and_a_rolled_back_log(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(writing, "_SEGMENT_BYTES", 2_000)
    directory = turned_on()
    export = ["audit", "export", "ecs", "--cursor", str(tmp_path / "cursor")]
    before = {path: path.read_bytes() for path in directory.iterdir()}
    fw(*export)
    write(60)
    seed = run(switching.read_seed(operations(), state()))
    run(pruning.prune(str(directory), pruning.find_prunable(str(directory), seed, time.time() + 1)))
    assert "the log was pruned before" in fw(*export).err
    for path, content in before.items():  # somebody has put an old copy in the log's place
        path.write_bytes(content)
    assert "but the log has only" in fw(*export, status=14).err


def test_opentelemetry_keeps_its_scope_and_attribute_names() -> None:
    """They look like module names, but collectors' queries depend on them."""
    (logs,) = json.loads(FORMATTERS["otlp"](event(), "laptop"))["resourceLogs"][0]["scopeLogs"]
    assert logs["scope"] == {"name": "factorywager.audit"}
    assert {each["key"] for each in logs["logRecords"][0]["attributes"]} >= {"factorywager.entries"}


@pytest.mark.parametrize("form", FORMATTERS)
@pytest.mark.parametrize("control", ["\x1b[2J", "\x07", "\r", "\x9b", "\u202e"])
def test_no_format_writes_a_control_character_of_a_name(form: str, control: str) -> None:
    sent = event(name=f"a{control}b")
    sent.record.members["of"]["service"] = f"c{control}d"
    sent = sent._replace(who={**sent.who, "program": f"/usr/bin/e{control}f"})
    assert control not in FORMATTERS[form](sent, "laptop").decode()
