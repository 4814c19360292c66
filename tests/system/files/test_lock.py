"""The lock on a file: one process at a time, released by the system when its owner dies."""

import os
import signal
from pathlib import Path

import pytest

from factorywager.errors import AccessDeniedError, DeadlineError, PlatformError
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.system.files import lock
from harness.forks import fork, status_of


def acquire(path: Path, seconds: float) -> lock.FileLock:
    return run(lock.acquire(str(path), Deadline(seconds), busy_message="the other did not end", hint="wait for it"))


def test_file_lock_is_exclusive_and_is_released_when_its_holder_is_killed(tmp_path: Path) -> None:
    path = tmp_path / "lock"
    reading, writing = os.pipe()

    def hold() -> None:
        acquire(path, 5)
        os.write(writing, b"x")
        signal.pause()

    child = fork(hold)
    os.read(reading, 1)
    with pytest.raises(DeadlineError, match="the other did not end") as caught:
        acquire(path, 0.1)
    assert caught.value.hint == "wait for it"
    os.kill(child, signal.SIGKILL)
    status_of(child)
    acquire(path, 5).close()
    assert path.stat().st_mode & 0o777 == 0o600


def test_a_link_or_directory_at_the_lock_path_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "link").symlink_to(tmp_path / "elsewhere")
    with pytest.raises(AccessDeniedError, match="symbolic link"):
        acquire(tmp_path / "link", 1)
    assert not (tmp_path / "elsewhere").exists()
    with pytest.raises(PlatformError):
        acquire(tmp_path, 1)
