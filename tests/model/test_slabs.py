"""Slots of locked memory that many values share: whose they are, what they hold, when they are used again."""

import gc
import mmap
import os
import random
import signal
import sys
import threading
from collections.abc import Iterator

import pytest
from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, invariant, rule, run_state_machine_as_test

from factorywager.errors import SecretReleasedError
from factorywager.model import Secret
from factorywager.model import locked as slabs
from factorywager.model.locked import LockedBuffer, Slab
from harness.caller import in_threads
from harness.child import run_python
from harness.forks import fork, status_of
from harness.plugin.repeats import often

pytestmark = pytest.mark.external

PATH = {"PATH": os.environ["PATH"]}
SIZES = [0, 1, 16, 63, 64, 65, 100, 4095, 4096, 4097, 10_000, 16_384, 16_385, 70_000]
needs_linux = pytest.mark.skipif(not sys.platform.startswith("linux"), reason="needs /proc, and Linux's mmap(2)")


@pytest.fixture
def fresh(monkeypatch: pytest.MonkeyPatch) -> None:
    """No slots that other tests gave back."""
    gc.collect()
    sizes = {size: slabs._SizeClass(size.slot) for size in slabs._sizes}
    monkeypatch.setattr(slabs, "_sizes", [sizes[size] for size in slabs._sizes])
    slabs._quarantined.clear()


def _written(text: bytes) -> LockedBuffer:
    buffer = LockedBuffer(len(text))
    buffer.view[:] = text
    return buffer


def _slot(buffer: LockedBuffer) -> tuple[int, int]:
    return id(buffer._slab), buffer._offset


def _bytes(slab: Slab, offset: int) -> bytes:
    return slab.map[offset : offset + slab.slot]


# --- what a slot holds ----------------------------------------------------------------------------------


@pytest.mark.long
@pytest.mark.parametrize("size", SIZES)
def test_slots_start_zeroed_and_are_wiped_without_affecting_neighbors(fresh: None, size: int) -> None:
    buffers = [_written(bytes([number + 1]) * size) for number in range(5)]
    for number, buffer in enumerate(buffers):
        assert bytes(buffer.view) == bytes([number + 1]) * size
    slab, offset = buffers[2]._slab, buffers[2]._offset
    buffers[2].wipe()
    assert not any(_bytes(slab, offset))
    assert bytes(buffers[1].view) == b"\x02" * size
    assert bytes(buffers[3].view) == b"\x04" * size
    assert not any(LockedBuffer(size).view)


class SlotMachine(RuleBasedStateMachine):
    """Buffers against a list of what each must hold."""

    def __init__(self) -> None:
        super().__init__()
        self.held: list[tuple[LockedBuffer, bytes]] = []
        self.slices: list[memoryview] = []
        self.marks = random.Random(0)

    @rule(size=st.sampled_from(SIZES) | st.integers(0, 300))
    def take(self, size: int) -> None:
        buffer = LockedBuffer(size)
        assert not any(buffer.view), "not zero when it was given out"
        value = self.marks.randbytes(size)
        buffer.view[:] = value
        self.held.append((buffer, value))

    @rule(at=st.integers(0, 1000))
    def wipe(self, at: int) -> None:
        if self.held:
            buffer, _ = self.held.pop(at % len(self.held))
            slab, offset = buffer._slab, buffer._offset
            buffer.wipe()
            assert not any(_bytes(slab, offset))

    @rule(at=st.integers(0, 1000))
    def drop(self, at: int) -> None:
        if self.held:
            self.held.pop(at % len(self.held))

    @rule(at=st.integers(0, 1000), size=st.integers(0, 100))
    def shrink(self, at: int, size: int) -> None:
        if self.held:
            at %= len(self.held)
            buffer, value = self.held[at]
            size = min(size, len(value))
            buffer.shrink(size)
            self.held[at] = buffer, value[:size]

    @rule(at=st.integers(0, 1000))
    def keep_a_slice_of_a_lease(self, at: int) -> None:
        if self.held:
            secret = Secret.adopt(self.held.pop(at % len(self.held))[0])
            with secret.lease() as view:
                self.slices.append(view[: len(view) // 2])

    @rule(at=st.integers(0, 1000))
    def give_up_a_slice(self, at: int) -> None:
        if self.slices:
            self.slices.pop(at % len(self.slices))

    @invariant()
    def every_buffer_holds_its_own_value(self) -> None:
        assert all(bytes(buffer.view) == value for buffer, value in self.held)

    @invariant()
    def a_slice_that_was_kept_shows_nothing(self) -> None:
        assert not any(map(any, self.slices))

    @invariant()
    def no_two_share_a_slot(self) -> None:
        slots = [_slot(buffer) for buffer, _ in self.held]
        assert len(slots) == len(set(slots))
        for size in slabs._sizes:
            for slab in size.available:
                assert len(slab.free) == len(set(slab.free))
                assert not {_slot(buffer) for buffer, _ in self.held} & {(id(slab), offset) for offset in slab.free}

    def teardown(self) -> None:
        self.held.clear()


def test_an_uninitialized_buffer_is_finalized_without_an_error() -> None:
    """Ctrl-C during a large write printed an `AttributeError` that nobody could catch."""
    LockedBuffer.__new__(LockedBuffer).__del__()


@pytest.mark.long
def test_slot_allocator_matches_a_reference_model(fresh: None) -> None:
    run_state_machine_as_test(SlotMachine, settings=settings(max_examples=40, stateful_step_count=40, deadline=None))


@pytest.mark.long
def test_slot_allocator_matches_a_reference_model_in_a_long_run(fresh: None) -> None:
    more = settings(max_examples=often(3_000), stateful_step_count=100, deadline=None)
    run_state_machine_as_test(SlotMachine, settings=more)


# --- how many, and how much -----------------------------------------------------------------------------


@pytest.mark.long
@needs_linux
def test_many_live_secrets_use_few_mappings_and_release_them() -> None:
    """The kernel's limit is 65,530 mappings (vm.max_map_count)."""
    out = run_python(
        """
        def maps():
            return sum(" wf" in line for line in open("/proc/self/smaps") if line.startswith("VmFlags"))  # ours alone
        def resident():
            return next(int(line.split()[1]) * 1024 for line in open("/proc/self/status") if line.startswith("VmRSS"))
        from factorywager.model import Secret
        Secret("first").wipe()
        before, empty = maps(), resident()
        values = [Secret(b"value-%d" % number) for number in range(200_000)]
        print(maps() - before < 100, (resident() - empty) / len(values) < 1000)
        print(all(value.reveal() == f"value-{number}" for number, value in enumerate(values)))
        values.clear()
        print(maps() <= before + 1)
        """,
        PATH,
    )
    assert out.split() == ["True"] * 4


@pytest.mark.long
@needs_linux
@pytest.mark.parametrize("size", [3_000, 9_000])
def test_a_hundred_thousand_large_buffers_get_distinct_slots(size: int) -> None:
    """Not written to, so that this machine need not have the memory."""
    out = run_python(
        f"""
        import os
        from factorywager.model import locked as slabs
        slabs._MAP_LOCKED = 0  # locked pages would all be real ones
        from factorywager.model.locked import LockedBuffer
        buffers = [LockedBuffer({size}) for _ in range(100_000)]
        print(len({{(id(each._slab), each._offset) for each in buffers}}), flush=True)
        os._exit(0)  # without wiping them
        """,
        PATH,
    )
    assert out.split() == ["100000"]


@needs_linux
def test_buffers_are_locked_up_to_rlimit_memlock_and_unlocked_beyond_it() -> None:
    """As when each had a page of its own: pages are locked up to the limit, and the rest serves unlocked."""
    out = run_python(
        """
        import mmap, os, resource
        if os.getuid() == 0:  # CAP_IPC_LOCK has no limit
            import factorywager.model.locked  # before the user changes, who may read nothing here
            os.setresuid(65534, 65534, 65534)
        limit = 40 * mmap.PAGESIZE
        resource.setrlimit(resource.RLIMIT_MEMLOCK, (limit, limit))
        from factorywager.model.locked import LockedBuffer
        buffers = [LockedBuffer(64) for _ in range(10_000)]
        locked = sum(each.locked for each in buffers) * 64
        print(locked > limit // 2, locked <= limit)
        kept = [each for each in buffers if each.locked][:3]
        buffers.clear()
        again = [LockedBuffer(64) for _ in range(50)]
        print(all(each.locked for each in again))  # those that are locked are taken first
        """,
        PATH,
    )
    assert out.split() == ["True"] * 3


@pytest.mark.long
def test_unused_slabs_are_unmapped_except_for_one_spare(fresh: None) -> None:
    buffers = [LockedBuffer(64) for _ in range(20_000)]
    mappings = {id(buffer._slab.map) for buffer in buffers}
    assert len(mappings) < 30
    buffers.clear()
    (size,) = {size for size in slabs._sizes if size.slot == 64}
    assert len(size.available) == 1
    first = LockedBuffer(64)
    slab = first._slab
    first.wipe()
    assert LockedBuffer(64)._slab is slab


# --- used again -----------------------------------------------------------------------------------------


@pytest.mark.long
@pytest.mark.parametrize("size", [1, 4096, 16_384])
def test_wiped_slot_is_reused_by_the_next_buffer_and_starts_zeroed(fresh: None, size: int) -> None:
    first = _written(b"n" * size)
    slot = _slot(first)
    first.wipe()
    second = LockedBuffer(size)
    assert _slot(second) == slot
    assert not any(second.view)


@pytest.mark.long
def test_a_slot_is_used_again_right_after_a_lease(fresh: None) -> None:
    secret = Secret("needle")
    slot = _slot(secret._buffer)
    with secret.lease() as view:
        assert bytes(view) == b"needle"
    assert not slabs._quarantined
    assert _slot(LockedBuffer(6)) == slot


@pytest.mark.long
def test_shrink_zeroes_the_slots_bytes_beyond_the_new_length(fresh: None) -> None:
    buffer = _written(b"value" + b"padding" * 5)
    slab, offset = buffer._slab, buffer._offset
    buffer.shrink(5)
    assert bytes(buffer.view) == b"value"
    assert not any(_bytes(slab, offset)[5:])
    buffer.wipe()
    assert not any(_bytes(slab, offset))


@pytest.mark.long
@pytest.mark.parametrize("size", [1, 64, 65, 4096, 4097, 10_000, 20_000])
def test_a_slice_that_a_caller_kept_never_shows_a_later_secret(fresh: None, size: int) -> None:
    secret = Secret("a" * size)
    with secret.lease() as view:
        kept = view[:1]
        copy = memoryview(view)
    for _ in range(200):
        later = Secret("b" * size)
        assert bytes(kept) == b"\0"
        assert not any(copy)
        later.wipe()
        assert not any(copy)


@pytest.mark.long
@pytest.mark.parametrize(
    "keep",
    [
        lambda view: view[:1],
        lambda view: view.cast("b"),
        lambda view: view.toreadonly(),
        lambda view: iter(view[1:]),
        lambda view: memoryview(view)[::2],
        lambda view: (memoryview(view),),
    ],
)
def test_a_slot_is_not_reused_while_a_view_of_it_exists(fresh: None, keep) -> None:
    secret = Secret("needle")
    slot = _slot(secret._buffer)
    with secret.lease() as view:
        kept = keep(view)
    others = [LockedBuffer(6) for _ in range(2 * mmap.PAGESIZE // 64)]
    assert slot not in map(_slot, others)
    with pytest.raises(SecretReleasedError):
        secret.reveal()
    del kept, view
    others += [LockedBuffer(6) for _ in range(8 * mmap.PAGESIZE // 64)]
    assert slot in map(_slot, others)


@pytest.mark.long
def test_write_through_a_stale_view_does_not_reach_a_reused_slot(fresh: None) -> None:
    buffer = _written(b"needle")
    slot, kept = _slot(buffer), buffer.view[:]
    buffer.wipe()
    kept[:] = b"foreign"[:6]
    del kept
    others = [LockedBuffer(6) for _ in range(4 * mmap.PAGESIZE // 64)]
    assert slot in map(_slot, others)
    assert not any(any(other.view) for other in others)


@pytest.mark.long
def test_wiping_a_buffer_twice_frees_its_slot_only_once(fresh: None) -> None:
    buffer = _written(b"needle")
    slab, offset = buffer._slab, buffer._offset
    buffer.wipe()
    buffer.wipe()
    del buffer
    gc.collect()
    assert slab.free.count(offset) == 1


# --- forks, threads, and code that runs in between ------------------------------------------------------


@pytest.mark.long
@needs_linux
def test_forked_child_cannot_read_or_reuse_the_parents_locked_memory_slots(fresh: None) -> None:
    """Locks are not inherited: mlock(2)."""
    held = _written(b"needle")
    _written(b"other").wipe()

    def child() -> None:
        own = _written(b"child's")
        assert own._slab is not held._slab
        assert own.locked == held.locked
        with pytest.raises(SecretReleasedError):
            _ = held.view
        assert not any(_bytes(held._slab, held._offset))
        held.wipe()
        assert held._slab not in [slab for size in slabs._sizes for slab in size.available]

    assert status_of(fork(child)) == 0
    assert bytes(held.view) == b"needle"


def _threads(turns: int, seed: int = 0) -> None:
    def use(number: int) -> None:
        mark = bytes([number + 1])
        chance = random.Random(seed + number)
        for _ in range(turns):
            size = chance.choice([1, 16, 100, 4096, 5000, 20_000])
            buffers = [LockedBuffer(size) for _ in range(chance.choice([1, 1, 70]))]
            for buffer in buffers:
                assert not any(buffer.view), "not zero when it was given out"
                buffer.view[:] = mark * size
            for buffer in buffers:
                assert bytes(buffer.view) == mark * size, "two threads have one slot"
            if chance.random() < 0.3:
                kept = buffers[0].view.toreadonly()[:1]
                buffers[0].wipe()
                assert bytes(kept) == b"\0"
            elif chance.random() < 0.5:
                buffers[0].wipe()
            # else it is collected

    in_threads([lambda number=number: use(number) for number in range(6)])


@pytest.fixture
def impatient() -> Iterator[None]:
    before = sys.getswitchinterval()
    sys.setswitchinterval(1e-6)
    yield
    sys.setswitchinterval(before)


@pytest.mark.long
def test_threads_never_share_a_slot(fresh: None, impatient: None) -> None:
    _threads(100)
    _nothing_is_lost()


@pytest.mark.long
def test_threads_never_share_a_slot_in_a_long_run(fresh: None, impatient: None) -> None:
    for first in range(0, often(40) * 6, 6):  # in rounds: `in_threads` gives up on a thread after two minutes
        _threads(100, first)
    _nothing_is_lost()


def _nothing_is_lost() -> None:
    """Every slab that is offered has all its slots back, each once."""
    slabs._sweep()
    for size in set(slabs._sizes):
        for slab in size.available:
            assert sorted(slab.free) == list(range(0, slab.count * slab.slot, slab.slot))


@pytest.mark.long
def test_concurrent_wipes_of_one_buffer_free_its_slot_only_once(fresh: None, impatient: None) -> None:
    for _ in range(300):
        buffer = _written(b"needle")
        slab, offset = buffer._slab, buffer._offset
        start = threading.Barrier(3)

        def wipe(buffer: LockedBuffer = buffer, start: threading.Barrier = start) -> None:
            start.wait()
            buffer.wipe()

        in_threads([wipe] * 3)
        assert slab.free.count(offset) == 1


@pytest.mark.long
@pytest.mark.unmeasured
@needs_linux
def test_signal_handler_can_allocate_and_free_slots_at_any_point(fresh: None) -> None:
    """As finalizers do, which the collector runs wherever it is started."""
    seen = []

    def handler(number: int, frame: object) -> None:
        buffers = [_written(b"handler") for _ in range(3)]
        assert all(bytes(buffer.view) == b"handler" for buffer in buffers)
        seen.append(number)

    before = signal.signal(signal.SIGALRM, handler)
    signal.setitimer(signal.ITIMER_REAL, 0.0005, 0.0005)
    try:
        chance = random.Random(1)
        while len(seen) < 100:
            held = [_written(b"program") for _ in range(chance.randrange(200))]
            assert all(bytes(buffer.view) == b"program" for buffer in held)
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, before)
    del held
    _nothing_is_lost()


@pytest.mark.long
def test_garbage_collection_during_allocation_loses_no_slot(fresh: None) -> None:
    class Holder:
        def __init__(self) -> None:
            self.own = self
            self.buffer = _written(b"in a cycle")

        def __del__(self) -> None:
            _written(b"a finalizer's own").wipe()

    before = gc.get_threshold()
    gc.set_threshold(5)
    try:
        for _ in range(2_000):
            Holder()
            assert not any(LockedBuffer(64).view)
    finally:
        gc.set_threshold(*before)
    gc.collect()
    _nothing_is_lost()


def test_secrets_alive_at_exit_print_no_errors() -> None:
    out = run_python(
        """
        import builtins, sys, threading
        from factorywager.model import Secret, locked
        from factorywager.model import locked as slabs
        sys.stderr = sys.stdout  # where "Exception ignored in" would go
        class Cycle: pass
        cycle = Cycle()
        cycle.own, cycle.secret = cycle, Secret("cycle")
        for module in (builtins, threading, sys, locked, slabs):
            module.kept, module._kept_too = Secret("needle"), Secret("needle")
        with Secret("leased").lease() as view: part = view[:1]
        """,
        PATH,
    )
    assert out == ""
