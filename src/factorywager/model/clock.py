"""Recognizes a date that only a wrong clock can have written."""

from datetime import UTC, datetime, timedelta
from typing import Final

_CLOCK_SKEW: Final = timedelta(minutes=5)  # by which two clocks may differ and still be right, as in Kerberos


def find_latest_plausible_date() -> datetime:
    """The latest date that another computer's clock can show now. A later one says nothing about what is newer."""
    return datetime.now(UTC) + _CLOCK_SKEW
