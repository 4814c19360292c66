"""Choose a clipboard, copy a value to it, and leave a helper process running that clears it."""

from __future__ import annotations

import os
import sys
from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

from ...cli.results import Result
from ...errors import PlatformError
from ...stores.surroundings import here
from ...transports.detached import leave_running
from ...transports.processes import IMPORT_PATH, Command, find, python
from ..labels import label_secret

if TYPE_CHECKING:
    from ...cli.options import CopyingOptions
    from ...cli.session import Session
    from ...model import Ref, Secret
    from .documents import Copied

_SECONDS: Final = 45  # as `pass` and `gopass`
_PATIENCE: Final = 10.0  # seconds until the value is on the clipboard; PowerShell takes some to start
_DONE: Final = b"copied"  # `keeper.DONE`, whose import this process does not need
_CODE: Final = (
    "import sys; sys.path.insert(0, sys.argv.pop()); from factorywager.entries.clipboard.keeper import main; main()"
)
_WITHOUT: Final = ("", "dumb", "linux")  # values of TERM: terminals that have no clipboard


def copied(session: Session, ref: Ref, value: Secret, options: CopyingOptions, what: str = "") -> Result[Any]:
    """Copy an entry's value, or what was made of it, and wipe it.

    Args:
        what: its description, before the entry's name: ``"the code of "``.
    """
    seconds = _SECONDS if options.clear is None else options.clear
    try:
        done = copy(value, seconds)
    finally:
        value.wipe()

    def document() -> Copied:
        return {"service": ref.service, "name": ref.name, "store": session.store, "cleared": seconds or None}

    return Result(document, note=f"{what}{label_secret(session, ref)} was {done}")


def copy(value: Secret, seconds: int) -> str:
    """Put a value on the clipboard.

    Args:
        seconds: after which the clipboard is emptied if it still holds the value; 0 for never.

    Returns:
        The outcome, as the end of a sentence.

    Raises:
        PlatformError: there is no clipboard here, or it refuses the value.
        DeadlineError: it does not answer.
    """
    kind = choose(os.environ)
    terminal = None
    if kind == "terminal":
        from ...transports.files.descriptor import open_terminal

        terminal = open_terminal("/dev/tty")
    command = Command(python("-S", "-c", _CODE, kind, str(seconds), IMPORT_PATH), os.environ)
    try:
        with value.bytes as view:
            given = len(view).to_bytes(8, "big")
            answer = leave_running(command, [given, view], _PATIENCE, terminal)
    finally:
        if terminal is not None:
            os.close(terminal)
    if answer != _DONE:
        message, _, hint = answer.decode(errors="replace").partition("\n")
        raise PlatformError(message or "the clipboard helper process failed", hint=hint or None)
    if kind == "terminal":
        then = "it will not be cleared"
        if seconds:
            then = (
                f"the clipboard will be cleared in {seconds} seconds, even if you copy something else, unless you "
                f"log out first"
            )
        return f"sent to your terminal's clipboard (OSC 52, which some terminals ignore); {then}"
    then = f"which will be cleared in {seconds} seconds" if seconds else "which will not be cleared"
    return f"copied to the clipboard, {then}"


# --- the choice ---------------------------------------------------------------------------------


def choose(environment: Mapping[str, str]) -> str:
    """The clipboard that the person in front of this program can paste from: a key of `keeper.KINDS`.

    Over SSH, the clipboard of this machine is not the one that the user has.  That is the terminal's, or the one of a
    display that SSH forwards.

    Raises:
        PlatformError: there is none; the hint names what to install.
    """
    if os.name == "nt":
        return "windows"
    places = {place.name for place in here()}
    shown = environment.get("DISPLAY") or environment.get("WAYLAND_DISPLAY")
    if "SSH" in places and not shown:
        found = None
    elif sys.platform == "darwin":
        found = "macos"
    else:
        found = _of_desktop(environment, in_wsl="WSL" in places)
    if found is None and ("SSH" in places or not shown) and _has_terminal(environment):
        found = "terminal"
    if found is not None:
        return found
    if shown:
        raise PlatformError("no clipboard tool found", hint="install xclip")
    raise PlatformError(
        "no clipboard is available: found no desktop session or terminal with clipboard support",
        hint="omit --copy to print the value instead",
    )


def _of_desktop(environment: Mapping[str, str], *, in_wsl: bool) -> str | None:
    if in_wsl and _is_there("powershell.exe", environment):
        return "powershell"
    if _is_there("termux-clipboard-set", environment):
        return "termux"
    if sys.platform != "win32" and environment.get("WAYLAND_DISPLAY"):
        from ..clipboard.wayland import gives_control

        if gives_control(environment):
            return "wayland"
    programs = ("xclip", "xsel") if environment.get("DISPLAY") else ()
    return next((name for name in programs if _is_there(name, environment)), None)


def _is_there(name: str, environment: Mapping[str, str]) -> bool:
    with suppress(PlatformError):
        return bool(find(name, environment))
    return False


def _has_terminal(environment: Mapping[str, str]) -> bool:
    if environment.get("TERM", "") in _WITHOUT:
        return False
    from ...transports.files.descriptor import open_terminal

    try:
        os.close(open_terminal("/dev/tty"))
    except OSError:
        return False
    return True
