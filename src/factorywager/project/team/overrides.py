"""Records that a user deliberately overrode the team's value with their own.

A member who never had a copy of a secret shares no history with the team file, so `fw team push` could not tell their
change from a conflict. An ``override`` record tells it. A ``choice`` record adds that the user means to keep the value
to themselves, so that starts do not mention it, whatever the team's value becomes.

A record holds only the modification time and the line's ID that the team's entry had at that moment. It is a
cache: without it, the push reports a conflict, and starts warn.
"""

import os
from collections.abc import Sequence
from contextlib import suppress
from datetime import UTC, datetime
from typing import Literal

from factorywager.errors import StoreError
from factorywager.model import Ref
from factorywager.system.files.private import create_private, make_private_directory, try_remove

from .known_copies import locate_records

type RecordKind = Literal["override", "choice", "versions"]


def record_override(
    store: str, own: Ref, team_modified: datetime, lineage: Sequence[str], kind: RecordKind = "override"
) -> None:
    """Record that the user set an entry while the team's entry had this date and lineage."""
    write_record(store, own, kind, " ".join([team_modified.isoformat(), *lineage[:1]]))


def restore_override(store: str, own: Ref, record: str) -> None:
    """Put back the result of `read_override`, with the value that it was for."""
    write_record(store, own, "override", record)


def write_record(store: str, own: Ref, kind: RecordKind, record: str) -> None:
    with suppress(StoreError, OSError):
        replace_record(_locate_record(store, own, kind), record)


def replace_record(path: str, text: str) -> None:
    """Write a record in a store's folder of records, which may not exist yet."""
    for directory in (os.path.dirname(os.path.dirname(path)), os.path.dirname(path)):
        make_private_directory(directory)
    try_remove(path)
    create_private(path, text.encode(errors="replace"))


def read_override(store: str, own: Ref) -> str:
    """Return the record of which of the team's values an entry has replaced; empty if there is none."""
    return read_record(store, own, "override")


def read_record(store: str, own: Ref, kind: RecordKind) -> str:
    try:
        with open(_locate_record(store, own, kind), "rb") as file:
            return file.read().decode(errors="replace")
    except OSError:
        return ""


def is_override(store: str, own: Ref, team_modified: datetime, lineage: Sequence[str]) -> bool:
    """Whether the team's entry is still the one that it had when the user set theirs."""
    date, _, line = read_override(store, own).partition(" ")

    # Two lines can have one date, if a teammate's clock is wrong.
    if line and lineage and line != lineage[0]:
        return False
    return date == team_modified.isoformat()


def has_choice(store: str, own: Ref) -> bool:
    """Whether the entry's value is one that the user has chosen to keep to themselves, whatever the team has now."""
    return os.path.exists(_locate_record(store, own, "choice"))


def record_choice(store: str, own: Ref) -> None:
    """Let an entry be personal, without a look at the team's."""
    record_override(store, own, datetime.now(UTC), (), "choice")


def copy_choice(store: str, own: Ref, copy: Ref) -> bool:
    """Let an entry's copy be personal if the entry is, although the team has no such entry. Return whether it is."""
    is_chosen = has_choice(store, own)
    if is_chosen:
        record_choice(store, copy)
    return is_chosen


def forget_choice(store: str, own: Ref) -> None:
    """Call this when the entry gets another value, or the team gets this one."""
    try_remove(_locate_record(store, own, "choice"))


def _locate_record(store: str, own: Ref, kind: RecordKind) -> str:
    return f"{locate_records(store, [own])[own]}.{kind}"
