"""Show a dialog with GnuPG's pinentry, which speaks the Assuan protocol on its standard streams."""

import os
from collections.abc import Mapping
from contextlib import suppress
from typing import Final
from urllib.parse import unquote_to_bytes

from factorywager.errors import CanceledError, DeadlineError, PlatformError
from factorywager.flow import Deadline
from factorywager.model import Secret
from factorywager.model.paths import identify_path

from .child import ChildProcess
from .processes import Command
from .trusted_programs import find_installed, find_recorded, list_trusted_directories

DIALOG_TIMEOUT = 120.0  # seconds until a dialog that nobody answers is closed
_REPLY_TIMEOUT: Final = 10.0  # seconds for an answer that needs no person
_FAILURE_WAIT: Final = 0.3  # seconds

_MAX_LINE: Final = 1000  # bytes, with the newline
_MAX_REPLY: Final = 1 << 16
_TIMED_OUT, _CANCELED = 62, (99, 114, 198)  # libgpg-error: TIMEOUT; CANCELED, NOT_CONFIRMED, FULLY_CANCELED

# `pinentry` is the user's choice, but it may be one that needs a terminal.
_NAMES: Final = ("pinentry-mac", "pinentry", "pinentry-gnome3", "pinentry-qt", "pinentry-gtk-2", "pinentry-x11")
# Other variables, such as LD_PRELOAD and GTK_MODULES, could load a project's code into the dialog.
_VARIABLES: Final = ("DISPLAY", "WAYLAND_DISPLAY", "XAUTHORITY", "DBUS_SESSION_BUS_ADDRESS", "HOME", "USER", "TMPDIR")
_PREFIXES: Final = ("LANG", "LC_", "XDG_")


def find_pinentry() -> str | None:
    """Return the path of the user's pinentry, to be recorded at set-up."""
    return next(filter(None, map(find_installed, _NAMES)), None)


def list_pinentries(recorded: str | None) -> list[str]:
    """Return the programs to try in turn: the one recorded at set-up, then those in system directories."""
    candidates = [find_recorded(name, recorded) for name in _NAMES if recorded and os.path.basename(recorded) == name]
    candidates += [find_recorded(name, None) for name in _NAMES]
    unique: dict[str, str] = {}
    for path in filter(None, candidates):
        unique.setdefault(identify_path(path), path)
    return list(unique.values())


class Pinentry:
    """A running pinentry. Closing it also closes its dialog.

    Every method raises:
        PlatformError: it failed, for example because it cannot open the display.
        CanceledError: the user closed the dialog.
        DeadlineError: nobody answered.
    """

    def __init__(self, path: str) -> None:
        environment = {
            name: text for name, text in os.environ.items() if name in _VARIABLES or name.startswith(_PREFIXES)
        }
        environment["PATH"] = os.pathsep.join(list_trusted_directories())
        self._child = ChildProcess(Command([path], environment, os.sep), input_source="pipe")
        self._unread = b""
        self._is_greeted = False

    def set_texts(self, texts: Mapping[str, str]) -> None:
        """Send commands such as ``SETDESC``, each with its text."""
        try:
            if not self._is_greeted:
                self._read_reply(Deadline(_REPLY_TIMEOUT))
                self._is_greeted = True
            for command, text in texts.items():
                self._send_command(command, text)
                self._read_reply(Deadline(_REPLY_TIMEOUT))
        except DeadlineError:
            raise PlatformError(f"{self._child.name} does not respond") from None

    def ask_secret(self) -> Secret:
        """Show the dialog, and return what was typed."""
        self._send_command("GETPIN")
        typed = self._read_reply(Deadline(DIALOG_TIMEOUT))
        if not typed:
            raise CanceledError("no value was entered")
        return Secret(typed)

    def confirm(self) -> bool:
        """Show the dialog, and return whether its first button was pressed."""
        self._send_command("CONFIRM")
        try:
            self._read_reply(Deadline(DIALOG_TIMEOUT))
        except CanceledError:
            return False
        return True

    def show_message(self) -> None:
        """Show the dialog and leave it open. Wait only long enough to learn that it cannot be shown."""
        self._send_command("MESSAGE")
        with suppress(DeadlineError, CanceledError):
            self._read_reply(Deadline(_FAILURE_WAIT))

    def _send_command(self, command: str, text: str = "") -> None:
        """Send a command without waiting for its reply."""
        with suppress(OSError):  # it has exited, which reading the reply reports
            self._child.write(_encode_line(command, text))

    def close(self) -> None:
        self._child.stop()

    def _read_reply(self, deadline: Deadline) -> bytes:
        data = b""
        while len(data) < _MAX_REPLY:
            kind, _, rest = self._read_line(deadline).partition(b" ")
            if kind == b"OK":
                return unquote_to_bytes(data)
            if kind == b"ERR":
                raise self._convert_error(rest, deadline)
            if kind == b"D":
                data += rest
            elif kind == b"INQUIRE":
                self._send_command("END")
            elif kind != b"S" and kind[:1] not in (b"#", b""):
                break
        raise PlatformError(f"{self._child.name} sent an invalid reply")

    def _read_line(self, deadline: Deadline) -> bytes:
        chunk = memoryview(bytearray(_MAX_LINE))
        while b"\n" not in self._unread:
            size = None if deadline.passed else self._child.read(chunk, deadline)
            if size is None:
                raise _make_timeout_error(deadline)
            if not size:
                raise PlatformError(f"{self._child.name} exited unexpectedly")
            self._unread += chunk[:size]
            if len(self._unread) > _MAX_REPLY:
                raise PlatformError(f"{self._child.name} sent an invalid reply")
        line, _, self._unread = self._unread.partition(b"\n")
        return line.removesuffix(b"\r")

    def _convert_error(self, reply: bytes, deadline: Deadline) -> Exception:
        number, _, text = reply.decode(errors="replace").partition(" ")
        code = int(number[:10]) & 0xFFFF if number.isdecimal() else 0  # the upper bits name the component
        if code in _CANCELED:
            return CanceledError("the prompt was canceled")
        if code == _TIMED_OUT:
            return _make_timeout_error(deadline)
        return PlatformError(f"{self._child.name} cannot open a dialog ({text.partition(' <')[0][:80]})")


def _make_timeout_error(deadline: Deadline) -> DeadlineError:
    return deadline.error("the dialog was not answered", hint="run the command again, and answer the dialog")


def _encode_line(command: str, text: str) -> bytes:
    """Escape a command's text, and shorten it between two characters if the line would be too long."""
    line = f"{command} ".encode() if text else command.encode()
    for character in text:
        is_special = character in "%\\" or character < " "
        piece = b"%%%02X" % ord(character) if is_special else character.encode(errors="replace")
        if len(line) + len(piece) > _MAX_LINE - len("...\n"):
            return line + b"...\n"
        line += piece
    return line + b"\n"
