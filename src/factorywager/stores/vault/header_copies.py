"""A spare copy of the vault's header and key, used if the original is damaged or missing.

``vault-GENERATION.copy`` holds the header, followed by:

- in key-file mode, the key, if its file is in the vault's directory
- in sealed mode, the key from the OS store, encrypted under that store's records key, if it has one. The embedded vault
  has one (`ValueCipher.derive_records_key`), so records that are encrypted in it can still be read after it is restored
  from an older backup that lacks their own keys.

A vault from an earlier release gets its copy on its next write. Using the copy also restores the original.
"""

import os
import time
from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.errors import BestPracticeWarning, CorruptError, StoreError, warn
from factorywager.flow import Deadline, Flow, Work
from factorywager.model import Ref
from factorywager.model.locked import LockedBuffer
from factorywager.model.ref import VAULT_KEYS_SERVICE
from factorywager.system.files.exchange import replace
from factorywager.system.files.private import create_private, make_private_directory, read_private
from factorywager.system.files.writing import create_atomically

from .translate import VAULT_FILE_ERRORS
from .wire import (
    KEY_BYTES,
    MAX_HEADER_SIZE,
    RECORDS_KEY_NAME,
    Mode,
    VaultHeader,
    decode_copy,
    decode_hex_key,
    encode_copy,
    encode_header,
    parse_generation,
    unwrap,
    wrap,
)

if TYPE_CHECKING:
    from factorywager.stores.store import Store, Terms

    from .access import VaultAccess
    from .engine import VaultEngine
    from .home import CurrentHeader, FileIdentity, VaultDirectory

_DAMAGED_FOLDER = "damaged"  # a folder: what is damaged goes there, and is never deleted


def format_copy_name(header: VaultHeader) -> str:
    """The name of a header's copy."""
    return f"vault-{header.generation}.copy"


# --- writing the copy ---------------------------------------------------------------------------


def write(home: VaultDirectory, header: VaultHeader, spare: LockedBuffer, *, proposed: bool = False) -> None:
    """Write a header's copy, unless it already exists.

    Args:
        spare: see `build_spare_key`; it is wiped.
        proposed: whether the header is not committed yet, so that another process may remove its files at any moment.
    """
    copy = encode_copy(header, spare.view)
    try:
        (create_private if proposed else create_atomically)(
            home.file(format_copy_name(header)), copy.view, VAULT_FILE_ERRORS
        )
    finally:
        copy.wipe()
        spare.wipe()


def build_spare_key(
    store: Store | None, header: VaultHeader, key: LockedBuffer | None, terms: Terms
) -> Flow[LockedBuffer]:
    """The part of a copy after its header; empty if nothing can open the vault besides its key.

    Args:
        store: where the sealed mode keeps its key.
        key: what the header's master key is encrypted with.
    """
    raw: bytes | memoryview = b""
    if key is not None and header.mode is Mode.KEY_FILE and not os.path.isabs(header.key_file):
        raw = key.view
    elif key is not None and store is not None:
        records_key = yield from _read_records_key(store, terms)
        if records_key is not None:
            raw = wrap(header, records_key, key).wrapped
            records_key.wipe()
    spare = LockedBuffer(len(raw))
    spare.view[:] = raw
    return spare


def add_missing_copy(access: VaultAccess, header: VaultHeader, terms: Terms) -> Flow[None]:
    """Create the copy that a vault from a legacy release lacks.

    The preceding write succeeded, so errors are ignored.
    """
    with suppress(StoreError):
        key = None
        if header.mode is not Mode.PASSPHRASE:
            key, master = yield from access.keys.open_with_wrapping_key(header, terms)
            master.wipe()
        store = access.keys.os_store() if header.mode is Mode.SEALED else None
        spare = yield from build_spare_key(store, header, key, terms)
        if key is not None:
            key.wipe()
        yield Work(lambda: write(access.home, header, spare), terms.deadline)


def repair_copy(access: VaultAccess, header: VaultHeader, terms: Terms) -> Flow[None]:
    """Recreate the copy if it is damaged; see `add_missing_copy`."""
    home = access.home
    copy = yield Work(lambda: read(home, format_copy_name(header)), terms.deadline)
    if copy is None or copy[0] != header:
        yield Work(lambda: set_aside(home, format_copy_name(header)), terms.deadline)
        yield from add_missing_copy(access, header, terms)


# --- reading the copy ---------------------------------------------------------------------------


def read(home: VaultDirectory, name: str) -> tuple[VaultHeader, LockedBuffer] | None:
    """The header in a copy, and what follows it; ``None`` if it is missing or damaged."""
    copy = LockedBuffer(MAX_HEADER_SIZE)
    file_stat = read_private(home.file(name), copy.view, VAULT_FILE_ERRORS)
    if file_stat is None or file_stat.st_size > MAX_HEADER_SIZE:
        return None
    copy.shrink(file_stat.st_size)
    try:
        return decode_copy(copy), copy
    except CorruptError:
        return None


def find_header_copy(home: VaultDirectory) -> VaultHeader | None:
    """The copy of the current header, which itself is damaged or missing."""
    names = os.listdir(home.path)
    databases = [name[:-3] for name in names if parse_generation(name) and name.endswith(".db")]
    # A proposal means that a generation is not committed yet; a first one may outlive a process that was killed.
    committed = [name for name in databases if f"{name}.header" not in names] or (
        databases if "vault.header" in names else []
    )
    if not committed:
        return None
    # A rekey that was killed may have left the generation before; nothing was written to that since.
    latest = max(committed, key=lambda name: _read_mtime(home.file(f"{name}.db")))
    copy = read(home, f"{latest}.copy")
    return None if copy is None else copy[0]


def is_damaged(home: VaultDirectory) -> bool:
    """Return whether the current header's copy exists but is unusable."""
    current = home.read_header()
    if current is None or not home.has(format_copy_name(current.header)):
        return False  # the next write makes it
    copy = read(home, format_copy_name(current.header))
    return copy is None or copy[0] != current.header


def restore_header(home: VaultDirectory, current: CurrentHeader, engine: VaultEngine) -> FileIdentity | None:
    """Rewrite the header after its copy has opened the vault. Return the identity of the header file."""
    path = home.file("vault.header")
    warn(
        f"{path} was damaged or missing and has been restored from its spare copy; check this disk for errors",
        BestPracticeWarning,
    )
    with suppress(StoreError, OSError):  # a home that cannot be written to, or a busy writer: try again next time
        engine.set_deadline(Deadline(0))
        with engine.writing():  # a rekey needs the lock that this holds
            if home.header_identity() == current.identity:
                set_aside(home, "vault.header")
                create_atomically(path, encode_header(current.header), VAULT_FILE_ERRORS)
                return home.header_identity()
    return current.identity


def recover_key_file(home: VaultDirectory, header: VaultHeader) -> tuple[LockedBuffer, LockedBuffer] | None:
    """Recover the key and the master key of a vault whose key file is damaged or missing, and rewrite that file."""
    copy = read(home, format_copy_name(header))
    if copy is None or copy[0] != header or len(copy[1].view) != KEY_BYTES:
        return None

    key = copy[1]
    master = unwrap(header, key)
    current = home.read_header()
    if master is None or current is None or current.header != header:  # a rekey removes the files one by one
        key.wipe()
        return None

    path = home.file(header.key_file)
    warn(
        f"{path} was damaged or missing and has been restored from its spare copy; check this disk for errors",
        BestPracticeWarning,
    )
    with suppress(StoreError, OSError):
        set_aside(home, header.key_file)
        create_private(path, key.view, VAULT_FILE_ERRORS)
    return key, master


def recover_stored_key(
    home: VaultDirectory, store: Store, header: VaultHeader, terms: Terms
) -> Flow[LockedBuffer | None]:
    """Recover a key that the OS store has lost from the header's copy, if the store can decrypt it."""
    copy: tuple[VaultHeader, LockedBuffer] | None = yield Work(
        lambda: read(home, format_copy_name(header)), terms.deadline
    )
    if copy is None or copy[0] != header or not len(copy[1].view):
        return None
    records_key = yield from _read_records_key(store, terms)
    if records_key is None:
        return None
    try:
        return unwrap(header._replace(wrapped=bytes(copy[1].view)), records_key)
    finally:
        records_key.wipe()


def set_aside(home: VaultDirectory, name: str) -> str | None:
    """Move a damaged file out of the way; returns its new path, or ``None`` if there is no such file.

    Raises:
        StoreError, OSError: it cannot be moved.
    """
    if not home.has(name):
        return None
    directory = home.file(_DAMAGED_FOLDER)
    make_private_directory(directory, VAULT_FILE_ERRORS)
    path = f"{directory}{os.sep}{time.strftime('%Y%m%dT%H%M%S')}-{os.urandom(2).hex()}-{name}"
    replace(home.file(name), path)
    return path


def find_damaged_folder(home: VaultDirectory) -> str | None:
    """The folder with damaged files, if there are any."""
    path = home.file(_DAMAGED_FOLDER)
    return path if os.path.isdir(path) and os.listdir(path) else None


# --- internals ----------------------------------------------------------------------------------


def _read_records_key(store: Store, terms: Terms) -> Flow[LockedBuffer | None]:
    hex_key = yield from store.get(Ref(VAULT_KEYS_SERVICE, RECORDS_KEY_NAME), terms)
    if hex_key is None:
        return None
    with hex_key.lease() as view:
        return decode_hex_key(view)


def _read_mtime(path: str) -> int:
    try:
        return os.stat(path).st_mtime_ns
    except OSError:
        return 0
