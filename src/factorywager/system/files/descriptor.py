"""Low-level file descriptor helpers: open flags, reads with a deadline, and ``OSError`` translation."""

import errno
import os
import stat
import sys
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Final, Literal
lazy import select
lazy from shlex import quote

from factorywager.errors import (
    CLOSE_FILES,
    AccessDeniedError,
    FactoryWagerError,
    NotFoundError,
    PlatformError,
    StorageFullError,
    StoreError,
    out_of_files,
)
from factorywager.flow.request import Deadline
from factorywager.model.named_tuple import NamedTuple
lazy from factorywager.model.home import default_vault_directory

lazy from .modes import advise_chmod
lazy from .threaded_reader import ThreadedReader

# What the program was doing with the file; it becomes a part of the message.
type FileAction = Literal["read", "write to", "replace", "remove", "use"]

_FULL: Final = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG)
_DENIED: Final = (errno.EACCES, errno.EPERM)

BLOCKED_BY_MACOS: Final = (
    "blocked by privacy settings: give your terminal Full Disk Access in System Settings > Privacy & Security, "
    "then restart it"
)
CLOUD_ONLY_REASON: Final = "only in the cloud, and was not downloaded"


class FileErrors(NamedTuple):
    """Translates an ``OSError`` into a `StoreError` that names the file and has a hint.

    Attributes:
        store: the store that the files belong to, if they belong to one.
        hints: what to do about each class of error.
    """

    store: str | None = None
    hints: Mapping[type[StoreError], str] = {}
    owner_hint: str = "or set FACTORYWAGER_HOME to a directory that you own"  # for a file of another user

    def translate(self, error: OSError, path: str, action: FileAction, *, follows_links: bool = True) -> StoreError:
        """The error to raise instead of ``error``.

        Args:
            follows_links: whether the call that failed follows symbolic links; if not, ELOOP means that ``path`` is
                one.
        """
        number = error.errno or 0
        if number in _FULL:
            return self.make_error(StorageFullError, f"cannot write {path}: no space left")
        if number == errno.EROFS:
            return self.make_error(AccessDeniedError, f"{path} is on a read-only file system")
        if number in _DENIED:
            return self._explain_other_owner(path, action) or self.make_error(
                AccessDeniedError, f"permission denied: cannot {action} {path}"
            )
        if number == errno.ELOOP and not follows_links:
            return self.make_error(AccessDeniedError, f"{path} is a symbolic link")
        if number == errno.ENOENT or (number == errno.ENOTDIR and action == "read"):
            return self.make_error(NotFoundError, f"file not found: {path}")

        text = _ERRNO_MESSAGES.get(number) or (error.strerror or "input/output error").lower()
        failure = self.make_error(PlatformError, f"{path}: {text}", native=number or None)
        if out_of_files(number):
            failure.hint = CLOSE_FILES
        return failure

    def _explain_other_owner(self, path: str, action: FileAction) -> StoreError | None:
        """The error for a file of this program's own that another user owns, as after root has restored a backup."""
        if sys.platform == "win32":
            from .windows_private import diagnose_lockout  # noqa: PLC0415 - Windows only

            return diagnose_lockout(path, self.store)
        if action != "use":
            return None

        for candidate in (path, os.path.dirname(path)):  # the directory, in case we may not search it
            try:
                status = os.lstat(candidate)
                check_owner_and_mode(status, candidate, self)
            except AccessDeniedError as denied:
                return None if status.st_uid == os.geteuid() else denied
            except OSError:
                continue
            return None
        return None

    def make_error(self, kind: type[StoreError], message: str, *, native: int | None = None) -> StoreError:
        """An error of this class, with the store and the hint for these files."""
        return kind(message, hint=self.hints.get(kind), store=self.store, native=native)


_ERRNO_MESSAGES: Final = {
    errno.ELOOP: "too many levels of symbolic links",
    errno.ENOTDIR: "part of the path is not a directory",
    errno.ENXIO: "cannot open a socket or a missing device",
}

DEFAULT_FILE_ERRORS: Final = FileErrors()


def describe_skip_reason(error: OSError) -> str:
    """The reason why a scan skipped a file: a clause, without the path."""
    if error.errno in (errno.ENOENT, errno.ENOTDIR, errno.ESTALE):
        return "vanished during the scan"
    if sys.platform == "darwin" and error.errno == errno.EPERM:  # file modes give EACCES
        return BLOCKED_BY_MACOS
    if error.errno in _DENIED:
        return "permission denied"
    if error.errno == errno.ELOOP:
        return "a symbolic link"
    return error.strerror or "not readable"


def is_link(entry: os.DirEntry[str] | str) -> bool:
    """Whether this is a symbolic link or one of Windows' junctions, which Python reports as ordinary directories."""
    if sys.platform != "win32":
        return os.path.islink(entry) if isinstance(entry, str) else entry.is_symlink()
    try:
        status = os.lstat(entry) if isinstance(entry, str) else entry.stat(follow_symlinks=False)
    except OSError:
        return False
    return status.st_reparse_tag in (stat.IO_REPARSE_TAG_SYMLINK, stat.IO_REPARSE_TAG_MOUNT_POINT)


def is_in_cloud(status: os.stat_result) -> bool:
    """Whether reading a file would download it: macOS's SF_DATALESS, or Windows' RECALL_ON_DATA_ACCESS or OFFLINE."""
    return bool(getattr(status, "st_flags", 0) & 0x40000000 or getattr(status, "st_file_attributes", 0) & 0x401000)


def flush_file(descriptor: int, *, data_only: bool = False) -> None:
    """Return when the drive has stored what was written to a file or directory.

    On macOS, fsync(2) leaves the data in the drive's cache, and only ``F_FULLFSYNC`` flushes that (fcntl(2)).

    Args:
        data_only: whether the file's times may be lost, which is faster on Linux.

    Raises:
        OSError: the data could not be stored.
    """
    if sys.platform == "darwin":
        import fcntl  # noqa: PLC0415 - not on Windows

        try:
            fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)
        except OSError as error:
            # File systems without it, such as SMB, answer with various codes. After a failed write, though, a second
            # flush may report success for data that is lost.
            if error.errno in (errno.EIO, *_FULL):
                raise
        else:
            return
    if sys.platform == "linux" and data_only:
        os.fdatasync(descriptor)
    else:
        os.fsync(descriptor)


def _flags(*names: str) -> int:
    """The flags, as far as the system has them: Windows lacks most of them, other systems lack ``O_BINARY``."""
    combined = 0
    for name in names:
        combined |= getattr(os, name, 0)
    return combined


# BINARY: without it Windows ends a file at a control-Z and rewrites its line ends.
# NONBLOCK: open(2) of a named pipe would wait until another program writes to it.
_COMMON_FLAGS: Final = _flags("O_CLOEXEC", "O_NOCTTY", "O_BINARY")
READ_FLAGS: Final = os.O_RDONLY | _COMMON_FLAGS | _flags("O_NONBLOCK")
READ_NOFOLLOW_FLAGS: Final = READ_FLAGS | _flags("O_NOFOLLOW")
CREATE_FLAGS: Final = os.O_WRONLY | os.O_CREAT | os.O_EXCL | _COMMON_FLAGS | _flags("O_NOFOLLOW")
APPEND_FLAGS: Final = os.O_WRONLY | os.O_APPEND | _COMMON_FLAGS
LOCK_FILE_FLAGS: Final = os.O_RDWR | os.O_CREAT | _COMMON_FLAGS | _flags("O_NOFOLLOW")
TERMINAL_FLAGS: Final = os.O_RDWR | _COMMON_FLAGS
# Every writable descriptor has one of these flags.
WRITE_ACCESS_MASK: Final = os.O_WRONLY | os.O_RDWR

BYTE_ORDER_MARK: Final = b"\xef\xbb\xbf"  # of UTF-8

_MAX_WAIT: Final = 1.0  # seconds; Python handles a signal that comes just before a wait only after it
_SELECTABLE: Final = 1024  # select(2) rejects descriptors from this number on (FD_SETSIZE)


def find_value_span(text: bytes | bytearray | memoryview, size: int) -> tuple[int, int]:
    """Return the span of the value in a file or pipe, without a byte-order mark and one trailing newline.

    PowerShell and Notepad write the line end of Windows on every system, and Notepad a byte-order mark before the text.
    """

    def has(offset: int, marker: bytes) -> bool:  # compared in place: a copy would stay in memory
        return 0 <= offset <= size - len(marker) and all(
            text[offset + number] == byte for number, byte in enumerate(marker)
        )

    begin = len(BYTE_ORDER_MARK) if has(0, BYTE_ORDER_MARK) else 0
    ending = next((marker for marker in (b"\r\n", b"\n") if has(size - len(marker), marker)), b"")
    return begin, max(size - len(ending), begin)


def add_line_ending(value: bytes) -> bytes:
    """Add a newline to a value, such that `find_value_span` recovers the value exactly."""
    begin = BYTE_ORDER_MARK if value.startswith(BYTE_ORDER_MARK) else b""
    return begin + value + (b"\r\n" if value.endswith(b"\r") else b"\n")


def open_terminal(path: str) -> int:
    """A descriptor of a terminal, for reading and writing; it does not become this process's own terminal.

    Raises:
        OSError: there is none.
    """
    return os.open(path, TERMINAL_FLAGS)


def read_blocking(descriptor: int, into: bytearray | memoryview) -> int:
    """Read from a file, at most what fits; returns the number of bytes, 0 at the end.

    Raises:
        OSError: it cannot be read.
    """
    if sys.platform == "win32":  # it has no readv
        with open(descriptor, "rb", buffering=0, closefd=False) as stream:
            return stream.readinto(into) or 0
    return os.readv(descriptor, [into])


def read_at(descriptor: int, size: int, offset: int) -> bytes:
    """Read at most ``size`` bytes of a file from this offset on, and leave its position where it is.

    Raises:
        OSError: it cannot be read.
    """
    if sys.platform == "win32":  # it has no pread
        position = os.lseek(descriptor, 0, os.SEEK_CUR)
        os.lseek(descriptor, offset, os.SEEK_SET)
        try:
            return os.read(descriptor, size)
        finally:
            os.lseek(descriptor, position, os.SEEK_SET)
    return os.pread(descriptor, size, offset)


def write_at(descriptor: int, data: bytes, offset: int) -> None:
    """Write every byte from this offset on.

    Raises:
        OSError: it cannot be written; a part of it may be.
    """
    if sys.platform == "win32":  # it has no pwrite
        os.lseek(descriptor, offset, os.SEEK_SET)
        while data:
            data = data[os.write(descriptor, data) :]
        return
    while data:
        written = os.pwrite(descriptor, data, offset)
        data, offset = data[written:], offset + written


def ends_at(descriptor: int, offset: int) -> bool:
    """Whether a file ends at this offset.  Some file systems report the size 0 for every file, so this reads."""
    if sys.platform == "win32":  # it has no pread
        return os.fstat(descriptor).st_size <= offset
    return not os.pread(descriptor, 1, offset)


def make_reader(descriptor: int) -> Callable[[memoryview, Deadline], int | None]:
    """A function like `read_into` that can be called again after a timeout."""
    if sys.platform == "win32":
        return ThreadedReader(lambda into: read_blocking(descriptor, into)).read_into
    return lambda into, deadline: read_into(descriptor, into, deadline)


def read_into(descriptor: int, into: memoryview, deadline: Deadline) -> int | None:
    """Read the available bytes, up to the size of the buffer.

    On Windows, the first data after a timeout is lost.  To try again after one, use `make_reader`.

    Returns:
        The number of bytes; 0 at the end; ``None`` if nothing came before the deadline.

    Raises:
        OSError: it cannot be read.
    """
    if sys.platform == "win32":
        return make_reader(descriptor)(into, deadline)
    return os.readv(descriptor, [into]) if wait_readable([descriptor], deadline) else None


def wait_readable(descriptors: list[int], deadline: Deadline) -> list[int]:
    """The descriptors that a read does not wait for; none if the deadline passes first.  Not on Windows."""
    while True:
        remaining = deadline.remaining()
        ready = make_poller(descriptors)(_MAX_WAIT if remaining is None else min(remaining, _MAX_WAIT))
        if ready or (remaining is not None and remaining <= _MAX_WAIT):
            return ready


def make_poller(descriptors: list[int]) -> Callable[[float | None], list[int]]:
    """Return a function that waits up to a timeout and returns the descriptors that are readable."""
    # poll(2) of macOS does not know terminals, and Windows has none
    if sys.platform == "win32" or (sys.platform != "linux" and max(descriptors) < _SELECTABLE):
        return lambda seconds: select.select(descriptors, [], [], seconds)[0]
    poll = select.poll()
    for descriptor in descriptors:
        poll.register(descriptor, select.POLLIN)
    return lambda seconds: [descriptor for descriptor, _ in poll.poll(None if seconds is None else seconds * 1000)]


def fill_standard_descriptor(number: int, path: str = os.devnull) -> None:
    """Open a device as standard descriptor ``number``, which must be the lowest one that is free.

    It is opened for the wrong direction, so that using the descriptor for input or output still fails.
    """
    os.open(path, os.O_RDONLY if number == 1 else os.O_WRONLY)


def reopen_for_reading(path: str, number: int) -> None:
    """Open a file as descriptor ``number``, for reading.

    Raises:
        OSError: it cannot be opened.
    """
    opened = os.open(path, READ_FLAGS)
    os.dup2(opened, number)
    os.close(opened)


def redirect_to_null(*numbers: int) -> None:
    """Redirect these descriptors to the null device, so this process holds none of its caller's files.

    Raises:
        OSError: it cannot be opened.
    """
    null = os.open(os.devnull, os.O_RDWR)
    for number in numbers:
        os.dup2(null, number)
    if null not in numbers:
        os.close(null)


def is_open_for_writing(descriptor: int) -> bool:
    """Whether a descriptor was opened for writing; not on Windows.

    Raises:
        OSError: there is no such descriptor.
    """
    if sys.platform == "win32":
        raise NotImplementedError
    import fcntl  # noqa: PLC0415 - not on Windows

    return fcntl.fcntl(descriptor, fcntl.F_GETFL) & os.O_ACCMODE != os.O_RDONLY


def check_owner_and_mode(status: os.stat_result, path: str, failures: FileErrors = DEFAULT_FILE_ERRORS) -> None:
    """Refuse a file or directory of this status if others may use it.

    Raises:
        AccessDeniedError: another user owns it, or others may read or write it.
    """
    if sys.platform == "win32":
        return  # st_mode means nothing there; the access list of the user's profile keeps others out
    if status.st_uid != os.geteuid():
        raise AccessDeniedError(
            f"{path} is owned by user {status.st_uid}, but you are user {os.geteuid()}",
            hint=_format_owner_hint(status.st_uid, os.geteuid(), path, failures.owner_hint),
            store=failures.store,
        )
    if status.st_mode & 0o077:
        raise AccessDeniedError(
            f"{path} is accessible to other users (mode {stat.S_IMODE(status.st_mode):04o})",
            hint=advise_chmod(path, _format_chmod_hint(status, path)),
            store=failures.store,
        )


def _format_chmod_hint(status: os.stat_result, path: str) -> str:
    """The command that keeps other users out of a file.  All that is in this program's home must be private."""
    with suppress(FactoryWagerError):
        home = default_vault_directory()
        if f"{path}{os.sep}".startswith(f"{home}{os.sep}"):
            return f"chmod -R go= {quote(home)}"
    return f"chmod {'700' if stat.S_ISDIR(status.st_mode) else '600'} {quote(path)}"


def _format_owner_hint(owner: int, user: int, path: str, alternative: str) -> str:
    """The hint for a file of another user.  Root must not take it from its owner, who would be locked out."""
    if user == 0:
        return f"run the command as user {owner} without sudo, {alternative}"
    above = os.path.dirname(path)
    if os.path.isdir(above) and os.stat(above).st_uid == user:  # then everything in it should be this user's
        path = above
    return f"run `sudo chown -R {user} {quote(path)}`, {alternative}"
