"""The helper process that puts a value on the clipboard, and clears the clipboard after a delay.

Its arguments are the kind of clipboard and the delay in seconds. It reads the value from standard input, after an
eight-byte length. On standard output it confirms the copy, or gives the reason for a failure. After that it keeps only
a keyed hash of the value, unless it has to serve the value itself (Wayland).
"""

import math
import os
import sys
from collections.abc import Callable, Mapping
from typing import Final, Protocol
from zlib import crc32

from factorywager.errors import FactoryWagerError
from factorywager.flow import Deadline
from factorywager.model import Secret
from factorywager.model.home import state_directory
from factorywager.model.locked import LockedBuffer
from factorywager.system.clock import read_uptime
from factorywager.system.files.descriptor import read_into, redirect_to_null
from factorywager.system.files.private import make_private_directory, try_remove
from factorywager.system.files.reading import read_regular_file
from factorywager.system.files.writing import write_atomically
from factorywager.system.libc import disable_core_dumps

from .fingerprint import ValueFingerprint
lazy from .macos import MacClipboard
lazy from .programs import ProgramClipboard
lazy from .terminal import open_terminal_clipboard
lazy from .windows import WindowsClipboard

DONE: Final = b"copied"
_INPUT_TIMEOUT: Final = 10.0  # seconds for our parent to hand over the value
_POLL_INTERVAL: Final = 1.0  # seconds between checks for a later copy

# the variables that identify a clipboard
_CLIPBOARD_VARIABLES: Final = ("WAYLAND_DISPLAY", "DISPLAY", "TMUX", "STY", "SSH_TTY")


class Clipboard(Protocol):
    """A clipboard that this program can reach."""

    @property
    def is_serving(self) -> bool:
        """Whether this process must keep running for the value to stay on the clipboard."""
        ...

    def put(self, value: Secret) -> None:
        """Put a value on the clipboard.

        Raises:
            FactoryWagerError: it cannot be put there.
        """
        ...

    def wait(self, seconds: float) -> bool:
        """Wait for some seconds, and return whether the clipboard is still reachable."""
        ...

    def holds(self, fingerprint: ValueFingerprint) -> bool:
        """Whether the value is still there, as far as that can be known."""
        ...

    def empty(self) -> None: ...


def _make_program_opener(name: str) -> Callable[[Mapping[str, str]], Clipboard]:
    def make(environment: Mapping[str, str]) -> Clipboard:
        return ProgramClipboard(name, environment)

    return make


def _open_wayland(environment: Mapping[str, str]) -> Clipboard:
    if sys.platform != "win32":
        from .wayland import WaylandClipboard  # noqa: PLC0415 - not on Windows

        return WaylandClipboard(environment)
    raise NotImplementedError


def _open_terminal(environment: Mapping[str, str]) -> Clipboard:
    return open_terminal_clipboard(environment)


def _open_windows(_: Mapping[str, str]) -> Clipboard:
    return WindowsClipboard()


def _open_macos(_: Mapping[str, str]) -> Clipboard:
    return MacClipboard()


KINDS: Final[Mapping[str, Callable[[Mapping[str, str]], Clipboard]]] = {
    **{name: _make_program_opener(name) for name in ("xclip", "xsel", "powershell", "termux")},
    "wayland": _open_wayland,
    "terminal": _open_terminal,
    "windows": _open_windows,
    "macos": _open_macos,
}


class LatestCopyMarker:
    """A file with a random token that identifies the latest copy to a clipboard. It reveals nothing about the value.

    The latest copy's process clears the clipboard, and the others exit. If the file cannot be written, each process
    assumes that its copy is the latest.
    """

    def __init__(self, kind: str, environment: Mapping[str, str]) -> None:
        self._own = os.urandom(16).hex().encode()
        clipboard_id = " ".join([kind, *(environment.get(name, "") for name in _CLIPBOARD_VARIABLES)])
        state = state_directory(environment)
        self._path = state and os.path.join(state, "clipboard", f"{crc32(clipboard_id.encode(errors='replace')):08x}")

    def claim(self) -> None:
        """Tell the process of an earlier copy to end."""
        if self._path:
            try:
                make_private_directory(os.path.dirname(self._path))
                write_atomically(self._path, self._own, 0o600)
            except FactoryWagerError, OSError:
                self._path = None

    def is_ours(self) -> bool:
        """Whether no later copy has taken over."""
        if not self._path:
            return True
        try:
            return read_regular_file(self._path, 64) == self._own
        except FileNotFoundError:  # the process of a later copy has ended
            return False
        except OSError:
            return True

    def release(self) -> None:
        """Remove the marker file, unless a later copy has taken over."""
        if self._path and self.is_ours():
            try_remove(self._path)


def main() -> None:
    """Copy the value from standard input, confirm that, and keep running until the delay is over."""
    disable_core_dumps()
    kind, seconds = sys.argv[1], int(sys.argv[2])
    value = _read_value()

    try:
        clipboard = KINDS[kind](os.environ)
        clipboard.put(value)
        fingerprint = ValueFingerprint(value)
    except FactoryWagerError as error:
        os.write(1, f"{error.message}\n{error.hint or ''}".encode(errors="replace"))
        return
    finally:
        value.wipe()

    marker = LatestCopyMarker(kind, os.environ)
    marker.claim()  # before our parent ends, after which the user may copy again
    os.write(1, DONE)
    redirect_to_null(0, 1, 2)

    try:
        _wait_and_clear(clipboard, fingerprint, seconds, marker)
    finally:
        marker.release()


def _wait_and_clear(
    clipboard: Clipboard, fingerprint: ValueFingerprint, seconds: int, marker: LatestCopyMarker
) -> None:
    """Wait until the time is over, then empty the clipboard; with 0 seconds, only serve it."""
    end = read_uptime() + seconds if seconds else math.inf
    while (seconds or clipboard.is_serving) and (remaining := end - read_uptime()) > 0:
        reachable = clipboard.wait(min(remaining, _POLL_INTERVAL))
        if not marker.is_ours():
            return  # a later copy: its process empties the clipboard
        if not reachable:
            break
    if seconds and clipboard.holds(fingerprint):
        clipboard.empty()


def _read_value() -> Secret:
    deadline = Deadline(_INPUT_TIMEOUT)
    length = memoryview(bytearray(8))
    _fill(length, deadline)
    buffer = LockedBuffer(int.from_bytes(length, "big"))
    _fill(buffer.view, deadline)
    return Secret.adopt(buffer)


def _fill(view: memoryview, deadline: Deadline) -> None:
    done = 0
    while done < len(view):
        size = read_into(0, view[done:], deadline)
        if not size:
            sys.exit(1)  # our parent is gone
        done += size
