"""Parse and format the command line's durations (``90d``) and times (``2027-01-31``)."""

import contextlib
from typing import overload
lazy import datetime

from factorywager.errors import ArgumentValueError
from factorywager.model.duration import UNITS, parse_duration


def parse_duration_option(text: str) -> int:
    """Parse a duration such as ``90s``, ``15m``, ``8h``, ``2d`` or ``6w`` into seconds.

    Raises:
        ArgumentValueError: the text is not a duration.
    """
    seconds = parse_duration(text)
    if not seconds:
        raise ArgumentValueError("expected a duration such as 90s, 15m, 8h, 2d or 6w")
    return seconds


def parse_future_time(text: str) -> datetime.datetime:
    """Parse a duration from now, a date, or a date and time, and return it in UTC.

    A time without a time zone is local time.

    Raises:
        ArgumentValueError: the text is invalid, or the time has passed.
    """
    moment = _parse_time(text, 1)
    if moment <= datetime.datetime.now(datetime.UTC):
        raise ArgumentValueError("expected a time in the future")
    return moment


def parse_past_time(text: str) -> float:
    """Parse a duration before now, a date, or a date and time, and return it as a Unix timestamp.

    Raises:
        ArgumentValueError: the text is invalid, or the time is in the future.
    """
    moment = _parse_time(text, -1)
    if moment > datetime.datetime.now(datetime.UTC):
        raise ArgumentValueError("expected a time in the past")
    return moment.timestamp()


@overload
def format_iso(moment: datetime.datetime) -> str: ...
@overload
def format_iso(moment: datetime.datetime | None) -> str | None: ...
def format_iso(moment: datetime.datetime | None) -> str | None:
    """A moment as JSON documents have it: ISO 8601, to the second."""
    return None if moment is None else moment.isoformat(timespec="seconds")


def format_iso_seconds(seconds: float) -> str:
    """Format a Unix timestamp as ISO 8601 in UTC, to the second."""
    return datetime.datetime.fromtimestamp(seconds, datetime.UTC).isoformat(timespec="seconds")


def format_local(moment: datetime.datetime | None, *, seconds: bool = False) -> str:
    """A moment as tables show it, in this computer's time zone; ``-`` for none."""
    if moment is None:
        return "-"
    with contextlib.suppress(OverflowError, ValueError):  # 9999-12-31 may be next year here: shown in UTC
        moment = moment.astimezone()
    return f"{moment:%Y-%m-%d %H:%M:%S}" if seconds else f"{moment:%Y-%m-%d %H:%M}"


def format_age(moment: datetime.datetime | None, now: datetime.datetime | None = None) -> str:
    """The time since a moment, in its largest unit: ``12d``; ``-`` for none."""
    if moment is None:
        return "-"
    seconds = max(0, int(((now or datetime.datetime.now(datetime.UTC)) - moment).total_seconds()))
    unit = next(unit for unit in ("d", "h", "m", "s") if seconds >= UNITS[unit] or unit == "s")
    return f"{seconds // UNITS[unit]}{unit}"


def _parse_time(text: str, sign: int) -> datetime.datetime:
    try:
        if seconds := parse_duration(text):
            return datetime.datetime.now(datetime.UTC) + sign * datetime.timedelta(seconds=seconds)
        return datetime.datetime.fromisoformat(text).astimezone(datetime.UTC)
    except ValueError, OverflowError:
        raise ArgumentValueError("expected a date such as 2027-01-31, or a duration such as 12h, 90d or 6w") from None
