"""Remembers which of the user's entries had the same value as the team's, to tell an outdated copy from an override.

A record holds the modification times of both entries, and nothing about the value.  It is a cache: without it, the
user's own value is used, with a warning.
"""

from __future__ import annotations

import os
from collections.abc import Iterable
from contextlib import suppress
from datetime import datetime
from hashlib import blake2b

from ..errors import StoreError
from ..model import Ref
from ..model.home import records_home
from ..transports.files.private import create_private, discard, make_directory


def is_recorded(store: str, own: Ref) -> bool:
    """Whether an entry has a record."""
    return os.path.exists(_locate_record(store, own))


def record_copy(store: str, own: Ref, modified: datetime, team_modified: datetime) -> None:
    """Record that an entry and the team's have the same value."""
    with suppress(StoreError, OSError):
        path = _locate_record(store, own)
        for directory in (os.path.dirname(os.path.dirname(path)), os.path.dirname(path)):
            make_directory(directory)
        discard(path)
        create_private(path, f"{modified.timestamp()!r} {team_modified.timestamp()!r}".encode())


def forget_copies(store: str, entries: Iterable[Ref]) -> None:
    """Remove the records of entries that have changed.  A keyring's dates may not show that: they are whole seconds."""
    for own in entries:
        discard(_locate_record(store, own))


def is_outdated(store: str, own: Ref, modified: datetime, team_modified: datetime) -> bool:
    """Whether an entry is unchanged since it had the team's value, while the team's has changed."""
    try:
        with open(_locate_record(store, own), encoding="ascii") as file:
            then, team_then = map(float, file.read().split())
    except (OSError, ValueError):
        return False
    return modified.timestamp() == then and team_modified.timestamp() > team_then


def _locate_record(store: str, own: Ref) -> str:
    return records_home("team-copies", blake2b(repr((store, *own)).encode(), digest_size=12).hexdigest())
