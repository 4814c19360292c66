"""Every verb, in every call form, with every argument of every wrong type: the errors are the library's own."""

import asyncio
import inspect
import itertools
import json
from collections.abc import Callable
from contextlib import closing
from datetime import UTC, datetime
from functools import partial
from typing import Any

import pytest

from factorywager import AsyncSecrets, ChangeKind, Event, MemoryStore, Outcome, Secret, Secrets, aio, blocking
from factorywager.errors import ArgumentError, ArgumentTypeError, BestPracticeWarning, CorruptError, NotFoundError

SERVICE = "com.example.forms"
NOT_TEXT: tuple[Any, ...] = (5, 0, 1.5, True, b"bytes", object(), [], ["a", 5], (), {"a": 1}, {5: "x"}, len, set())
WRONG = (*NOT_TEXT, "\0", "", "\ud800")
# by verb, the arguments of a call that is right
RIGHT: dict[str, dict[str, Any]] = {
    "get": {"service": SERVICE, "name": "n"},
    "set": {"service": SERVICE, "name": "n", "value": "v"},
    "delete": {"service": SERVICE, "name": "n"},
    "safe_get": {"service": SERVICE, "name": "n"},
    "exists": {"service": SERVICE, "name": "n"},
    "get_or_create": {"service": SERVICE, "name": "n", "make": lambda: "v"},
    "list": {"service": SERVICE},
    "get_many": {"service": SERVICE, "names": ["n"]},
    "set_many": {"service": SERVICE, "values": {"n": "v"}},
    "versions": {"service": SERVICE, "name": "n"},
    "get_version": {"service": SERVICE, "name": "n", "number": 1},
    "restore": {"service": SERVICE, "name": "n", "number": 1},
    "lease": {"service": SERVICE, "name": "n"},
    "watch": {"service": SERVICE},
}
INTERNAL = ("SecretsBase", "_wrap_blocking", "Flow", "tzinfo", "NoneType", "object at", "call()")


@pytest.fixture(params=[Secrets, AsyncSecrets])
def make(request: pytest.FixtureRequest) -> Callable[..., Any]:
    return lambda **options: request.param(MemoryStore(), interactive=False, **options)


def _settle(result: Any) -> Any:
    return asyncio.run(result) if inspect.iscoroutine(result) else result


def _is_fine(argument: str, wrong: Any) -> bool:
    """Whether this is a right argument after all."""
    if argument == "make":
        return callable(wrong)
    if argument == "number":
        return wrong == 5 and wrong is not True
    if argument == "names":
        return wrong in ([], (), set(), {"a": 1})
    if argument == "values":
        return wrong == {}
    return argument == "value" and wrong == ""


@pytest.mark.parametrize(
    ("verb", "argument"), [(verb, argument) for verb, right in RIGHT.items() for argument in right]
)
@pytest.mark.parametrize("bound", [None, SERVICE])
def test_every_method_raises_argument_error_immediately_for_an_invalid_argument(
    make: Callable[..., Any], verb: str, argument: str, bound: str | None
) -> None:
    method = getattr(make(service=bound), verb)
    for wrong in WRONG:
        if _is_fine(argument, wrong) or (bound and argument == "service" and isinstance(wrong, dict)):
            continue  # a mapping of options that names no service: the facade's own
        arguments = {**RIGHT[verb], argument: wrong}
        positional = [value for name, value in arguments.items() if name != "number"]
        keywords = {name: value for name, value in arguments.items() if name == "number"}
        for call in (partial(method, **arguments), partial(method, *positional, **keywords)):
            with pytest.raises(ArgumentError) as caught:
                call()
            assert not any(word in str(caught.value) for word in INTERNAL), (verb, argument, wrong)


@pytest.mark.parametrize("option", ["store", "service", "timeout", "observers", "cache"])
def test_constructors_reject_invalid_options(option: str) -> None:
    wrong = {"store": [5, []], "service": [5, "", b"x"], "observers": [5, [5], len]}
    for value in wrong.get(option, ["60", 0, -1, [], True]):
        for kind in (Secrets, AsyncSecrets):
            with pytest.raises(ArgumentError):
                kind(**{option: value})


def test_every_method_uses_the_bound_service(make: Callable[..., Any]) -> None:
    facade = make(service=SERVICE)
    run = _settle
    run(facade.set("a", "1"))
    run(facade.set_many({"b": "2", "c": Secret("3")}))
    assert run(facade.get_or_create("d", lambda: "4")) == "4"
    assert run(facade.get_or_create(name="e", make=lambda: "5")) == "5"
    assert run(facade.get_or_create({"name": "a", "make": lambda: "x"})) == "1"
    assert run(facade.get("a")) == run(facade.get(name="a")) == run(facade.get({"name": "a"})) == "1"
    assert run(facade.safe_get("a")) == "1"
    assert run(facade.exists("a")) is True
    assert run(facade.get_many()) == dict(zip("abcde", "12345", strict=True))
    assert run(facade.get_many(["a", "b"])) == run(facade.get_many(names=("a", "b"))) == {"a": "1", "b": "2"}
    assert run(facade.get_many(SERVICE, ["c"])) == {"c": "3"}
    assert [info.name for info in run(facade.list())] == list("abcde")
    assert run(facade.delete("a")) is True
    run(facade.set_many("com.example.another", {"z": "26"}))
    assert run(facade.get_many("com.example.another")) == {"z": "26"}


def test_api_methods_expose_public_qualnames_and_return_annotations() -> None:
    kinds = ((Secrets, False), (AsyncSecrets, True), (blocking.HybridConfig, False), (aio.SecretsManager, True))
    for kind, awaited in kinds:
        for name in ("get", "set", "get_many", "resolve", "safe_get"):
            if not hasattr(kind, name):
                continue
            method = getattr(kind, name)
            assert method.__qualname__ == f"{kind.__name__}.{name}"
            returns = str(inspect.signature(method).return_annotation)
            assert "Flow" not in returns
            assert returns.startswith("collections.abc.Coroutine[") is awaited
    with pytest.raises(TypeError, match=r"^Secrets\.get\(\)"):
        Secrets("memory").get(1, 2, 3)  # type: ignore[call-arg]
    coroutine = AsyncSecrets("memory").get(SERVICE, "n")
    assert (coroutine.__name__, coroutine.__qualname__) == ("get", "AsyncSecrets.get")
    coroutine.close()


def test_hybrid_config_uses_the_service_bound_to_its_secrets_object(monkeypatch: pytest.MonkeyPatch) -> None:
    with blocking.HybridConfig(Secrets(MemoryStore(), service=SERVICE, interactive=False)) as config:
        Secrets(config._secrets.operations.store, service=SERVICE, interactive=False).set("n", "v")
        monkeypatch.setenv("OTHER_ONE", "from the environment")
        assert config.resolve("n") == "v"
        assert config.resolve_many(["n", "other-one"]) == {"n": "v", "other-one": "from the environment"}
        assert config.resolve("absent", default="d") == "d"
        with pytest.raises(NotFoundError, match=SERVICE):
            config.resolve("absent")
        with pytest.raises(ArgumentError):
            config.resolve("absent", default=5)  # type: ignore[arg-type]
    assert blocking.HybridConfig(Secrets("memory"), service="com.example.own")._service == "com.example.own"


def test_secret_supports_hash_len_and_truthiness() -> None:
    one, same, other = Secret("caf\u00e9"), Secret("caf\u00e9".encode()), Secret("x")
    assert hash(one) == hash(same) != hash(other)
    assert {one, same, other} == {one, other}
    assert (len(one), len(other), len(Secret(""))) == (5, 1, 0)
    assert bool(one)
    assert not Secret("")
    for left, right in itertools.combinations((one, other, Secret("")), 2):
        assert left != right


@pytest.mark.external
def test_a_secret_has_a_json_schema() -> None:
    pydantic = pytest.importorskip("pydantic")
    schema = pydantic.TypeAdapter(Secret).json_schema()
    assert schema == {"type": "string", "format": "password", "writeOnly": True}


@pytest.mark.parametrize("kind", [blocking.HybridConfig, aio.HybridConfig, blocking.SecretsManager, aio.SecretsManager])
@pytest.mark.parametrize("given", [5, "com.example.tool", b"x", MemoryStore()])
def test_helper_classes_reject_an_argument_that_is_not_a_facade(kind: Any, given: object) -> None:
    with pytest.raises(ArgumentTypeError, match="Expected 'secrets' to be"):
        kind(given)


@pytest.mark.parametrize("name", [5, None, b"x"])
def test_hybrid_config_rejects_a_name_that_is_not_a_string(name: Any) -> None:
    config = blocking.HybridConfig(Secrets(MemoryStore()))
    with pytest.raises(ArgumentTypeError, match="to be strings"):
        config.resolve(name)
    with pytest.raises(ArgumentTypeError, match="Expected 'services' to be a list"):
        blocking.HybridConfig(services=name or 5)


def test_get_database_url_combines_the_store_and_the_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    secrets = Secrets(MemoryStore(), service=SERVICE, interactive=False)
    config = blocking.HybridConfig(secrets)
    secrets.set_many({"db-host": "db.example", "db-port": "5432", "db-user": "me", "db-database": "shop/eu"})
    with pytest.raises(NotFoundError, match="db-password"):
        config.get_database_url()
    monkeypatch.setenv("DB_PASSWORD", "p@ss: %/?#")
    monkeypatch.setenv("DB_HOST", "not asked: the store has it")
    url = config.get_database_url()
    assert url == "postgresql://me:p%40ss%3A%20%25%2F%3F%23@db.example:5432/shop%2Feu"
    secrets.set("elsewhere", "fw-user")
    secrets.set("db-user", f"fw://{SERVICE}/elsewhere")
    assert config.get_database_url() == url.replace("me:", "fw-user:")
    secrets.set("db-port", "five")
    with pytest.raises(CorruptError, match=f"{SERVICE}/db-port: .*not a valid port") as caught:
        config.get_database_url()
    assert "DB_PORT" in str(caught.value.hint)
    assert asyncio.run(_url(aio.HybridConfig(AsyncSecrets(secrets.operations.store), service="com.example.x"))) == ""


def test_database_user_and_password_are_read_from_one_snapshot() -> None:
    """Another process may replace both at any moment."""
    store = MemoryStore()
    other = Secrets(store, service=SERVICE, interactive=False)
    login = {"db-host": "db", "db-port": "1", "db-database": "shop"}
    other.set_many({**login, "db-user": "old", "db-password": "old"})

    def rotate(event: Event) -> None:
        other.set_many({"db-user": "new", "db-password": "new"})

    config = blocking.HybridConfig(Secrets(store, service=SERVICE, interactive=False, observers=[rotate]))
    assert config.resolve_many(["db-user", "db-password"]) == {"db-user": "old", "db-password": "old"}
    other.set_many({"db-user": "old", "db-password": "old"})
    assert config.get_database_url() == "postgresql://old:old@db:1/shop"


def test_hybrid_config_reports_all_missing_values_in_one_not_found_error() -> None:
    config = blocking.HybridConfig(Secrets(MemoryStore(), service=SERVICE, interactive=False))
    with pytest.raises(NotFoundError, match="5 values are missing") as caught:
        config.get_database_url()
    for name in ("host", "port", "user", "password", "database"):
        assert f"db-{name}: not found in the store or the environment variable DB_{name.upper()}" in str(caught.value)
    with pytest.raises(NotFoundError, match="2 values are missing"):
        config.resolve_many(["one", "two"])


async def _url(config: aio.HybridConfig) -> str:
    try:
        return await config.get_database_url()
    except NotFoundError:
        return ""


def test_change_kinds_and_outcomes_are_string_enums() -> None:
    events: list[Event] = []
    secrets = Secrets(MemoryStore(), service=SERVICE, interactive=False, observers=[events.append])
    with closing(secrets.watch()) as changes:
        secrets.set("n", "v")
        change = next(changes)
    secrets.get("absent")
    assert change.kind is ChangeKind.CREATED
    assert change.kind == "created" == f"{change.kind}"
    assert json.dumps(change) == json.dumps(["created", SERVICE, "n", "memory"])
    assert [event.outcome for event in events] == ["ok", "ok", "missing"]
    assert {event.outcome for event in events} == {Outcome.OK, Outcome.MISSING}
    assert {*ChangeKind} == {"created", "changed", "deleted"}
    assert {*Outcome} == {"ok", "missing", "cached", "canceled", "failed"}


def test_set_accepts_expires_in_the_mapping_form(make: Callable[..., Any]) -> None:
    secrets, moment = make(), datetime(2100, 1, 1, tzinfo=UTC)
    _settle(secrets.set({"service": SERVICE, "name": "n", "value": "v", "expires": moment}))
    (info,) = _settle(secrets.list(SERVICE))
    assert info.expires == moment
    with pytest.raises(ArgumentTypeError, match="'expires'"):
        secrets.set({"service": SERVICE, "name": "n", "value": "v", "expires": "2100-01-01"})


def test_get_database_url_accepts_migrated_entry_names(monkeypatch: pytest.MonkeyPatch) -> None:
    secrets = Secrets(MemoryStore(), service=SERVICE, interactive=False)
    secrets.set_many({"database-host": "db", "database-port": "1", "database-user": "me", "database-name": "shop"})
    monkeypatch.setenv("DATABASE_PASSWORD", "made-up")
    assert blocking.HybridConfig(secrets).get_database_url() == "postgresql://me:made-up@db:1/shop"


@pytest.mark.parametrize("cache", [None, 60])
@pytest.mark.parametrize(
    ("verb", "arguments"),
    [("get", ("token", "sk-default")), ("safe_get", ("token", "sk-default")), ("get_many", ("token",))],
)
def test_passing_a_name_as_the_service_warns(make, verb: str, arguments: tuple[str, ...], cache) -> None:
    secrets = make(service=SERVICE, cache=cache)
    _settle(secrets.set("token", "stored"))
    with pytest.warns(BestPracticeWarning, match="'token' was read as a service") as caught:
        assert not _settle(getattr(secrets, verb)(*arguments))
    (warning,) = caught
    assert warning.filename == __file__
    assert "sk-default" not in str(warning.message)


@pytest.mark.filterwarnings("error", "ignore::ResourceWarning")  # the garbage of other tests
def test_get_from_an_explicit_service_other_than_the_bound_one_does_not_warn(make) -> None:
    secrets = make(service="own")
    with pytest.warns(BestPracticeWarning, match="too generic"):
        _settle(secrets.set("other", "token", "stored"))
    assert _settle(secrets.get("other", "token")) == "stored"
    for arguments in (("missing",), ("own", "missing"), (SERVICE, "missing")):
        assert _settle(secrets.get(*arguments)) is None
    assert _settle(make().get("my-cli-tool", "missing")) is None


@pytest.mark.parametrize(("verb", "arguments"), [("get", ("token",)), ("delete", ("token",)), ("set", ("token", "v"))])
def test_a_call_without_any_service_says_how_to_give_one(make, verb: str, arguments: tuple[str, ...]) -> None:
    with pytest.raises(ArgumentTypeError) as caught:
        getattr(make(), verb)(*arguments)
    assert "`service=`" in caught.value.hint
