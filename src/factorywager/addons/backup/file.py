"""Reads and writes encrypted backup files.

A file is written atomically, and is read back and verified before it gets its final name.
"""

import os
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from hashlib import blake2b
from typing import Final

from factorywager.errors import (
    AccessDeniedError,
    AuthenticationError,
    ConflictError,
    CorruptError,
    NotFoundError,
    PlatformError,
    StorageFullError,
    StoreError,
)
from factorywager.formats.age.armor import is_armored, remove_armor
from factorywager.formats.age.file import MAX_HEADER_SIZE, AgeEncryptor, decrypt_chunks, parse_header, unwrap_file_key
from factorywager.formats.age.keys import Identity, PluginUnwrapper, Recipient, Stanza
from factorywager.model.paths import identify_path
from factorywager.system.files.descriptor import FileErrors, read_at
from factorywager.system.files.exchange import replace
from factorywager.system.files.private import write_all
from factorywager.system.files.reading import FileKind, open_user_file
from factorywager.system.files.writing import check_can_write, flush_and_drop_cache, open_atomic

from .lines import BackupHeader, BackupItem, decode_backup

_FAILURES: Final = FileErrors(
    hints={
        AccessDeniedError: "choose a directory that you can write to",
        StorageFullError: "free some space or choose another disk; no partial file was left behind",
        NotFoundError: "check the path, and that the disk is connected",
        PlatformError: "choose another disk",
    }
)
_BACKUP_FILE: Final = FileKind("a backup", 1 << 62, _FAILURES)
_CHUNK_SIZE: Final = 1 << 16  # bytes that are read at once
_DIGEST_SIZE: Final = 8  # bytes; part of the name of a kept backup
_OTHER_COPY_HINT: Final = "try another copy of the file, or an earlier backup"


def write_backup(
    path: str,
    recipients: Sequence[Recipient],
    lines: Iterable[bytes],
    *,
    overwrite: bool,
    before_rename: Callable[[], None] = lambda: None,
) -> int:
    """Write a backup, verify it by reading it back from disk, and then give it its final name.

    Args:
        before_rename: is called once the backup is verified. If it raises, an existing file stays as it is.

    Returns:
        The bytes of the file.

    Raises:
        ConflictError: there is such a file, and it may not be replaced (``overwrite``).
        NotFoundError: there is no such folder.
        AccessDeniedError, StorageFullError, PlatformError: it cannot be written.
    """
    written, encryptor = blake2b(), AgeEncryptor(recipients)
    try:
        with open_atomic(path, 0o600, _FAILURES, overwrite=overwrite, is_encrypted=True) as descriptor:
            write_all(descriptor, encryptor.header)
            for line in lines:
                written.update(line)
                for chunk in encryptor.update(line):
                    write_all(descriptor, chunk)
            write_all(descriptor, encryptor.finalize())
            flush_and_drop_cache(descriptor)
            _verify_written(descriptor, encryptor, written.digest(), path)
            before_rename()
            return os.fstat(descriptor).st_size
    except ConflictError:
        raise _exists_error(path) from None


def identify_backup(path: str) -> str | None:
    """Return a digest of a backup's header, which is random; ``None`` if the path certainly has no age file."""
    try:
        with open(path, "rb") as file:
            start = file.read(_CHUNK_SIZE)
    except FileNotFoundError:
        return None
    except OSError:  # it may be a backup, and no index has this name
        return os.urandom(_DIGEST_SIZE).hex()

    if start.startswith(b"age-encryption.org/") or is_armored(start):
        return blake2b(start, digest_size=_DIGEST_SIZE).hexdigest()
    return None


def set_aside(path: str, target: str) -> None:
    """Copy a backup that is about to be replaced, or move it if it cannot be read or there is no room for a copy.

    Raises:
        OSError: it can be neither copied nor moved.
    """
    try:
        with open_atomic(target, 0o600, overwrite=True, is_encrypted=True) as copy, open(path, "rb") as file:
            for chunk in _read_chunks(file.fileno()):
                write_all(copy, chunk)
    except StoreError:
        replace(identify_path(path), target)


def check_backup_path(path: str, *, overwrite: bool) -> None:
    """Raise the errors that `write_backup` would raise for this path, before the user is prompted."""
    folder = os.path.dirname(path) or os.curdir
    if not os.path.isdir(folder):
        raise _FAILURES.make_error(NotFoundError, f"directory not found: {folder}")
    if os.path.lexists(path) and not overwrite:
        raise _exists_error(path)
    check_can_write(path, _FAILURES)


def _exists_error(path: str) -> ConflictError:
    return ConflictError(f"{path} already exists", hint="choose another name, or pass --force to overwrite it")


def _verify_written(descriptor: int, encryptor: AgeEncryptor, digest: bytes, path: str) -> None:
    read_back = blake2b()
    try:
        is_same = read_at(descriptor, len(encryptor.header), 0) == encryptor.header
        for chunk in decrypt_chunks(_make_reader(descriptor, parse_header(encryptor.header)[1]), encryptor.key):
            read_back.update(chunk)
    except CorruptError:
        is_same = False
    if not is_same or read_back.digest() != digest:
        raise _FAILURES.make_error(
            PlatformError, f"{path}: verification failed: the data read back differs from what was written"
        )


class Backup:
    """An open backup, whose contents can be read several times.

    Attributes:
        head: its first line.
    """

    def __init__(self, path: str, descriptor: int, key: bytes, begin: int) -> None:
        self._path = path
        self._descriptor = descriptor
        self._key = key
        self._begin = begin
        self.head: BackupHeader = next(self._decode())  # type: ignore[assignment]

    def read_items(self) -> Iterator[BackupItem]:
        """Yield every item in the backup.

        Raises:
            CorruptError: something is damaged, or its end is missing.
        """
        decoded = self._decode()
        next(decoded)
        yield from decoded  # type: ignore[misc]

    def _decode(self) -> Iterator[BackupHeader | BackupItem]:
        try:
            yield from decode_backup(
                _split_lines(decrypt_chunks(_make_reader(self._descriptor, self._begin), self._key))
            )
        except CorruptError as error:
            raise _corrupt_backup_error(self._path, error) from None


@contextmanager
def open_backup(
    path: str, identities: Callable[[Sequence[Stanza]], Sequence[Identity | PluginUnwrapper]]
) -> Iterator[Backup]:
    """A backup, open for reading.

    Args:
        identities: returns those to try, given the stanzas of the header.

    Raises:
        NotFoundError, AccessDeniedError, PlatformError: the file cannot be read.
        AuthenticationError: none of the identities decrypts it.
        CorruptError: the file is not a backup, or is damaged.
    """
    descriptor = open_user_file(path, _BACKUP_FILE)
    try:
        try:
            header = _make_reader(descriptor, 0)(MAX_HEADER_SIZE)
            stanzas, begin = parse_header(header)
            key = unwrap_file_key(header, identities(stanzas))
        except CorruptError as error:
            raise _corrupt_backup_error(path, error) from None
        except AuthenticationError as error:
            if error.hint is not None:  # of the recovery sheets, or of the file with the key
                raise
            what = "passphrase" if stanzas[0].arguments[0] == "scrypt" else "key"
            raise AuthenticationError(
                f"cannot decrypt {path} with this {what}",
                hint=f"use the {what} that the backup was made with; if this is it, {_OTHER_COPY_HINT}",
            ) from None

        yield Backup(path, descriptor, key, begin)
    finally:
        os.close(descriptor)


def _corrupt_backup_error(path: str, error: CorruptError) -> CorruptError:
    return CorruptError(f"cannot restore {path}: {error.message}", hint=_OTHER_COPY_HINT)


def _make_reader(descriptor: int, offset: int) -> Callable[[int], bytes]:
    """Return a read function that starts at an offset in the unarmored data. Only the last read is short."""
    chunks, buffer = remove_armor(_read_chunks(descriptor)), bytearray()

    def read(size: int) -> bytes:
        while len(buffer) < size and (more := next(chunks, b"")):
            buffer.extend(more)
        data = bytes(buffer[:size])
        del buffer[:size]
        return data

    read(offset)
    return read


def _read_chunks(descriptor: int) -> Iterator[bytes]:
    offset = 0
    while chunk := read_at(descriptor, _CHUNK_SIZE, offset):
        yield chunk
        offset += len(chunk)


def _split_lines(chunks: Iterable[bytes]) -> Iterator[bytes]:
    """Yield lines without newlines. An unterminated last line is dropped, so truncation is detected."""
    partial_line = bytearray()
    for chunk in chunks:
        first, *others = chunk.split(b"\n")
        partial_line += first
        for line in others:
            yield bytes(partial_line)
            partial_line = bytearray(line)
