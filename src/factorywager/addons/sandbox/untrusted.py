"""File operations in directories that a sandboxed command can change, even while they run.

Paths are absolute and real. No function follows a symbolic link in any component, or waits for a FIFO.
"""

import os
import stat
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Final

ASIDE_SUFFIX: Final = ".sandbox"  # the suffix of a file that was renamed to get it out of the way
MAX_FILE_BYTES: Final = 64 << 20  # bytes of a file that is read


@contextmanager
def open_parent(path: str, *, create: bool = False) -> Iterator[tuple[int, str]]:
    """Yield a descriptor of the path's directory, and the last component."""
    if sys.platform != "linux":
        raise NotImplementedError

    *parents, name = path.split("/")
    directory = _open_real_directory("/".join(parents))
    if directory is None:
        directory = os.open("/", os.O_PATH)
    else:
        parents = []

    try:
        for component in filter(None, parents):
            if create:
                with suppress(FileExistsError):
                    os.mkdir(component, dir_fd=directory)
            above = directory
            directory = os.open(component, os.O_PATH | os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=above)
            os.close(above)
        yield directory, name
    finally:
        os.close(directory)


def _open_real_directory(path: str) -> int | None:
    """Open a directory in one step instead of one for each component; ``None`` unless it is at exactly this path."""
    if sys.platform != "linux":
        raise NotImplementedError
    try:
        directory = os.open(path, os.O_PATH | os.O_DIRECTORY)  # O_PATH has no effect on what a link leads to
    except OSError:
        return None
    with suppress(OSError):
        if os.readlink(f"/proc/self/fd/{directory}") == path and not path.endswith(" (deleted)"):
            return directory
    os.close(directory)
    return None


def read_mode(path: str) -> int:
    """Return the file's type and permissions, or 0 if there is no such file."""
    try:
        with open_parent(path) as (directory, name):
            return os.lstat(name, dir_fd=directory).st_mode
    except OSError:
        return 0


def read_file(path: str) -> bytes | None:
    """Return the contents, or ``None`` unless this is a readable regular file of at most `MAX_FILE_BYTES` bytes."""
    if sys.platform != "linux":
        raise NotImplementedError
    with suppress(OSError), open_parent(path) as (directory, name):
        descriptor = os.open(name, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=directory)
        try:
            status = os.fstat(descriptor)
            if stat.S_ISREG(status.st_mode) and status.st_size <= MAX_FILE_BYTES:
                return os.read(descriptor, status.st_size)
        finally:
            os.close(descriptor)
    return None


def list_names(path: str) -> list[str]:
    """Return the sorted names in a directory, or none if it cannot be read."""
    if sys.platform != "linux":
        raise NotImplementedError
    with suppress(OSError), open_parent(path) as (directory, name):
        descriptor = os.open(name, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW, dir_fd=directory)
        try:
            return sorted(os.listdir(descriptor))
        finally:
            os.close(descriptor)
    return []


def write_file(path: str, data: bytes, mode: int = 0o600) -> None:
    """Create or replace a file atomically."""
    with open_parent(path, create=True) as (directory, name):
        temporary = f".{os.urandom(8).hex()}.tmp"
        with open(os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode, dir_fd=directory), "wb") as file:
            file.write(data)
        os.rename(temporary, name, src_dir_fd=directory, dst_dir_fd=directory)


def move_aside(path: str) -> str:
    """Rename a file to an unused name that ends with `ASIDE_SUFFIX`, and return its new path."""
    number, saved_path = 1, path + ASIDE_SUFFIX
    while read_mode(saved_path):
        number += 1
        saved_path = f"{path}.{number}{ASIDE_SUFFIX}"
    with open_parent(path) as (directory, name):
        os.rename(name, os.path.basename(saved_path), src_dir_fd=directory, dst_dir_fd=directory)
    return saved_path


def remove_file(path: str) -> None:
    """Remove a file, a link or an empty directory, if possible."""
    with suppress(OSError), open_parent(path) as (directory, name):
        (os.rmdir if stat.S_ISDIR(read_mode(path)) else os.unlink)(name, dir_fd=directory)


def remove_tree(path: str) -> None:
    """Remove as much as possible of a tree that no running sandbox can change."""
    pending, visited = [path], []
    while pending:
        visited.append(current := pending.pop())
        if stat.S_ISDIR(read_mode(current)):
            with suppress(OSError):
                os.chmod(current, 0o700)  # Go and Nix leave read-only directories
            pending += [f"{current}/{name}" for name in list_names(current)]
    for current in reversed(visited):
        remove_file(current)
