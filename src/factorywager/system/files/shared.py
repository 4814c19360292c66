"""`SharedFile`: a file that several processes keep open, and write while holding a common lock."""

import os

from .descriptor import DEFAULT_FILE_ERRORS, LOCK_FILE_FLAGS, FileErrors, flush_file, read_at, write_at


class SharedFile:
    """An open private file, created if it does not exist.

    Raises (as every method):
        AccessDeniedError, StorageFullError, PlatformError: the file system refuses it.
    """

    def __init__(self, path: str, errors: FileErrors = DEFAULT_FILE_ERRORS) -> None:
        self._path = path
        self._failures = errors
        self._descriptor = -1
        try:
            self._descriptor = os.open(path, LOCK_FILE_FLAGS, 0o600)
            status = os.fstat(self._descriptor)
            self._opened = status.st_dev, status.st_ino
        except OSError as error:
            raise errors.translate(error, path, "write to", follows_links=False) from None

    @property
    def size(self) -> int | None:
        """The size in bytes; ``None`` if the file has been removed or renamed, so that writes to it would be lost."""
        try:
            if os.name == "nt":  # which allows neither while the file is open
                return os.fstat(self._descriptor).st_size
            status = os.lstat(self._path)
            return status.st_size if (status.st_dev, status.st_ino) == self._opened else None
        except FileNotFoundError:
            return None
        except OSError as error:
            raise self._failures.translate(error, self._path, "use") from None

    def read(self, size: int, offset: int = 0) -> bytes:
        """These bytes; fewer at the end of the file."""
        try:
            data = read_at(self._descriptor, size, offset)
            while (
                data and len(data) < size and (more := read_at(self._descriptor, size - len(data), offset + len(data)))
            ):
                data += more
        except OSError as error:
            raise self._failures.translate(error, self._path, "read") from None
        return data

    def write(self, data: bytes, offset: int) -> None:
        """Write all of it from this offset on."""
        try:
            write_at(self._descriptor, data, offset)
        except OSError as error:
            raise self._failures.translate(error, self._path, "write to") from None

    def sync(self) -> None:
        """Return when the disk has what was written."""
        try:
            flush_file(self._descriptor, data_only=True)
        except OSError as error:
            raise self._failures.translate(error, self._path, "write to") from None

    def close(self) -> None:
        """Safe to call twice."""
        descriptor, self._descriptor = self._descriptor, -1
        if descriptor >= 0:
            os.close(descriptor)

    def __del__(self) -> None:
        self.close()
