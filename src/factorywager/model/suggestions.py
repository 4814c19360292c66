"""Match names loosely: for searches, and for "did you mean …?"."""

from collections.abc import Iterable
lazy from difflib import get_close_matches
lazy from unicodedata import combining, normalize

_STROKED_LETTERS = str.maketrans("đħłøı", "dhloi")


def fold_text(text: str) -> str:
    """The text as a search compares it: without case and accents."""
    if text.isascii():
        return text.lower()
    return "".join(char for char in normalize("NFKD", text).casefold() if not combining(char)).translate(
        _STROKED_LETTERS
    )


def suggest_name(word: str, candidates: Iterable[str], *, cutoff: float = 0.6) -> str | None:
    """The candidate that is closest to ``word``, ignoring case, or None if none is close.

    The result is always one of the candidates, so it is safe to print even if ``word`` is a secret.

    Args:
        cutoff: the lowest similarity that counts as close, from 0 to 1, as in `difflib.get_close_matches`.
    """
    by_folded: dict[str, str] = {}
    for candidate in candidates:
        by_folded.setdefault(candidate.casefold(), candidate)
    matches = get_close_matches(word.casefold(), by_folded, n=1, cutoff=cutoff)
    return by_folded[matches[0]] if matches else None
