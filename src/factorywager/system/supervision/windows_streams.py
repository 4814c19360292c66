"""Write a program's filtered output to our standard output and error on Windows."""

import codecs
import ctypes
import sys
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Final

if sys.platform == "win32":
    import _winapi
    import msvcrt

assert sys.platform == "win32" or not TYPE_CHECKING  # mypy skips the rest for other systems

# The other end of a pipe is closed: ERROR_BROKEN_PIPE, ERROR_NO_DATA, ERROR_PIPE_NOT_CONNECTED.
PIPE_CLOSED_ERRORS: Final = (109, 232, 233)

_UTF_8: Final = 65001

type ShowText = Callable[[int, str], None]  # shows a text at the console behind a descriptor


class OutputWriter:
    """Writes bytes unchanged to a pipe or a file, and as text to a console.

    A program that writes to a pipe uses UTF-8 or a legacy code page, and a console would assume its own.  So bytes that
    are valid UTF-8 are shown as that, and others in the console's code page.
    """

    def __init__(self, descriptor: int, show: ShowText | None) -> None:
        self._descriptor = descriptor
        self._handle = msvcrt.get_osfhandle(descriptor)
        self._show = show if _is_console(self._handle) else None
        self._decoder = codecs.getincrementaldecoder("utf-8")()

    def write(self, data: bytes, *, is_last: bool = False) -> None:
        """Write all of ``data``, as text if it is UTF-8 and the stream is a console.

        Raises:
            OSError: the stream cannot be written.
        """
        if self._show is not None:
            pending = self._decoder.getstate()[0]
            try:
                self._show(self._descriptor, self._decoder.decode(data, is_last))
                return
            except UnicodeDecodeError:
                self._decoder.reset()
                data = pending + data
        while data:
            data = data[_winapi.WriteFile(self._handle, data)[0] :]


def group_outputs() -> list[tuple[int, ...]]:
    """The descriptors 1 and 2, in one group if they lead to the same place: then one pipe keeps their order."""
    handles = {}
    for number in (1, 2):
        with suppress(OSError):  # our caller gave us none
            handles[number] = msvcrt.get_osfhandle(number)
    if len(handles) < 2:
        return [(number,) for number in handles]
    first, second = handles.values()
    is_same = first == second or (_is_console(first) and _is_console(second))
    with suppress(AttributeError):  # before Windows 10
        is_same = is_same or ctypes.WinDLL("kernelbase").CompareObjectHandles(*map(ctypes.c_void_p, (first, second)))
    return [(1, 2)] if is_same else [(1,), (2,)]


def encode_in_code_pages(value: bytes) -> set[bytes]:
    """A UTF-8 text in the system's and the console's code pages, where that differs.

    Windows replaces a character that a code page lacks with a similar one or ``?``, and so does this.
    """
    if value.isascii():
        return set()
    kernel = ctypes.WinDLL("kernel32")
    pages = {kernel.GetACP(), kernel.GetOEMCP(), kernel.GetConsoleOutputCP()} - {0, _UTF_8}
    text = value.decode(errors="replace")
    return {codecs.code_page_encode(page, text, "replace")[0] for page in pages}


def _is_console(handle: int) -> bool:
    mode = ctypes.c_uint32()
    return bool(ctypes.WinDLL("kernel32").GetConsoleMode(ctypes.c_void_p(handle), ctypes.byref(mode)))
