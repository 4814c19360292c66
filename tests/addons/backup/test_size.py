"""Large stores: memory and time grow no faster than what is in them."""

from collections.abc import Callable
from functools import partial
from pathlib import Path

import pytest

from addons.backup.workshop import SERVICE, Computer
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from harness.forks import fork, status_of
from harness.growth import check_linear_time, check_memory_growth

pytestmark = [pytest.mark.long, pytest.mark.unmeasured, pytest.mark.linux("/proc")]


def _back_up_and_restore(computer: Computer, folder: Path) -> None:
    computer.back_up(folder / "file")
    Computer(folder / "new").restore(folder / "file")


def test_many_entries_take_linear_time_and_little_memory(tmp_path: Path) -> None:
    def prepare(count: int) -> Callable[[], None]:
        folder = tmp_path / str(count)
        computer = Computer(folder / "old")
        for at in range(0, count, 1_000):
            values = {f"n{number}": Secret(f"made up {number}") for number in range(at, min(at + 1_000, count))}
            run(computer.operations.set_many(f"{SERVICE}.{at}", values))
        return partial(_back_up_and_restore, computer, folder)

    with check_memory_growth(40):
        check_linear_time(prepare, 10_000)


def test_large_value_needs_less_than_ten_times_its_size_in_memory(tmp_path: Path) -> None:
    def measure() -> None:
        computer = Computer(tmp_path / "old")
        run(computer.operations.set(Ref(SERVICE, "large"), Secret(b"x" * (60 << 20))))
        with check_memory_growth(10 * 60):  # it takes 8.3 times its size
            _back_up_and_restore(computer, tmp_path)

    assert status_of(fork(measure)) == 0
