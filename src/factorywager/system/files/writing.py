"""Write files atomically, and never replace anything that is not a regular file."""

from __future__ import annotations

import errno
import os
import stat
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Final

from ...errors import ArgumentValueError, ConflictError
from ...model.paths import identify_path
from .descriptor import APPEND_FLAGS, CREATE_FLAGS, DEFAULT_FILE_ERRORS, FileErrors, flush_file, read_at
from .exchange import rename_no_replace, replace, sync_directory
from .private import create_private, require_write_access, try_remove, write_all

# Linux only; elsewhere this is a directory that is opened for writing, which fails (EISDIR).
_TMPFILE_FLAGS: Final = os.O_RDWR | getattr(os, "O_CLOEXEC", 0) | getattr(os, "O_TMPFILE", 0)
_NAMED_FILE_FLAGS: Final = CREATE_FLAGS & ~os.O_WRONLY | os.O_RDWR


def write_atomically(path: str, data: bytes, mode: int, errors: FileErrors = DEFAULT_FILE_ERRORS) -> None:
    """Write a file, or a new version of one, in one step; programs that read it meanwhile get the old one.

    A symbolic link stays one, and the file that it leads to is written.

    Raises:
        ArgumentValueError: there is a directory, a device or a pipe, which a file must not replace.
        AccessDeniedError, StorageFullError, PlatformError: it cannot be written; the old one is as it was.
    """
    with open_atomic(path, mode, errors, overwrite=True) as descriptor:
        write_all(descriptor, data)


@contextmanager
def open_atomic(
    path: str, mode: int, errors: FileErrors = DEFAULT_FILE_ERRORS, *, overwrite: bool, is_encrypted: bool = False
) -> Iterator[int]:
    """Yield the descriptor of a new file, which gets its name only if the block succeeds.

    Where the system can, it has no name until then: a process that is killed leaves nothing behind.

    Args:
        overwrite: whether it may replace a file, as `write_atomically` does.
        is_encrypted: whether it may have another mode, as on a shared disk whose files all belong to one user.

    Raises:
        ConflictError: there is such a file, and it may not be replaced.
        ArgumentValueError, AccessDeniedError, StorageFullError, PlatformError: as `write_atomically`.

    .. versionadded:: 1.4
    """
    path = _resolve_file_path(path)
    temporary = f"{path}.{os.urandom(8).hex()}"
    try:
        descriptor, is_named = _create_temporary(temporary, mode)
        try:
            yield descriptor
            flush_file(descriptor)
            if not is_named:
                _link_or_copy(descriptor, temporary, mode)
        finally:
            os.close(descriptor)
        with suppress(*[PermissionError] * is_encrypted):
            os.chmod(temporary, mode)  # whatever the umask
        (replace if overwrite else rename_no_replace)(temporary, path)
        sync_directory(os.path.dirname(path))
    except BaseException as error:  # Ctrl-C too: it may hold values in the clear
        try_remove(temporary)
        if isinstance(error, FileExistsError):
            raise ConflictError(f"file already exists: {path}") from None
        if isinstance(error, OSError) and error.errno is not None:
            raise errors.translate(error, path, "write to") from None
        raise


def flush_and_drop_cache(descriptor: int) -> None:
    """Flush a file and, where possible, drop it from the page cache, so the next read is from disk.

    Raises:
        OSError: it does not take it.

    .. versionadded:: 1.4
    """
    flush_file(descriptor)
    if sys.platform == "linux":
        with suppress(OSError):  # not every file system takes advice
            os.posix_fadvise(descriptor, 0, 0, os.POSIX_FADV_DONTNEED)


def _create_temporary(temporary: str, mode: int) -> tuple[int, bool]:
    """A new file, and whether it has its name already.

    Raises:
        OSError: it cannot be made.
    """
    try:
        return os.open(os.path.dirname(temporary), _TMPFILE_FLAGS, mode), False
    except OSError:
        return os.open(temporary, _NAMED_FILE_FLAGS, mode), True


def _link_or_copy(descriptor: int, temporary: str, mode: int) -> None:
    """Give a file a name, or a copy of it where the system cannot name it afterwards.

    Raises:
        OSError: neither can be done.
    """
    with suppress(OSError):
        os.link(f"/proc/self/fd/{descriptor}", temporary, src_dir_fd=descriptor, follow_symlinks=True)  # open(2)
        return
    copy, offset = os.open(temporary, _NAMED_FILE_FLAGS, mode), 0
    try:
        while piece := read_at(descriptor, 1 << 20, offset):
            write_all(copy, piece)
            offset += len(piece)
        flush_file(copy)
    finally:
        os.close(copy)


def check_can_write(path: str, errors: FileErrors = DEFAULT_FILE_ERRORS, *, makes_directories: bool = False) -> None:
    """For a dry run: raise the errors that `write_atomically` would, without writing.

    Args:
        makes_directories: whether those above the file are made first.

    Raises:
        ArgumentValueError, AccessDeniedError, NotFoundError, PlatformError: as `write_atomically`.

    .. versionadded:: 1.4
    """
    parent = os.path.dirname(_resolve_file_path(path))
    while makes_directories and not os.path.lexists(parent) and parent != os.path.dirname(parent):
        parent = os.path.dirname(parent)
    try:
        if not stat.S_ISDIR(os.stat(parent).st_mode):
            raise NotADirectoryError(errno.ENOTDIR, os.strerror(errno.ENOTDIR))
        require_write_access(parent)
    except OSError as error:
        raise errors.translate(error, path, "write to") from None


def _resolve_file_path(path: str) -> str:
    try:
        mode = os.stat(path).st_mode  # of /dev/stdout, whose real path is no file's
    except OSError:
        return identify_path(path)
    if not stat.S_ISREG(mode):
        raise ArgumentValueError(f"{path} is {'a directory' if stat.S_ISDIR(mode) else 'not a regular file'}")
    return identify_path(path)


def append(path: str, data: bytes, errors: FileErrors = DEFAULT_FILE_ERRORS) -> None:
    """Write at the end of a file that is there.

    Raises:
        NotFoundError, AccessDeniedError, StorageFullError, PlatformError: it cannot be written.
    """
    try:
        descriptor = os.open(path, APPEND_FLAGS)
        try:
            write_all(descriptor, data)
        finally:
            os.close(descriptor)
    except OSError as error:
        raise errors.translate(error, path, "write to") from None


def create_atomically(path: str, data: bytes | memoryview, errors: FileErrors = DEFAULT_FILE_ERRORS) -> bool:
    """Create a private file atomically, so that other programs never see it half-written.

    Returns:
        ``False``, with nothing changed, if there is such a file.
    """
    draft = f"{path}.{os.urandom(8).hex()}"
    try:
        create_private(draft, data, errors)
        rename_no_replace(draft, path)
        sync_directory(os.path.dirname(path))
    except FileExistsError:
        try_remove(draft)
        return False
    except BaseException as error:  # Ctrl-C too
        try_remove(draft)
        if isinstance(error, OSError):
            raise errors.translate(error, path, "use") from None
        raise
    return True
