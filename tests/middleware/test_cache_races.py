"""The cache among threads, forks and late signals: no entry gets another one's value, and no reader an older one."""

import os
import sys
import threading
import warnings
from collections.abc import Callable, Iterator

import pytest

from factorywager import MemoryStore, Secrets
from factorywager.flow import Deadline, Work, blocking
from factorywager.middleware.cache import Cache
from factorywager.model import Ref, Secret
from factorywager.stores.store import Terms
from harness.caller import in_threads
from harness.mocks.watched import SERVICE, Watched
from harness.plugin.repeats import often


@pytest.fixture
def impatient() -> Iterator[None]:
    """Threads take turns as often as the interpreter can."""
    before = sys.getswitchinterval()
    sys.setswitchinterval(1e-6)
    yield
    sys.setswitchinterval(before)


def _hammer(turns: int) -> None:
    """Readers, writers and wipers of entries whose values lie in the same places, at lengths that never agree."""
    store = Watched()
    secrets = Secrets(store, cache=60)
    names = [f"name{number}" for number in range(6)]
    letters = dict(zip(names, "aé密🔒zñ", strict=True))  # of one to four bytes: a place seldom ends between two letters
    for name in names:
        store.put(name, letters[name] * 5)
    over = threading.Event()
    cache = secrets.operations.cache
    assert cache is not None
    hits = 0

    def read() -> None:
        nonlocal hits
        try:
            for turn in range(turns):
                name = names[turn % len(names)]
                value = cache.lookup((SERVICE, name))
                hits += value is not None
                if value is None:
                    value = secrets.get(SERVICE, name)
                assert value, name
                assert set(value) == {letters[name]}, (name, value)
        finally:
            over.set()

    def disturb(change: Callable[[int], object]) -> Callable[[], None]:
        def run() -> None:
            turn = 0
            while not over.is_set():
                change(turn)
                turn += 1

        return run

    def write(turn: int) -> None:
        name = names[turn * 5 % len(names)]
        store.put(name, letters[name] * (turn % 11 + 1))

    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        in_threads(
            [read, read, disturb(write), disturb(lambda _: secrets.clear()), disturb(lambda _: cache._drop_expired())]
        )
    assert hits


def test_concurrent_cached_reads_never_return_the_wrong_entry_s_value(impatient: None) -> None:
    _hammer(3_000)


@pytest.mark.long
def test_concurrent_cached_reads_never_return_the_wrong_entry_s_value_in_a_long_stress_run(impatient: None) -> None:
    for _ in range(10):
        _hammer(often(20_000))


def test_lookup_misses_if_the_slot_is_reused_during_the_read(store: Watched) -> None:
    """The stress test's race, made deterministic: the value is replaced between its lookup and its read."""
    secrets = Secrets(store, cache=60)
    secrets.get(SERVICE, "token")
    cache = secrets.operations.cache
    assert cache is not None
    for other in ("two", "é密🔒"):
        store.put("other", other)
        secrets.get(SERVICE, "token")

        entry = cache._entries[SERVICE, "token"]

        def text(other: str = other, read: Callable[[], str] = entry.read_text) -> str:
            secrets.clear()
            assert secrets.get(SERVICE, "other") == other
            return read()

        entry.read_text = text
        assert cache.lookup((SERVICE, "token")) is None
        assert secrets.get(SERVICE, "token") == "one"


def test_fork_empties_the_cache_in_the_child_only(store: Watched) -> None:
    secrets = Secrets(store, cache=60)
    secrets.get(SERVICE, "token")
    cache = secrets.operations.cache
    assert cache is not None
    arena = cache._arena
    assert arena is not None
    child = os.fork()
    if child == 0:
        status = 1
        try:
            empty = cache.lookup((SERVICE, "token")) is None and b"one" not in bytes(arena._view)
            store._entries.clear()  # its own locked memory is wiped in a child as well
            store.put("token", "child's")
            again = [secrets.get(SERVICE, "token") for _ in range(3)]
            status = 0 if empty and again == ["child's"] * 3 else 2
        finally:
            os._exit(status)
    assert os.waitpid(child, 0)[1] == 0
    assert cache.lookup((SERVICE, "token")) == "one"
    assert b"one" in bytes(arena._view)


@pytest.mark.long
@pytest.mark.unmeasured
def test_child_does_not_deadlock_if_forked_while_threads_use_the_cache(store: Watched, impatient: None) -> None:
    """A lock that another thread holds at the moment of the fork must not be the child's."""
    secrets = Secrets(store, cache=60)
    over = threading.Event()
    cache = secrets.operations.cache
    assert cache is not None

    def use() -> None:
        while not over.is_set():
            secrets.get(SERVICE, "token")
            secrets.clear()

    user = threading.Thread(target=use, daemon=True)
    user.start()
    try:
        for _ in range(30):
            child = os.fork()
            if child == 0:
                cache.clear()
                os._exit(0 if cache.lookup((SERVICE, "token")) is None else 1)
            assert os.waitpid(child, 0)[1] == 0
    finally:
        over.set()
        user.join(60)


class ByHand:
    """Stamps that the test sets, counting how often they are read."""

    def __init__(self) -> None:
        self.now = 1
        self.read = 0

    @property
    def stamp(self) -> int:
        self.read += 1
        return self.now

    def close(self) -> None: ...


class Following(MemoryStore):
    def __init__(self, stamps: ByHand) -> None:
        super().__init__()
        self.by_hand = stamps

    def stamps(self, terms):
        yield Work(lambda: None, terms.deadline)
        return self.by_hand


def test_concurrent_reads_that_disagree_are_not_cached() -> None:
    """The store's signal is late: of two reads at the same time nobody knows which saw the newer value."""
    stamps = ByHand()
    store, cache, ref = Following(stamps), Cache(60), Ref(SERVICE, "token")
    terms = Terms(Deadline(5), False)
    moments = [blocking.run(cache.take_snapshot(store, terms)) for _ in range(3)]
    cache.put(ref, Secret("newer"), moments[0])
    assert cache.lookup(ref) == "newer"
    cache.put(ref, Secret("older"), moments[1])
    assert cache.lookup(ref) is None
    cache.put(ref, Secret("older"), moments[2])
    assert cache.lookup(ref) is None
    cache.put(ref, Secret("newer"), blocking.run(cache.take_snapshot(store, terms)))
    assert cache.lookup(ref) == "newer"
    cache.close()


def test_reads_that_overlap_an_invalidated_read_are_not_cached() -> None:
    """Its caller has the newer value; one that began before it ended may still bring the older."""
    stamps = ByHand()
    store, cache, ref = Following(stamps), Cache(60), Ref(SERVICE, "token")
    terms = Terms(Deadline(5), False)
    overtaken = blocking.run(cache.take_snapshot(store, terms))
    stamps.now += 1
    beside = blocking.run(cache.take_snapshot(store, terms))
    cache.put(ref, Secret("newer"), overtaken)
    cache.put(ref, Secret("older"), beside)
    assert cache.lookup(ref) is None
    cache.put(ref, Secret("newer"), blocking.run(cache.take_snapshot(store, terms)))
    assert cache.lookup(ref) == "newer"
    cache.close()


def test_lookup_all_reads_the_change_stamp_once() -> None:
    stamps = ByHand()
    store, cache = Following(stamps), Cache(60)
    moment = blocking.run(cache.take_snapshot(store, Terms(Deadline(5), False)))
    names = [f"name{number}" for number in range(50)]
    for name in names:
        cache.put(Ref(SERVICE, name), Secret(name), moment)
    stamps.read = 0
    assert cache.lookup_all(SERVICE, names) == {name: name for name in names}
    assert stamps.read == 1
    assert cache.lookup_all(SERVICE, [*names, "absent"]) is None
    stamps.now += 1
    assert cache.lookup_all(SERVICE, names) is None
    cache.close()
