"""Tracks the backups made on this computer: when the last one was made, and their file names in a folder.

Backups made by other computers are left alone.
"""

import os
import re
from collections.abc import Iterable
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Final
from zlib import crc32
lazy from platform import node

from factorywager.errors import StoreError, UnavailableError
from factorywager.model.home import default_vault_directory, records_directory
from factorywager.records.deletions import RECORDS_DIRECTORY
from factorywager.system.files.private import create_private, make_private_directory, read_private, try_remove

from .order import find_next_name, format_date

_IDENTITY: Final = "this-home"  # no store has such a name
_IDENTITY_BYTES: Final = 16


def record_backup(store: str) -> None:
    """Record that a store has just been backed up.

    Raises:
        StoreError, OSError: that cannot be recorded.
    """
    os.utime(_ensure_file(store, b""))


def ensure_identity() -> None:
    """Create the random ID that `read_identity` returns, unless it exists or the home is not writable."""
    with suppress(StoreError, OSError):
        _ensure_file(_IDENTITY, os.urandom(_IDENTITY_BYTES))


def read_identity() -> bytes:
    """Return the random ID that tells this home's backups from others; see `ensure_identity`."""
    identity = bytearray(_IDENTITY_BYTES)
    with suppress(StoreError):
        read_private(records_directory(RECORDS_DIRECTORY, _IDENTITY), memoryview(identity))
    return bytes(identity)


def _ensure_file(name: str, content: bytes) -> str:
    """Create a file unless it exists, and return its path."""
    path = records_directory(RECORDS_DIRECTORY, name)
    for directory in (os.path.dirname(os.path.dirname(path)), os.path.dirname(path)):
        make_private_directory(directory)
    with suppress(FileExistsError):
        create_private(path, content)
    return path


_UNSAFE_CHARACTERS: Final = re.compile(r"[^A-Za-z0-9]+")


def new_name(store: str, earlier: Iterable[str]) -> str:
    """The name of a backup that is made now: ``laptop-vault-5d2c-2026-11-02-093000-125.age``, in UTC.

    Args:
        earlier: from `list_own`. The name sorts after these, even if a clock is or was wrong.
    """
    by_clock = f"{_build_name_prefix(store)}{format_date(datetime.now(UTC))}.age"
    return max([by_clock, *filter(None, map(find_next_name, earlier))])


def remove_unfinished(folder: str, store: str) -> None:
    """Remove the temporary files of this computer's killed backups.  A recent one may belong to a running backup."""
    ours = re.compile(re.escape(_build_name_prefix(store)) + r"\d{4}-\d\d-\d\d-\d{6}-\d{3}\.age\.[0-9a-f]{16}")
    before = (datetime.now(UTC) - timedelta(hours=1)).timestamp()
    for name in filter(ours.fullmatch, os.listdir(folder)):
        with suppress(OSError):
            if os.path.getmtime(path := os.path.join(folder, name)) < before:
                try_remove(path)


def list_own(folder: str, store: str) -> list[str]:
    """The names of this computer's backups of a store, the latest first."""
    ours = re.compile(re.escape(_build_name_prefix(store)) + r"\d{4}-\d\d-\d\d-\d{6}-\d{3}\.age")
    try:
        return sorted(filter(ours.fullmatch, os.listdir(folder)), reverse=True)
    except OSError:  # a folder may take files without showing them
        return []


def is_own(name: str) -> bool:
    """Whether this installation has made a backup, of any store."""
    computer, home_hash = _describe_installation()
    return re.fullmatch(rf"{computer}-.+-{home_hash}-\d{{4}}-\d\d-\d\d-\d{{6}}-\d{{3}}\.age", name) is not None


def record_spared(store: str, folder: str, name: str | None) -> None:
    """Record for `status` which backup in a folder has entries that have vanished since, or that none has.

    Raises:
        StoreError, OSError: that cannot be recorded.
    """
    if name is not None or os.path.dirname(find_spared(store) or "") == folder:
        try_remove(records_directory(RECORDS_DIRECTORY, f"{store}.spared"))
    if name is not None:
        _ensure_file(f"{store}.spared", os.fsencode(os.path.join(folder, name)))


def find_spared(store: str) -> str | None:
    """The path that `record_spared` recorded, while that backup exists."""
    try:
        with open(records_directory(RECORDS_DIRECTORY, f"{store}.spared"), "rb") as file:
            path = os.fsdecode(file.read())
    except OSError, UnavailableError:
        return None
    return path if os.path.isfile(path) else None


def _build_name_prefix(store: str) -> str:
    """The common beginning of a store's backups."""
    computer, home_hash = _describe_installation()
    return f"{computer}-{_UNSAFE_CHARACTERS.sub('-', store)}-{home_hash}-"


def _describe_installation() -> tuple[str, str]:
    """The computer's name, and a digest of the user's directory.

    Two computers of one name may save into one folder, so the digest includes the home's `read_identity`.
    """
    computer = _UNSAFE_CHARACTERS.sub("-", node()).strip("-") or "computer"
    home_hash = crc32(os.fsencode(default_vault_directory()) + read_identity()) & 0xFFFF
    return computer, f"{home_hash:04x}"
