"""Choose a clipboard, copy a value to it, and leave a helper process running that clears it."""

import os
import sys
from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

from factorywager.cli.entries.labels import label_secret
from factorywager.cli.results import Result
from factorywager.errors import PlatformError
from factorywager.model.plurals import format_count
from factorywager.stores.host_environment import detect_host_environments
from factorywager.system.detached import start_detached
from factorywager.system.processes import IMPORT_PATH, Command, find_program, python_argv
lazy from factorywager.system.files.descriptor import open_terminal

if TYPE_CHECKING:
    from factorywager.cli.options import ClipboardOptions
    from factorywager.cli.session import Session
    from factorywager.model import Ref, Secret

    from .documents import ClipboardResult

_DEFAULT_CLEAR_DELAY: Final = 45  # as `pass` and `gopass`
_COPY_TIMEOUT: Final = 10.0  # seconds until the value is on the clipboard; PowerShell takes some to start
_DONE: Final = b"copied"  # `keeper.DONE`, whose import this process does not need
_HELPER_SCRIPT: Final = (
    "import sys; sys.path.insert(0, sys.argv.pop()); from factorywager.system.clipboard.keeper import main; main()"
)
_TERMS_WITHOUT_CLIPBOARD: Final = ("", "dumb", "linux")  # values of TERM: terminals that have no clipboard


def copy_secret_to_clipboard(
    session: Session, ref: Ref, value: Secret, options: ClipboardOptions, what: str = ""
) -> Result[Any]:
    """Copy an entry's value, or what was made of it, and wipe it.

    Args:
        what: its description, before the entry's name: ``"The code of "``.
    """
    seconds = _DEFAULT_CLEAR_DELAY if options.clear is None else options.clear
    try:
        outcome = copy_to_clipboard(value, seconds)
    finally:
        value.wipe()

    def document() -> ClipboardResult:
        return {"service": ref.service, "name": ref.name, "store": session.store, "cleared": seconds or None}

    return Result(document, note=f"{what}{label_secret(session, ref)} was {outcome}.")


def copy_to_clipboard(value: Secret, seconds: int) -> str:
    """Put a value on the clipboard.

    Args:
        seconds: after which the clipboard is emptied if it still holds the value; 0 for never.

    Returns:
        The outcome, as the end of a sentence.

    Raises:
        PlatformError: there is no clipboard here, or it rejects the value.
        DeadlineError: it does not answer.
    """
    kind = choose_clipboard(os.environ)
    terminal = None
    if kind == "terminal":
        terminal = open_terminal("/dev/tty")
    command = Command(python_argv("-S", "-c", _HELPER_SCRIPT, kind, str(seconds), IMPORT_PATH), os.environ)
    try:
        with value.bytes as view:
            length_prefix = len(view).to_bytes(8, "big")
            answer = start_detached(command, [length_prefix, view], _COPY_TIMEOUT, terminal)
    finally:
        if terminal is not None:
            os.close(terminal)
    if answer != _DONE:
        message, _, hint = answer.decode(errors="replace").partition("\n")
        raise PlatformError(message or "the clipboard helper process failed", hint=hint or None)
    if kind == "terminal":
        clearing = "it will not be cleared"
        if seconds:
            clearing = (
                f"the clipboard will be cleared in {format_count(seconds, 'second')}, "
                "even if you copy something else, unless you log out first"
            )
        return f"sent to your terminal's clipboard (OSC 52, which some terminals ignore); {clearing}"
    clearing = f"which will be cleared in {format_count(seconds, 'second')}" if seconds else "which will not be cleared"
    return f"copied to the clipboard, {clearing}"


# --- the choice ---------------------------------------------------------------------------------


def choose_clipboard(environment: Mapping[str, str]) -> str:
    """The clipboard that the person in front of this program can paste from: a key of `keeper.KINDS`.

    Over SSH, the clipboard of this machine is not the one that the user has.  That is the terminal's, or the one of a
    display that SSH forwards.

    Raises:
        PlatformError: there is none; the hint names what to install.
    """
    if os.name == "nt":
        return "windows"

    hosts = {host.name for host in detect_host_environments()}
    has_display = environment.get("DISPLAY") or environment.get("WAYLAND_DISPLAY")
    if "SSH" in hosts and not has_display:
        kind = None
    elif sys.platform == "darwin":
        kind = "macos"
    else:
        kind = _find_desktop_clipboard(environment, in_wsl="WSL" in hosts)
    if kind is None and ("SSH" in hosts or not has_display) and _has_terminal(environment):
        kind = "terminal"
    if kind is not None:
        return kind

    if has_display:
        raise PlatformError("no clipboard tool found", hint="install xclip")
    raise PlatformError(
        "no clipboard is available: found no desktop session or terminal with clipboard support",
        hint="omit --copy to print the value instead",
    )


def _find_desktop_clipboard(environment: Mapping[str, str], *, in_wsl: bool) -> str | None:
    if in_wsl and _is_installed("powershell.exe", environment):
        return "powershell"
    if _is_installed("termux-clipboard-set", environment):
        return "termux"
    if sys.platform != "win32" and environment.get("WAYLAND_DISPLAY"):
        from factorywager.system.clipboard.wayland import supports_data_control  # noqa: PLC0415 - not on Windows

        if supports_data_control(environment):
            return "wayland"
    programs = ("xclip", "xsel") if environment.get("DISPLAY") else ()
    return next((name for name in programs if _is_installed(name, environment)), None)


def _is_installed(name: str, environment: Mapping[str, str]) -> bool:
    with suppress(PlatformError):
        return bool(find_program(name, environment))
    return False


def _has_terminal(environment: Mapping[str, str]) -> bool:
    if environment.get("TERM", "") in _TERMS_WITHOUT_CLIPBOARD:
        return False
    try:
        os.close(open_terminal("/dev/tty"))
    except OSError:
        return False
    return True
