"""Formatters for log collectors. Each encodes an `AuditEvent` as one message.

Every format contains the log's identity and the record's number, so that a collector can detect duplicates.
"""

from collections.abc import Callable, Mapping
from datetime import UTC, datetime
from json import dumps
from typing import Any, Final

from factorywager.model.operation import Verb
from factorywager.model.ref import escape_text

from .event import AuditEvent

type EventFormatter = Callable[[AuditEvent, str], bytes]
"""Called with an event and this machine's name."""

_MAX_MESSAGE: Final = 2_048  # octets of a message that receivers of syslog should take (RFC 5424, 6.1)
_MAX_SERVICE: Final = 400  # of these, for the service in its structured data
_MAX_CEF_STRING: Final = 4_000  # of a custom string (ArcSight, "CEF Implementation Standard")

_CREATING: Final = frozenset({"create_many", "get_or_create", "init"})
_DELETING: Final = frozenset({"delete", "delete_many", "delete_foreign"})
_WRITING: Final = frozenset(verb.name for verb in Verb.ALL if verb.writes)


def _classify_event(event: AuditEvent) -> str:
    """``creation``, ``deletion``, ``change`` or ``access``, as the Elastic Common Schema calls them."""
    op = event.record.op
    if op in _CREATING:
        return "creation"
    if op in _DELETING:
        return "deletion"
    return "change" if op in _WRITING else "access"


def _format_time(event: AuditEvent) -> str:
    moment = datetime.fromtimestamp(event.record.time // 1_000_000, UTC).replace(tzinfo=None)
    return f"{moment.isoformat()}.{event.record.time % 1_000_000:06d}Z"


def _escape_controls(text: str) -> str:
    """Escape what a terminal would act on, except for newlines, which each format handles in its own way."""
    return "\n".join(map(escape_text, text.split("\n")))


def _describe_event(event: AuditEvent, size: int = _MAX_MESSAGE) -> str:
    """The event as a sentence of at most ``size`` bytes; only the names of service and entries are shortened."""
    target = _escape_controls("/".join(part for part in (event.service, ", ".join(event.names)) if part))
    others = (event.record.op, event.outcome, _escape_controls(f"({event.program})"))
    target = _truncate(target, size - sum(len(part.encode()) + 1 for part in others))
    return " ".join(part for part in (event.record.op, target, *others[1:]) if part)


def _truncate(text: str, size: int) -> str:
    """The beginning of a text, in at most so many bytes of UTF-8."""
    raw = text.encode()
    return text if len(raw) <= size else raw[: max(0, size - len("…".encode()))].decode(errors="ignore") + "…"


def _line(document: Mapping[str, Any]) -> bytes:
    return dumps(document, separators=(",", ":")).encode() + b"\n"


def syslog(event: AuditEvent, host: str) -> bytes:
    """RFC 5424, one message a line."""
    severity = 4 if event.failed else 6  # warning, informational
    fields = {
        "log": event.log,
        "seq": event.record.number,
        "end": event.outcome,
        "service": _truncate(_escape_controls(event.service), _MAX_SERVICE),
    }
    data = "".join(f' {name}="{_escape_syslog(str(value))}"' for name, value in fields.items() if value != "")
    # facility 13 is "log audit"; 32473 is the enterprise number that RFC 5612 reserves for what has none of its own
    name = "".join(c if "!" <= c <= "~" else "?" for c in host)[:255] or "-"  # PRINTUSASCII (6.2.4)
    head = f"<{13 * 8 + severity}>1 {_format_time(event)} {name} factorywager {event.who.get('pid', '-')}"
    head = f"{head} {event.record.op} [audit@32473{data}] \ufeff"
    text = " ".join(_describe_event(event, _MAX_MESSAGE - len(head.encode())).split())
    return f"{head}{text}\n".encode()


def _escape_syslog(text: str) -> str:
    """A value of RFC 5424's structured data (6.3.3)."""
    return "".join(f"\\{c}" if c in '"\\]' else c for c in text if c.isprintable())


def cef(event: AuditEvent, host: str) -> bytes:
    """ArcSight's Common Event Format, revision 25."""
    op = event.record.op
    fields = {
        "rt": event.record.time // 1000,
        "externalId": f"{event.log}-{event.record.number}",
        "outcome": event.outcome,
        "dhost": _escape_controls(host),
        "suid": event.who.get("uid", ""),
        "sproc": _escape_controls(event.program),
        "spid": event.who.get("pid", ""),
        "cs1Label": "service",
        "cs1": _escape_controls(event.service),
        "cs2Label": "entries",
        "cs2": _truncate(_escape_controls(", ".join(event.names)), _MAX_CEF_STRING),
    }

    escaped = {name: _escape_cef(str(value)) for name, value in fields.items() if value != ""}
    extension = " ".join(f"{name}={value}" for name, value in escaped.items())
    return (
        f"CEF:0|FactoryWager|factorywager|1|{op}|{op} of a credential|{5 if event.failed else 2}|{extension}\n".encode()
    )


def _escape_cef(text: str) -> str:
    return text.replace("\\", "\\\\").replace("=", "\\=").replace("\n", "\\n")


def journal(event: AuditEvent, host: str) -> bytes:
    """systemd's Journal Export Format, for systemd-journal-remote."""
    fields = {
        "__REALTIME_TIMESTAMP": event.record.time,
        "MESSAGE": _describe_event(event),
        "PRIORITY": 4 if event.failed else 6,
        "SYSLOG_IDENTIFIER": "factorywager",
        "_HOSTNAME": host,
        "_PID": event.who.get("pid", ""),
        "_UID": event.who.get("uid", ""),
        "FW_LOG": event.log,
        "FW_RECORD": event.record.number,
        "FW_OPERATION": event.record.op,
        "FW_END": event.outcome,
        "FW_SERVICE": event.service,
        "FW_ENTRIES": "\n".join(event.names),
    }
    return b"".join(_field(name, str(value)) for name, value in fields.items() if value != "") + b"\n"


def _field(name: str, value: str) -> bytes:
    raw = _escape_controls(value).encode()
    if b"\n" in raw:
        return b"%b\n%b%b\n" % (name.encode(), len(raw).to_bytes(8, "little"), raw)
    return b"%b=%b\n" % (name.encode(), raw)


def ecs(event: AuditEvent, host: str) -> bytes:
    """The Elastic Common Schema 8, one document a line.

    The category `iam` does not allow the type `access`, so a read is a `file` event, as Elastic has it for 1Password.
    """
    who, event_type = event.who, _classify_event(event)
    return _line(
        {
            "@timestamp": _format_time(event),
            "ecs": {"version": "8.11.0"},
            "message": _describe_event(event),
            "event": {
                "kind": "event",
                "category": ["file" if event_type == "access" else "iam"],
                "type": [event_type],
                "action": event.record.op,
                "outcome": "failure" if event.failed else "success",
                "duration": round(event.seconds * 1e9),
                "sequence": event.record.number,
                "id": f"{event.log}-{event.record.number}",
                "provider": "factorywager",
            },
            "host": {"hostname": host},
            "process": {"pid": who.get("pid"), "name": event.program, "executable": who.get("python")},
            "user": {"id": str(who.get("uid", ""))},
            "factorywager": {"service": event.service, "entries": event.names, "end": event.outcome},
        }
    )


def ocsf(event: AuditEvent, host: str) -> bytes:
    """The Open Cybersecurity Schema Framework 1.3: Entity Management (3004), one document a line."""
    activity = {"creation": 1, "access": 2, "change": 3, "deletion": 4}[_classify_event(event)]
    return _line(
        {
            "class_uid": 3004,
            "category_uid": 3,
            "activity_id": activity,
            "type_uid": 3004 * 100 + activity,
            "time": event.record.time // 1000,
            "severity_id": 3 if event.failed else 1,
            "status_id": 2 if event.failed else 1,
            "status_detail": event.outcome,
            "message": _describe_event(event),
            "metadata": {
                "version": "1.3.0",
                "profiles": ["host"],  # which has `device`
                "uid": f"{event.log}-{event.record.number}",
                "sequence": event.record.number,
                "product": {"name": "factorywager", "vendor_name": "FactoryWager"},
            },
            "entity": {
                "name": "/".join(filter(None, (event.service, ", ".join(event.names)))),
                "type": "credential",
                "type_id": 99,
            },
            "actor": {
                "process": {"pid": event.who.get("pid"), "name": event.program},
                "user": {"uid": str(event.who.get("uid", ""))},
            },
            "device": {"hostname": host, "type_id": 0},
        }
    )


def otlp(event: AuditEvent, host: str) -> bytes:
    """OpenTelemetry's logs as JSON, one export request a line, as its file exporter writes and its receiver reads."""
    identity = f"{event.log}-{event.record.number}"
    attributes = {
        "event.id": identity,
        "log.record.uid": identity,  # by which collectors know a record again (semantic conventions, "General logs")
        "process.pid": event.who.get("pid"),
        "process.command": event.program,
        "user.id": str(event.who.get("uid", "")),
        "factorywager.service": event.service,
        "factorywager.entries": ", ".join(event.names),
        "error.type": event.outcome if event.failed else None,
    }

    nanoseconds = str(event.record.time * 1000)
    record = {
        "timeUnixNano": nanoseconds,
        "observedTimeUnixNano": nanoseconds,
        "severityNumber": 13 if event.failed else 9,
        "severityText": "WARN" if event.failed else "INFO",
        "eventName": f"factorywager.{event.record.op}",
        "body": {"stringValue": _describe_event(event)},
        "attributes": _attributes(attributes),
    }

    resource = {"attributes": _attributes({"service.name": "factorywager", "host.name": host})}
    scope = {"scope": {"name": "factorywager.audit"}, "logRecords": [record]}
    return _line({"resourceLogs": [{"resource": resource, "scopeLogs": [scope]}]})


def _attributes(values: Mapping[str, Any]) -> list[dict[str, Any]]:
    return [
        {"key": key, "value": {"intValue": str(value)} if isinstance(value, int) else {"stringValue": value}}
        for key, value in values.items()
        if value not in (None, "")
    ]


FORMATTERS: Final[Mapping[str, EventFormatter]] = frozendict(
    {"syslog": syslog, "cef": cef, "journal": journal, "ecs": ecs, "ocsf": ocsf, "otlp": otlp}
)
