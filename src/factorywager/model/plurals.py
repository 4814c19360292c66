"""Counts and shortened lists in messages."""

from collections.abc import Sequence


def format_count(number: int, noun: str) -> str:
    """Return a number with its regular noun: ``1 secret``, ``1,200 secrets``."""
    return f"{number:,} {noun}{'' if number == 1 else 's'}"


def join_first(names: Sequence[str], limit: int = 8) -> str:
    """Return the first `limit` names, and count the others: ``A, B and 3 more``."""
    more = len(names) - limit
    return ", ".join(names[:limit]) + (f" and {more:,} more" if more > 0 else "")


def join_with_and(names: Sequence[str]) -> str:
    """Return all names for a sentence: ``alice, bob and deploy``."""
    return f"{', '.join(names[:-1])} and {names[-1]}" if len(names) > 1 else "".join(names)
