"""`VaultDirectory`: the vault's directory, its permissions, and the one rename that commits a new key.

::

    vault.header               the commit point: names the current generation
    vault-<generation>.db      the database, with SQLite's rollback journal beside it
    vault-<generation>.key     the key, in key-file mode
    vault-<generation>.copy    the header again, and the key (`header_copies`)
    vault-<generation>.header  a proposed header: this generation is not committed yet, or is about to be removed

A new generation is complete on disk before its header replaces ``vault.header`` in one step, and the old one is
removed only after that.  A process that is killed at any point leaves one of the two as the current one.
"""

import contextlib
import os

from factorywager.errors import CorruptError, UnavailableError
from factorywager.model.home import default_vault_directory
from factorywager.model.locked import LockedBuffer
from factorywager.model.named_tuple import NamedTuple
from factorywager.model.settings import Settings
from factorywager.system.files.descriptor import check_owner_and_mode
from factorywager.system.files.private import create_private, make_private_directory, read_private, try_remove
lazy from factorywager.system.files.exchange import rename_no_replace, replace, sync_directory
lazy from factorywager.system.files.reading import read_regular_file
lazy from factorywager.system.files.writing import create_atomically

from .translate import VAULT_FILE_ERRORS, translate
from .wire import (
    KEY_BYTES,
    MAX_HEADER_SIZE,
    STORE,
    VaultHeader,
    decode_header,
    encode_header,
    parse_generation,
    random_key,
)
lazy from .header_copies import find_header_copy, format_copy_name

_HEADER = "vault.header"

# Distinguishes a file from its successor of the same name.
type FileIdentity = tuple[int, int, int, int]


class CurrentHeader(NamedTuple):
    """The vault's current header, and the file that it was read from.

    Attributes:
        identity: the identity of ``vault.header``; ``None`` if that file is missing.
        damaged: whether that file is damaged, missing or from another vault, so that the spare copy was used.
    """

    header: VaultHeader
    identity: FileIdentity | None
    damaged: bool = False


class VaultDirectory:
    """The directory that holds one vault.

    Args:
        path: absolute or relative; ``None`` for the setting ``home``, or else the platform's place for a user's data.
        settings: where that is looked up; by default, this process's.
    """

    def __init__(self, path: str | os.PathLike[str] | None = None, settings: Settings | None = None) -> None:
        self._given = path
        self._settings = settings
        self._path: str | None = None

    @property
    def settings(self) -> Settings:
        return self._settings or Settings.current()

    @property
    def path(self) -> str:
        """The directory, with symbolic links resolved; below it, none is followed.

        Raises:
            UnavailableError: the user has no home directory.
        """
        if self._path is None:
            given = self._given
            self._path = default_vault_directory(self.settings) if given is None else os.path.realpath(given)  # noqa: TID251
        return self._path

    def file(self, name: str) -> str:
        return f"{self.path}{os.sep}{name}"

    # --- the header ---------------------------------------------------------------------------

    def header_identity(self) -> FileIdentity | None:
        """The header file's identity, without reading it: two microseconds (`benchmarks`, a warm read)."""
        try:
            return _identity(os.lstat(self.file(_HEADER)))
        except FileNotFoundError:
            return None
        except OSError as error:
            raise translate(error, self.file(_HEADER)) from None

    def check_identity(self, identity: FileIdentity | None) -> None:
        """Check that `header_identity` agrees with `read_header`, unless the header was replaced since it was read.

        Raises:
            UnavailableError: they disagree, so that the vault would be reopened until the deadline.
        """
        if identity is None or self.header_identity() == identity:
            return
        reread = self.read_header()
        if reread is not None and reread.identity == identity:
            raise UnavailableError(
                f"the file system reports inconsistent metadata for {self.file(_HEADER)}",
                hint="move the vault to a local disk, and set FACTORYWAGER_HOME to its directory",
                store=STORE,
            )

    def read_header(self) -> CurrentHeader | None:
        """The current header, or ``None`` if there has never been a vault.

        Raises:
            CorruptError: the header is damaged, or missing while its database exists.
            AccessDeniedError: others may read the directory or the file.
            UnavailableError: a later version made the vault.
        """
        path = self.path
        data = bytearray(MAX_HEADER_SIZE)
        file_stat = read_private(self.file(_HEADER), memoryview(data), VAULT_FILE_ERRORS)
        if file_stat is None:
            missing_error = self._find_missing_header_error(path)
            return None if missing_error is None else self._read_copy(None, missing_error)
        try:
            check_owner_and_mode(os.stat(path), path, VAULT_FILE_ERRORS)
            current = CurrentHeader(decode_header(bytes(data[: file_stat.st_size])), _identity(file_stat))
            return current if self.has(current.header.database) else self._recover_if_foreign(current)
        except CorruptError as error:
            return self._read_copy(_identity(file_stat), error)
        except OSError as error:
            raise translate(error, self.file(_HEADER)) from None

    def _recover_if_foreign(self, current: CurrentHeader) -> CurrentHeader:
        """Return the spare copy instead of a header that matches no files in this directory.

        Such a header is from another vault, or is an older one, from before a rekey, that was restored on its own.
        """
        # a rekey removes the previous generation's files only after it has replaced the header
        if self.has(format_copy_name(current.header)) or self.header_identity() != current.identity:
            return current
        with contextlib.suppress(OSError):
            if (header := find_header_copy(self)) is not None:
                return CurrentHeader(header, current.identity, True)
        return current

    def _read_copy(self, identity: FileIdentity | None, error: CorruptError) -> CurrentHeader:
        """The header's copy.

        Raises:
            CorruptError: ``error``, because there is none.
        """
        try:
            header = find_header_copy(self)
        except OSError:
            header = None
        if header is None:
            raise error
        return CurrentHeader(header, identity, True)

    def _find_missing_header_error(self, path: str) -> CorruptError | None:
        """The error for a header that is missing; ``None`` if there has never been one.

        A lost header must not look like a vault that was never made: its entries would seem to be missing.  An `init`
        that was killed leaves a database without ``vault.header`` too, but with its own proposed header.
        """
        try:
            names = os.listdir(path)
        except FileNotFoundError:
            return None
        except OSError as error:
            raise translate(error, path) from None

        for name in names:
            # In this order, because another process may be making a vault: it removes a proposal only after its
            # header has been committed, or after its database is removed.
            if (
                parse_generation(name)
                and name.endswith(".db")
                and not os.path.lexists(self.file(f"{name[:-3]}.header"))
                and os.path.lexists(self.file(name))
                and not os.path.lexists(self.file(_HEADER))
            ):
                return CorruptError(
                    f"{self.file(_HEADER)} is missing, and {name} cannot be opened without it",
                    hint="restore vault.header from a copy of this directory; if you have none, run `fw store repair "
                    "--start-anew` to set the old files aside and start an empty vault",
                    store=STORE,
                )
        return None

    def ensure_exists(self) -> None:
        """Create the directory if it does not exist; only this user may access it."""
        make_private_directory(self.path, VAULT_FILE_ERRORS)

    def propose_header(self, header: VaultHeader) -> None:
        """Write ``header`` to disk under its generation's name; it is not committed yet."""
        create_private(self.file(_proposal_name(header)), encode_header(header), VAULT_FILE_ERRORS)

    def commit_first(self, header: VaultHeader) -> bool:
        """Commit a proposed header if the vault has none yet. Returns ``False`` if another process was faster."""
        try:
            sync_directory(self.path)
            rename_no_replace(self.file(_proposal_name(header)), self.file(_HEADER))
        except FileExistsError:
            return False
        except OSError as error:
            raise translate(error, self.file(_HEADER)) from None
        self._sync()
        return True

    def commit_replacement(self, header: VaultHeader, before: VaultHeader) -> None:
        """Replace the current header with a proposed one.

        Args:
            before: the current header.  It becomes a proposal, so that the next rekey removes its generation if this
                process is killed.
        """
        with contextlib.suppress(FileExistsError):
            self.propose_header(before)
        try:
            sync_directory(self.path)
            replace(self.file(_proposal_name(header)), self.file(_HEADER))
        except OSError as error:
            self.discard(_proposal_name(before))
            raise translate(error, self.file(_HEADER)) from None
        self._sync()

    def _sync(self) -> None:
        """Make a commit survive a crash.  It has happened, so a failure here must not be reported as its failure."""
        with contextlib.suppress(OSError):
            sync_directory(self.path)

    # --- files of a generation ------------------------------------------------------------------

    def list_other_generations(self, *generations: str) -> list[str]:
        """The generations other than these of which there are files."""
        on_disk = {parse_generation(name) for name in os.listdir(self.path)}
        return sorted(generation for generation in on_disk if generation is not None and generation not in generations)

    def read_proposal(self, generation: str) -> VaultHeader | None:
        """The header that was proposed for a generation; ``None`` if there is none, or if it is damaged."""
        try:
            return decode_header(read_regular_file(self.file(f"vault-{generation}.header"), MAX_HEADER_SIZE))
        except OSError, CorruptError, UnavailableError:
            return None

    def remove_generation(self, generation: str) -> None:
        """Remove a generation's files, as far as possible: Windows keeps a file that another process has open."""
        try:
            names = [name for name in os.listdir(self.path) if parse_generation(name) == generation]
        except OSError:
            return
        # The proposal last: without it, a database looks like a vault that lost its header.
        for name in sorted(names, key=lambda name: name.endswith(".header")):
            self.discard(name)

    def discard(self, name: str) -> None:
        try_remove(self.file(name))  # the next rekey removes what is left

    def has(self, name: str) -> bool:
        """Whether there is a file of this name."""
        try:
            os.lstat(self.file(name))
        except OSError:
            return False
        return True


def read_key_file(path: str) -> LockedBuffer | None:
    """The 32 bytes of a key file, in locked memory; ``None`` if there is no such file.

    A newline after them is no part of the key: editors add one to every file that they save.

    Raises:
        AccessDeniedError: others may read it.
        CorruptError: it holds fewer bytes, or more.
    """
    key = LockedBuffer(KEY_BYTES + 2)
    try:
        file_stat = read_private(path, key.view, VAULT_FILE_ERRORS)
        if file_stat is None:
            key.wipe()
            return None

        is_key = KEY_BYTES <= file_stat.st_size <= KEY_BYTES + 2
        if not is_key or bytes(key.view[KEY_BYTES : file_stat.st_size]) not in (b"", b"\n", b"\r\n"):
            raise CorruptError(
                f"invalid key file {path}: found {file_stat.st_size} bytes, expected {KEY_BYTES}",
                hint="restore the key file from a backup, because the vault cannot be opened without it; if you have "
                "none, run `fw store repair --start-anew` to set the old files aside and start an empty vault",
                store=STORE,
            )

        key.shrink(KEY_BYTES)
        return key
    except BaseException:
        key.wipe()
        raise


def _identity(file_stat: os.stat_result) -> FileIdentity:
    # A program cannot set ctime, and a reused inode has a new one.  On Windows, st_ctime is the change time
    # from `fstat` but the creation time from `lstat`, so the two cannot be compared.
    changed = file_stat.st_mtime_ns if os.name == "nt" else file_stat.st_ctime_ns
    return file_stat.st_dev, file_stat.st_ino, changed, file_stat.st_size


def _proposal_name(header: VaultHeader) -> str:
    return f"vault-{header.generation}.header"


def read_or_create_key(path: str) -> LockedBuffer:
    """Read the key file at a path that the user chose, creating it first if it does not exist."""
    fresh = random_key()
    try:
        key = read_key_file(path)
        if key is None:
            create_atomically(path, fresh.view, VAULT_FILE_ERRORS)
            key = read_key_file(path)
    finally:
        fresh.wipe()
    if key is None:
        raise UnavailableError(
            f"the key file {path} disappeared", hint="check whether another process deleted it", store=STORE
        )
    return key
