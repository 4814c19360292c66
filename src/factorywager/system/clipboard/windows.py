"""The Windows clipboard, through user32. Values are excluded from clipboard history and cloud sync.

Source: Microsoft's pages "Clipboard Functions" and "Clipboard Formats" (Cloud Clipboard and Clipboard History Formats).
"""

import ctypes
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, Final

from factorywager.errors import PlatformError
from factorywager.flow import Deadline

if TYPE_CHECKING:
    from factorywager.model import Secret

    from .fingerprint import ValueFingerprint

_TEXT: Final = 13  # CF_UNICODETEXT
_MOVEABLE: Final = 0x0042  # GHND: moveable, and zeroed
_EXCLUDE_FORMAT: Final = "ExcludeClipboardContentFromMonitorProcessing"
_OPEN_TIMEOUT, _PAUSE = 2.0, 0.02  # seconds; one program at a time can open it


class WindowsClipboard:
    """Windows' clipboard.  Windows counts the changes, so nothing has to be read back."""

    is_serving = False

    def __init__(self) -> None:
        self._user, self._kernel = _library("user32"), _library("kernel32")
        for function in (self._kernel.GlobalAlloc, self._kernel.GlobalLock):
            function.restype = ctypes.c_void_p
        self._kernel.GlobalAlloc.argtypes = (ctypes.c_uint, ctypes.c_size_t)
        self._kernel.GlobalLock.argtypes = self._kernel.GlobalUnlock.argtypes = (ctypes.c_void_p,)
        self._user.SetClipboardData.argtypes = (ctypes.c_uint, ctypes.c_void_p)
        self._user.SetClipboardData.restype = ctypes.c_void_p
        self._user.CreateWindowExW.restype = ctypes.c_void_p
        self._user.OpenClipboard.argtypes = self._user.DestroyWindow.argtypes = (ctypes.c_void_p,)
        self._changes = 0

    def put(self, value: Secret) -> None:
        """Put a value on the clipboard, excluded from clipboard history.

        Raises:
            PlatformError: another program does not let go of the clipboard, or it cannot be written.
        """
        with self._create_owner() as window, self._open(window):
            self._user.EmptyClipboard()
            # This format comes first, so that the value is never on the clipboard without it.
            self._set(self._user.RegisterClipboardFormatW(_EXCLUDE_FORMAT), bytes(4))
            self._set(_TEXT, f"{value.reveal()}\0".encode("utf-16-le"))
        self._changes = self._user.GetClipboardSequenceNumber()

    def wait(self, seconds: float) -> bool:
        time.sleep(seconds)
        return True

    def holds(self, fingerprint: ValueFingerprint) -> bool:
        return bool(self._user.GetClipboardSequenceNumber() == self._changes)

    def empty(self) -> None:
        with self._open(None):
            self._user.EmptyClipboard()

    @contextmanager
    def _create_owner(self) -> Iterator[int]:
        """A window for the clipboard to belong to, which SetClipboardData demands. The data outlives it.

        Other programs wait for a window to answer their messages, and this process has no message loop.
        """
        window = self._user.CreateWindowExW(0, "STATIC", None, 0, 0, 0, 0, 0, None, None, None, None)
        try:
            yield window
        finally:
            self._user.DestroyWindow(window)

    @contextmanager
    def _open(self, window: int | None) -> Iterator[None]:
        deadline = Deadline(_OPEN_TIMEOUT)
        while not self._user.OpenClipboard(window):
            if deadline.passed:
                raise PlatformError("the clipboard is locked by another application", hint="try again")
            time.sleep(_PAUSE)
        try:
            yield
        finally:
            self._user.CloseClipboard()

    def _set(self, kind: int, data: bytes) -> None:
        memory = self._kernel.GlobalAlloc(_MOVEABLE, len(data))
        pointer = memory and self._kernel.GlobalLock(memory)
        if pointer:
            ctypes.memmove(pointer, data, len(data))
            self._kernel.GlobalUnlock(memory)
        if not (pointer and self._user.SetClipboardData(kind, memory)):  # which owns the memory from then on
            raise PlatformError("the clipboard rejected the value")


def _library(name: str) -> Any:
    if sys.platform != "win32":
        raise NotImplementedError
    return ctypes.WinDLL(name, use_last_error=True)
