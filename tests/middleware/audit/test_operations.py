"""What is recorded of what is done with a store, through every way to it."""

import asyncio
from math import inf
from typing import Any

import pytest

from factorywager import AsyncSecrets, Secrets
from factorywager.errors import ArgumentValueError, DeadlineError, NotFoundError, UnrecordedError
from factorywager.flow import Flow
from factorywager.flow.blocking import run
from factorywager.middleware import audit
from factorywager.middleware.audit import anchors, switching
from factorywager.middleware.audit.format.event import AuditEvent
from factorywager.middleware.audit.format.record import LogRecord
from factorywager.middleware.audit.format.state import REQUIRED
from factorywager.middleware.audit.log import AuditLog
from factorywager.middleware.observers import Event, ObserverMiddleware
from factorywager.middleware.protection.keys import KeyRecords
from factorywager.model import Ref, Secret
from factorywager.model.operation import Caller, Verb
from factorywager.operations import Operations
from harness.mocks.full_store import FOREIGN, FullStore, Recorder
from middleware.audit.workshop import SERVICE, TOKEN, entries, operations, turned_on, verdict


def told() -> list[tuple[str, Any, str]]:
    """Operation, names and end of every record."""
    return [
        (record.op, record.members.get("of", {}).get("names"), record.members.get("end"))
        for record, *_ in entries()
        if record.op != "on"
    ]


def test_every_store_operation_is_logged() -> None:
    """The same operations pass a link that remembers: the log has exactly those."""
    turned_on()
    heard = Recorder()
    store = Operations(FullStore(), links=[heard])
    run(store.set(TOKEN, Secret("made-up")))
    run(store.get(TOKEN))
    run(store.get(Ref(SERVICE, "absent")))
    run(store.exists(TOKEN))
    run(store.list(SERVICE))
    run(store.get_many(SERVICE))
    run(store.set_many(SERVICE, {"one": Secret("made-up"), "two": Secret("made-up")}))
    run(store.create_many(SERVICE, {"three": Secret("made-up")}))
    run(store.get_or_create(TOKEN, lambda: Secret("made-up")))
    run(store.versions(TOKEN))
    run(store.get_version(TOKEN, 1))
    run(store.restore(TOKEN, 1))
    run(store.list_foreign(SERVICE))
    run(store.get_foreign(FOREIGN))
    run(store.delete_foreign(FOREIGN))
    run(store.delete_many(SERVICE, ["one"]))
    run(store.delete(TOKEN))
    run(store.watch(SERVICE)).close()
    assert [operation.verb.name for operation in heard.passed] == [op for op, *_ in told()]
    assert ("get", ["absent"], "missing") in told()
    assert ("get_many", ["token"], "ok") in told()
    assert ("set_many", ["one", "two"], "ok") in told()


def test_a_value_is_in_no_file_of_the_log() -> None:
    directory = turned_on()
    vault = operations()
    run(vault.set(TOKEN, Secret("made-up-4711")))
    run(vault.get(TOKEN))
    everything = b"".join(path.read_bytes() for path in directory.iterdir())
    assert b"made-up-4711" not in everything
    assert b"token" not in everything
    assert SERVICE.encode() not in everything


def test_decrypted_records_have_a_secrets_name_but_not_its_value() -> None:
    turned_on()
    vault = operations()
    run(vault.set(TOKEN, Secret("made-up-4711")))
    run(vault.get(TOKEN))
    records = repr([entry.record.members for entry in entries()])
    assert TOKEN.name in records
    assert "made-up-4711" not in records


def test_refusals_failures_and_reasons_are_recorded() -> None:
    turned_on()
    caller = Caller("tool", "deploy", "an incident", "nginx")
    vault = Operations(operations().store, caller=caller)
    with pytest.raises(NotFoundError):
        run(vault.require(TOKEN))
    with pytest.raises(ArgumentValueError):
        run(vault.set(Ref("com.factorywager.vault", "key"), Secret("made-up")))
    found, refused = entries()[-2:]
    assert found.record.members["end"] == "missing"
    assert refused.record.members["end"] == "ERR_INVALID_ARG_VALUE"
    assert refused.record.members["by"] == "deploy"
    assert refused.record.members["of"]["reason"] == "an incident"
    assert refused.record.members["of"]["for"] == "nginx"
    assert refused.who["pid"] == __import__("os").getpid()


def test_cached_reads_are_counted() -> None:
    turned_on()
    secrets = Secrets("vault", cache=60)
    secrets.set(SERVICE, "token", "made-up")
    for _ in range(10):
        assert secrets.get(SERVICE, "token") == "made-up"
    secrets.close()
    (counted,) = (entry.record for entry in entries() if entry.record.op == "cached")
    assert counted.members["reads"] == 9
    assert counted.members["of"]["reads"] == [[SERVICE, "token", 9]]


def test_async_reads_are_logged_including_a_canceled_one(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("factorywager.middleware.audit.log._LOCK_TIMEOUT", 60)
    turned_on()

    async def work() -> None:
        async with AsyncSecrets("vault") as secrets:
            await secrets.set(SERVICE, "token", "made-up")
            await asyncio.gather(*(secrets.get(SERVICE, "token") for _ in range(50)))
            task = asyncio.create_task(secrets.get(SERVICE, "token"))
            await asyncio.sleep(0)
            task.cancel()
            await asyncio.gather(task, return_exceptions=True)

    asyncio.run(work())
    ends = [end for op, _, end in told() if op == "get"]
    assert ends.count("ok") + ends.count("canceled") == 51
    assert verdict().faults == []


def test_audit_off_applies_immediately_and_audit_on_within_seconds(monkeypatch: pytest.MonkeyPatch) -> None:
    turned_on()
    vault = operations()
    run(vault.set(TOKEN, Secret("made-up")))
    before = len(entries())
    run(switching.turn_off(dry_run=False))
    run(vault.get(TOKEN))
    assert len(entries()) == before + 1
    run(switching.turn_on(operations(), 0))
    monkeypatch.setattr(audit, "monotonic", lambda: inf)  # the seconds have passed
    run(vault.get(TOKEN))
    assert told()[-1] == ("get", ["token"], "ok")
    assert [note.op for note in verdict().notes] == ["off"]


@pytest.mark.parametrize("by_program", [False, True])
def test_required_audit_fails_operations_that_cannot_be_logged(
    monkeypatch: pytest.MonkeyPatch, by_program: bool
) -> None:
    run(operations().set(TOKEN, Secret("made-up")))
    turned_on(*([] if by_program else [REQUIRED]))
    vault = operations(audit=by_program)
    run(vault.get(TOKEN))

    def full(*_: object) -> None:
        raise OSError(28, "no space")

    with monkeypatch.context() as disk:
        disk.setattr("factorywager.system.files.shared.write_at", full)
        for operation in (vault.get(TOKEN), vault.set(TOKEN, Secret("other")), vault.list(SERVICE)):
            with pytest.raises(UnrecordedError, match="no space left"):
                run(operation)
    assert run(vault.get(TOKEN)).reveal() == "made-up"


def test_audit_true_raises_if_logging_is_not_enabled() -> None:
    with pytest.raises(UnrecordedError, match="audit logging is not enabled"):
        run(operations(audit=True).get(TOKEN))


def test_set_succeeds_if_anchoring_the_log_times_out(monkeypatch: pytest.MonkeyPatch) -> None:
    """A process that was stopped (Ctrl-Z) may hold the log's lock."""

    def stopped(log: AuditLog) -> Flow[None]:
        yield from ()
        raise DeadlineError("another process uses the audit log")

    turned_on()
    monkeypatch.setattr(anchors, "is_due", lambda state: True)
    monkeypatch.setattr(AuditLog, "mark_anchored", stopped)
    run(operations().set(TOKEN, Secret("made-up")))
    assert entries()[-1].record.op == "set"


@pytest.mark.parametrize("result", [KeyRecords([object()], [], ["damaged"]), None, True, [1], iter([b""])])
def test_administer_does_not_log_its_action_s_return_value_as_secret_names(result: object) -> None:
    def act(store: object, terms: object) -> Flow[object]:
        yield from ()
        return result

    turned_on()
    events: list[Event] = []
    store = operations(links=[ObserverMiddleware([events.append])]).internally("test")
    verbs = [verb for verb in Verb.ALL if verb not in (Verb.DELETE, Verb.DELETE_MANY)]  # those have their own methods
    for verb in verbs:
        assert run(store.administer(verb, act, SERVICE)) is result
    assert [event.names for event in events] == [()] * len(verbs)
    assert [names for _, names, _ in told()] == [[]] * len(verbs)


def test_audit_event_skips_the_nested_lists_that_release_1_5_0_logged_as_names() -> None:
    record = LogRecord(1, 1, "get_many", {"of": {"service": SERVICE, "names": [[], [], ["damaged"]]}})
    event = AuditEvent("log", record, {})
    assert (event.names, event.refs, event.entries_label) == ([], [], SERVICE)
