"""Several processes use one Keychain, and some are killed. The mock stores items as whole files under a lock.

What is shown is the store's part: that adding and then updating loses nothing between programs, and that a killed
program leaves no half of a change behind.
"""

import os
import signal
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from factorywager.blocking import Secrets
from harness.platforms.keychain import KeychainDouble
from harness.plugin.repeats import often
from harness.process import Process

SERVICE = "com.example.keychain.crew"
CREW = Path(__file__).with_name("crew.py")


@pytest.fixture
def start(keychain: KeychainDouble) -> Iterator[Callable[[str, str], Process]]:
    started: list[Process] = []

    def run(task: str, worker: str) -> Process:
        argv = [sys.executable, "-u", str(CREW), *keychain.paths, str(keychain.directory), task, worker]
        process = Process(argv, env={"PATH": os.environ["PATH"], "HOME": os.environ["HOME"]}, stdin=b"")
        started.append(process)
        process.wait_for_line("READY")
        return process

    yield run
    for process in started:
        process.stop(signal.SIGKILL)


@pytest.mark.long
def test_concurrent_processes_lose_no_writes(keychain: KeychainDouble, start: Callable[[str, str], Process]) -> None:
    crew = [start("write", f"worker{number}") for number in range(4)]
    for process in crew:
        process.write(b"\n")
    for process in crew:
        process.wait_for_line("DONE", within=60)
    found = Secrets(keychain.open(), interactive=False).get_many(SERVICE)
    found.pop("contended", None)
    assert found == {f"worker{worker}-{number}": f"made-up-{number}" for worker in range(4) for number in range(40)}


@pytest.mark.long
def test_exactly_one_of_several_concurrent_processes_creates_the_same_entry(
    keychain: KeychainDouble, start: Callable[[str, str], Process]
) -> None:
    crew = [start("create", f"worker{number}") for number in range(6)]
    for process in crew:
        process.write(b"\n")
    said = [process.wait_for_line("ED") for process in crew]
    assert sorted(said) == ["ADOPTED"] * 5 + ["CREATED"]
    winner = f"worker{said.index('CREATED')}"
    assert Secrets(keychain.open(), interactive=False).get(SERVICE, "shared") == winner


def _kill_and_look(keychain: KeychainDouble, start: Callable[[str, str], Process], rounds: int) -> None:
    secrets = Secrets(keychain.open(), interactive=False)
    for turn in range(rounds):
        worker = f"victim{turn}"
        process = start("for ever", worker)
        process.write(b"\n")
        process.wait_for_line(f"STORED {1 + turn % 7}")
        process.stop(signal.SIGKILL)
        # another thread of it may have printed the beginning of the same line
        promised = int([line for line in process.lines if "STORED " in line][-1].rpartition("STORED ")[2].split()[0])
        value = secrets.get(SERVICE, worker)
        assert value is not None
        # what was acknowledged, or the next one, which was under way; whole
        assert value in (f"{promised:08}" * 500, f"{promised + 1:08}" * 500)
        secrets.set(SERVICE, worker, "after")
        assert secrets.get(SERVICE, worker) == "after"


@pytest.mark.long
def test_killed_writer_leaves_no_partial_value(keychain: KeychainDouble, start: Callable[[str, str], Process]) -> None:
    _kill_and_look(keychain, start, 5)


@pytest.mark.long
def test_two_hundred_killed_writers_leave_no_partial_value(
    keychain: KeychainDouble, start: Callable[[str, str], Process]
) -> None:
    _kill_and_look(keychain, start, often(200))
