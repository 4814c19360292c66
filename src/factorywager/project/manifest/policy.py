"""Rotation policies: a value is due when it is older than its declaration allows, or about to expire."""

lazy import datetime

from factorywager.errors import ArgumentValueError
from factorywager.model.named_tuple import NamedTuple

from .compiled import Declaration
lazy from .check import DURATION_PATTERN

_UNITS = {"s": "seconds", "m": "minutes", "h": "hours", "d": "days", "w": "weeks"}


class DueDate(NamedTuple):
    """The date on which a value is due for rotation, and why.

    Attributes:
        what: the key of the declaration that sets it.
        at: the time from which the value is due; aware, UTC.
        why: the reason, as a clause: ``last changed on 2026-09-01``.
    """

    what: str
    at: datetime.datetime
    why: str

    def describe(self, now: datetime.datetime) -> str:
        """A clause for messages: ``is due for rotation on 2026-11-30 (rotate_after; last changed on 2026-09-01)``."""
        phrase = "has been due for rotation since" if self.at <= now else "is due for rotation on"
        return f"{phrase} {self.at:%Y-%m-%d} ({self.what}; {self.why})"


def has_policy(declaration: Declaration) -> bool:
    """Whether the declaration sets a date or an age at which its value is due."""
    return not declaration.table.keys().isdisjoint(("rotate_after", "before_expiry", "expires"))


def compute_due_date(
    declaration: Declaration, modified: datetime.datetime | None, expires: datetime.datetime | None
) -> DueDate | None:
    """The first date at which the value is due; ``None`` if there is none, or no date to count from.

    Args:
        modified, expires: the entry's dates in its store; aware.
    """
    dates = []
    if declaration.rotate_after is not None and modified is not None:
        dates.append(
            DueDate(
                "rotate_after",
                modified + parse_duration(declaration.rotate_after),
                f"last changed on {modified:%Y-%m-%d}",
            )
        )
    if expires is None and declaration.expires is not None:
        expires = datetime.datetime.fromisoformat(declaration.expires).replace(tzinfo=datetime.UTC)
    if expires is not None:
        before = declaration.before_expiry
        due_at = expires if before is None else expires - parse_duration(before)
        dates.append(
            DueDate("expires" if before is None else "before_expiry", due_at, f"expiry date {expires:%Y-%m-%d}")
        )
    return min(dates, key=lambda due: due.at, default=None)


def is_within_window(window: str, now: datetime.datetime) -> bool:
    """Whether a time of day is within a window such as ``22:00-05:30``, which may go past midnight.

    Raises:
        ArgumentValueError: the text is not a window.
    """
    try:
        first, last = map(datetime.time.fromisoformat, window.split("-"))
    except ValueError:
        raise ArgumentValueError("expected a time window such as 22:00-05:30") from None
    time_of_day = now.time()
    return first <= time_of_day < last if first <= last else not last <= time_of_day < first


def parse_seconds(text: str) -> int:
    """Parse a duration that the user gave, and return it in seconds.

    Raises:
        ArgumentValueError: the text is not a duration.
    """
    if not DURATION_PATTERN.fullmatch(text):
        raise ArgumentValueError("expected a duration such as 15m, 12h or 90d")
    return int(parse_duration(text).total_seconds())


def parse_duration(text: str) -> datetime.timedelta:
    """Parse a duration that the grammar has already checked, such as ``90d``."""
    return datetime.timedelta(**{_UNITS[text[-1]]: int(text[:-1])})
