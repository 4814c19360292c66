"""The cache over the memory store: what it gives, until when, and that no entry ever gets another one's value."""

import asyncio
from datetime import UTC, datetime, timedelta

import pytest

from factorywager import AsyncSecrets, Secrets
from factorywager.errors import ArgumentTypeError, ArgumentValueError, CorruptError, ExpiredWarning
from factorywager.flow import Work
from factorywager.middleware import cache as module
from factorywager.middleware.cache import Cache
from factorywager.model import Ref
from harness.caller import Caller
from harness.mocks.watched import SERVICE, Clock, Watched


def _cache(secrets: Caller) -> Cache:
    cache = secrets.wrapped.operations.cache
    assert cache is not None
    return cache


def test_repeated_gets_read_the_store_only_once(secrets: Caller, store: Watched) -> None:
    for _ in range(3):
        assert secrets.get(SERVICE, "token") == "one"
        assert secrets.get(service=SERVICE, name="token") == "one"
    assert store.reads == 1


def test_every_call_form_returns_the_cached_value(secrets: Caller, store: Watched, open_secrets) -> None:
    bound = open_secrets(store, service=SERVICE, cache=60)
    for _ in range(2):
        assert secrets.get({"service": SERVICE, "name": "token"}) == "one"
        assert secrets.get(SERVICE, name="token") == "one"
        assert secrets.get({"service": SERVICE}, "token") == "one"
        assert bound.get("token") == "one"
        assert bound.get(name="token") == "one"
        assert bound.get({"name": "token"}) == "one"
        assert bound.get_many(names=["token"]) == {"token": "one"}
        assert bound.get_many(names=("token",)) == {"token": "one"}
        assert bound.get_many(names=iter(["token"])) == {"token": "one"}
        assert bound.get("com.example.other", "token") is None


@pytest.mark.parametrize(
    "call",
    [
        lambda s: s.get(),
        lambda s: s.get(SERVICE),
        lambda s: s.get([], []),
        lambda s: s.get(SERVICE, ["token"]),
        lambda s: s.get(None, "token"),
        lambda s: s.get("", ""),
        lambda s: s.get_many(SERVICE, [["token"]]),
        lambda s: s.get_many(SERVICE, [{}]),
        lambda s: s.get_many([], ["token"]),
        lambda s: s.get_many(5, []),
        lambda s: s.get_many(None, []),
        lambda s: s.get_many(SERVICE, ["token", 5]),
    ],
)
def test_a_wrong_call_fails_as_it_does_without_a_cache(secrets: Caller, store: Watched, open_secrets, call) -> None:
    secrets.get(SERVICE, "token")
    with pytest.raises(ArgumentTypeError) as without:
        call(open_secrets(store).wrapped)  # at the call: nothing is awaited
    with pytest.raises(ArgumentTypeError) as caught:
        call(secrets.wrapped)
    assert (type(caught.value), str(caught.value)) == (type(without.value), str(without.value))


@pytest.mark.parametrize("seconds", [0, -1, float("nan")])
def test_an_invalid_max_age_is_rejected(seconds: float) -> None:
    with pytest.raises(ArgumentValueError):
        Secrets("memory", cache=seconds)


def test_get_many_caches_all_values_with_one_read(secrets: Caller, store: Watched) -> None:
    names = [f"name{number}" for number in range(50)]
    for name in names:
        store.put(name, f"value of {name}")
    expected = {name: f"value of {name}" for name in names}
    assert secrets.get_many(SERVICE, names) == expected
    reads = store.reads
    assert secrets.get_many(SERVICE, names) == expected
    assert [secrets.get(SERVICE, name) for name in names] == list(expected.values())
    assert store.reads == reads
    store.put("another", "x")
    assert secrets.get_many(SERVICE, names) == expected
    assert store.reads == reads + 1


def test_get_many_with_a_default_service_is_served_from_the_cache(store: Watched, open_secrets) -> None:
    bound = open_secrets(store, service=SERVICE, cache=60)
    assert bound.get_many(["token"]) == {"token": "one"}
    reads = store.reads
    assert bound.get_many(["token"]) == bound.get_many(("token",)) == {"token": "one"}
    assert store.reads == reads


def test_concurrent_first_reads_subscribe_once(secrets: Caller, store: Watched) -> None:
    def reader(facade):
        return (yield facade.get(SERVICE, "token"))

    assert secrets.together([reader] * 20) == ["one"] * 20
    assert store.subscriptions == 1


def test_missing_entry_is_not_cached(secrets: Caller, store: Watched) -> None:
    assert secrets.get(SERVICE, "later") is None
    store.put("later", "here")
    assert secrets.get(SERVICE, "later") == "here"


def test_external_changes_are_seen_immediately(secrets: Caller, store: Watched) -> None:
    for turn in range(10):
        store.put("token", f"turn {turn}")
        for _ in range(2):
            assert secrets.get(SERVICE, "token") == f"turn {turn}"
            assert secrets.get_many(SERVICE, ["token"]) == {"token": f"turn {turn}"}
    store.remove("token")
    assert secrets.get(SERVICE, "token") is None
    assert secrets.get_many(SERVICE, ["token"]) == {}


def test_own_changes_are_seen_at_once(secrets: Caller) -> None:
    assert secrets.get(SERVICE, "token") == "one"
    for change, expected in (
        (lambda: secrets.set(SERVICE, "token", "two"), "two"),
        (lambda: secrets.set_many(SERVICE, {"token": "three"}), "three"),
        (lambda: secrets.set(SERVICE, "token", ""), None),
        (lambda: secrets.get_or_create(SERVICE, "token", lambda: "four"), "four"),
        (lambda: secrets.delete(SERVICE, "token"), None),
    ):
        change()
        assert secrets.get(SERVICE, "token") == expected
        assert secrets.get(SERVICE, "token") == expected


def test_closing_the_store_invalidates_the_cache(secrets: Caller, store: Watched) -> None:
    assert secrets.get(SERVICE, "token") == "one"
    store.close()
    assert secrets.get(SERVICE, "token") is None


def test_a_value_expires_after_the_max_age(secrets: Caller, store: Watched, clock: Clock) -> None:
    secrets.get(SERVICE, "token")
    clock.now += 59.9
    secrets.get(SERVICE, "token")
    assert store.reads == 1
    clock.now += 0.1
    assert secrets.get(SERVICE, "token") == "one"
    assert store.reads == 2
    clock.now += 30
    secrets.get(SERVICE, "token")
    assert store.reads == 2


def test_each_value_expires_separately(secrets: Caller, store: Watched, clock: Clock) -> None:
    store.put("other", "two")
    secrets.get(SERVICE, "token")
    clock.now += 40
    secrets.get(SERVICE, "other")
    clock.now += 30
    assert secrets.get(SERVICE, "other") == "two"
    assert store.reads == 2
    assert secrets.get(SERVICE, "token") == "one"
    assert secrets.get(SERVICE, "other") == "two"
    assert store.reads == 3


def test_clear_and_close_drop_cached_values(secrets: Caller, store: Watched) -> None:
    secrets.get(SERVICE, "token")
    secrets.wrapped.clear()
    assert secrets.get(SERVICE, "token") == "one"
    assert store.reads == 2
    _cache(secrets).close()
    assert secrets.get(SERVICE, "token") == "one"
    assert (store.reads, store.subscriptions) == (3, 2)


def test_clear_without_a_cache_is_a_no_op() -> None:
    Secrets("memory").clear()


def test_value_read_during_clear_is_not_cached(secrets: Caller, store: Watched) -> None:
    store.after = secrets.wrapped.clear
    assert secrets.get(SERVICE, "token") == "one"
    store.after = None
    assert _cache(secrets).lookup((SERVICE, "token")) is None


def test_value_that_changes_during_the_read_is_not_cached(secrets: Caller, store: Watched) -> None:
    store.after = lambda: store.put("token", "two")
    assert secrets.get(SERVICE, "token") == "one"
    store.after = None
    assert secrets.get(SERVICE, "token") == "two"


def test_oversized_value_is_not_cached_and_evicts_nothing(secrets: Caller, store: Watched) -> None:
    store.put("large", "x" * (module._ARENA_BYTES + 1))
    secrets.get(SERVICE, "token")
    for _ in range(2):
        assert len(secrets.get(SERVICE, "large")) == module._ARENA_BYTES + 1
    assert store.reads == 3
    secrets.get(SERVICE, "token")
    assert store.reads == 3


def test_value_exactly_as_large_as_the_cache_is_cached(secrets: Caller, store: Watched) -> None:
    store.put("large", "x" * module._ARENA_BYTES)
    for _ in range(2):
        assert secrets.get(SERVICE, "large") == "x" * module._ARENA_BYTES
    assert store.reads == 1


def test_a_full_cache_still_returns_the_right_values(secrets: Caller, store: Watched) -> None:
    half = module._ARENA_BYTES // 2 + 1
    for name, letter in (("first", "a"), ("second", "b"), ("first", "a")):
        store.put(name, letter * half)
    for _ in range(3):
        assert secrets.get(SERVICE, "first") == "a" * half
        assert secrets.get(SERVICE, "second") == "b" * half
    assert secrets.get(SERVICE, "second") == "b" * half


def test_non_utf8_value_fails_every_get_but_can_be_leased(secrets: Caller, store: Watched) -> None:
    store.put("binary", b"\xff\xfe")
    for _ in range(3):
        with pytest.raises(CorruptError):
            secrets.get(SERVICE, "binary")
        with secrets.lease(SERVICE, "binary") as view:
            assert bytes(view) == b"\xff\xfe"


def test_lease_bypasses_the_cache_and_leaves_the_value_cached(secrets: Caller, store: Watched) -> None:
    secrets.get(SERVICE, "token")
    with secrets.lease(SERVICE, "token") as view:
        assert bytes(view) == b"one"
    assert store.reads == 2
    assert secrets.get(SERVICE, "token") == "one"
    assert store.reads == 2


def test_cached_async_get_works_with_create_task_and_wait_for(store: Watched) -> None:
    async def main() -> list[str | None]:
        secrets = AsyncSecrets(store, cache=60)
        await secrets.get(SERVICE, "token")
        task = asyncio.create_task(secrets.get(SERVICE, "token"))
        return [await task, await asyncio.wait_for(secrets.get(SERVICE, "token"), 60)]

    assert asyncio.run(main()) == ["one", "one"]


def test_dead_change_subscription_is_replaced_without_a_stale_read(secrets: Caller, store: Watched) -> None:
    class Dead:
        stamp = None
        closed = False

        def close(self) -> None:
            self.closed = True

    secrets.get(SERVICE, "token")
    cache = _cache(secrets)
    dead = cache._stamps = Dead()
    store.put("token", "two")
    assert secrets.get(SERVICE, "token") == "two"
    assert dead.closed
    assert secrets.get(SERVICE, "token") == "two"
    assert store.reads == 2


def test_a_store_that_does_not_report_changes_is_read_each_time(open_secrets) -> None:
    class Mute(Watched):
        def stamps(self, terms):
            yield Work(lambda: None, terms.deadline)

    store = Mute()
    store.put("token", "one")
    secrets = open_secrets(store, cache=60)
    for turn in range(3):
        store.put("token", f"turn {turn}")
        assert secrets.get(SERVICE, "token") == f"turn {turn}"


# --- age, without anybody looking ---------------------------------------------------------------------


def _kept(cache: Cache) -> bytes:
    assert cache._arena is not None
    return bytes(cache._arena._view)


def test_expired_value_is_wiped_without_another_read(store: Watched) -> None:
    from harness.process import eventually

    secrets = Secrets(store, cache=0.05)
    for turn in range(3):
        store.put("token", f"needle {turn}")
        secrets.get(SERVICE, "token")
        cache = secrets.operations.cache
        assert cache is not None
        eventually(lambda: not any(_kept(cache)), "the arena is wiped")  # noqa: B023


def test_cached_value_is_wiped_from_memory_on_clear_write_expiry_and_close(store: Watched, clock: Clock) -> None:
    secrets = Secrets(store, cache=60)
    cache = secrets.operations.cache
    assert cache is not None

    def fill() -> None:
        secrets.get(SERVICE, "token")
        assert b"one" in _kept(cache)

    fill()
    secrets.clear()
    assert not any(_kept(cache))
    fill()
    secrets.set(SERVICE, "other", "x")
    assert not any(_kept(cache))
    fill()
    store.put("other", "y")
    assert cache.lookup((SERVICE, "token")) is None
    assert not any(_kept(cache))
    fill()
    clock.now += 60
    assert cache.lookup((SERVICE, "token")) is None
    assert not any(_kept(cache))
    fill()
    with secrets.lease(SERVICE, "token"):  # read again: one copy, not two
        assert _kept(cache).count(b"one") == 1
    cache.close()
    assert not any(_kept(cache))


# --- threads and forks --------------------------------------------------------------------------------


def test_cached_get_many_returns_the_same_type_as_an_uncached_one(secrets: Caller, store: Watched) -> None:
    fresh, kept = (secrets.get_many(SERVICE, ["token"]) for _ in range(2))
    assert store.reads == 1
    assert type(kept) is type(fresh)
    assert kept.unreadable == {}


def test_secret_past_its_expiry_date_is_not_served_from_the_cache(open_secrets, store: Watched) -> None:
    secrets = open_secrets(store, service=SERVICE, cache=60)
    secrets.set("token", "one", expires=datetime.now(UTC) - timedelta(days=1))
    for _ in range(2):
        with pytest.warns(ExpiredWarning):
            assert secrets.get("token") == "one"
    secrets.set("token", "two", expires=datetime.now(UTC) + timedelta(days=1))
    assert [secrets.get("token") for _ in range(2)] == ["two"] * 2
    assert _cache(secrets).take_counts() == {Ref(SERVICE, "token"): 1}
