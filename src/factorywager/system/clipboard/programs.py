"""Clipboards that are accessed through an external program, which gets the value on stdin and never as an argument.

Sources: xclip(1), xsel(1), termux-clipboard-set of Termux:API, System.Windows.Forms.Clipboard of .NET.
"""

import os
import time
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.errors import FactoryWagerError, PlatformError
from factorywager.flow import Deadline
from factorywager.system.detached import run_with_input
from factorywager.system.processes import Command, RunProcess, find_program

if TYPE_CHECKING:
    from factorywager.model import Secret

    from .fingerprint import ValueFingerprint

_TIMEOUT: Final = 8.0  # seconds; termux-clipboard-set waits for ever if the app Termux:API is not installed
_MAX_READ_SIZE: Final = 4 << 20  # bytes that are read back; a longer text is not ours


class ClipboardCommands(NamedTuple):
    """The command lines of one kind of clipboard.

    Attributes:
        copy: puts its standard input there.
        paste: prints what is there.
        empty: empties it; ``None`` if `copy` does that with nothing on its standard input.
    """

    copy: Sequence[str]
    paste: Sequence[str]
    empty: Sequence[str] | None = None


# Windows keeps a history of its clipboard, and copies it to the user's other machines, unless this format is there too.
_EXCLUDE_FORMAT: Final = "ExcludeClipboardContentFromMonitorProcessing"
_POWERSHELL: Final = ("powershell.exe", "-NoProfile", "-NonInteractive", "-Sta", "-Command")

CLIPBOARD_COMMANDS: Final[Mapping[str, ClipboardCommands]] = {
    # When an X11 program ends, GNOME keeps what it had copied.  So these empty the clipboard, and are not killed.
    "xclip": ClipboardCommands(("xclip", "-selection", "clipboard"), ("xclip", "-selection", "clipboard", "-o")),
    "xsel": ClipboardCommands(
        ("xsel", "--clipboard", "--input", "--logfile", os.devnull),  # otherwise it makes ~/.cache/xsel.log
        ("xsel", "--clipboard", "--output"),
        ("xsel", "--clipboard", "--clear"),
    ),
    "termux": ClipboardCommands(("termux-clipboard-set",), ("termux-clipboard-get",)),
    "powershell": ClipboardCommands(
        (
            *_POWERSHELL,
            "$bytes = New-Object IO.MemoryStream; [Console]::OpenStandardInput().CopyTo($bytes); "
            "Add-Type -AssemblyName System.Windows.Forms; $data = New-Object Windows.Forms.DataObject; "
            "$data.SetText([Text.Encoding]::UTF8.GetString($bytes.ToArray())); "
            f"$data.SetData('{_EXCLUDE_FORMAT}', $false, (New-Object IO.MemoryStream(, [byte[]](0, 0, 0, 0)))); "
            "[Windows.Forms.Clipboard]::SetDataObject($data, $true)",
        ),
        (
            *_POWERSHELL,
            "[Console]::OutputEncoding = New-Object Text.UTF8Encoding $false; "
            "[Console]::Out.Write((Get-Clipboard -Raw))",
        ),
        (*_POWERSHELL, "Add-Type -AssemblyName System.Windows.Forms; [Windows.Forms.Clipboard]::Clear()"),
    ),
}


class ProgramClipboard:
    """A clipboard that is accessed with the commands in ``CLIPBOARD_COMMANDS[name]``."""

    is_serving = False  # the copy program keeps running by itself if it needs to

    def __init__(self, name: str, environment: Mapping[str, str]) -> None:
        self._lines = CLIPBOARD_COMMANDS[name]
        self._environment = environment

    def put(self, value: Secret) -> None:
        """Put a value on the clipboard by running the copy program.

        Raises:
            PlatformError: the program fails.
            DeadlineError: it does not end.
        """
        with value.bytes as view:
            self._run(self._lines.copy, view)

    def wait(self, seconds: float) -> bool:
        time.sleep(seconds)
        return True

    def holds(self, fingerprint: ValueFingerprint) -> bool:
        try:
            run = RunProcess(self._command(self._lines.paste), Deadline(_TIMEOUT), max_output=_MAX_READ_SIZE)
            return fingerprint.matches(run.perform().output)
        except FactoryWagerError:  # the display is gone, or something else than a text is there
            return False

    def empty(self) -> None:
        self._run(self._lines.empty or self._lines.copy, memoryview(b""))

    def _run(self, argv: Sequence[str], given: memoryview) -> None:
        status = run_with_input(self._command(argv), given, Deadline(_TIMEOUT))
        if status:
            raise PlatformError(f"cannot access the clipboard: {argv[0]} exited with status {status}")

    def _command(self, argv: Sequence[str]) -> Command:
        return Command([find_program(argv[0], self._environment), *argv[1:]], self._environment)
