"""Backups that are made while eight processes write without a pause, restored by another user in another home."""

import mmap
import os
import signal
import struct
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from addons.backup.workshop import SERVICE, Computer
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from harness.forks import fork, status_of
from harness.modules import import_all
from harness.plugin.repeats import often
from harness.process import eventually

_WRITERS = 8
_NAMES = 10  # of each writer, which it writes in turn
_ANOTHER = 65534


@pytest.fixture
def shared() -> Iterator[Path]:
    """A directory that another user reaches, too."""
    with tempfile.TemporaryDirectory(prefix="fw-backup-") as directory:
        Path(directory).chmod(0o1777)
        yield Path(directory)


class Writers:
    """Processes that write numbers, from 1 on, and share the last one that was acknowledged."""

    def __init__(self, home: Path) -> None:
        self._acknowledged = mmap.mmap(-1, 8 * _WRITERS)
        self._pids = [fork(lambda at=at: self._write(home, at)) for at in range(_WRITERS)]
        eventually(lambda: min(self.acknowledged()) >= _NAMES, "everybody writes")
        self.pause()

    def pause(self) -> None:
        """They would only take the processor from who restores."""
        for pid in self._pids:
            os.kill(pid, signal.SIGSTOP)

    def go_on(self) -> None:
        before = self.acknowledged()
        for pid in self._pids:
            os.kill(pid, signal.SIGCONT)
        eventually(lambda: all(map(int.__gt__, self.acknowledged(), before)), "everybody writes")

    def acknowledged(self) -> tuple[int, ...]:
        return struct.unpack(f"{_WRITERS}q", self._acknowledged[:])

    def stop(self) -> None:
        for pid in self._pids:
            os.kill(pid, signal.SIGKILL)
            os.waitpid(pid, 0)

    def _write(self, home: Path, at: int) -> None:
        operations, number = Computer(home).operations, 0
        while True:
            number += 1
            run(operations.set(Ref(f"{SERVICE}.{at}", f"n{number % _NAMES}"), Secret(str(number))))
            self._acknowledged[8 * at : 8 * at + 8] = struct.pack("q", number)


@pytest.mark.long
@pytest.mark.unmeasured
def test_every_backup_has_what_was_acknowledged_before_it_began(shared: Path, tmp_path: Path) -> None:
    import_all()  # the other user may not be able to read where they are installed
    home, file = tmp_path / "home", shared / "file"
    computer = Computer(home)
    computer.put("first", "one")
    writers = Writers(home)
    try:
        for turn in range(often(200)):
            writers.go_on()
            before = writers.acknowledged()
            assert computer.back_up(file).lost == []
            writers.pause()
            if os.geteuid() == 0:
                os.chown(file, _ANOTHER, _ANOTHER)
            assert status_of(fork(lambda turn=turn, before=before: _restore(shared / str(turn), file, before))) == 0
    finally:
        writers.stop()


def _restore(home: Path, file: Path, before: tuple[int, ...]) -> None:
    """On another computer: it has what was acknowledged, and of each writer what it had written at one moment."""
    if os.geteuid() == 0:
        os.setgroups([])
        os.setresgid(_ANOTHER, _ANOTHER, _ANOTHER)
        os.setresuid(_ANOTHER, _ANOTHER, _ANOTHER)
    home.mkdir(0o700)
    os.environ["HOME"] = str(home)
    computer = Computer(home / "factorywager")
    computer.restore(file)
    found = computer.histories()
    assert found.pop(Ref(SERVICE, "first")) == ["one"]
    for at, least in enumerate(before):
        numbers = sorted(int(found.pop(Ref(f"{SERVICE}.{at}", f"n{name}"))[-1]) for name in range(_NAMES))
        assert numbers[-1] >= least
        assert numbers == list(range(numbers[0], numbers[0] + _NAMES))
    assert found == {}
