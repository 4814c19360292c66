"""A team file is read again exactly when it may have changed."""

import os
import time
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock, patch

import pytest

from factorywager.errors import UnavailableError
from factorywager.stores.team import storage


@pytest.fixture
def file(tmp_path: Path) -> Path:
    path = tmp_path / "factorywager.team"
    path.write_bytes(b"one")
    return path


@pytest.fixture
def read() -> Iterator[Mock]:
    with patch.object(storage, "read", wraps=storage.read) as spy:
        yield spy


def _set_clock(monkeypatch: pytest.MonkeyPatch, nanoseconds: int) -> None:
    monkeypatch.setattr(storage, "time", SimpleNamespace(time_ns=lambda: nanoseconds))


def test_an_old_file_is_read_once_until_it_changes(file: Path, read: Mock, monkeypatch: pytest.MonkeyPatch) -> None:
    _set_clock(monkeypatch, time.time_ns() + 60 * 10**9)
    os.utime(file, (1, 1))
    reader = storage.RepeatedReader()
    assert [reader.read(str(file)), reader.read(str(file)), read.call_count] == [b"one", b"one", 1]

    file.write_bytes(b"two")
    assert reader.read(str(file)) == b"two"
    file.unlink()
    with pytest.raises(UnavailableError):
        reader.read(str(file))


def test_a_new_file_is_read_each_time(file: Path, read: Mock, monkeypatch: pytest.MonkeyPatch) -> None:
    """A second write within one tick of the file system's clock leaves the same times."""
    _set_clock(monkeypatch, file.stat().st_mtime_ns + 10**7)
    reader = storage.RepeatedReader()
    reader.read(str(file))
    reader.read(str(file))
    assert read.call_count == 2
