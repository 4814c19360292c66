"""Non-UTF-8 values: errors name the entry and are caught like other failures; warnings point at the caller's line."""

import asyncio
import inspect
import os
import pickle
import warnings
from collections.abc import Callable
from typing import Any

import pytest

from factorywager import AsyncSecrets, Event, MemoryStore, Ref, Secret, Secrets, blocking
from factorywager.api import database
from factorywager.errors import ArgumentValueError, CorruptError, ExpiredWarning, NotFoundError, UnreadableWarning
from factorywager.flow.blocking import run
from factorywager.model.partial_values import PartialValues
from factorywager.testing.caller import Caller

SERVICE = "com.example.text"


@pytest.fixture
def secrets() -> Secrets:
    secrets = Secrets(MemoryStore(), service=SERVICE, interactive=False)
    secrets.set("bytes", Secret(b"\xff\xfe"))
    return secrets


def test_hybrid_config_warns_and_uses_the_environment_for_a_binary_value(
    secrets: Secrets, monkeypatch: pytest.MonkeyPatch
) -> None:
    config = blocking.HybridConfig(secrets, service=SERVICE)
    monkeypatch.setenv("BYTES", "from the environment")
    with pytest.warns(UnreadableWarning, match=f"{SERVICE}/bytes"):
        assert config.resolve("bytes") == "from the environment"
    monkeypatch.delenv("BYTES")
    with pytest.raises(CorruptError, match=f"memory: {SERVICE}/bytes"):
        config.resolve("bytes")


@pytest.mark.skipif(os.name == "nt", reason="Windows's environment is text")
def test_non_utf8_environment_variable_is_named_in_the_error(secrets: Secrets, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(os.environb, b"ABSENT", b"\xff")
    with pytest.raises(CorruptError, match=r"the environment variable ABSENT is not valid UTF-8"):
        blocking.HybridConfig(secrets, service=SERVICE).resolve("absent")


def test_secrets_manager_error_names_the_binary_entry(secrets: Secrets) -> None:
    manager = blocking.SecretsManager(secrets, service=SERVICE)
    with pytest.raises(CorruptError, match=f"memory: {SERVICE}/bytes"):
        manager.retrieve_securely("bytes")
    with pytest.warns(UnreadableWarning):
        assert manager.safe_get("bytes") is None


def test_database_load_error_names_the_binary_entry(secrets: Secrets) -> None:
    for field in ("port", "user", "password", "database"):
        secrets.set(f"db-{field}", "1")
    secrets.set("db-host", Secret(b"\xff"))
    with pytest.raises(CorruptError, match=f"memory: {SERVICE}/db-host"):
        run(database.load(secrets.operations, SERVICE))


class TextStore(MemoryStore):
    name = "text"
    text_only = True


@pytest.mark.parametrize("verb", ["set", "set_many", "get_or_create"])
def test_text_only_store_rejects_a_binary_value_before_writing_anything(verb: str) -> None:
    with Secrets(TextStore(), service=SERVICE, interactive=False) as secrets:
        calls = {
            "set": lambda: secrets.set("bytes", Secret(b"\xff")),
            "set_many": lambda: secrets.set_many(SERVICE, {"good": "one", "bytes": Secret(b"\xff")}),
            "get_or_create": lambda: run(
                secrets.operations.get_or_create(Ref(SERVICE, "bytes"), lambda: Secret(b"\xff"))
            ),
        }
        with pytest.raises(ArgumentValueError, match="the text store only supports text"):
            calls[verb]()
        assert secrets.list() == []


def test_partial_values_is_a_dict_of_the_readable_entries() -> None:
    several: PartialValues[str] = PartialValues({"a": "1"}, {"b": CorruptError("damaged", name="b")})
    assert several == {"a": "1"}
    assert list(several) == ["a"]
    assert len(several) == 1
    assert "b" in several
    assert "c" not in several
    assert several.get("c", "x") == "x"
    assert dict(several) == {**several} == {"a": "1"}
    copied = pickle.loads(pickle.dumps(several))
    assert copied == several
    with pytest.raises(CorruptError):
        copied["b"]
    with pytest.raises(KeyError):
        several["c"]


def test_partial_values_never_treats_an_unreadable_entry_as_missing() -> None:
    for several in (made := PartialValues({"a": "1"}, {"b": CorruptError("damaged", name="b")}), made.copy()):
        assert "b" in several
        for ask in (several.get, several.pop, several.setdefault):
            with pytest.raises(CorruptError):
                ask("b", "instead")
        assert several.pop("c", "x") == "x"
        assert several.setdefault("c", "3") == "3"
        assert several.pop("c") == "3"


# --- the caller's line ------------------------------------------------------------------------


def _places(act: Any) -> list[tuple[str, int]]:
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        act()
    return [(each.filename, each.lineno) for each in caught]


def _here() -> int:
    frame = inspect.currentframe()
    assert frame is not None
    assert frame.f_back is not None
    return frame.f_back.f_lineno


def test_warnings_point_at_the_caller_in_the_blocking_facade(secrets: Secrets) -> None:
    lines = []

    def act() -> None:
        lines.append(_here() + 1)
        secrets.safe_get("bytes")
        lines.append(_here() + 1)
        secrets.get_many(SERVICE)
        lines.append(_here() + 1)
        Secrets("memory", interactive=False).set("generic", "name", "value")

    assert _places(act) == [(__file__, line) for line in lines]


def test_warnings_point_at_the_caller_in_the_asyncio_facade(secrets: Secrets) -> None:
    lines = []
    facade = AsyncSecrets(secrets.operations.store, service=SERVICE, interactive=False)

    async def main() -> None:
        lines.append(_here() + 1)
        await facade.safe_get("bytes")
        lines.append(_here() + 1)
        await facade.get_many(SERVICE)

    assert _places(lambda: asyncio.run(main())) == [(__file__, line) for line in lines]


def test_an_expired_value_warns_at_the_line_that_reads_it() -> None:
    from datetime import UTC, datetime

    with Secrets(MemoryStore(), service=SERVICE, interactive=False) as secrets:
        secrets.set(SERVICE, "old", "one", expires=datetime(1, 1, 1, tzinfo=UTC))
        with pytest.warns(ExpiredWarning, match="0001-01-01 00:00 UTC") as caught:
            secrets.get("old")
        line = _here() - 1
    assert [(each.filename, each.lineno) for each in caught] == [(__file__, line)]


def test_hybrid_config_raises_not_found_for_a_missing_secret(secrets: Secrets) -> None:
    with pytest.raises(NotFoundError):
        blocking.HybridConfig(secrets, service=SERVICE).resolve("nowhere-at-all")


def test_observer_events_match_the_outcome_that_the_caller_sees(
    facade: str, open_secrets: Callable[..., Caller]
) -> None:
    events: list[Event] = []
    store = MemoryStore()
    secrets = open_secrets(store, service=SERVICE, observers=[events.append])
    secrets.set_many({"bytes": Secret(b"\xff"), "text": "one"})
    events.clear()
    for verb in ("get", "get_or_create"):
        with pytest.raises(CorruptError):
            getattr(secrets, verb)("bytes", *[lambda: "new"] * (verb == "get_or_create"))
    with pytest.raises(CorruptError):
        secrets.get_version("bytes", number=1)
    with pytest.warns(UnreadableWarning):
        secrets.get_many()
    with secrets.lease("bytes") as view:  # bytes are what it promises
        assert bytes(view) == b"\xff"
    code = CorruptError.code
    assert [(event.operation, event.names, event.outcome) for event in events] == [
        ("get", ("bytes",), code),
        ("get_or_create", ("bytes",), code),
        ("get_version", ("bytes",), code),
        ("get_many", ("text",), "ok"),
        ("get", ("bytes",), "ok"),
    ]
