"""Replace a file atomically, and detect changes that another program made in the meantime.

A `FileDraft` is written beside the file, with its mode, owner, attributes and access list. The two are then swapped
atomically (renameat2(2)), and the displaced file is checked. If it does not have the expected contents, another program
has changed it, and the two are swapped back. A draft never holds a value that the file did not.
"""

import errno
import os
import stat
import sys
from collections.abc import Callable
from contextlib import suppress
from typing import Final
lazy import ctypes

from factorywager.errors import ConflictError, NotFoundError
from factorywager.flow.request import Deadline
from factorywager.model.named_tuple import NamedTuple

from .descriptor import CREATE_FLAGS, flush_file
from .private import get_denial_errno, try_remove, write_all
from .reading import FileKind, read_user_file

if sys.platform == "win32":
    from . import windows

# renameat2(2)
_AT_FDCWD: Final = -100
_RENAME_NOREPLACE, _RENAME_EXCHANGE = 1, 2

# The errors of a file system that lacks a call: FAT, a VirtualBox shared folder, many user-space file systems.
_UNSUPPORTED: Final = (errno.EINVAL, errno.ENOSYS, errno.ENOTSUP)

_ACCESS_LIST: Final = "system.posix_acl_access"  # acl(5)

_READ_TIMEOUT: Final = 10.0  # seconds for reading a regular file

type ContentMatcher = Callable[[bytes], bool]


class Permissions(NamedTuple):
    """A file's mode, owner and group. The owner and group are ``None`` if unknown."""

    mode: int
    uid: int | None = None
    gid: int | None = None


class FileDraft(NamedTuple):
    """A new version of the file at ``path``, staged at ``draft_path`` in the same directory.

    Attributes:
        kind: the file's name in messages, and how its errors are reported; ``hints[ConflictError]`` is the hint for
            a file that another program has changed.
    """

    path: str
    draft_path: str
    kind: FileKind

    def write(self, data: bytes, mode: int | None = None, *, max_permissions: Permissions | None = None) -> None:
        """Write the draft and sync it.

        Args:
            mode: its permissions, if there is no file to take them from.
            max_permissions: who may use the data at most, whatever the file's present permissions, owner and group.

        Raises:
            AccessDeniedError: the directory is not writable, or the file's owner or attributes cannot be kept.
            StorageFullError: there is no room.
        """
        try:
            descriptor = os.open(self.draft_path, CREATE_FLAGS, 0o600)
        except OSError as error:
            raise self._translate_error(error) from None

        try:
            try:
                write_all(descriptor, data)
                _copy_attributes(descriptor, self.path, mode, max_permissions)
                flush_file(descriptor)
            finally:
                os.close(descriptor)

            if sys.platform == "win32":  # by name, and last: a read-only file cannot be opened for writing
                if mode is None:
                    windows.copy_attributes(self.draft_path, self.path)
                else:  # a new file takes its access list from its directory
                    os.chmod(self.draft_path, mode)
        except BaseException as error:  # Ctrl-C too
            self.remove()
            if isinstance(error, OSError):
                raise self._translate_error(error) from None
            raise

    def swap(self, expected: bytes) -> None:
        """Put the draft in the file's place if the file is what is expected.

        Raises:
            ConflictError: it is not; it is left as it is.
        """
        try:
            if not _exchange(self.draft_path, self.path):
                self._compare_and_replace(expected)
                sync_directory(os.path.dirname(self.path))
                return
        except FileNotFoundError:
            self.remove()
            raise self._make_conflict_error() from None
        except OSError as error:
            self.remove()
            raise self._translate_error(error) from None

        # From here on the draft's name may hold the only copy of another program's work.
        try:
            # A link leads to a file that is not ours.
            if os.path.islink(self.draft_path) or self._read(self.draft_path) != expected:
                _exchange(self.draft_path, self.path)
                self.remove()
                raise self._make_conflict_error()
            os.unlink(self.draft_path)
            sync_directory(os.path.dirname(self.path))
        except OSError as error:
            raise self._translate_error(error) from None

    def _compare_and_replace(self, expected: bytes) -> None:
        """Fall back to compare and rename. A change in the microseconds between the two is lost."""
        if os.path.islink(self.path) or self._read(self.path) != expected:
            self.remove()
            raise self._make_conflict_error()
        replace(self.draft_path, self.path)

    def move_into_place(self) -> None:
        """Move the draft to its path, where no file may exist yet.

        Raises:
            ConflictError: there is one by now.
        """
        try:
            rename_no_replace(self.draft_path, self.path)
            sync_directory(os.path.dirname(self.path))
        except FileExistsError:
            self.remove()
            raise self._make_conflict_error() from None
        except OSError as error:
            self.remove()
            raise self._translate_error(error) from None

    def recover(self, source: ContentMatcher, target: ContentMatcher) -> None:
        """Clean up after a process that was killed while it put this draft in the file's place.

        Args:
            source, target: recognize what the file was to be before, and after.

        Raises:
            ConflictError: another program changed the file meanwhile, and which version it wants cannot be known.
        """
        draft_data = self._read(self.draft_path)
        if draft_data is None:
            return
        if self._holds_foreign_version(draft_data, self._read(self.path), source, target):
            _exchange(self.draft_path, self.path)
        self.remove()

    def preview_recovery(self, source: ContentMatcher, target: ContentMatcher) -> bytes | None:
        """The contents that `recover` would leave at ``path``; ``None`` for no file.  Changes nothing.

        Raises:
            ConflictError: as `recover`.
        """
        draft_data, file_data = self._read(self.draft_path), self._read(self.path)
        if draft_data is not None and self._holds_foreign_version(draft_data, file_data, source, target):
            return draft_data
        return file_data

    def is_pending(self, target: ContentMatcher) -> bool:
        """Whether the draft is still there as it was written, so that it was never put in the file's place."""
        draft_data = self._read(self.draft_path)
        return draft_data is not None and target(draft_data)

    def check_writable(self, data: bytes) -> None:
        """For a dry run: raise the errors that `write` and `swap` would, and leave nothing behind.

        Raises:
            AccessDeniedError, StorageFullError: as `write`.
        """
        if sys.platform == "win32":
            return

        directory = os.path.dirname(self.path)
        try:
            if not os.access(directory, os.W_OK | os.X_OK, effective_ids=os.access in os.supports_effective_ids):
                denied = get_denial_errno(directory)
                raise OSError(denied, os.strerror(denied), directory)

            try:
                descriptor = os.open(directory, os.O_RDWR | os.O_CLOEXEC | getattr(os, "O_TMPFILE", 0), 0o600)
            except OSError as error:
                if error.errno in (errno.EISDIR, errno.EOPNOTSUPP, errno.EINVAL):  # no files without a name here
                    return
                raise
            try:
                write_all(descriptor, data)
                _copy_attributes(descriptor, self.path, None)
            finally:
                os.close(descriptor)
        except OSError as error:
            raise self._translate_error(error) from None

    def _holds_foreign_version(
        self, draft_data: bytes, file_data: bytes | None, source: ContentMatcher, target: ContentMatcher
    ) -> bool:
        """Whether the draft holds another program's version, because we were killed right after the exchange.

        Raises:
            ConflictError: see `recover`.
        """
        if file_data is not None and target(file_data) and not source(draft_data) and not target(draft_data):
            return True
        if file_data is None or not (
            source(file_data) or target(file_data) or source(draft_data) or target(draft_data)
        ):
            raise ConflictError(
                f"{self.path} was modified after an earlier fw command was interrupted while replacing it",
                hint=f"copy anything you still need from {self.draft_path}, then delete that file",
            )
        return False

    def remove(self) -> None:
        """Remove the draft if it is there and can be removed; `recover` tries again."""
        with suppress(OSError):
            if sys.platform == "win32":
                windows.remove(self.draft_path)
            else:
                os.unlink(self.draft_path)

    def _read(self, path: str) -> bytes | None:
        return read_if_exists(path, self.kind)

    def _make_conflict_error(self) -> ConflictError:
        return ConflictError(
            f"{self.path} was modified by another process, so it was not overwritten",
            hint=self.kind.errors.hints.get(ConflictError),
        )

    def _translate_error(self, error: OSError) -> Exception:
        # an error of ours that is an OSError too (DeadlineError) needs no translation
        return error if error.errno is None else self.kind.errors.translate(error, self.path, "replace")


def read_if_exists(path: str, kind: FileKind) -> bytes | None:
    """The file's bytes; ``None`` if there is no such file."""
    try:
        return read_user_file(path, kind, Deadline(_READ_TIMEOUT)).raw
    except NotFoundError:
        return None


# --- names --------------------------------------------------------------------------------------


def replace(source: str, path: str) -> None:
    """Rename ``source`` to ``path`` atomically, replacing any existing file.

    Raises:
        OSError: the rename failed; both files are unchanged.
    """
    if sys.platform == "win32":
        windows.replace(source, path)
    else:
        os.replace(source, path)


def rename_no_replace(source: str, path: str) -> None:
    """Rename ``source`` to ``path`` unless there is such a file.

    Raises:
        FileExistsError: ``path`` exists.
        OSError: the rename failed; nothing was changed.
    """
    if sys.platform == "win32":
        os.rename(source, path)  # on Windows it replaces nothing
        return
    try:
        os.link(source, path)  # unlike rename(2) it replaces nothing
    except OSError as error:
        if error.errno not in (*_UNSUPPORTED, errno.EPERM):
            raise
        if not _rename(source, path, _RENAME_NOREPLACE):  # exFAT on macOS: an empty file holds the name for a moment
            os.close(os.open(path, CREATE_FLAGS, 0o600))
            os.replace(source, path)
    else:
        try_remove(source)


def sync_directory(path: str) -> None:
    """Make new names in a directory survive a crash; syncing the file does not (fsync(2)).

    Windows has no such call, and some file systems have none; there nothing more can be done.

    Raises:
        OSError: it cannot be synced.
    """
    if sys.platform == "win32":
        return
    descriptor = os.open(path or os.curdir, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)  # a bare name has ""
    try:
        flush_file(descriptor)
    except OSError as error:
        if error.errno not in _UNSUPPORTED:
            raise
    finally:
        os.close(descriptor)


def _exchange(first: str, second: str) -> bool:
    """Exchange the names of two files in one step; ``False`` if the system, or the file system, cannot."""
    return _rename(first, second, _RENAME_EXCHANGE)


def _rename(first: str, second: str, flags: int) -> bool:
    """renameat2(2); ``False`` if there is no such call here."""
    try:
        renameat2 = ctypes.CDLL(None, use_errno=True).renameat2
    except AttributeError, TypeError, OSError:  # not Linux, or a C library without it
        return False
    if renameat2(_AT_FDCWD, os.fsencode(first), _AT_FDCWD, os.fsencode(second), flags) == 0:
        return True
    number = ctypes.get_errno()
    if number in _UNSUPPORTED:
        return False
    raise OSError(number, os.strerror(number), second)


# --- attributes ---------------------------------------------------------------------------------


def _copy_attributes(descriptor: int, path: str, mode: int | None, within: Permissions | None = None) -> None:
    """Give a draft the file's owner, mode, and extended attributes (which include access control lists)."""
    if sys.platform == "win32":
        return
    if mode is not None:
        allowed = mode if within is None else mode & _restrict_ownership(descriptor, within)
        os.fchmod(descriptor, allowed)
        return

    original, draft_status = os.stat(path), os.fstat(descriptor)
    current_mode = stat.S_IMODE(original.st_mode)
    allowed = current_mode
    if within is None:
        _set_owner(descriptor, draft_status, original.st_uid, original.st_gid, current_mode)
    else:
        allowed &= _restrict_ownership(descriptor, within, original)
    os.fchmod(descriptor, allowed)

    if sys.platform != "linux":
        return
    try:
        names = os.listxattr(path)
    except OSError as error:
        if error.errno not in _UNSUPPORTED:
            raise
        return

    for name in names:
        if name == _ACCESS_LIST and allowed != current_mode:  # it would add to the mode again (acl(5))
            continue
        value = os.getxattr(path, name)
        try:
            os.setxattr(descriptor, name, value)
        except OSError:
            # The system sets some labels itself (SELinux) and refuses to have them set.
            if name not in os.listxattr(descriptor) or os.getxattr(descriptor, name) != value:
                raise


def _restrict_ownership(descriptor: int, within: Permissions, original: os.stat_result | None = None) -> int:
    """Give a draft the original owner and group, and return the permissions that it may have.

    Where they cannot be given, only the owner may use it.
    """
    # Root could take the file away from a user who has been given it since.
    if original is not None and within.uid != original.st_uid and sys.platform != "win32" and os.geteuid() == 0:
        within = Permissions(within.mode)

    draft_status = os.fstat(descriptor)
    current = draft_status if original is None else original
    uid = current.st_uid if within.uid is None else within.uid
    gid = current.st_gid if within.gid is None else within.gid
    try:
        _set_owner(descriptor, draft_status, uid, gid, within.mode)
    except PermissionError:
        return within.mode & 0o700
    return within.mode


def _set_owner(descriptor: int, draft_status: os.stat_result, uid: int, gid: int, mode: int) -> None:
    """Give a draft an owner and a group.

    Users can give a file only to their own groups, which matters only if the group has rights of its own.  The
    owner does not matter either if all users have the same rights, as in a checkout that was made with umask 0000.

    Raises:
        PermissionError: it cannot have them, and that matters.
    """
    if sys.platform == "win32" or (uid, gid) == (draft_status.st_uid, draft_status.st_gid):
        return
    try:
        os.fchown(descriptor, uid, gid)
    except PermissionError:
        if (uid != draft_status.st_uid and mode >> 6 & 7 != mode & 7) or mode >> 3 & 7 != mode & 7:
            raise
