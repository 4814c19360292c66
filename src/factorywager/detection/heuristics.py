"""Classify a value by its appearance: randomly generated, a password, a word, or none of these."""

import math
import re
from base64 import b64decode
from collections import Counter
from enum import IntEnum
from typing import Final
lazy from urllib.parse import unquote

from . import lookalikes
from .indirect_values import describe_indirect_value
from .lazy_pattern import LazyPattern
from .spelling import is_word, is_wordlike


class Appearance(IntEnum):
    """How much a value looks like a secret, in ascending order. ``SHORT_RANDOM`` is short but randomly generated."""

    NOT_SECRET = 0  # words, code, a template, an example
    WORD = 1  # a word with digits after it, as in weak passwords
    PASSWORD = 2  # short, and no word of a language
    SHORT_RANDOM = 3  # short, but randomly generated
    RANDOM = 4  # long, and randomly generated


_MIN_LENGTH: Final = 6  # characters of a password
_MIN_GENERATED_LENGTH: Final = 10  # characters; a shorter text may be an abbreviation
_LONG: Final = 16
_VERY_LONG: Final = 32
# Bits per character: 32 random hexadecimal digits have 3.4 to 3.9, 24 random base64 characters 3.9 to 4.6.
_FEW_BITS: Final = 2.5
_HEX_BITS: Final = 2.7
_GENERATED_BITS: Final = 2.8
_MIXED_BITS: Final = 3.2
_MANY_BITS: Final = 4.2  # no expression of a program has so many different characters
_SAMPLE_BITS: Final = 2.0

_PIECES: Final = re.compile(r"[^A-Za-z0-9]+")
_WORDY: Final = LazyPattern(
    r"[A-Za-z]*|[A-Za-z][0-9]|[A-Za-z]{2,}[0-9]{1,6}|[0-9]+|[vV]?[0-9]{1,4}[A-Za-z]{0,3}"
    r"|[A-Za-z]+[0-9]{1,4}(?:[A-Za-z]{3,}|[A-Z][A-Za-z]*)"
)
_CAMEL_CASE_PARTS: Final = re.compile(r"[A-Z]?[a-z]{2,}|[A-Z]{2,}(?![a-z])|[0-9]+")
_CASES: Final = re.compile(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])")
_ABBREVIATIONS: Final = LazyPattern(r"[a-z]{2,}(?:[A-Z][a-z]{2,})+")  # in code: `ecdhPriv`
_PATH_OF_NAMES: Final = LazyPattern(r"[A-Za-z_]{2,}[./][A-Za-z0-9_]+[./]")  # `identity.0.identity_ids.#`
_CAPITALIZED: Final = re.compile(r"[A-Z][a-z]+")
_WORD: Final = LazyPattern(r"[A-Za-z]{4}")
UUID: Final = LazyPattern(r"(?i)[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")
_HEX: Final = LazyPattern(r"(?:0x)?(?:[0-9a-f]+|[0-9A-F]+)")
_LICENCE: Final = LazyPattern(r"(?=.*[0-9].*[0-9])(?=.*[A-Z].*[A-Z])([A-Z0-9]{4,8})(?:-[A-Z0-9]{4,8}){2,8}")
_BASE64: Final = LazyPattern(r"[A-Za-z0-9+/]{6,400}={0,2}")
_WITHOUT_SEPARATORS: Final = LazyPattern(r"[A-Za-z0-9!#$%^&*?+]+")
# Only the first part of an Azure key is random; the fields after its signature are mostly "A".
_AZURE_KEY: Final = LazyPattern(r"([A-Za-z0-9]{52})JQQJ9[9DH]", "JQQJ9")
_PERCENT: Final = LazyPattern(r"%[0-9A-Fa-f]{2}", "%")


def entropy(text: str) -> float:
    """Shannon entropy in bits per character."""
    return -sum(n / len(text) * math.log2(n / len(text)) for n in Counter(text).values())


def is_sample_token(text: str) -> bool:
    """Whether a token is only a sample of its format: ``ghp_xxxxxxxx``, ``AKIAIOSFODNN7EXAMPLE``."""
    if (azure := _AZURE_KEY.match(text)) is not None:
        text = azure[1]
    if lookalikes.is_sample_token(text) or "AAAAAAAA" in text:  # zeros in base64
        return True
    tail = text[-16:]
    return entropy(tail) < _SAMPLE_BITS and not tail.startswith("KEY")


def classify_value(text: str) -> Appearance:
    """Classify a value that was found next to a secret-like name."""
    if _PERCENT.search(text):
        text = unquote(text, errors="replace")
    decoded = _decode_base64_text(text)
    if decoded is not None:
        return classify_value(decoded.partition(":")[2] if ":" in decoded else decoded)  # a login, or words
    if (
        len(text) < _MIN_LENGTH
        or lookalikes.is_example(text)
        or lookalikes.is_template(text)
        or lookalikes.is_public_key_or_hash(text)
    ):
        return Appearance.NOT_SECRET
    appearance = _classify_shape(text)
    return Appearance.NOT_SECRET if appearance and describe_indirect_value(text) is not None else appearance


def _decode_base64_text(text: str) -> str | None:
    """The text that this encodes in base64; ``None`` if it encodes something else, such as random bytes."""
    if not _BASE64.fullmatch(text) or len(text) % 4:
        return None
    decoded = b64decode(text).rstrip(b"\r\n")
    return decoded.decode() if decoded.isascii() and decoded.decode().isprintable() else None


def _classify_shape(text: str) -> Appearance:
    bits = entropy(text)
    digits = sum(map(str.isdigit, text))

    # A number counts only if it is long and varied, unlike 86400000.
    if digits == len(text):
        return Appearance.PASSWORD if digits >= _LONG and bits > _FEW_BITS else Appearance.NOT_SECRET

    # Hexadecimal keys and UUIDs have only 16 different digits, so they have their own entropy limit.
    if len(text) >= _LONG and digits and (_HEX.fullmatch(text) or UUID.fullmatch(text)):
        return Appearance.RANDOM if bits > _HEX_BITS else Appearance.NOT_SECRET

    if lookalikes.is_identifier(text):
        return Appearance.NOT_SECRET
    # The symbols in a generated password can make it look like code or a path.
    if lookalikes.is_code(text) and not _is_random_despite_symbols(text, bits):
        return Appearance.NOT_SECRET

    if _LICENCE.fullmatch(text):
        return Appearance.RANDOM
    # Neither a repetition (`ab1ab1ab1`) nor a text without letters (`12:30-14:45`) counts.
    if bits < _FEW_BITS or not any(map(str.isalpha, text)):
        return Appearance.NOT_SECRET

    pieces = [piece for piece in _PIECES.split(text) if piece]
    if all(map(_WORDY.fullmatch, pieces)):
        return _classify_words(text, len(pieces), digits, bits)

    # Digits among the letters suggest a generator, except in a name such as `getX509CertificateFromPem2`.
    if digits and not _is_camel_case(text):
        return _classify_generated(text, bits)
    return Appearance.PASSWORD


def _is_random_despite_symbols(text: str, bits: float) -> bool:
    """Whether a text that looks like code or a path is nevertheless random."""
    wordlike = is_wordlike(text)
    if wordlike is None:
        symbols = set(text) & set("!@#$%^&*")
        return (len(text) >= _VERY_LONG and bits >= _MANY_BITS) or (
            len(text) >= _MIN_GENERATED_LENGTH and len(symbols) > 2
        )
    return len(text) >= _LONG and not wordlike


def _classify_generated(text: str, bits: float) -> Appearance:
    """Classify a text that does not consist of words: a long one with mixed characters is random."""
    if len(text) >= _LONG and bits >= _MIXED_BITS:
        return Appearance.RANDOM
    is_single_token = _WITHOUT_SEPARATORS.fullmatch(text) is not None and is_wordlike(text) is not True
    return (
        Appearance.SHORT_RANDOM
        if is_single_token and len(text) >= _MIN_GENERATED_LENGTH and bits >= _GENERATED_BITS
        else Appearance.PASSWORD
    )


def _classify_words(text: str, pieces: int, digits: int, bits: float) -> Appearance:
    """Classify a text whose pieces could be words: words joined by dashes, or random text without digits."""
    if (is_wordlike(text) is False and not _ABBREVIATIONS.fullmatch(text)) or _has_random_case(text, digits):
        return _classify_generated(text, bits)
    if pieces == 1:
        is_camel_name = len(_CAPITALIZED.findall(text)) > 2
        return Appearance.WORD if digits and 8 <= len(text) <= 24 and not is_camel_name else Appearance.NOT_SECRET
    has_symbols = set(text) & set("!@#$%^&*?") and not _PATH_OF_NAMES.match(text)
    return Appearance.PASSWORD if has_symbols and digits and len(text) >= 8 else Appearance.NOT_SECRET


def _has_random_case(text: str, digits: int) -> bool:
    """Whether the capitalization is random: in identifiers, a word or abbreviation averages three letters."""
    letters = "".join(filter(str.isalpha, text))
    if len(letters) >= 8:
        return len(letters) < 3 * len(_CASES.findall(letters))
    is_mixed = not text.islower() and not text.isupper()
    return digits > 1 and len(text) >= _MIN_GENERATED_LENGTH and is_mixed and _WORD.search(text) is None


def _is_camel_case(text: str) -> bool:
    """Whether this is an identifier such as ``getX509CertificateFromPem2``: words and few digits, and nothing else."""
    parts = _CAMEL_CASE_PARTS.findall(text)
    word_letters = sum(len(part) for part in parts if len(part) > 3 and part.isalpha() and is_word(part))
    return word_letters * 10 > len(text) * 5
