"""`WindowsFolder`: temporary files for secrets on Windows, in a private folder that may be written to disk.

FILE_FLAG_DELETE_ON_CLOSE is of no use for the values: such a file opens only with FILE_SHARE_DELETE, which ``fopen``
and Python do not pass.  So a second process waits for us to exit and deletes the folder.  If that is killed too, or the
power fails, the next `run` or `edit` deletes it: a folder is in use only while the lock file beside it is held open.
"""

import os
import re
import stat
import sys
import time
from contextlib import suppress
from typing import TYPE_CHECKING, Final
lazy from shutil import rmtree

from factorywager.errors import ArgumentValueError, BestPracticeWarning, PlatformError, warn
from factorywager.model.home import cache_directory
from factorywager.model.paths import identify_path
lazy from factorywager.system.detached import start_tied_to_parent
lazy from factorywager.system.files.descriptor import DEFAULT_FILE_ERRORS
lazy from factorywager.system.files.private import write_all
lazy from factorywager.system.files.windows import replace
lazy from factorywager.system.processes import IMPORT_PATH, Command, python_argv

assert sys.platform == "win32" or not TYPE_CHECKING  # mypy skips the rest for other systems

_FOLDER: Final = re.compile(r"run-[0-9a-f]{24}")
# Microsoft's "Naming Files, Paths, and Namespaces"
_INVALID: Final = re.compile(r'(?i)[<>:"|?*\x00-\x1f]|[. ]$|^$|^(con|prn|aux|nul|com\d|lpt\d|conin\$|conout\$) *(\.|$)')
_CLEANER: Final = f"import sys; sys.path.insert(0, sys.argv.pop()); from {__name__} import clean_up; clean_up()"
_DELETE_TIMEOUT: Final = 2.0  # seconds for a virus scanner to close a file
_CLEANER_TIMEOUT: Final = 600.0  # seconds for a process that outlives the command to close one
_PAUSE: Final = 0.2  # seconds between two tries


class WindowsFolder:
    """A private temporary folder for secret files, with the same interface as `FolderFiles`.

    Raises:
        AccessDeniedError, StorageFullError, PlatformError: the folder cannot be created.
    """

    def __init__(self) -> None:
        from factorywager.system.files.windows_private import create_private_file, create_private_folder  # noqa: PLC0415 - Windows only

        base = _find_base()
        if base is None:
            raise PlatformError("cannot find a directory for temporary files", hint="set LOCALAPPDATA")
        self._lock: int | None = None
        self._cleaner = None
        self._path = os.path.join(base, f"run-{os.urandom(12).hex()}")
        try:
            os.makedirs(base, exist_ok=True)
            # Python from the Microsoft Store redirects this folder, and other programs see only the real path
            self._path = os.path.join(identify_path(base), os.path.basename(self._path))
            argv = python_argv("-S", "-c", _CLEANER, self._path, IMPORT_PATH)
            self._cleaner = start_tied_to_parent(Command(argv, {}, os.environ.get("SYSTEMROOT")))
            self._lock = create_private_file(f"{self._path}.lock", delete_on_close=True)
            create_private_folder(self._path)
        except OSError as error:
            self.close()
            raise DEFAULT_FILE_ERRORS.translate(error, base, "write to") from None

    def put(self, name: str, value: bytes, mode: int) -> str:
        """Create or update a file, and return its path.  Windows has no modes.

        Raises:
            ArgumentValueError: Windows does not allow this name.
            AccessDeniedError, StorageFullError, PlatformError: it cannot be written.
        """
        from factorywager.system.files.windows_private import create_private_file  # noqa: PLC0415 - Windows only

        name = re.split(r"[\\/]", name)[-1]
        if _INVALID.search(name):
            raise ArgumentValueError(
                f"{name!r} is not a valid file name on Windows",
                hint='choose another name in factorywager.toml: `as = { file = "NAME" }`',
            )
        path, draft = (os.path.join(self._path, file_name) for file_name in (name, os.urandom(8).hex()))
        try:
            descriptor = create_private_file(draft)
            try:
                write_all(descriptor, value)  # no flush: it may never reach the disk
            finally:
                os.close(descriptor)
            replace(draft, path)
        except OSError as error:
            raise DEFAULT_FILE_ERRORS.translate(error, path, "write to") from None
        return path

    def close(self) -> None:
        """Delete the folder."""
        try:
            if not _delete_folder(self._path, _DELETE_TIMEOUT):
                warn(
                    f"cannot delete {self._path} yet because another process has a file in it open; close that "
                    f"process, and the next `fw run` or `fw secret edit` will delete the directory",
                    BestPracticeWarning,
                )
        finally:
            if self._lock is not None:
                os.close(self._lock)
            if self._cleaner is not None:
                self._cleaner.close()
            self._lock = self._cleaner = None


def delete_leftovers() -> None:
    """Delete the folders of processes that have ended."""
    base = _find_base()
    if base is None or not os.path.isdir(base):
        return
    with suppress(OSError):  # then nothing can be created there either, which is reported
        for name in filter(_FOLDER.fullmatch, os.listdir(base)):
            path = os.path.join(base, name)
            with suppress(PermissionError):  # it is in use
                with suppress(FileNotFoundError):
                    os.unlink(f"{path}.lock")
                _delete_folder(path, 0)


def clean_up() -> None:
    """The second process: its standard input ends when its parent does."""
    sys.stdin.buffer.read()
    _delete_folder(sys.argv[1], _CLEANER_TIMEOUT)


def _find_base() -> str | None:
    """Not %TEMP%, which differs between shells and sessions: leftovers must be found again."""
    directory = cache_directory()
    return directory and os.path.join(directory, "temp")


def _delete_folder(path: str, seconds: float) -> bool:
    deadline = time.monotonic() + seconds
    while True:
        rmtree(path, onexc=lambda _call, failed, _error: _discard_file(failed))
        if not os.path.lexists(path):
            return True
        if time.monotonic() >= deadline:
            return False
        time.sleep(_PAUSE)


def _discard_file(path: str) -> None:
    """Delete a read-only file, or at least empty one that is open."""
    with suppress(OSError):
        status = os.lstat(path)
        if stat.S_ISREG(status.st_mode) and status.st_nlink <= 1:  # a link's content belongs to another file too
            os.chmod(path, stat.S_IWRITE)
            try:
                os.unlink(path)
            except PermissionError:
                os.truncate(path, 0)
