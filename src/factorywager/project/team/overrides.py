"""Records that a user deliberately overrode the team's value with their own.

A member who never had a copy of a secret shares no history with the team file, so `fw team push` could not tell their
change from a conflict. A record holds only the modification time that the team's entry had at that moment. It is a
cache: without it, the push reports a conflict.
"""

from __future__ import annotations

import os
from contextlib import suppress
from datetime import datetime
from hashlib import blake2b

from ...errors import StoreError
from ...model import Ref
from ...model.home import records_directory
from ...system.files.private import create_private, make_private_directory, try_remove


def record_override(store: str, own: Ref, team_modified: datetime) -> None:
    """Record that the user set an entry while the team's entry had this date."""
    with suppress(StoreError, OSError):
        path = _locate_record(store, own)
        for directory in (os.path.dirname(os.path.dirname(path)), os.path.dirname(path)):
            make_private_directory(directory)
        try_remove(path)
        create_private(path, team_modified.isoformat().encode())


def is_override(store: str, own: Ref, team_modified: datetime) -> bool:
    """Whether the team's entry is still the one that it had when the user set theirs."""
    try:
        with open(_locate_record(store, own), "rb") as file:
            return file.read() == team_modified.isoformat().encode()
    except OSError:
        return False


def _locate_record(store: str, own: Ref) -> str:
    name = blake2b(repr((store, *own)).encode(), digest_size=12).hexdigest()
    return records_directory("team-copies", f"{name}.override")
