"""Parse durations such as ``90s``, ``15m``, ``8h``, ``2d`` and ``6w``."""

from typing import Final

UNITS: Final = {"s": 1, "m": 60, "h": 3600, "d": 86_400, "w": 604_800}

_MAX_DIGITS: Final = 6


def parse_duration(text: str) -> int:
    """Return a duration in seconds, or zero if the text is not a valid duration."""
    number, unit = text[:-1], text[-1:]
    if not (number.isascii() and number.isdecimal() and len(number) <= _MAX_DIGITS):
        return 0
    return int(number) * UNITS.get(unit, 0)
