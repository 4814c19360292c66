"""The chain round a store: links refuse before the store is asked, and nothing afterwards changes the outcome."""

import asyncio
import warnings
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from factorywager import AsyncSecrets, Caller, Event, MemoryStore, Secrets
from factorywager.errors import (
    AccessDeniedError,
    ArgumentValueError,
    DeadlineError,
    ObserverWarning,
    PlatformError,
    SecretReleasedError,
)
from factorywager.flow import Deadline, Flow, Request, Work, blocking
from factorywager.model import Info, Ref, Secret
from factorywager.model import ref as reserved
from factorywager.model.operation import Operation, Verb
from factorywager.operations import Operations
from factorywager.stores.store import Terms
from factorywager.stores.vault.store import VaultStore
from factorywager.testing import caller as kit
from harness.mocks.full_store import FOREIGN, SERVICE, TOKEN, FullStore, Recorder, link


def _made() -> Secret:
    return Secret("made up")


# one call for each verb of Operations, and the names it is about
ACTS: dict[Verb, tuple[Callable[[Operations], Flow[Any]], str | None, tuple[str, ...]]] = {
    Verb.GET: (lambda o: o.get(TOKEN), SERVICE, ("token",)),
    Verb.SET: (lambda o: o.set(TOKEN, _made()), SERVICE, ("token",)),
    Verb.DELETE: (lambda o: o.delete(TOKEN), SERVICE, ("token",)),
    Verb.EXISTS: (lambda o: o.exists(TOKEN), SERVICE, ("token",)),
    Verb.GET_OR_CREATE: (lambda o: o.get_or_create(TOKEN, _made), SERVICE, ("token",)),
    Verb.LIST: (lambda o: o.list(SERVICE), SERVICE, ()),
    Verb.GET_MANY: (lambda o: o.get_many(SERVICE, ["a", "b"]), SERVICE, ("a", "b")),
    Verb.SET_MANY: (lambda o: o.set_many(SERVICE, {"a": _made(), "b": _made()}), SERVICE, ("a", "b")),
    Verb.CREATE_MANY: (lambda o: o.create_many(SERVICE, {"a": _made(), "b": _made()}), SERVICE, ("a", "b")),
    Verb.DELETE_MANY: (lambda o: o.delete_many(SERVICE, ["a", "b"]), SERVICE, ("a", "b")),
    Verb.WATCH: (lambda o: o.watch(SERVICE), SERVICE, ()),
    Verb.VERSIONS: (lambda o: o.versions(TOKEN), SERVICE, ("token",)),
    Verb.GET_VERSION: (lambda o: o.get_version(TOKEN, 1), SERVICE, ("token",)),
    Verb.RESTORE: (lambda o: o.restore(TOKEN, 1), SERVICE, ("token",)),
    Verb.LIST_FOREIGN: (lambda o: o.list_foreign(SERVICE), SERVICE, ()),
    Verb.GET_FOREIGN: (lambda o: o.get_foreign(FOREIGN), SERVICE, ("token",)),
    Verb.DELETE_FOREIGN: (lambda o: o.delete_foreign(FOREIGN), SERVICE, ("token",)),
    **{
        verb: (lambda o, verb=verb: o.administer(verb, lambda store, terms: store.exists(TOKEN, terms)), None, ())
        for verb in (Verb.INIT, Verb.STATUS, Verb.UNLOCK, Verb.LOCK, Verb.REKEY, Verb.REPAIR, Verb.EXAMINE, Verb.BACKUP)
    },
}


def test_parametrized_cases_of_this_file_cover_every_store_operation() -> None:
    assert set(ACTS) == set(Verb.ALL)
    assert all(getattr(Verb, repr(verb).removeprefix("Verb.")) is verb for verb in Verb.ALL)


@pytest.mark.parametrize("verb", Verb.ALL, ids=str)
def test_every_store_operation_passes_through_each_middleware_once(full: FullStore, verb: Verb) -> None:
    act, service, names = ACTS[verb]
    events: list[Event] = []
    links = [Recorder(), Recorder()]
    who = Caller("deploy", reason="nightly")
    blocking.run(act(Operations(full, links=links, observers=[events.append], caller=who)))
    assert [link.passed for link in links] == [[Operation(verb, service, names, who)]] * 2
    (event,) = events
    assert (event.operation, event.store, event.service, event.names) == (verb.name, "full", service, names)
    assert event.name == (names[0] if len(names) == 1 else None)
    assert event.caller is who


@pytest.mark.parametrize("verb", Verb.ALL, ids=str)
def test_middleware_can_reject_a_call_before_it_reaches_the_store(full: FullStore, verb: Verb) -> None:
    def refuse(operation, context, onward) -> Flow[Any]:
        yield from ()
        raise AccessDeniedError("not granted")

    events: list[Event] = []
    operations = Operations(full, links=[link(refuse)], observers=[events.append])
    with pytest.raises(AccessDeniedError, match="not granted") as caught:
        blocking.run(ACTS[verb][0](operations))
    assert full.asked == []
    assert caught.value.store == "full"
    assert [event.outcome for event in events] == ["ERR_SECRETS_ACCESS_DENIED"]


def test_secret_value_is_wiped_from_memory_if_middleware_rejects_the_write(full: FullStore) -> None:
    def refuse(operation, context, onward) -> Flow[Any]:
        raise AccessDeniedError("not granted")

    operations = Operations(full, links=[link(refuse)])
    one, two = _made(), _made()
    for flow in (operations.set(TOKEN, one), operations.set_many(SERVICE, {"a": two})):
        with pytest.raises(AccessDeniedError):
            blocking.run(flow)
    for value in (one, two):
        with pytest.raises(SecretReleasedError):
            value.reveal()


def test_call_rejected_by_middleware_does_not_trigger_default_store_selection() -> None:
    """The choice asks the system's store whether it is there; a refused operation chooses nothing."""
    from factorywager.model.settings import Settings
    from factorywager.stores.registry import PROVIDERS

    def refuse(operation, context, onward) -> Flow[Any]:
        raise AccessDeniedError("not granted")

    choice = PROVIDERS.open_default(Settings.current())
    with pytest.raises(AccessDeniedError):
        blocking.run(Operations(choice, links=[link(refuse)]).get(TOKEN))
    assert choice.chosen is None


def test_middleware_can_record_a_call_before_it_runs(full: FullStore) -> None:
    order: list[str] = []

    def write_down(operation, context, onward) -> Flow[Any]:
        yield Work(lambda: order.append(f"about to {operation.verb}"), context.terms.deadline)
        result = yield from onward()
        yield Work(lambda: order.append(f"did {operation.verb} in {context.store_name}"), context.terms.deadline)
        return result

    full.asked = order
    operations = Operations(full, links=[link(write_down)])
    blocking.run(operations.set(TOKEN, _made()))
    assert order == ["about to set", "set", "did set in full"]


# --- afterwards -----------------------------------------------------------------------------------------


def _raises(operation, context, onward) -> Flow[Any]:
    yield from onward()
    raise RuntimeError("the log is full")


def _raises_whatever_happens(operation, context, onward) -> Flow[Any]:
    try:
        yield from onward()
    finally:
        raise AccessDeniedError("too late")


def _returns_something_else(operation, context, onward) -> Flow[Any]:
    yield from onward()
    return "something else"


def _swallows(operation, context, onward) -> Flow[Any]:
    try:
        yield from onward()
    except Exception:
        return None


AFTERWARDS = [_raises, _raises_whatever_happens, _returns_something_else, _swallows]


@pytest.mark.parametrize("late", AFTERWARDS)
def test_middleware_error_after_a_successful_store_call_does_not_fail_the_call(full: FullStore, late) -> None:
    operations = Operations(full, links=[link(late)])
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        blocking.run(operations.set(TOKEN, Secret("made up")))
        value = blocking.run(operations.get(TOKEN))
    assert value is not None
    assert value.reveal() == "made up"
    ours = [warning for warning in caught if issubclass(warning.category, ObserverWarning)]
    assert len(ours) == (2 if "raises" in late.__name__ else 0)
    assert "log is full" not in str([str(warning.message) for warning in ours])  # another's text could hold a value


@pytest.mark.parametrize("late", AFTERWARDS)
def test_middleware_error_after_a_failed_store_call_does_not_hide_the_store_error(full: FullStore, late) -> None:
    full.failure = PlatformError("the disk is on fire")
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", ObserverWarning)
        with pytest.raises(PlatformError, match="on fire") as caught:
            blocking.run(Operations(full, links=[link(late)]).get(TOKEN))
    assert caught.value is full.failure


def test_middleware_that_does_not_call_next_is_not_a_success(full: FullStore) -> None:
    def forgets(operation, context, onward) -> Flow[Any]:
        yield from ()

    with pytest.raises(RuntimeError, match=r"forgets returned without forwarding the set of com\.example\.chain/token"):
        blocking.run(Operations(full, links=[link(forgets)]).set(TOKEN, _made()))
    assert full.asked == []


@pytest.mark.parametrize("failure", [None, PlatformError("the disk is on fire")])
def test_an_observer_that_raises_emits_one_warning_and_changes_nothing(
    full: FullStore, failure: Exception | None
) -> None:
    def broken(event: Event) -> None:
        raise ZeroDivisionError

    events: list[Event] = []
    secrets = Secrets(full, observers=[broken, events.append])
    full.failure = failure

    def store() -> None:
        if failure is None:
            secrets.set(*TOKEN, "made up")
            return
        with pytest.raises(PlatformError, match="on fire"):
            secrets.set(*TOKEN, "made up")

    with pytest.warns(
        ObserverWarning, match=r"an observer failed during the set of com\.example\.chain/token"
    ) as caught:
        store()
    assert len(caught) == 1
    assert [event.outcome for event in events] == ["ok" if failure is None else "ERR_SECRETS_PLATFORM_ERROR"]


def test_failing_observer_does_not_fail_set_even_if_warnings_are_errors(full: FullStore, monkeypatch) -> None:
    def broken(event: Event) -> None:
        raise ZeroDivisionError

    shown: list[str] = []
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        monkeypatch.setattr(warnings, "showwarning", lambda message, *_: shown.append(str(message)))
        Secrets(full, observers=[broken]).set(*TOKEN, "made up")
    assert [text.partition(" (")[0] for text in shown] == [f"an observer failed during the set of {TOKEN}"]


# --- time and cancellation ------------------------------------------------------------------------------


def test_observers_see_a_canceled_task_as_canceled(full: FullStore) -> None:
    events: list[Event] = []
    recorder = Recorder()
    secrets = AsyncSecrets(full, observers=[events.append])
    operations = Operations(full, links=[recorder])

    async def main() -> None:
        from factorywager.flow import asynchronous

        for awaitable in (secrets.get(*TOKEN), asynchronous.run(operations.get(TOKEN))):
            reached = asyncio.Event()
            waiting.append(reached)
            task = asyncio.create_task(awaitable)
            await reached.wait()
            task.cancel()
            with pytest.raises(asyncio.CancelledError):
                await task

    waiting: list[asyncio.Event] = []

    class Forever(Request[None]):
        async def perform_async(self) -> None:
            waiting[-1].set()
            await asyncio.Event().wait()

    def get(ref: Ref, terms: Terms) -> Flow[Secret | None]:
        yield Forever()
        return None

    full.get = get  # type: ignore[method-assign]
    asyncio.run(main())
    assert [(event.operation, event.name, event.outcome) for event in events] == [("get", "token", "canceled")]
    assert [type(result) for result in recorder.results] == [asyncio.CancelledError]


def test_interrupt_in_middleware_after_the_store_call_reaches_the_caller(full: FullStore) -> None:
    """A cancellation comes from the caller, so that it is not a failure to be hidden."""

    def interrupted(operation, context, onward) -> Flow[Any]:
        yield from onward()
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        blocking.run(Operations(full, links=[link(interrupted)]).set(TOKEN, _made()))


def test_a_timeout_names_the_entry_and_reaches_observers(facade: str) -> None:
    class Slow(MemoryStore):
        def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
            yield Work(lambda: None, terms.deadline)
            raise terms.deadline.error("the store did not answer")

    events: list[Event] = []
    secrets = kit.make_caller(facade, "Secrets", Slow(), timeout=0.01, observers=[events.append])
    with pytest.raises(DeadlineError) as caught:
        secrets.get(*TOKEN)
    kit.close_caller(secrets)
    assert (caught.value.store, caught.value.service, caught.value.name) == ("memory", *TOKEN)
    assert [event.outcome for event in events] == ["ERR_SECRETS_TIMEOUT"]


@pytest.mark.parametrize(
    ("verb", "done"), [("set", "stored"), ("set_many", "stored"), ("get_or_create", "stored"), ("delete", "deleted")]
)
def test_write_timeout_says_the_change_may_have_been_made(facade: str, verb: str, done: str) -> None:
    class Mute(MemoryStore):
        def _unanswered(self, *arguments: Any) -> Flow[Any]:
            yield from ()
            raise Deadline(5).error("the store did not answer")

        set = set_many = delete = create = create_many = _unanswered

    secrets = kit.make_caller(facade, "Secrets", Mute())
    entry = {"set_many": (TOKEN.service, {TOKEN.name: "made-up"}), "get_or_create": (*TOKEN, lambda: "made-up")}
    with pytest.raises(DeadlineError, match=f"within 5 s; the secret may still have been {done}") as caught:
        getattr(secrets, verb)(*entry.get(verb, (*TOKEN, "made-up")[: 2 if verb == "delete" else 3]))
    kit.close_caller(secrets)
    assert "fw list --store memory --service" in str(caught.value.hint)


def test_lock_timeout_does_not_say_the_write_may_have_been_made(tmp_path: Path) -> None:
    store, other = VaultStore(tmp_path), VaultStore(tmp_path)
    for each in (store, other):
        blocking.run(Operations(each).set(TOKEN, _made()))
    with other.access.borrow(Deadline(None)) as opened, opened.engine.writing(), pytest.raises(DeadlineError) as caught:
        blocking.run(Operations(store, timeout=0.01).set(TOKEN, _made()))
    assert "may still" not in str(caught.value)
    store.close()
    other.close()


def test_observers_get_the_outcome_failed_for_an_unexpected_exception(full: FullStore) -> None:
    def broken() -> Secret:
        raise ZeroDivisionError

    events: list[Event] = []
    with pytest.raises(ZeroDivisionError):
        blocking.run(Operations(full, observers=[events.append]).get_or_create(TOKEN, broken))
    assert [event.outcome for event in events] == ["failed"]


# --- this program's own services ------------------------------------------------------------------------

RESERVED = [reserved.VAULT_KEYS_SERVICE, reserved.SCAN_SERVICE, f"{reserved.BENCH_SERVICE}.run"]


@pytest.mark.parametrize("service", RESERVED)
def test_writes_to_a_reserved_service_are_rejected_unless_the_call_is_internal(full: FullStore, service: str) -> None:
    ref = Ref(service, "key")
    own = Operations(full).internally("bookkeeping")
    blocking.run(own.set(ref, _made()))
    full.asked.clear()
    operations = Operations(full)
    theirs = FOREIGN._replace(service=service)
    for flow in (
        operations.set(ref, _made()),
        operations.delete(ref),
        operations.get_or_create(ref, _made),
        operations.set_many(service, {"key": _made()}),
        operations.create_many(service, {"key": _made()}),
        operations.restore(ref, 1),
        operations.delete_foreign(theirs),
    ):
        with pytest.raises(ArgumentValueError, match=f"{service}: this service is reserved") as caught:
            blocking.run(flow)
        assert "--internal" not in str(caught.value.hint)  # an option of the command line
    assert full.asked == []
    assert blocking.run(own.delete(ref))


def test_reserved_services_are_listed_only_when_asked_for(full: FullStore) -> None:
    full.put("token")
    own = Operations(full).internally("bookkeeping")
    blocking.run(own.set(Ref(reserved.SCAN_SERVICE, "key"), _made()))
    operations = Operations(full)

    def names(infos: list[Info]) -> list[str]:
        return [info.service for info in infos]

    assert names(blocking.run(operations.list())) == [SERVICE]
    assert names(blocking.run(operations.list(reserved.SCAN_SERVICE))) == [reserved.SCAN_SERVICE]
    assert names(blocking.run(own.list())) == [SERVICE, reserved.SCAN_SERVICE]
    assert blocking.run(operations.get(Ref(reserved.SCAN_SERVICE, "key"))) is not None


def test_internal_calls_report_their_caller_and_purpose(full: FullStore) -> None:
    events: list[Event] = []
    operations = Operations(full, observers=[events.append], caller=Caller("factorywager", "scan"))
    blocking.run(operations.internally("fingerprints").exists(TOKEN))
    blocking.run(operations.on(MemoryStore()).exists(TOKEN))
    assert [event.caller for event in events] == [
        Caller("factorywager", "scan", "fingerprints", internal=True),
        Caller("factorywager", "scan"),
    ]
    assert [event.store for event in events] == ["full", "memory"]


@pytest.mark.parametrize("ability", ["create", "set"])
def test_get_or_create_retries_if_the_new_entry_is_deleted_concurrently(ability: str) -> None:
    class Deleting(MemoryStore):
        deletions = 0

        def set(self, ref: Ref, *given: Any) -> Flow[None]:
            yield from super().set(ref, *given)
            yield from self._delete(ref, given[1])

        def create(self, ref: Ref, *given: Any) -> Flow[bool]:
            created = yield from super().create(ref, *given)
            yield from self._delete(ref, given[1])
            return created

        def _delete(self, ref: Ref, terms: Terms) -> Flow[None]:
            if self.deletions < 2:
                self.deletions += 1
                yield from self.delete(ref, terms)

    if ability == "set":
        Deleting.create = None  # type: ignore[assignment,method-assign]
    store = Deleting()
    assert blocking.run(Operations(store).get_or_create(TOKEN, _made)) == _made()
    assert store.deletions == 2


def test_changing_the_operations_timeout_also_changes_the_timeout_of_text_reads() -> None:
    operations = Operations(MemoryStore(), timeout=1)
    assert operations.texts.timeout == 1
    operations.timeout = 5
    assert operations.texts.timeout == 5
