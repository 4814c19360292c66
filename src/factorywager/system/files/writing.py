"""Write files atomically, and never replace anything that is not a regular file.

The data goes to a temporary file in the same directory, which is then renamed. Other programs see the old file or the
whole new one. On Linux the temporary file is *unnamed* (``O_TMPFILE``) until it is complete, so a process that is
killed while it writes leaves nothing behind. Each function's ``errors`` translates an `OSError` for the user.
"""

import errno
import os
import stat
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Final

from factorywager.errors import ArgumentValueError, ConflictError
from factorywager.model.paths import identify_path

from .descriptor import APPEND_FLAGS, CREATE_FLAGS, DEFAULT_FILE_ERRORS, FileErrors, flush_file, read_at
from .exchange import rename_no_replace, replace, sync_directory
from .private import create_private, require_write_access, try_remove, write_all

# Without O_TMPFILE, which only Linux has, these flags open the directory itself for writing, and that fails.
_UNNAMED_FILE_FLAGS: Final = os.O_RDWR | getattr(os, "O_CLOEXEC", 0) | getattr(os, "O_TMPFILE", 0)
_NAMED_FILE_FLAGS: Final = (CREATE_FLAGS & ~os.O_WRONLY) | os.O_RDWR
_COPY_CHUNK_BYTES: Final = 1 << 20


def write_atomically(path: str, data: bytes, mode: int, errors: FileErrors = DEFAULT_FILE_ERRORS) -> None:
    """Create or replace a file in one step. If the path is a symbolic link, the link stays and its target is written.

    Raises:
        ArgumentValueError: the path is a directory, a device or a pipe.
        AccessDeniedError, StorageFullError, PlatformError: the file cannot be written. An existing one is unchanged.
    """
    with open_atomic(path, mode, errors, overwrite=True) as descriptor:
        write_all(descriptor, data)


@contextmanager
def open_atomic(
    path: str, mode: int, errors: FileErrors = DEFAULT_FILE_ERRORS, *, overwrite: bool, is_encrypted: bool = False
) -> Iterator[int]:
    """Yield the descriptor of a temporary file, which is renamed to ``path`` only if the block succeeds.

    Args:
        overwrite: whether an existing file may be replaced.
        is_encrypted: whether the data is ciphertext. Then the file may keep another mode if ``mode`` cannot be set, as
            on a shared disk whose files all belong to one user.

    Raises:
        ConflictError: the file exists, and ``overwrite`` is false.
        ArgumentValueError: the path is a directory, a device or a pipe.
        AccessDeniedError, StorageFullError, PlatformError: the file cannot be written. An existing one is unchanged.
    """
    path = _resolve_file_path(path)
    temporary_path = f"{path}.{os.urandom(8).hex()}"
    try:
        descriptor, is_unnamed = _create_temporary(temporary_path, mode)
        try:
            yield descriptor
            flush_file(descriptor)
            if is_unnamed:
                _link_or_copy(descriptor, temporary_path, mode)
        finally:
            os.close(descriptor)

        try:
            os.chmod(temporary_path, mode)  # the umask may have removed some bits
        except PermissionError:
            if not is_encrypted:
                raise

        if overwrite:
            replace(temporary_path, path)
        else:
            rename_no_replace(temporary_path, path)
        sync_directory(os.path.dirname(path))
    except BaseException as error:
        # After Ctrl-C too, because the temporary file may hold secrets in plaintext.
        try_remove(temporary_path)
        if isinstance(error, FileExistsError):
            raise ConflictError(f"file already exists: {path}") from None
        if isinstance(error, OSError) and error.errno is not None:
            raise errors.translate(error, path, "write to") from None
        raise


def _resolve_file_path(path: str) -> str:
    """Return the real path of a file that is to be written. The file need not exist.

    Raises:
        ArgumentValueError: the path is a directory, a device or a pipe.
    """
    try:
        # Use the path as given: /dev/stdout may resolve to a name such as pipe:[7], which does not exist.
        mode = os.stat(path).st_mode
    except OSError:
        return identify_path(path)
    if stat.S_ISDIR(mode):
        raise ArgumentValueError(f"{path} is a directory")
    if not stat.S_ISREG(mode):
        raise ArgumentValueError(f"{path} is not a regular file")
    return identify_path(path)


def _create_temporary(path: str, mode: int) -> tuple[int, bool]:
    """Create an unnamed file in the directory of ``path``, or else a file at ``path``.

    Returns:
        The file's descriptor, and whether the file is unnamed.

    Raises:
        OSError: neither file can be created.
    """
    try:
        descriptor = os.open(os.path.dirname(path), _UNNAMED_FILE_FLAGS, mode)
        is_unnamed = True
    except OSError:
        descriptor = os.open(path, _NAMED_FILE_FLAGS, mode)
        is_unnamed = False
    return descriptor, is_unnamed


def _link_or_copy(descriptor: int, path: str, mode: int) -> None:
    """Link an unnamed file to ``path``. If the system cannot do that, copy the file's contents there.

    Raises:
        OSError: the copy cannot be written.
    """
    with suppress(OSError):
        # This is the method that open(2) gives for O_TMPFILE. `src_dir_fd` only makes Python call linkat.
        os.link(f"/proc/self/fd/{descriptor}", path, src_dir_fd=descriptor, follow_symlinks=True)
        return

    copy_descriptor = os.open(path, _NAMED_FILE_FLAGS, mode)
    try:
        offset = 0
        while True:
            chunk = read_at(descriptor, _COPY_CHUNK_BYTES, offset)
            if not chunk:
                break
            write_all(copy_descriptor, chunk)
            offset += len(chunk)
        flush_file(copy_descriptor)
    finally:
        os.close(copy_descriptor)


def flush_and_drop_cache(descriptor: int) -> None:
    """Flush a file and, where possible, drop it from the page cache, so the next read is from disk.

    Raises:
        OSError: the file cannot be flushed.
    """
    flush_file(descriptor)
    if sys.platform == "linux":
        with suppress(OSError):  # not every file system supports this
            os.posix_fadvise(descriptor, 0, 0, os.POSIX_FADV_DONTNEED)


def check_can_write(path: str, errors: FileErrors = DEFAULT_FILE_ERRORS, *, makes_directories: bool = False) -> None:
    """Raise the errors that `write_atomically` would, without writing. This is for dry runs.

    Args:
        makes_directories: whether the real run creates missing parent directories. Then the nearest one that exists
            is checked.

    Raises:
        ArgumentValueError: the path is a directory, a device or a pipe.
        AccessDeniedError, NotFoundError, PlatformError: the file's directory is missing or cannot be written to.
    """
    directory = os.path.dirname(_resolve_file_path(path))
    if makes_directories:
        while not os.path.lexists(directory):
            parent = os.path.dirname(directory)
            if parent == directory:  # a drive that does not exist
                break
            directory = parent

    try:
        mode = os.stat(directory).st_mode
        if not stat.S_ISDIR(mode):
            raise NotADirectoryError(errno.ENOTDIR, os.strerror(errno.ENOTDIR))
        require_write_access(directory)
    except OSError as error:
        raise errors.translate(error, path, "write to") from None


def append(path: str, data: bytes, errors: FileErrors = DEFAULT_FILE_ERRORS) -> None:
    """Append to an existing file. This is not atomic.

    Raises:
        NotFoundError: the file does not exist.
        AccessDeniedError, StorageFullError, PlatformError: the file cannot be written.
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
    """Create a file that only its owner can read, in one step. Its temporary file always has a name.

    Returns:
        Whether the file was created. If the path exists already, nothing is changed.
    """
    temporary_path = f"{path}.{os.urandom(8).hex()}"
    try:
        create_private(temporary_path, data, errors)
        rename_no_replace(temporary_path, path)
        sync_directory(os.path.dirname(path))
    except FileExistsError:
        try_remove(temporary_path)
        return False
    except BaseException as error:
        # After Ctrl-C too, because the temporary file may hold secrets in plaintext.
        try_remove(temporary_path)
        if isinstance(error, OSError):
            raise errors.translate(error, path, "use") from None
        raise
    return True
