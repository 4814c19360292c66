"""Large stores: memory and time grow no faster than what is in them."""

from __future__ import annotations

import time
from pathlib import Path

import pytest

from addons.backup.workshop import SERVICE, Computer
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from harness.forks import fork, status_of

_MIB = 1 << 20


def _most_memory() -> int:
    """Of this process so far, in bytes."""
    from resource import RUSAGE_SELF, getrusage

    return getrusage(RUSAGE_SELF).ru_maxrss << 10


def _passed(computer: Computer, folder: Path) -> tuple[float, int]:
    """The processor's time that a backup and its restoring take, and the memory beyond what was in use."""
    before = _most_memory()
    began = time.process_time()
    computer.back_up(folder / "file")
    Computer(folder / "new").restore(folder / "file")
    return time.process_time() - began, _most_memory() - before


@pytest.mark.long
@pytest.mark.unmeasured
def test_ten_thousand_entries_take_ten_times_as_long_as_a_thousand(tmp_path: Path) -> None:
    seconds = []
    for count in (1_000, 10_000):
        folder = tmp_path / str(count)
        computer = Computer(folder / "old")
        for at in range(0, count, 1_000):
            values = {f"n{number}": Secret(f"made up {number}") for number in range(at, at + 1_000)}
            run(computer.operations.set_many(f"{SERVICE}.{at}", values))
        passed, memory = _passed(computer, folder)
        seconds.append(passed)
        assert memory < 40 * _MIB
    assert seconds[1] < 20 * seconds[0]


@pytest.mark.long
@pytest.mark.unmeasured
def test_a_large_value_takes_its_own_size_a_few_times(tmp_path: Path) -> None:
    def measure() -> None:
        computer = Computer(tmp_path / "old")
        run(computer.operations.set(Ref(SERVICE, "large"), Secret(b"x" * (60 * _MIB))))
        _, memory = _passed(computer, tmp_path)
        assert memory < 8 * 60 * _MIB, f"{memory / _MIB:.0f} MiB"

    assert status_of(fork(measure)) == 0
