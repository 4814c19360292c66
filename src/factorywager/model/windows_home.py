"""Keep ``%LOCALAPPDATA%\\factorywager`` out of the private copy that Python from the Microsoft Store would get.

Windows redirects a folder that a packaged program creates directly in ``%LOCALAPPDATA%`` to the package's own folder,
and deletes that with the package.  A folder that really exists is not redirected (Microsoft, "Understanding how
packaged desktop apps run on Windows").  So cmd.exe, which runs outside the package, creates it or moves it there, and
every Python and every release then uses that one folder.
"""

import os
import sys
from contextlib import suppress
from typing import IO, Final
lazy import subprocess

from factorywager.errors import BestPracticeWarning, warn

from .paths import identify_path, make_relative_path
from .settings import Settings

_NAME: Final = "factorywager"
_PACKAGE: Final = "PythonSoftwareFoundation.Python."
_CMD_TIMEOUT: Final = 30.0  # seconds for cmd.exe

_resolved_folders: Final[dict[str, str]] = {}
_open_files: Final[list[IO[bytes]]] = []


def ensure_unredirected_folder(local_app_data: str) -> str:
    """Return this program's folder in ``local_app_data``; the first call creates it there, or moves it
    there, if needed.
    """
    if local_app_data in _resolved_folders:
        return _resolved_folders[local_app_data]

    folder, copies = os.path.join(local_app_data, _NAME), _list_private_copies(local_app_data)
    if not copies and "\\windowsapps\\" in sys.base_prefix.lower() and not os.path.exists(folder):
        _run_outside_package(f"mkdir {_NAME}", local_app_data)

    used = _choose_copy(folder, copies)
    if used and _PACKAGE.lower() not in (Settings.current().home or "").lower():  # the setting would lead nowhere
        # One rename, which fails if a file is open or the target exists: all of it moves, or nothing.
        _run_outside_package(f'move /y "{make_relative_path(used, local_app_data)}" .', local_app_data)
    if used:
        with suppress(OSError):  # if it is still there, no other process may move it while we use it
            _open_files.append(open(os.path.join(used, "in-use"), "ab"))  # noqa: SIM115

    used = _resolved_folders[local_app_data] = used if used and os.path.isdir(used) else folder
    for copy in filter(os.path.isdir, copies):
        warn(_describe_copy(copy, used, folder), BestPracticeWarning)
    return used


def choose_folder_in_profile(profile: str) -> str:
    """Return this program's folder for a process without ``LOCALAPPDATA``, such as a task of Turborepo.

    Releases up to 1.6 used one directly in the profile. That stays in use if only it has a vault.
    """
    usual = ensure_unredirected_folder(os.path.join(profile, "AppData", "Local"))
    former = os.path.join(profile, _NAME)
    return next((folder for folder in (usual, former) if os.path.exists(os.path.join(folder, "vault.header"))), usual)


def _list_private_copies(local_app_data: str) -> list[str]:
    """The redirected folders, most recently changed first."""
    packages, changed = os.path.join(local_app_data, "Packages"), {}
    with suppress(OSError):
        for name in os.listdir(packages):
            if name.startswith(_PACKAGE):
                copy = os.path.join(packages, name, "LocalCache", "Local", _NAME)
                with suppress(OSError):
                    changed[copy] = os.stat(copy).st_mtime
    return sorted(changed, key=changed.__getitem__, reverse=True)


def _choose_copy(folder: str, copies: list[str]) -> str | None:
    """The copy that this Python sees in place of the folder, or the latest one if it sees nothing."""
    if not copies or not os.path.exists(folder):
        return next(iter(copies), None)
    resolved = identify_path(folder)
    return next((copy for copy in copies if identify_path(copy) == resolved), None)


def _describe_copy(copy: str, used: str, folder: str) -> str:
    danger = "Windows deletes it when that Python is uninstalled"
    if copy == used:
        return (
            f"your data is in {copy}; {danger}. To let it move to {folder}, close other programs that use it, "
            "unset FACTORYWAGER_HOME, and rename that folder if it exists"
        )
    return (
        f"{copy} has other data than {used}, which is in use; {danger}. Move it to another place, and set "
        "FACTORYWAGER_HOME to that place to read its secrets"
    )


def _run_outside_package(command: str, directory: str) -> None:
    """Run a command of cmd.exe.  Its paths are relative, because cmd.exe would expand a ``%`` in the user's name."""
    with suppress(OSError, subprocess.TimeoutExpired):  # the caller looks at the folders
        subprocess.run(  # noqa: S603
            f"cmd.exe /d /c {command}",
            executable=os.path.join(os.environ.get("SYSTEMROOT", "C:\\Windows"), "System32", "cmd.exe"),
            cwd=directory,
            input=b"",
            capture_output=True,
            timeout=_CMD_TIMEOUT,
            creationflags=getattr(subprocess, "CREATE_NO_WINDOW", 0),
            check=False,
        )
