"""The memory that values rest in: what leaves it, what stays in it, and who can see it."""

import gc
import os
import random
import sys

import pytest

from factorywager.model import arena
from factorywager.model.arena import Arena
from harness.child import run_python
from harness.memory import occurrences

needs_linux = pytest.mark.skipif(not sys.platform.startswith("linux"), reason="/proc and memfd_secret(2) are Linux's")


@pytest.fixture(params=["hidden", "locked"])
def make(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch):
    """Arenas of either kind of pages."""
    if request.param == "locked":
        monkeypatch.setattr(arena, "_map_secret_memory", lambda size: None)
    elif not Arena(4096).is_secret_memory:
        pytest.skip("needs memfd_secret(2): boot with secretmem.enable=1 where the kernel is older than 6.5")
    return Arena


def _put(where: Arena, value: bytes) -> slice | None:
    return where.put(memoryview(value))


# --- the arena ------------------------------------------------------------------------------------------


def test_values_round_trip(make) -> None:
    where = make(4096)
    texts = ["", "one", "é密🔒", "x" * 1000, "\x01\n"]
    places = [_put(where, text.encode()) for text in texts]
    assert [where.reader(place)() for place in places] == texts


def test_arena_fills_to_its_exact_capacity(make) -> None:
    where = make(4096)
    assert _put(where, b"x" * 4000) is not None
    assert _put(where, b"y" * 97) is None
    assert _put(where, b"y" * 96) is not None
    assert _put(where, b"y") is None
    where.clear()
    assert _put(where, b"z" * 4097) is None
    whole = _put(where, b"z" * 4096)
    assert whole is not None
    assert where.reader(whole)() == "z" * 4096


def test_wipe_and_clear_zero_the_memory(make) -> None:
    where = make(4096)
    one, two = _put(where, b"needle"), _put(where, b"other")
    where.wipe(one)
    assert bytes(where._view[one]) == bytes(6)
    assert where.reader(two)() == "other"
    where.clear()
    assert not any(where._view)


@pytest.mark.smoke
@pytest.mark.long
@needs_linux
def test_a_memory_scan_finds_a_value_only_if_pages_are_not_hidden(make) -> None:
    where = make(1 << 20)
    needle = random.randbytes(24)
    before = len(occurrences(os.getpid(), needle))  # the variable itself, wherever Python keeps it
    place = _put(where, needle)
    assert len(occurrences(os.getpid(), needle)) == before + (0 if where.is_secret_memory else 1)
    assert bytes(where._view[place]) == needle


@pytest.mark.long
def test_a_forked_child_cannot_read_or_wipe_the_parents_values(make) -> None:
    where = make(1 << 20)
    place = _put(where, b"needle")
    child = os.fork()
    if child == 0:
        where.detach_after_fork()
        seen = bytes(where._view)
        where._view[:6] = b"child!"  # its own memory now, so its parent's stays as it is
        where.clear()
        del where
        gc.collect()
        os._exit(0 if not any(seen) else 1)
    assert os.waitpid(child, 0)[1] == 0
    assert where.reader(place)() == "needle"


@pytest.mark.external
@pytest.mark.parametrize("kind", ["hidden", "locked"])
def test_arena_is_overwritten_at_exit_and_on_garbage_collection(kind: str) -> None:
    """At exit seen by a function that was registered before any arena, and so runs after all of theirs."""
    out = run_python(
        f"""
        import atexit, gc
        views = []
        atexit.register(lambda: print("at exit", b"needle" in bytes(views[1])))
        from factorywager.model import arena
        if {kind!r} == "locked": arena._map_secret_memory = lambda size: None
        collected, kept = arena.Arena(4096), arena.Arena(4096)
        for each in (collected, kept):
            views.append(memoryview(each._secret if each.is_secret_memory else each._locked._slab.map))
        for each in (collected, kept): each.put(memoryview(b"needle"))
        print([b"needle" in bytes(view) for view in views])
        del collected, each
        gc.collect()
        print([b"needle" in bytes(view) for view in views])
        """,
        {"PATH": os.environ["PATH"]},
    )
    assert out.splitlines() == ["[True, True]", "[False, True]", "at exit False"]


@pytest.mark.external
@needs_linux
@pytest.mark.parametrize("before", [0, 3])
def test_cache_keeps_working_after_rlimit_memlock_is_exhausted(before: int) -> None:
    """With Linux 7.3, SIGBUS ended the process.  Earlier kernels look at the limit only when the pages are mapped."""
    out = run_python(
        f"""
        import resource, warnings
        from factorywager import Secrets
        warnings.simplefilter("ignore")
        secrets = Secrets("memory", service="com.example.arena", cache=600)
        values = {{str(number): str(number) * 3000 for number in range(10)}}
        secrets.set_many(values)
        for name in list(values)[:{before}]: secrets.get(name)
        resource.setrlimit(resource.RLIMIT_MEMLOCK, (4096, 4096))
        print(all(secrets.get(name) == value for _ in range(2) for name, value in values.items()))
        print(all(secrets.operations.cache.lookup(("com.example.arena", name)) == values[name] for name in values))
        """,
        {"PATH": os.environ["PATH"]},
    )
    assert out.split() == ["True", "True"]


@pytest.mark.external
def test_a_cached_read_after_the_arena_was_overwritten_at_exit_asks_the_store() -> None:
    out = run_python(
        """
        import atexit
        atexit.register(lambda: print(repr(secrets.get("com.example.app", "token"))))
        from factorywager import Secrets
        secrets = Secrets("memory", cache=600)
        secrets.set("com.example.app", "token", "made-up")
        secrets.get("com.example.app", "token")
        """,
        {"PATH": os.environ["PATH"]},
    )
    assert out == "'made-up'\n"
