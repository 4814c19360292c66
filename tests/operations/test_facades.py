"""Everything that a facade can do passes the chain exactly once, cached reads included."""

import asyncio
import inspect
import threading
from collections.abc import Callable
from typing import Any

import pytest

from factorywager import AsyncSecrets, Event, Secrets
from factorywager.api.secrets_base import SecretsBase
from factorywager.cli.vault.vault import VaultOperations
from factorywager.errors import (
    AccessDeniedError,
    ArgumentTypeError,
    ArgumentValueError,
    NotFoundError,
)
from factorywager.flow import Flow, blocking
from factorywager.flow.verb import verb as facade_verb
from factorywager.model import Ref
from factorywager.model.operation import Verb
from factorywager.operations import Operations
from factorywager.testing import caller as kit
from harness.mocks.full_store import SERVICE, TOKEN, FullStore, Recorder, link

# --- both facades ---------------------------------------------------------------------------------------

# every public method that asks the store, and what is heard of it
CALLS: dict[str, tuple[Callable[[Any], Any], list[tuple[str, tuple[str, ...], str]]]] = {
    "get": (lambda s: s.get(*TOKEN), [("get", ("token",), "ok")]),
    "set": (lambda s: s.set(*TOKEN, "two"), [("set", ("token",), "ok")]),
    "delete": (lambda s: s.delete(SERVICE, "absent"), [("delete", ("absent",), "missing")]),
    "safe_get": (lambda s: s.safe_get(*TOKEN), [("get", ("token",), "ok")]),
    "exists": (lambda s: s.exists(*TOKEN), [("exists", ("token",), "ok")]),
    "get_or_create": (
        lambda s: s.get_or_create(SERVICE, "new", lambda: "made"),
        [("get_or_create", ("new",), "ok")],
    ),
    "list": (lambda s: s.list(SERVICE), [("list", (), "ok")]),
    "get_many": (lambda s: s.get_many(SERVICE, ["token", "absent"]), [("get_many", ("token", "absent"), "ok")]),
    "set_many": (lambda s: s.set_many(SERVICE, {"a": "1", "b": ""}), [("set_many", ("a", "b"), "ok")]),
    "versions": (lambda s: s.versions(*TOKEN), [("versions", ("token",), "ok")]),
    "get_version": (lambda s: s.get_version(*TOKEN, number=2), [("get_version", ("token",), "missing")]),
    "restore": (lambda s: s.restore(*TOKEN, number=1), [("restore", ("token",), "ok")]),
    "lease": (lambda s: _leased(s), [("get", ("token",), "ok")]),
    "watch": (lambda s: _watched(s), [("watch", (), "ok")]),
}


def _leased(secrets: kit.Caller) -> None:
    with secrets.lease(*TOKEN) as view:
        assert bytes(view) == b"one"


def _watched(secrets: kit.Caller) -> None:
    if secrets.loop is None:
        secrets.wrapped.watch(SERVICE).close()
        return

    async def begin() -> None:
        changes = secrets.wrapped.watch(SERVICE)
        task = asyncio.ensure_future(anext(changes))
        await asyncio.sleep(0)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task

    secrets.settle(begin())


def test_parametrized_cases_of_this_file_cover_every_public_method_of_the_secrets_class() -> None:
    verbs = {name for name, value in vars(SecretsBase).items() if isinstance(value, facade_verb)}
    assert set(CALLS) == {*verbs, "lease", "watch"}
    public = {name for name in dir(Secrets) if not name.startswith("_")}
    assert public - set(CALLS) == {"clear", "close", "operations"}


@pytest.mark.parametrize("call", CALLS)
def test_every_facade_call_passes_the_middleware_once(facade: str, full: FullStore, call: str) -> None:
    full.put("token")
    events: list[Event] = []
    secrets = kit.make_caller(facade, "Secrets", full, observers=[events.append])
    act, expected = CALLS[call]
    act(secrets)
    kit.close_caller(secrets)
    assert [(event.operation, event.names, event.outcome) for event in events] == expected
    assert {event.service for event in events} == {SERVICE}


@pytest.mark.parametrize("kind", ["SecretsManager", "HybridConfig"])
def test_every_helper_class_call_passes_the_middleware_once(
    facade: str, full: FullStore, kind: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("HOST", "PORT", "USER", "PASSWORD", "DATABASE"):
        monkeypatch.setenv(f"DB_{name}", "5432")
    full.put("token")
    full.put("tier-api-token")
    calls: dict[str, Callable[[Any], Any]] = {
        "store_securely": lambda one: one.store_securely("token", "two"),
        "retrieve_securely": lambda one: one.retrieve_securely("token"),
        "safe_get": lambda one: one.safe_get("token"),
        "get_api_token": lambda one: one.get_api_token(),
        "resolve": lambda one: one.resolve("token"),
        "resolve_many": lambda one: one.resolve_many(["token"]),
        "get_database_url": lambda one: one.get_database_url(),
    }
    secrets = kit.make_caller(facade, "Secrets", full, observers=[lambda event: events.append(event)])
    one = kit.make_caller(facade, kind, secrets.wrapped, service=SERVICE)
    public = {name for name in dir(type(one.wrapped)) if not name.startswith("_")}
    public -= {"close", "aclose"}
    assert public <= set(calls)
    for name in public:
        events: list[Event] = []
        calls[name](one)
        assert len(events) == 1, name
    kit.close_caller(secrets)


def test_get_many_event_lists_the_names_read_from_a_whole_service(full: FullStore) -> None:
    full.put("a")
    full.put("b")
    events: list[Event] = []
    Secrets(full, observers=[events.append]).get_many(SERVICE)
    assert [(event.name, event.names) for event in events] == [(None, ("a", "b"))]


# --- cached reads ---------------------------------------------------------------------------------------


def test_observers_get_an_event_with_the_secret_names_for_each_cache_hit(facade: str, full: FullStore) -> None:
    for name in ("a", "b"):
        full.put(name)
    events: list[Event] = []
    secrets = kit.make_caller(facade, "Secrets", full, cache=60, observers=[events.append], service=SERVICE)
    for _ in range(3):
        assert secrets.get("a") == "one"
    for _ in range(2):
        assert secrets.get_many(names=["a", "b"]) == {"a": "one", "b": "one"}
    assert secrets.get(SERVICE, "b") == "one"
    kit.close_caller(secrets)
    assert [(event.operation, event.names, event.outcome) for event in events] == [
        ("get", ("a",), "ok"),
        ("get", ("a",), "cached"),
        ("get", ("a",), "cached"),
        ("get_many", ("a", "b"), "ok"),
        ("get_many", ("a", "b"), "cached"),
        ("get", ("b",), "cached"),
    ]
    assert full.asked.count("get") + full.asked.count("get_many") == 2


def test_middleware_can_reject_a_cached_read(full: FullStore) -> None:
    full.put("token")
    secrets = Secrets(full, cache=60)
    allowed = True

    def gate(operation, context, onward) -> Flow[Any]:
        if not allowed:
            raise AccessDeniedError("not granted any more")
        return (yield from onward())

    _with_links(secrets, full, [link(gate)])
    assert [secrets.get(*TOKEN) for _ in range(2)] == ["one", "one"]
    allowed = False
    for call in (lambda: secrets.get(*TOKEN), lambda: secrets.get_many(SERVICE, ["token"])):
        with pytest.raises(AccessDeniedError):
            call()


def test_middleware_that_skips_cached_reads_keeps_the_fast_path(full: FullStore) -> None:
    full.put("token")
    secrets = Secrets(full, cache=60)
    recorder = Recorder()
    recorder.every_read = False
    _with_links(secrets, full, [recorder])
    for _ in range(5):
        secrets.get(*TOKEN)
    assert len(recorder.passed) == 1
    cache = secrets.operations.cache
    assert cache is not None
    assert cache.take_counts() == {TOKEN: 4}


def test_reads_from_the_cache_are_counted_exactly_and_by_name(full: FullStore) -> None:
    names = ["a", "b", "c"]
    for name in names:
        full.put(name)
    secrets = Secrets(full, cache=60)
    secrets.get_many(SERVICE, names)
    cache = secrets.operations.cache
    assert cache is not None
    assert cache.take_counts() == {}
    start = threading.Barrier(4)

    def read() -> None:
        start.wait()
        for _ in range(500):
            secrets.get(SERVICE, "a")
            secrets.get_many(SERVICE, ["a", "b"])

    taken = {Ref(SERVICE, name): 0 for name in names}
    threads = [threading.Thread(target=read) for _ in range(4)]
    for thread in threads:
        thread.start()
    while any(thread.is_alive() for thread in threads):
        for ref, count in cache.take_counts().items():
            taken[ref] += count
    for ref, count in cache.take_counts().items():
        taken[ref] += count
    assert taken == {Ref(SERVICE, "a"): 4000, Ref(SERVICE, "b"): 2000, Ref(SERVICE, "c"): 0}
    secrets.clear()
    assert secrets.get(SERVICE, "c") == "one"
    assert secrets.get(SERVICE, "c") == "one"
    assert cache.take_counts() == {Ref(SERVICE, "c"): 1}


def test_clearing_the_cache_keeps_its_hit_counts(full: FullStore) -> None:
    full.put("token")
    secrets = Secrets(full, cache=60)
    for _ in range(3):
        secrets.get(*TOKEN)
    secrets.clear()
    cache = secrets.operations.cache
    assert cache is not None
    assert cache.take_counts() == {TOKEN: 2}
    assert cache.take_counts() == {}


@pytest.mark.parametrize("settings", [{}, {"observers": [lambda event: None]}], ids=["plain", "observed"])
@pytest.mark.parametrize("kind", [Secrets, AsyncSecrets])
def test_get_and_get_many_keep_their_signatures_and_docstrings_if_caching_is_on(
    kind: Any, settings: dict[str, Any]
) -> None:
    for name in ("get", "get_many"):
        cached, plain = getattr(kind("memory", cache=60, **settings), name), getattr(kind("memory"), name)
        assert inspect.signature(cached) == inspect.signature(plain)
        assert cached.__doc__ == plain.__doc__
        assert cached.__name__ == name


# --- history ---------------------------------------------------------------------------------------------


class _Forgetful:
    """A store that has the three methods and no ability."""

    name = "forgetful"

    def get(self, *_: object) -> Flow[None]:
        yield from ()

    set = delete = get

    def close(self) -> None:
        pass


def test_version_methods_raise_an_error_naming_the_store_if_it_keeps_no_versions(facade: str) -> None:
    secrets = kit.make_caller(facade, "Secrets", _Forgetful())
    for call in (
        lambda: secrets.versions(*TOKEN),
        lambda: secrets.get_version(*TOKEN, number=1),
        lambda: secrets.restore(*TOKEN, number=1),
    ):
        with pytest.raises(ArgumentValueError, match="the forgetful store does not keep previous versions"):
            call()
    kit.close_caller(secrets)


@pytest.mark.parametrize("number", [0, -1, True, 1.0, "1", None])
def test_get_version_and_restore_reject_a_number_that_is_not_a_positive_integer(number: object) -> None:
    for call in (Secrets("memory").get_version, Secrets("memory").restore):
        with pytest.raises(ArgumentTypeError, match="positive integer"):
            call(*TOKEN, number=number)


def test_get_returns_the_restored_version_despite_the_cache(facade: str, tmp_path) -> None:
    from factorywager.stores.vault.store import VaultStore

    events: list[Event] = []
    store = VaultStore(tmp_path / "vault")
    secrets = kit.make_caller(facade, "Secrets", store, service=SERVICE, cache=60, observers=[events.append])
    assert secrets.versions("token") == []
    for value in ("one", "two"):
        secrets.set("token", value)
    assert secrets.get("token") == "two"
    assert [(version.number, version.current) for version in secrets.versions("token")] == [(1, False), (2, True)]
    assert secrets.get_version("token", number=1) == "one"
    assert secrets.get_version("token", number=9) is None
    secrets.restore("token", number=1)
    assert secrets.get("token") == "one"
    assert [version.number for version in secrets.versions("token") if version.current] == [3]
    with pytest.raises(NotFoundError, match="version 9 not found"):
        secrets.restore("token", number=9)
    assert secrets.exists("token")
    kit.close_caller(secrets)
    assert [event.operation for event in events].count("restore") == 2
    assert all(event.service == SERVICE for event in events)


def test_vault_administration_passes_the_middleware(tmp_path) -> None:
    from factorywager.stores.vault.store import VaultStore
    from factorywager.stores.vault.wire import Mode

    recorder = Recorder()
    store = VaultStore(tmp_path / "vault")
    vault = VaultOperations(Operations(store, links=[recorder]))
    blocking.run(vault.init(Mode.KEY_FILE, None))
    blocking.run(vault.rekey(None, None))
    assert blocking.run(vault.status()).exists
    store.close()
    assert [operation.verb for operation in recorder.passed] == [Verb.INIT, Verb.REKEY, Verb.STATUS]


def _with_links(secrets: Secrets, store: FullStore, links: list[Any]) -> None:
    """As the facade would be made if it took links."""
    cache = secrets.operations.cache
    assert cache is not None
    secrets._operations = Operations(store, links=links, cache=cache)
    del secrets.get, secrets.get_many  # type: ignore[attr-defined]
    secrets._install_cache_fast_path(cache)
