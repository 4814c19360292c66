"""The variables that a scheduler gives to its commands by itself."""

import os
import sys
from contextlib import suppress
from typing import Final

from factorywager.errors import FactoryWagerError
from factorywager.flow import Deadline, Flow

from .processes import Command, RunProcess, find_program
from .timers import has_scheduler

_TIMEOUT: Final = 5.0  # seconds for systemctl
_OF_SESSION: Final = """
HOME USER LOGNAME SHELL LANG TMPDIR XDG_RUNTIME_DIR DBUS_SESSION_BUS_ADDRESS USERPROFILE USERNAME USERDOMAIN HOMEDRIVE
HOMEPATH APPDATA LOCALAPPDATA PROGRAMDATA PROGRAMFILES SYSTEMDRIVE SYSTEMROOT COMPUTERNAME
"""


def read_scheduler_environment(kind: str) -> Flow[dict[str, str]]:
    """Return the variables of the user's session, and those that the user has set for all of a scheduler's commands."""
    names = _OF_SESSION.split()
    if kind == "launchd":
        names.append("SSH_AUTH_SOCK")
    environment = {name: os.environ[name] for name in names if name in os.environ}

    if kind == "systemd" and has_scheduler(kind):
        environment |= yield from _read_systemd_variables()
    if kind == "task-scheduler":
        environment |= _read_windows_variables()
    return environment


def _read_systemd_variables() -> Flow[dict[str, str]]:
    """They come from ``environment.d`` and ``set-environment`` (systemctl(1))."""
    try:
        argv = [find_program("systemctl", os.environ), "--user", "show-environment"]
        done = yield RunProcess(Command(argv, os.environ), Deadline(_TIMEOUT))
    except FactoryWagerError:  # this user's systemd is not running
        return {}

    variables = {}
    for line in os.fsdecode(done.output).splitlines():
        name, _, text = line.partition("=")
        if text.startswith("$'"):  # the shell's quoting with C's escapes
            text = os.fsdecode(os.fsencode(text[2:-1]).decode("unicode_escape").encode("latin-1", "replace"))
        variables[name] = text
    return variables


def _read_windows_variables() -> dict[str, str]:
    """A task gets those that are saved for the machine and for the user, as `setx` does."""
    variables: dict[str, str] = {}
    if sys.platform == "win32":
        import winreg  # noqa: PLC0415 - Windows only

        places = (
            (winreg.HKEY_LOCAL_MACHINE, r"SYSTEM\CurrentControlSet\Control\Session Manager\Environment"),
            (winreg.HKEY_CURRENT_USER, "Environment"),
        )
        for root, path in places:
            with suppress(OSError), winreg.OpenKey(root, path) as key:
                for index in range(winreg.QueryInfoKey(key)[1]):
                    name, value, kind = winreg.EnumValue(key, index)
                    name = name.upper()
                    text = winreg.ExpandEnvironmentStrings(value) if kind == winreg.REG_EXPAND_SZ else str(value)
                    # The user's PATH extends the machine's.
                    variables[name] = f"{variables[name]};{text}" if name == "PATH" and name in variables else text
    return variables
