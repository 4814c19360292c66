"""Private files, where another program has one open for a moment."""

from __future__ import annotations

import ctypes
import threading
from pathlib import Path

import pytest

from factorywager.errors import AccessDeniedError
from factorywager.system.files.private import create_private, read_private

pytestmark = pytest.mark.external

_READ, _NO_SHARING, _OPEN_EXISTING = 0x80000000, 0, 3  # CreateFileW


def test_a_file_that_is_in_use_for_a_moment_is_read(tmp_path: Path) -> None:
    kernel = ctypes.WinDLL("kernel32")  # type: ignore[attr-defined]
    kernel.CreateFileW.restype = ctypes.c_void_p
    kernel.CloseHandle.argtypes = [ctypes.c_void_p]
    path = str(tmp_path / "file")
    create_private(path, b"made up")
    into = bytearray(20)
    held = kernel.CreateFileW(path, _READ, _NO_SHARING, None, _OPEN_EXISTING, 0, None)
    with pytest.raises(AccessDeniedError):
        read_private(path, memoryview(into))
    release = threading.Timer(0.03, kernel.CloseHandle, [held])
    release.start()
    assert read_private(path, memoryview(into)) is not None
    assert into.startswith(b"made up")
    release.join()
