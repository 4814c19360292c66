"""Temporary files for secrets, which are removed when the program exits, even if we are killed.

A *memory file* (memfd_create(2)) is on no file system: its path refers to a descriptor, which is closed when we exit.
It is sealed, so that it cannot be changed. A *folder* is on a tmpfs or a `ram_disk`, and a helper process removes it
after we exit. If that process is killed too, the next one that makes a folder on the tmpfs removes it.
"""

import fcntl
import os
import stat
import sys
from collections.abc import Callable, Mapping
from contextlib import ExitStack, suppress
from functools import partial
from typing import TYPE_CHECKING, Final
lazy import tempfile
lazy from shutil import rmtree

from factorywager.errors import PlatformError
from factorywager.model.paths import identify_path
from factorywager.system.files.descriptor import DEFAULT_FILE_ERRORS
from factorywager.system.files.private import write_all
from factorywager.system.files.reading import open_no_follow
from factorywager.system.files.writing import write_atomically
from factorywager.system.libc import create_memory_file

from .child import run_after_exit
from .named_pipe import make_exists_error
lazy from . import descriptor_holder, ram_disk

if TYPE_CHECKING:
    from .descriptor_holder import DescriptorHolder

if sys.platform == "win32":
    raise ImportError("this module is for Unix")

# Editors and tmux make sockets in the folder.  On macOS such a path has at most 103 bytes, of which TMPDIR takes 57.
_PREFIX: Final = "fw-run-"
_NAME_LENGTH: Final = len(_PREFIX) + 9  # 1.7 and earlier use ten digits, and do not lock their folders
_SHARED: Final = "/dev/shm"  # noqa: S108 - a tmpfs for everyone: what is made there is private
_IN_MEMORY: Final = (b"tmpfs", b"ramfs")
_ADD_SEALS: Final = 1033  # linux/fcntl.h; `fcntl` lacks these in Pythons that were built for an old glibc
_ALL_SEALS: Final = 0b1111  # F_SEAL_SEAL, F_SEAL_SHRINK, F_SEAL_GROW and F_SEAL_WRITE


class MemoryFiles:
    """Anonymous memory files, which programs open by a descriptor's path.

    Args:
        inherited: whether they are for a program that this process execs, rather than for another process.

    Attributes:
        directory: the directory of their paths.

    Raises:
        PlatformError: the `DescriptorHolder` cannot be started.
    """

    def __init__(self, *, inherited: bool = False) -> None:
        self._descriptors: dict[str, int] = {}
        self._holder: DescriptorHolder | None = None
        self.directory = f"/proc/{os.getpid()}/fd/"
        if not inherited:
            self._holder = descriptor_holder.DescriptorHolder()
            self.directory = self._holder.directory

    def put(self, name: str, value: bytes, mode: int) -> str:
        """Create or update a file. Return its path, which is valid until this process exits.

        Raises:
            PlatformError: the system does not support memory files.
        """
        try:
            descriptor = create_memory_file(name, sealable=True)
        except AttributeError, OSError:
            raise PlatformError(
                f"cannot pass {name} as an anonymous in-memory file on this system",
                hint="use files in a private directory instead (files=folder)",
            ) from None

        write_all(descriptor, value)
        os.fchmod(descriptor, mode)  # 0777 without that, which psql and ssh refuse
        fcntl.fcntl(descriptor, _ADD_SEALS, _ALL_SEALS)

        previous = self._descriptors.get(name)  # its path stays, and leads to the new value from now on
        try:
            if self._holder is not None:
                number = self._holder.hold(descriptor, previous)
            else:
                number = os.dup(descriptor) if previous is None else os.dup2(descriptor, previous, inheritable=False)
        finally:
            os.close(descriptor)
        self._descriptors[name] = number
        return f"{self.directory}{number}"

    def make_inheritable(self) -> None:
        """Make the descriptors inheritable, so that they survive the exec of the program."""
        for descriptor in self._descriptors.values():
            os.set_inheritable(descriptor, True)

    def close(self) -> None:
        if self._holder is not None:
            self._holder.close()
        else:
            while self._descriptors:
                os.close(self._descriptors.popitem()[1])


class FileLink:
    """A symbolic link to a memory file. Create it before reading any secret, because it forks.

    Raises:
        ConflictError: the path already exists.
        PlatformError: the system does not support memory files.
    """

    _path: str
    _files: MemoryFiles
    _held: int

    def __init__(self, path: str) -> None:
        if sys.platform != "linux":
            raise PlatformError(
                "this system does not support anonymous in-memory files", hint="omit --link to use a named pipe instead"
            )
        if os.path.lexists(path):
            raise make_exists_error(path)
        self._path = os.path.abspath(path)
        self._files = MemoryFiles()
        self._held = run_after_exit(self._remove)

    def set_contents(self, text: bytes) -> None:
        """Serve these contents to every program that opens the path from now on.

        Raises:
            ConflictError: something else is at the path.
            AccessDeniedError, NotFoundError, PlatformError: no link can be made.
        """
        target = self._files.put(os.path.basename(self._path), text, 0o600)
        with suppress(OSError):
            if os.readlink(self._path) == target:
                return
        try:
            os.symlink(target, self._path)
        except FileExistsError:
            raise make_exists_error(self._path) from None
        except OSError as error:
            raise DEFAULT_FILE_ERRORS.translate(error, self._path, "use") from None

    def close(self) -> None:
        self._remove()
        self._files.close()
        os.close(self._held)

    def _remove(self) -> None:
        """Remove the link; an editor may have put a file in its place, which stays."""
        with suppress(OSError):
            if os.readlink(self._path).startswith(self._files.directory):
                os.unlink(self._path)


class FolderFiles:
    """Files in a private folder in memory.

    Args:
        base: another place for the folder, which may be on a disk.

    Raises:
        PlatformError: no in-memory file system is available.
    """

    def __init__(self, environment: Mapping[str, str] = os.environ, base: str | None = None) -> None:
        name = (_PREFIX + os.urandom(5).hex())[:_NAME_LENGTH]
        # `partial` resolves the lazy names now. The process that removes the folder must import nothing (`child`).
        if base is None and sys.platform == "darwin":
            self._path = os.path.join(identify_path(tempfile.gettempdir()), name)
            self._begin(partial(ram_disk.remove, self._path))
            try:
                ram_disk.mount(self._path)
            except BaseException:
                self.close()
                raise
        else:
            self._path = os.path.join(base or _find_memory_directory(environment), name)
            self._begin(partial(rmtree, self._path, ignore_errors=True))  # with what the program may have put there
            with suppress(OSError):  # a network drive may have no locks
                fcntl.flock(_open_folder(self._path, self._cleanup), fcntl.LOCK_SH)
                if base is None:
                    _remove_abandoned(os.path.dirname(self._path), rmtree)

    def _begin(self, remove: Callable[[], None]) -> None:
        self._cleanup = ExitStack()
        self._cleanup.callback(os.close, run_after_exit(remove))  # before there is a folder, which a kill would leave
        self._cleanup.callback(remove)
        os.mkdir(self._path, 0o700)

    def put(self, name: str, value: bytes, mode: int) -> str:
        """Create or update a file, and return its path."""
        path = os.path.join(self._path, os.path.basename(name))
        write_atomically(path, value, mode)
        return path

    def close(self) -> None:
        """Remove the folder."""
        self._cleanup.close()


def _open_folder(path: str, cleanup: ExitStack) -> int:
    descriptor = open_no_follow(path)
    cleanup.callback(os.close, descriptor)
    return descriptor


def _remove_abandoned(base: str, remove: Callable[[str], None]) -> None:
    """Remove the user's folders that have files, but no lock. An empty one may be about to be locked."""
    for name in os.listdir(base):
        if name.startswith(_PREFIX) and len(name) == _NAME_LENGTH:
            with suppress(OSError), ExitStack() as cleanup:
                folder = _open_folder(f"{base}/{name}", cleanup)
                if os.fstat(folder).st_uid == os.geteuid() and os.listdir(folder):
                    fcntl.flock(folder, fcntl.LOCK_EX | fcntl.LOCK_NB)
                    remove(f"{base}/{name}")


def _find_memory_directory(environment: Mapping[str, str]) -> str:
    mounts = _mounts()
    for directory in (environment.get("XDG_RUNTIME_DIR", ""), _SHARED):
        try:
            status, space = os.stat(directory), os.statvfs(directory)
        except OSError, ValueError:
            continue
        if space.f_blocks and not space.f_bavail:  # it is full
            continue

        is_private = status.st_uid == os.geteuid() and not status.st_mode & 0o077
        is_shared = directory == _SHARED and status.st_uid == 0 and status.st_mode & stat.S_ISVTX
        if (is_private or is_shared) and _get_filesystem_type(identify_path(directory), mounts) in _IN_MEMORY:
            return directory

    raise PlatformError(
        "no in-memory directory (tmpfs) is available, and secrets must not be written to disk",
        hint="use anonymous in-memory files instead (files=memory)",
    )


def _mounts() -> dict[str, bytes]:
    """The kind of each mounted file system, by where it is (proc(5), /proc/mounts)."""
    try:
        with open("/proc/self/mounts", "rb") as lines:
            parts = [line.split(b" ") for line in lines]
    except OSError:
        return {}
    return {os.fsdecode(part[1].replace(b"\\040", b" ")): part[2] for part in parts if len(part) > 2}


def _get_filesystem_type(path: str, mounts: Mapping[str, bytes]) -> bytes | None:
    while path not in mounts and path != "/":
        path = os.path.dirname(path)
    return mounts.get(path)
