"""Private files, where another program has one open for a moment."""

import ctypes
import threading
from pathlib import Path

import pytest

from factorywager.errors import AccessDeniedError
from factorywager.system.files.private import create_private, read_private

pytestmark = pytest.mark.external

_READ, _NO_SHARING, _OPEN_EXISTING = 0x80000000, 0, 3  # CreateFileW


def test_read_private_retries_while_another_handle_briefly_locks_the_file(tmp_path: Path) -> None:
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
