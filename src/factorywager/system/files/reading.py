"""Read files safely: those that the user named, those found by a search, and those that must be trusted."""

import errno
import os
import stat
import sys
from contextlib import suppress
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Final
lazy import json
lazy from _json import make_scanner
lazy from shlex import quote

from factorywager.errors import AccessDeniedError, ArgumentValueError, PlatformError, TooLongError
from factorywager.flow.request import Deadline
from factorywager.model.named_tuple import NamedTuple
lazy from factorywager.flow import Work

from .descriptor import (
    BYTE_ORDER_MARK,
    DEFAULT_FILE_ERRORS,
    READ_FLAGS,
    READ_NOFOLLOW_FLAGS,
    FileErrors,
    read_blocking,
    read_into,
)
lazy from .modes import advise_chmod

if TYPE_CHECKING:
    from pathlib import Path

    from factorywager.flow import Flow


STDIN: Final = "-"

_UTF16_BOMS: Final = (b"\xff\xfe", b"\xfe\xff")  # the marks of UTF-16


class FileContents(NamedTuple):
    """The contents of a file.

    Attributes:
        regular: whether it is a file that can be read again, and not a pipe.
    """

    raw: bytes
    regular: bool

    def __repr__(self) -> str:
        return f"FileContents({len(self.raw)} bytes, regular={self.regular})"


class FileKind(NamedTuple):
    """A kind of input file: its name in messages (``a baseline``), its size limit and its error hints."""

    noun: str
    max_size: int
    errors: FileErrors = DEFAULT_FILE_ERRORS
    hint: str | None = None  # for a directory or a device

    def check_size(self, path: str, size: int) -> None:
        """Raise `TooLongError` if ``size`` bytes exceed the limit for this kind of file."""
        if size > self.max_size:
            raise TooLongError(f"{path} is too large: the limit for {self.noun} is {self.max_size:,} bytes")


def describe_path(path: str) -> str:
    """A file in a message, as `read_user_file` understands its name."""
    return "standard input" if path == STDIN else path


def read_user_file(path: str, kind: FileKind, deadline: Deadline) -> FileContents:
    """All bytes of a file or a pipe (``<(sops -d .env)``) that the user named; ``-`` is standard input.

    Symbolic links are followed.

    Raises:
        NotFoundError, AccessDeniedError, PlatformError: it cannot be opened or read.
        ArgumentValueError: it is a directory or a device.
        TooLongError: it is longer than the kind allows.
        DeadlineError: it is a pipe, and its writer did not finish.
    """
    try:
        descriptor = os.dup(0) if path == STDIN else os.open(path, READ_FLAGS)
    except OSError as error:
        raise kind.errors.translate(error, path, "read") from None

    path = describe_path(path)
    raw, chunk = bytearray(), memoryview(bytearray(1 << 16))
    try:
        mode = os.fstat(descriptor).st_mode
        if not stat.S_ISREG(mode) and not stat.S_ISFIFO(mode) and not stat.S_ISSOCK(mode):  # sshd's standard input
            what = "a directory" if stat.S_ISDIR(mode) else "not a regular file"
            raise ArgumentValueError(f"{path} is {what}", hint=kind.hint)

        while (size := read_into(descriptor, chunk, deadline)) is not None:
            if not size:
                return FileContents(bytes(raw), stat.S_ISREG(mode))
            raw += chunk[:size]
            kind.check_size(path, len(raw))
    except OSError as error:
        raise kind.errors.translate(error, path, "read") from None
    finally:
        chunk[:] = bytes(len(chunk))
        os.close(descriptor)
    raise deadline.error(f"could not finish reading {path}")


def read_user_file_flow(path: str, kind: FileKind, deadline: Deadline) -> Flow[FileContents]:
    """Read a file as `read_user_file` does, in a flow: other tasks go on while a pipe's writer takes its time."""
    contents: FileContents = yield Work(lambda: read_user_file(path, kind, deadline), deadline)
    return contents


def open_user_file(path: str, kind: FileKind) -> int:
    """A descriptor of a file that the user named, which can be read more than once.

    Raises:
        NotFoundError, AccessDeniedError, PlatformError: it cannot be opened.
        ArgumentValueError: it is a directory, a device or a pipe.
    """
    try:
        descriptor = os.open(path, READ_FLAGS)
    except OSError as error:
        raise kind.errors.translate(error, path, "read") from None
    if not stat.S_ISREG(os.fstat(descriptor).st_mode):
        os.close(descriptor)
        raise ArgumentValueError(f"{path} is not a regular file", hint=kind.hint)
    return descriptor


def open_no_follow(path: str | Path) -> int:
    """Open a file that a search found, for reading, without following a symlink or blocking on a pipe.

    Raises:
        OSError: it cannot be opened, or is a link.
    """
    return os.open(path, READ_NOFOLLOW_FLAGS)


def read_regular_file(path: str | Path, max_size: int) -> bytes:
    """Read up to ``max_size`` bytes of a regular file, without following a symlink or blocking on a pipe.

    Raises:
        OSError: it cannot be opened or read, or is not a regular file.
    """
    descriptor = open_no_follow(path)
    try:
        status = os.fstat(descriptor)
        if not stat.S_ISREG(status.st_mode):
            raise OSError(None, "not a regular file", str(path))
        size = max(status.st_size, 1 << 12)  # /proc says 0
        raw = os.read(descriptor, min(size, max_size))
        while 0 < len(raw) < max_size and (more := os.read(descriptor, min(len(raw), max_size - len(raw)))):
            raw += more  # each read at most doubles the data
        return raw
    finally:
        os.close(descriptor)


def read_file_text(path: str | Path, max_size: int) -> str:
    """The text of a file's first ``max_size`` bytes; empty if `read_regular_file` cannot read it."""
    try:
        return decode_file_text(read_regular_file(path, max_size))
    except OSError, ValueError:  # ValueError: a null character in the path
        return ""


def decode_file_text(raw: bytes | bytearray) -> str:
    """The text of a file, which `>` writes as UTF-16 in Windows PowerShell, and Notepad with a mark before it.

    Source: Microsoft's about_Character_Encoding.
    """
    if raw.startswith(_UTF16_BOMS):
        return raw.decode("utf-16", errors="replace")
    return raw.removeprefix(BYTE_ORDER_MARK).decode(errors="replace")


def decode_json(raw: bytes) -> Any:
    """`json.loads`, for a UTF-8 file that `fw` has written. Not importing `json` saves 2% of `fw run`'s instructions.

    Raises:
        ValueError: it is not JSON.
    """
    text = raw.decode()
    hooks = {"object_hook": None, "object_pairs_hook": None, "array_hook": None}
    options = SimpleNamespace(strict=True, parse_int=int, parse_float=float, parse_constant=float, **hooks)
    with suppress(Exception):  # the interpreter's scanner is private, and `json` reports any mistake
        value, end = make_scanner(options)(text, 0)  # type: ignore[arg-type]
        if end == len(text.rstrip("\n")):
            return value
    return json.loads(text)


def decode_losslessly(raw: bytes) -> str:
    """The text of a UTF-8 file that may be edited, without its byte order mark. A comment may be in Latin-1."""
    return raw.removeprefix(BYTE_ORDER_MARK).decode(errors="surrogateescape")


def encode_losslessly(text: str, *, like: bytes) -> bytes:
    """The bytes of a text from `decode_losslessly`, with a byte order mark if the original ``like`` has one."""
    return BYTE_ORDER_MARK * like.startswith(BYTE_ORDER_MARK) + encode_file_text(text)


def encode_variable(text: str) -> bytes:
    """The bytes of a variable whose text may be from a file. It stays UTF-8 if the locale lacks its characters."""
    try:
        return os.fsencode(text)
    except UnicodeEncodeError:
        return encode_file_text(text)


def encode_file_text(text: str) -> bytes:
    """The bytes of a value from a file, as a store has them, whatever the locale is."""
    return text.encode(errors="surrogateescape")


def convert_to_utf8(raw: bytes) -> bytes:
    """Return a file that has a byte order mark as UTF-8 without one, and any other file as it is."""
    return decode_file_text(raw).encode() if raw.startswith((*_UTF16_BOMS, BYTE_ORDER_MARK)) else raw


def read_trusted_file(
    path: str, max_size: int, errors: FileErrors = DEFAULT_FILE_ERRORS, *, found_from: str | None = None
) -> bytes | None:
    """The first ``max_size`` bytes of a file that controls this program; ``None`` if there is no such file.

    A file that another user owns or may write is refused, as git refuses another user's repository: its writer would
    control this user's programs.

    Args:
        found_from: for a project's file, the directory in which the user works.  If the file belongs to that checkout,
            its owner and mode do not matter: in CI, containers and WSL they are not the user's choice.

    Raises:
        AccessDeniedError: it is another user's, every user may write it, it is a symbolic link, or it cannot be read.
        PlatformError: it cannot be read, or is not a regular file.
    """
    try:
        descriptor = os.open(path, READ_NOFOLLOW_FLAGS)
    except FileNotFoundError, NotADirectoryError:
        return None
    except OSError as error:
        if error.errno == errno.ENAMETOOLONG:  # no file can have such a name
            return None
        raise errors.translate(error, path, "read", follows_links=False) from None

    try:
        status = os.fstat(descriptor)
        if not stat.S_ISREG(status.st_mode):
            raise errors.make_error(PlatformError, f"{path} is not a regular file")
        if found_from is None or not _is_in_checkout(path, status.st_uid, found_from):
            _check_owner(path, status, errors)

        raw = bytearray(min(max_size, status.st_size + 1))
        size = 0
        with memoryview(raw) as view:
            while size < len(raw) and (count := read_blocking(descriptor, view[size:])):
                size += count
        return bytes(raw[:size])
    except OSError as error:
        raise errors.translate(error, path, "read") from None
    finally:
        os.close(descriptor)


def read_status(path: str) -> os.stat_result:
    """The status of a file that is no link. Opening it makes NFS ask the server, which `os.stat` may not."""
    descriptor = os.open(path, READ_NOFOLLOW_FLAGS)
    try:
        return os.fstat(descriptor)
    finally:
        os.close(descriptor)


def may_be_planted(path: str, start: str) -> bool:
    """Whether another user may have put a file or directory into a folder above ``start``; see `read_trusted_file`."""
    try:
        status = os.lstat(path)
        if not _is_in_checkout(path, status.st_uid, start):
            _check_owner(path, status, DEFAULT_FILE_ERRORS)
    except OSError, AccessDeniedError:
        return True
    return False


def _is_in_checkout(path: str, owner: int, start: str) -> bool:
    """Whether a file belongs to the checkout around ``start``, so that it was not planted in a shared directory.

    A ``.git`` beside it proves nothing, because whoever can plant the file can plant that too.
    """
    if sys.platform == "win32":
        return True
    folder = os.stat(os.path.dirname(path))
    if folder.st_mode & stat.S_ISVTX:  # such as /tmp
        return False
    if owner in (0, os.geteuid()):
        return True
    working = os.stat(start)
    is_inside = os.path.samestat(folder, working) or working.st_uid == owner
    if folder.st_mode & (stat.S_IWGRP | stat.S_IWOTH):
        return is_inside and folder.st_uid == owner
    return is_inside or (folder.st_uid, working.st_uid) == (owner, 0)  # root's build directory in a mounted checkout


def _check_owner(path: str, status: os.stat_result, errors: FileErrors) -> None:
    if sys.platform != "win32" and status.st_uid != os.geteuid():
        raise AccessDeniedError(
            f"{path} is owned by another user (user {status.st_uid})",
            hint="if you trust the file, run the command as that user "
            f"(in a container, pass `--user {status.st_uid}`), or change its owner with chown",
            store=errors.store,
        )
    if os.name != "nt" and status.st_mode & stat.S_IWOTH:
        hint = advise_chmod(path, f"chmod o-w {quote(path)}")
        raise AccessDeniedError(f"{path} is writable by all users", hint=hint, store=errors.store)


def stat_file(path: str, errors: FileErrors = DEFAULT_FILE_ERRORS) -> os.stat_result:
    """stat(2).

    Raises:
        NotFoundError, AccessDeniedError, PlatformError: what `FileErrors` makes of its error.
    """
    try:
        return os.stat(path)
    except OSError as error:
        raise errors.translate(error, path, "read") from None
