"""Counts in messages."""

from __future__ import annotations


def format_count(number: int, noun: str) -> str:
    """Return a number with its regular noun: ``1 secret``, ``1,200 secrets``."""
    return f"{number:,} {noun}{'' if number == 1 else 's'}"
