"""The Windows console API: Unicode text in both directions, whatever the code page, and escape sequences.

A console interprets bytes in its own code page, so UTF-8 is converted to UTF-16, in locked memory because it may be a
secret.  A console's mode is shared with the shell and with child processes, so it changes only around a read or write.
"""

import ctypes
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from typing import Any, Final

from factorywager.model.locked import LockedBuffer

_UTF8: Final = 65001  # CP_UTF8
_CHUNK: Final = 8192  # bytes; older consoles fail on a write of more than about 32,000 characters

# consoleapi.h
_ESCAPES: Final = 0x1 | 0x4  # ENABLE_PROCESSED_OUTPUT, ENABLE_VIRTUAL_TERMINAL_PROCESSING
_COOKED: Final = 0x1 | 0x2 | 0x4 | 0x200  # ENABLE_PROCESSED_INPUT, _LINE_INPUT, _ECHO_INPUT, _VIRTUAL_TERMINAL_INPUT

# wincontypes.h, and winuser.h for the keys
_KEY_EVENT: Final = 0x1
_ALT, _CTRL, _SHIFT, _ENHANCED = 0x1 | 0x2, 0x4 | 0x8, 0x10, 0x100
_IN_CODE_PAGE: Final = 0x04000000  # ALTNUMPAD_BIT
_ALT_KEY, _LEFT_KEY, _INSERT_KEY = 0x12, 0x25, 0x2D
_EDITING_KEYS: Final = {0x23: "\x1b[F", 0x24: "\x1b[H", _LEFT_KEY: "\x1b[D", 0x27: "\x1b[C", 0x2E: "\x1b[3~"}

_writing: Final = threading.RLock()  # one thread must not restore the mode while another writes


class _InputRecord(ctypes.Structure):
    """INPUT_RECORD, with the fields of a KEY_EVENT_RECORD."""

    _fields_ = (
        ("kind", ctypes.c_uint16),
        ("is_down", ctypes.c_int32),
        ("repeats", ctypes.c_uint16),
        ("key", ctypes.c_uint16),
        ("scan_code", ctypes.c_uint16),
        ("unit", ctypes.c_uint16),
        ("modifiers", ctypes.c_uint32),
    )


def is_console(descriptor: int) -> bool:
    """Whether the descriptor is a console.  `os.isatty` is also true for ``NUL``."""
    return _read_mode(descriptor) is not None


@cache
def supports_escapes(descriptor: int) -> bool:
    """Whether this console can interpret escape sequences; the legacy console cannot."""
    with enable_escapes(descriptor) as enabled:
        return enabled


@contextmanager
def enable_escapes(descriptor: int) -> Iterator[bool]:
    """Interpret escape sequences within the block; yields whether the console does."""
    with _writing, _change_mode(descriptor, on=_ESCAPES) as enabled:
        yield enabled


@contextmanager
def enable_raw_input(descriptor: int) -> Iterator[None]:
    """Deliver each character at once and without echo within the block, Ctrl-C included.

    The classic console then does not paste at Ctrl-V. With processed input it would, but it would also remove the tabs
    of any paste, and replace its curly quotes and dashes (microsoft/terminal, ``FilterCharacterOnPaste``).

    Raises:
        OSError: the console rejects this mode.
    """
    with _change_mode(descriptor, off=_COOKED) as changed:
        _check(changed)
        yield


def write_utf8(descriptor: int, data: memoryview) -> None:
    """Show UTF-8 text; invalid bytes appear as U+FFFD.

    Raises:
        OSError: the console is gone.
    """
    narrow, wide = LockedBuffer(_CHUNK), LockedBuffer(2 * _CHUNK)
    try:
        source, target = _find_address(narrow), _find_address(wide)
        begin = 0
        while begin < len(data):
            end = _find_chunk_end(data, begin)
            narrow.view[: end - begin] = data[begin:end]
            units = _load_kernel().MultiByteToWideChar(
                _UTF8, 0, ctypes.c_void_p(source), end - begin, ctypes.c_void_p(target), _CHUNK
            )
            _check(units)
            _write_units(descriptor, target, units)
            begin = end
    finally:
        narrow.wipe()
        wide.wipe()


def read_keys(descriptor: int) -> list[str]:
    """Wait for the next key in raw mode, and return it as often as it has repeated.

    It is a UTF-16 unit, or the escape sequence that a terminal has for an editing key, which `ReadConsoleW` would skip.

    Raises:
        OSError: the console is gone.
    """
    record, count = _InputRecord(), ctypes.c_uint32()
    while True:
        _check(_load_kernel().ReadConsoleInputW(_get_handle(descriptor), ctypes.byref(record), 1, ctypes.byref(count)))
        if count.value and record.kind == _KEY_EVENT and (key := _translate_key(record)):
            return [key] * max(record.repeats, 1)


def _translate_key(record: _InputRecord) -> str:
    """The text of a key event; empty if it has none."""
    if not record.is_down:
        return _translate_alt_code(record) if record.key == _ALT_KEY and record.unit else ""
    if record.unit:
        return chr(record.unit)

    # With Alt, the keypad's keys are the digits of a character's code.
    if record.modifiers & _ALT and not record.modifiers & _ENHANCED:
        return ""
    if record.key == _INSERT_KEY and record.modifiers & _SHIFT:
        return "\x1b[2;2~"
    if record.key == _LEFT_KEY and record.modifiers & _CTRL:
        return "\x1b[1;5D"
    return _EDITING_KEYS.get(record.key, "")


def _translate_alt_code(record: _InputRecord) -> str:
    """The character that comes when Alt is released: one typed by its code, or pasted and not on the keyboard."""
    if not record.modifiers & _IN_CODE_PAGE:
        return chr(record.unit)
    code, unit = int(record.unit).to_bytes(2).lstrip(b"\0"), ctypes.c_uint16(0xFFFD)
    _load_kernel().MultiByteToWideChar(_load_kernel().GetConsoleOutputCP(), 0, code, len(code), ctypes.byref(unit), 1)
    return chr(unit.value)


def _find_chunk_end(data: memoryview, begin: int) -> int:
    """The end of the chunk that starts at ``begin``, between two characters."""
    end = begin + _CHUNK
    if end >= len(data):
        return len(data)
    return next((offset for offset in range(end, end - 4, -1) if data[offset] & 0xC0 != 0x80), end)


def _write_units(descriptor: int, address: int, units: int) -> None:
    handle, count = _get_handle(descriptor), ctypes.c_uint32()
    while units > 0:
        _check(_load_kernel().WriteConsoleW(handle, ctypes.c_void_p(address), units, ctypes.byref(count), None))
        _check(count.value)
        address += 2 * count.value
        units -= count.value


@contextmanager
def _change_mode(descriptor: int, *, on: int = 0, off: int = 0) -> Iterator[bool]:
    before = _read_mode(descriptor)
    if before is None or (wanted := (before | on) & ~off) == before:
        yield before is not None
        return
    handle = _get_handle(descriptor)
    try:
        yield bool(_load_kernel().SetConsoleMode(handle, wanted))
    finally:
        _load_kernel().SetConsoleMode(handle, before)


def _read_mode(descriptor: int) -> int | None:
    try:
        handle = _get_handle(descriptor)
    except OSError:  # the descriptor is closed
        return None
    mode = ctypes.c_uint32()
    return mode.value if _load_kernel().GetConsoleMode(handle, ctypes.byref(mode)) else None


@cache
def _load_kernel() -> Any:
    return ctypes.WinDLL("kernel32", use_last_error=True)  # type: ignore[attr-defined, unused-ignore]


def _get_handle(descriptor: int) -> ctypes.c_void_p:
    import msvcrt  # noqa: PLC0415 - Windows only

    return ctypes.c_void_p(msvcrt.get_osfhandle(descriptor))  # type: ignore[attr-defined, unused-ignore]


def _find_address(buffer: LockedBuffer) -> int:
    return ctypes.addressof(ctypes.c_char.from_buffer(buffer.view))


def _check(result: int) -> None:
    if not result:
        raise ctypes.WinError(ctypes.get_last_error())  # type: ignore[attr-defined, unused-ignore]
