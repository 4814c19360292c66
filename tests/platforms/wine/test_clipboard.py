"""`get --copy` on Windows: the value is on the clipboard, not in its history, and gone when the time is over."""

import json
from pathlib import Path
from typing import Any

import pytest

from harness.platforms.windows_project import WindowsCommandLine
from harness.platforms.wine import Wine
from harness.process import eventually

pytestmark = pytest.mark.long  # Windows starts slowly

STORE = {"FACTORYWAGER_STORE": "credential-manager", "FACTORYWAGER_SERVICE": "com.example.clipboard"}
VALUE = "made up ü\nsecond line"

# Writes down the text on the clipboard, or null, and whether it is marked as one that no monitor may keep.
_READ = """
import ctypes, json, sys
user, kernel = ctypes.WinDLL("user32"), ctypes.WinDLL("kernel32")
user.GetClipboardData.restype = kernel.GlobalLock.restype = ctypes.c_void_p
kernel.GlobalLock.argtypes = kernel.GlobalUnlock.argtypes = (ctypes.c_void_p,)
while not user.OpenClipboard(None): pass
handle = user.GetClipboardData(13)
text = ctypes.wstring_at(kernel.GlobalLock(handle)) if handle else None
private = user.RegisterClipboardFormatW("ExcludeClipboardContentFromMonitorProcessing")
open(sys.argv[1], "w").write(json.dumps([text, bool(user.IsClipboardFormatAvailable(private))]))
user.CloseClipboard()
"""

# Prints whether the clipboard belongs to a window. The next program that copies would wait for that window's answer.
_HAS_OWNER = "import ctypes; print(bool(ctypes.WinDLL('user32').GetClipboardOwner()))"


def test_value_is_copied_and_cleared_after_the_timeout(wine: Wine, windows: WindowsCommandLine, tmp_path: Path) -> None:
    def clipboard() -> Any:
        assert wine.python("-c", _READ, wine.path(tmp_path / "read"), heard=False).status == 0
        return json.loads((tmp_path / "read").read_text())

    def copy(seconds: str) -> None:
        """The process that clears the clipboard would hold a pipe open."""
        argv = [wine.launcher, "get", "token", "--clear", seconds]
        assert wine.run(argv, env=windows.env | STORE, heard=False).status == 0

    windows.fw("set token --yes", stdin=VALUE, env=STORE)
    copy("600")
    assert clipboard() == [VALUE, True]
    assert wine.python("-c", _HAS_OWNER).out.strip() == b"False"
    copy("1")
    eventually(lambda: clipboard() == [None, False], "the clipboard is empty")


def test_edit_refuses_to_write_the_value_to_disk_by_default(windows: WindowsCommandLine) -> None:
    done = windows.fw("edit token", env=STORE, status=17)
    assert "must not be written to disk" in done.err
