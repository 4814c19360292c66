"""Generates the placeholder that a program gets instead of a value. It is new for each run.

It has the format of the real value, because some clients validate that before they send anything. It also has its
length, if known, so that a response that repeats the value keeps its Content-Length. It contains nothing else from the
value except the issuer's prefix, or the public parts of a URL (see `shapes`).
"""

import re
from secrets import choice, token_hex
from string import ascii_letters, digits, punctuation
from typing import Final

from factorywager.detection.tokens import GENERIC_TOKENS, TOKENS, identify_token
from factorywager.project.kinds.encoded import parse_issuer

from .shapes import imitate_key, imitate_structure

_RANDOM_LENGTH: Final = 24  # random characters, enough to be unguessable
_EXAMPLE: Final = re.compile(rf"[A-Za-z0-9._-]{{5,200}}[A-Za-z0-9]{{{_RANDOM_LENGTH}}}")
_MAX_TRIES: Final = 100  # attempts to draw the sample's prefix; an issuer has only a few

# The notation of `detection.tokens`: groups without a name, sets, and fixed numbers of repetitions.
_QUANTIFIER: Final = r"(?:\{(?P<least>[0-9]+)(?:,(?P<most>[0-9]+))?\}|(?P<maybe>\?))?"
_GROUP: Final = re.compile(rf"\(\?:(?P<inner>[^()]*)\){_QUANTIFIER}")
_ALTERNATION: Final = re.compile(r"(?<!\\)\|")
_PIECE: Final = re.compile(rf"(?P<set>\[(?:\\.|[^\]\\])+\])?(?(set)|\\?(?P<letter>.)){_QUANTIFIER}", re.DOTALL)


def make_placeholder(
    name: str, *, example: str | None = None, value: str | None = None, issuer: str | None = None
) -> str:
    """Return a placeholder for this variable that no other placeholder contains.

    Args:
        example: what a value looks like, as the manifest shows it.
        value: the real one, if it is known.
        issuer: who issues it, as the manifest names the type.
    """
    shown = (value or example or "").strip()
    # A value that clients parse, such as a webhook's URL, keeps its structure.
    if imitation := imitate_structure(shown):
        return imitation

    # A known issuer's token keeps its format and its prefix, such as xoxb-.
    for sample in filter(None, (example, value)):
        token = identify_token(sample)
        if token is not None and token not in GENERIC_TOKENS and re.fullmatch(token.pattern, sample):
            return _imitate_token(token.pattern, sample)

    # A key without an issuer's prefix, such as a UUID, keeps its format.
    if imitation := imitate_key(shown):
        return imitation

    # Otherwise the manifest decides: first by its example, then by the issuer in its type.
    if example and _EXAMPLE.fullmatch(example):
        return example[:-_RANDOM_LENGTH] + token_hex(_RANDOM_LENGTH // 2)
    for token in TOKENS:
        if token not in GENERIC_TOKENS and parse_issuer(token.name) == issuer:
            return _imitate_token(token.pattern, "")

    return _pad_to_length(f"fw_{re.sub('[^a-z0-9]+', '_', name.lower())}_{token_hex(20)}", value or "")


def _imitate_token(pattern: str, sample: str) -> str:
    """Return a text that matches an issuer's pattern and has the sample's prefix: ``xoxb-``, not ``xoxp-``."""
    fallback = ""
    for _ in range(_MAX_TRIES):
        text, mark = _generate_match(pattern)
        if sample.startswith(text[:mark]):
            fallback = text
            longer = _pad_to_length(text, sample)
            if len(longer) == len(sample) and re.fullmatch(pattern, longer):
                return longer
    return fallback or text


def _pad_to_length(text: str, sample: str) -> str:
    """Pad a text to the sample's length, with characters drawn from the text's end."""
    return text + "".join(choice(text[-_RANDOM_LENGTH:]) for _ in range(len(sample) - len(text)))


def _generate_match(pattern: str) -> tuple[str, int]:
    """Return a random text that matches a pattern, and the length of its fixed prefix."""
    text, prefix_length = "", None
    for piece in _PIECE.finditer(_expand_groups(pattern)):
        if piece["set"] is None:
            text += piece["letter"] * _count_repetitions(piece)
            continue
        # The prefix ends at the first repeated set. In gh[pousr]_[A-Za-z0-9]{36}, it has four characters.
        if prefix_length is None and piece["least"]:
            prefix_length = len(text)
        alphabet = _list_alphabet(piece["set"])
        text += "".join(choice(alphabet) for _ in range(_count_repetitions(piece)))
    return text, len(text) if prefix_length is None else prefix_length


def _expand_groups(pattern: str) -> str:
    """Replace each group, from the inside out, with a random alternative: ``sk_(?:live|test)`` may give ``sk_test``."""
    flat = f"(?:{pattern})"
    while group := _GROUP.search(flat):
        inner = "".join(choice(_ALTERNATION.split(group["inner"])) for _ in range(_count_repetitions(group)))
        flat = flat[: group.start()] + inner + flat[group.end() :]
    return flat


def _list_alphabet(character_set: str) -> list[str]:
    """Return the letters and digits in a set such as ``[a-f0-9_]``, or its punctuation if it has neither."""
    is_member = re.compile(character_set).match
    return [*filter(is_member, ascii_letters + digits)] or [*filter(is_member, punctuation)]


def _count_repetitions(piece: re.Match[str]) -> int:
    """The number of repetitions: the least, but enough to be drawn."""
    if piece["maybe"]:
        return 0
    least = int(piece["least"] or 1)
    return least if int(piece["most"] or least) < _RANDOM_LENGTH else max(least, _RANDOM_LENGTH)
