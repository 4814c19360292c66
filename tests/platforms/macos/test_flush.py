"""Writes reach the drive on macOS. Linux has no F_FULLFSYNC, so the call is a mock."""

import errno
import fcntl
import os
import sys
from pathlib import Path

import pytest

import factorywager
from factorywager.errors import FactoryWagerError
from factorywager.flow import Deadline
from factorywager.model.locked import LockedBuffer
from factorywager.stores.vault.engine import VaultEngine
from factorywager.system.files.writing import write_atomically
from harness.platforms.macos import F_FULLFSYNC


def _record_flushes(monkeypatch: pytest.MonkeyPatch, failure: int | None = None) -> list[str]:
    calls: list[str] = []

    def control(descriptor: int, command: int) -> None:
        assert command == F_FULLFSYNC
        calls.append("full")
        if failure is not None:
            raise OSError(failure, os.strerror(failure))

    monkeypatch.setattr(sys, "platform", "darwin")
    monkeypatch.setattr(fcntl, "F_FULLFSYNC", F_FULLFSYNC, raising=False)
    monkeypatch.setattr(fcntl, "fcntl", control)
    monkeypatch.setattr(os, "fsync", lambda _: calls.append("fsync"))
    return calls


def test_a_file_and_its_folder_are_fully_flushed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    calls = _record_flushes(monkeypatch)
    write_atomically(str(tmp_path / "file"), b"new", 0o600)
    assert calls == ["full", "full"]


@pytest.mark.parametrize("code", [errno.ENOTSUP, errno.EINVAL, errno.ENOTTY])
def test_write_falls_back_to_fsync_without_f_fullfsync(
    code: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    calls = _record_flushes(monkeypatch, code)
    write_atomically(str(tmp_path / "file"), b"new", 0o600)
    assert calls == ["full", "fsync"] * 2


@pytest.mark.parametrize("code", [errno.EIO, errno.ENOSPC])
def test_a_failed_flush_keeps_the_old_file(code: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "file").write_text("old")
    _record_flushes(monkeypatch, code)
    with pytest.raises(FactoryWagerError):
        write_atomically(str(tmp_path / "file"), b"new", 0o600)
    assert (tmp_path / "file").read_text() == "old"


def test_only_one_module_calls_fsync() -> None:
    sources = {path: path.read_text("utf-8") for path in Path(factorywager.__file__).parent.rglob("*.py")}
    callers = [path.name for path, text in sources.items() if "os.fsync" in text or "os.fdatasync" in text]
    assert callers == ["descriptor.py"]


@pytest.mark.parametrize("pragma", ["fullfsync", "checkpoint_fullfsync"])
def test_vault_enables_sqlites_fullfsync_pragmas(pragma: str, tmp_path: Path) -> None:
    engine = VaultEngine.create(str(tmp_path / "vault.db"), LockedBuffer(32), "made-up", Deadline(30))
    try:
        assert engine._connection.execute(f"pragma {pragma}").fetchall() == [(1,)]
    finally:
        engine.close()
