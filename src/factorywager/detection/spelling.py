"""Distinguish words from random letters, by the trigrams that are common in words."""

from functools import cache
from itertools import groupby, product
from string import ascii_lowercase
from typing import Final
lazy import zlib
lazy from base64 import b64decode

# A bit for each three letters, from aaa to zzz: whether words have them.  Counted in 36,000 words of manual pages in
# eleven languages, of documentation and of source code.  Of random trigrams, 18 % are common;
# of those in words 93 %.
_COMMON_TRIGRAMS: Final = (
    "eNp9VX1sU1UUP+/10r2R+ryvFOykkIIVNyGEP7dg4D64Gx0ZrJNBbBgwsAgJCWAIAYIZb6YE/kDSToZojBAzyDQm4hKjRhkdjs0IkZIsEKJm2AEz"
    "NNEqM7Oho577Xj9WIN6kH/e+c8/H7/zO79W/MrXlpWAg3fXmQO8zABCbsoh2jgKRwb1f5SDRpoFYdmnjtLRjbPwhGrBQj03Taeafiy3Bq01bTw++"
    "deo4D2uULgMGQCXCCbsbTmwmb8NRv8wIxIcTCxkFCjJ6P392AAiIxYnuocAIhfLtvQQUPGKckg91t07KYycTwpu1FGKIH/Xf2fhNK4huB6j5xm75"
    "Yc2ny2rSKidA3/1R53SKYhrHOnfZwLTAOES47ngRvlahsPCMG9JYOPkq/pcYhIiSupmcL0own8fLxm2WJfNJLkwUofBkNhKQcom6DIXJEIjuaOUA"
    "kmTZyiLr1d8taSDBwK07m9d9sKLygtrvOxDpPKeTDmirVrmXUqk/tgsRve7KfJUulyv1UEcZhs2MP9xw65ffDvUOB7zHOSmnWojVemUKhGGC8ZF8"
    "OphbOsEanLZcope3KJBHFMCsHrY7c8aYKAUFuwDHLhWLz9Voq1GJhQX+ZDN/YINo1IutlzduXyAeSMIB00zXhnGO5eMsp0ZM9gFoNXKum4WViidt"
    "xU10pLywiR9JylZojjkhYFyGU+m2fKJOfKjw0CKv8ULRm9fkBaysVpt9+10CUWfZoyVtA6TKNeueZFl4acSthdlPM5cLRC8+eMe4r4c+Fog2r62J"
    "/5xt2nvyGlAHD0uiam7SEOnij+XjYFkxdhseX7RkJzknbXJALHvizspu1V7YuKtUqYCOq1vJI4p8Q8yJZBjzuRWF44lmiGbJ5+WS0BgpNZTcg24M"
    "P23uD6beS+4QHGUyMjG1bXiLsGbQcmKPy2rWirtttbKSY7irT6mzVwxNH8Ggpcmv+vyjOl++N78eUK3cxNpQfVwuGGq6G2/GXPe2NQiOWpNjgPBW"
    "6Si6VAxRZ2os+TqhJFr//LWug6mLo428w67Vz8bBSa3IziXCmwOpbCVq96TbsAkiLKfw5YSnf9766e1X/LjRctHbBVSOyqkNCw4Egv19de5a9pl6"
    "hsyhnW9IRAGHVxVIaK1962Y2rrnumfjzQXggyfb2DOJtMUwVV1tDHdNWd+9EeGm0DmFCGQJmwO2hv816l2MXIB5NtJpTL3Ni62+/n6tcyIZkYuWY"
    "2Mh9FdYwhSOSm9uDvkiiWHwMjha16qnL+xhvnr40/Ymj1I3kPh5BRCnvqvgrm23kTqLVz8B6UqPZueJOvSeEiGoclU86lH30nCx6ihveedndXBcM"
    "3bzCBKI5eUIhoHznxBKMRN/36ZjOxIWly4hONS8KJDm0f6GQAO1OE3dzTAc52nppRy3vwJu0mbBA9NjaTb21+761IwEimsXtRQRxHbuRfBYFv90v"
    "Jis+nKyyBJ/zYC5RLJ2L1jsEE9smUEfrxWEtHZzep/Cu9Sem3ddFoiYGzKhEEbLLleru0OJAUAyG5K6eHZuy2z3rjIQS51mw0CS0weqc8povSGZ8"
    "MR5L63qE9GTOHnzt9O9bd/UcQT1mBV5bI9F1YqQIbzw6eXN4tAR7oZmuVTPy8vR/nTv8iVqMsanKXtBemPWyWnzfiEFH0TTm5Y+QYFKRHMUsiYmX"
    "6ZIqFsU2T2bT95OMjfwf7iufPOP+EpdyCRN/MAVf8ZqvUFLCUQKYtY2BC+YIIoUisgUFi0Ywd9kqpEQZb/s/Lb4CYkOJIhK0TJ2EJb5CxZh57aUo"
    "42fA1FEqWfuYgPo/i2aAfw=="
)
_MIN_TRIGRAMS: Final = 5  # trigrams of letters that `is_wordlike` needs for a verdict
_MIN_TRIGRAM_RUN: Final = 5  # consecutive common trigrams; a longer text has that many by chance
_SHORT: Final = 16  # characters


@cache
def _load_common_trigrams() -> frozenset[str]:
    bits = zlib.decompress(b64decode("".join(_COMMON_TRIGRAMS)))
    trigrams = enumerate(product(ascii_lowercase, repeat=3))
    return frozenset("".join(trigram) for index, trigram in trigrams if bits[index >> 3] >> (index & 7) & 1)


def is_wordlike(text: str) -> bool | None:
    """Whether the letters of a text follow each other as in words; ``None`` if there are too few of them to tell."""
    common, lower = _load_common_trigrams(), text.lower()
    trigrams = [lower[start : start + 3] for start in range(len(lower) - 2)]
    letters = [trigram for trigram in trigrams if trigram.isalpha() and trigram.isascii()]
    if len(letters) < _MIN_TRIGRAMS:
        return None
    if 2 * sum(trigram in common for trigram in letters) > len(letters):
        return True
    longest = max((len(tuple(run)) for known, run in groupby(trigrams, common.__contains__) if known), default=0)
    # A word may follow an abbreviation, as in `phpmyadmin`.
    return longest >= (_MIN_TRIGRAM_RUN if len(text) <= _SHORT else 2 * _MIN_TRIGRAM_RUN)


def is_word(letters: str) -> bool:
    """Whether most trigrams of a few letters are common, as in a single word."""
    common, lower = _load_common_trigrams(), letters.lower()
    trigrams = [lower[start : start + 3] for start in range(len(lower) - 2)]
    return 4 * sum(trigram in common for trigram in trigrams) >= 3 * len(trigrams) > 0
