"""The order in which the backups in a folder were made.

Their names show it, because those survive any copying: a new name sorts after the others, whatever the clock says.
Version 1.x took the clock's date, so a name in the future may belong to any of its backups.
"""

import re
from collections.abc import Iterable, Sequence
from datetime import UTC, datetime, timedelta
from typing import Final

from factorywager.model.clock import find_latest_plausible_date

_DATED_NAME: Final = re.compile(r"(?P<origin>.+)-(?P<date>\d{4}-\d\d-\d\d-\d{6}-\d{3})\.age")
_DATE_FORMAT: Final = "%Y-%m-%d-%H%M%S"


def format_date(moment: datetime) -> str:
    """The date in a backup's name: ``2026-11-02-093000-125``."""
    return f"{moment:{_DATE_FORMAT}}-{moment.microsecond // 1000:03}"


def is_dated(name: str) -> bool:
    """Whether this is the name of a backup that was saved into a folder."""
    return _DATED_NAME.fullmatch(name) is not None


def group_by_origin(names: Iterable[str]) -> list[list[str]]:
    """Return the dated names of each computer and store. Groups and names begin with the latest date."""
    matches = sorted(filter(None, map(_DATED_NAME.fullmatch, names)), key=lambda match: match["date"], reverse=True)
    groups: dict[str, list[str]] = {}
    for match in matches:
        groups.setdefault(match["origin"], []).append(match[0])
    return list(groups.values())


def find_next_name(name: str) -> str | None:
    """Return the name that is one millisecond later; ``None`` if the calendar has no such date."""
    origin, date = _split_name(name)
    try:
        moment = datetime.strptime(date, f"{_DATE_FORMAT}-%f").replace(tzinfo=UTC) + timedelta(milliseconds=1)
    except ValueError, OverflowError:
        return None
    return f"{origin}-{format_date(moment)}.age"


def list_misdated(names: Sequence[str]) -> list[str]:
    """Return those of one computer's backups of a store whose place is unknown, because they are in the future."""
    now = format_date(find_latest_plausible_date())
    future = [name for name in names if _split_name(name)[1] > now]
    # If they all are, it is more likely this clock that is wrong.
    return [] if len(future) == len(names) else future


def list_newest(names: Sequence[str]) -> list[str]:
    """Return the backup that was made last, or the two of which one was, the misdated one last.

    Args:
        names: a group of `group_by_origin`.
    """
    misdated = list_misdated(names)
    # Such a name is not from a clock: its backup has seen the others.
    if not misdated or names[0] == find_next_name(names[1]):
        return [names[0]]
    return [names[len(misdated)], names[0]]


def _split_name(name: str) -> tuple[str, str]:
    match = _DATED_NAME.fullmatch(name)
    assert match is not None
    return match["origin"], match["date"]
