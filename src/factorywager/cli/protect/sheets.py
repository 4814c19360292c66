"""Recovery sheets: printed words that encode an age key, to which any number of backups can be encrypted.

The 16-byte secret is written as twenty words, or split into N sheets of which any M recover it. The words are SLIP-0039
shares, with one group and no passphrase, so other programs can read them too. Source:
https://github.com/satoshilabs/slips/blob/master/slip-0039.md
"""

from __future__ import annotations

import hmac
import os
from collections.abc import Iterable, Mapping, Sequence
from datetime import date
from functools import cache
from hashlib import pbkdf2_hmac
from typing import Final, NamedTuple

from ...errors import ArgumentValueError, AuthenticationError
from ...formats.age.keys import PrivateKey, derive_key
from .slip39_wordlist import WORDS

SECRET_BYTES: Final = 16
SHEET_LENGTH: Final = 20  # words
MAX_SHEETS: Final = 16  # sheets
COLUMNS: Final = 4  # of a printed sheet

_BITS: Final = 10  # of a word
_VALUE_BITS: Final = 130  # 13 words
_CUSTOMIZATION: Final = list(b"shamir_extendable")
_CHECKSUM_WORDS: Final = 3  # words
_GENERATOR: Final = (
    0xE0E040, 0x1C1C080, 0x3838100, 0x7070200, 0xE0E0009, 0x1C0C2412, 0x38086C24, 0x3090FC48, 0x21B1F890, 0x3F3F120,
)  # fmt: skip

_DIGEST, _SECRET = 254, 255  # where on the polynomials these lie; sheets lie from 0 on
_DIGEST_BYTES: Final = 4
_ROUNDS: Final = 4
_ITERATIONS: Final = 2500  # of each round, which the exponent doubles


class Sheet(NamedTuple):
    """A decoded recovery sheet: one SLIP-0039 share.

    Attributes:
        identifier: random, the same on all sheets of a secret.
        exponent: SLIP-0039's iteration exponent, which slows passphrase guessing. Our sheets have no passphrase.
        number: of the sheet, from 0 on.
        threshold: how many sheets are enough.
    """

    identifier: int
    exponent: int
    number: int
    threshold: int
    value: bytes

    @property
    def words(self) -> list[str]:
        """Twenty words."""
        packed = ((self.identifier << 1 | 1) << 4 | self.exponent) << 20 | self.number << 4 | self.threshold - 1
        packed = packed << _VALUE_BITS | int.from_bytes(self.value)
        data = [packed >> _BITS * at & 1023 for at in reversed(range(SHEET_LENGTH - _CHECKSUM_WORDS))]
        check = _polymod([*_CUSTOMIZATION, *data, *[0] * _CHECKSUM_WORDS]) ^ 1
        return [
            WORDS[each] for each in (*data, *(check >> _BITS * at & 1023 for at in reversed(range(_CHECKSUM_WORDS))))
        ]


def split_secret(secret: bytes, needed: int = 1, count: int = 1) -> list[Sheet]:
    """Sheets for a secret.

    Args:
        needed: how many of them are enough; fewer reveal nothing about it.
    """
    value = _apply_cipher(secret, range(_ROUNDS), 0)
    shares = {at: os.urandom(SECRET_BYTES) for at in range(needed - 2)}
    if needed > 1:
        random_part = os.urandom(SECRET_BYTES - _DIGEST_BYTES)
        known = {**shares, _DIGEST: _digest(random_part, value) + random_part, _SECRET: value}
        shares |= {at: _interpolate(at, known) for at in range(len(shares), count)}
    identifier = int.from_bytes(os.urandom(2)) >> 1
    return [Sheet(identifier, 0, at, needed, share) for at, share in (shares or {0: value}).items()]


def combine_sheets(sheets: Iterable[Sheet]) -> bytes:
    """The secret.

    Raises:
        AuthenticationError: more sheets are needed, or these are of different secrets.
    """
    first, *others = sheets
    if any(each[:2] != first[:2] or each.threshold != first.threshold for each in others):
        raise _mismatched_sheets_error()
    value = first.value
    if first.threshold > 1:
        shares = {each.number: each.value for each in (first, *others)}
        if (missing := first.threshold - len(shares)) > 0:
            raise AuthenticationError(
                f"{missing} more recovery {'sheet is' if missing == 1 else 'sheets are'} needed",
                hint=f"provide any {first.threshold} different sheets from the set",
            )
        value, digest = _interpolate(_SECRET, shares), _interpolate(_DIGEST, shares)
        if digest[:_DIGEST_BYTES] != _digest(digest[_DIGEST_BYTES:], value):
            raise _mismatched_sheets_error()
    return _apply_cipher(value, reversed(range(_ROUNDS)), first.exponent)


def _mismatched_sheets_error() -> AuthenticationError:
    return AuthenticationError(
        "these recovery sheets are not from the same set", hint="use sheets that start with the same two words"
    )


def has_valid_checksum(values: Sequence[int | None]) -> bool:
    """Return whether twenty words, given as indexes into the word list, have the right checksum."""
    return None not in values and not _compute_error(values)


def locate_error(values: Sequence[int | None]) -> int | None:
    """Return the index of the only wrong word among twenty; ``None`` if none or several are wrong.

    Args:
        values: ``None`` stands for a word that is known to be wrong.
    """
    unknown = [at for at, value in enumerate(values) if value is None]
    error = _compute_error(values)
    at = _map_errors().get(error) if error else next(iter(unknown), None)
    return at if unknown in ([], [at]) else None


def decode_sheet(data: Sequence[int]) -> Sheet:
    """Decode twenty valid words.

    Raises:
        ArgumentValueError: they are a share of another program.
    """
    packed = 0
    for each in data[:-_CHECKSUM_WORDS]:
        packed = packed << _BITS | each
    head, value = packed >> _VALUE_BITS, packed & (1 << _VALUE_BITS) - 1
    if head >> 8 & 0xFFF or value >> 8 * SECRET_BYTES:
        raise ArgumentValueError("not a FactoryWager recovery sheet")
    return Sheet(head >> 25, head >> 20 & 15, head >> 4 & 15, (head & 15) + 1, value.to_bytes(SECRET_BYTES))


def _compute_error(values: Sequence[int | None]) -> int:
    return _polymod([*_CUSTOMIZATION, *(value or 0 for value in values)]) ^ 1


@cache
def _map_errors() -> dict[int, int]:
    """Map each checksum error that one wrong word can cause to the index of that word.

    The checksum is linear: a wrong word adds what its difference alone would give.
    """
    found: dict[int, int] = {}
    for at in range(SHEET_LENGTH):
        sums = [0]
        for bit in range(_BITS):
            alone = _polymod([1 << bit, *[0] * (SHEET_LENGTH - 1 - at)], 0)
            sums += [each ^ alone for each in sums]
        found |= dict.fromkeys(sums[1:], at)
    return found


def _polymod(values: Sequence[int], check: int = 1) -> int:
    for value in values:
        top = check >> 20
        check = (check & 0xFFFFF) << 10 ^ value
        for at, part in enumerate(_GENERATOR):
            check ^= part if top >> at & 1 else 0
    return check


def _apply_cipher(value: bytes, rounds: Iterable[int], exponent: int) -> bytes:
    """SLIP-0039's cipher under an empty passphrase."""
    left, right = value[: SECRET_BYTES // 2], value[SECRET_BYTES // 2 :]
    for number in rounds:
        mask = pbkdf2_hmac("sha256", bytes([number]), right, _ITERATIONS << exponent, len(right))
        left, right = right, bytes(one ^ other for one, other in zip(left, mask, strict=True))
    return right + left


def _digest(random_part: bytes, value: bytes) -> bytes:
    return hmac.digest(random_part, value, "sha256")[:_DIGEST_BYTES]


# --- Shamir's scheme: each byte lies on a polynomial over GF(256) -------------------------------


def _build_tables() -> tuple[list[int], dict[int, int]]:
    powers, value = [], 1
    for _ in range(255):
        powers.append(value)
        value ^= value << 1  # times x + 1
        value ^= 0x11B if value & 0x100 else 0  # modulo x^8 + x^4 + x^3 + x + 1
    return powers, {power: at for at, power in enumerate(powers)}


_POWERS, _LOGS = _build_tables()


def _interpolate(x: int, shares: Mapping[int, bytes]) -> bytes:
    """The point at ``x`` of the polynomials through these points (Lagrange)."""
    if x in shares:
        return shares[x]
    result = bytes(SECRET_BYTES)
    for at, share in shares.items():
        others = [other for other in shares if other != at]
        factor = sum(_LOGS[x ^ other] - _LOGS[at ^ other] for other in others)
        result = bytes(
            total ^ (_POWERS[(_LOGS[byte] + factor) % 255] if byte else 0)
            for total, byte in zip(result, share, strict=True)
        )
    return result


def new_sheets(needed: int, count: int) -> tuple[PrivateKey, list[Sheet]]:
    """A new key, and the sheets for it, of which ``needed`` are enough."""
    secret = os.urandom(SECRET_BYTES)
    return _derive_key(secret), split_secret(secret, needed, count)


def recover_key(sheets: Iterable[Sheet]) -> PrivateKey:
    """The key that sheets stand for.

    Raises:
        AuthenticationError: they do not belong together.
    """
    return _derive_key(combine_sheets(sheets))


def _derive_key(secret: bytes) -> PrivateKey:
    return PrivateKey(derive_key(secret, b"", b"factorywager recovery sheet"))


def format_sheets(key: PrivateKey, sheets: Sequence[Sheet]) -> str:
    """The sheets, each as a text of its own."""
    return "\n\n\n".join(_format_sheet(key, sheet, len(sheets)) for sheet in sheets)


def format_words(sheet: Sheet) -> list[str]:
    """Return the rows of a sheet's numbered words."""
    words = [f"{number:2} {word:<10}" for number, word in enumerate(sheet.words, 1)]
    return ["   ".join(words[at : at + COLUMNS]).rstrip() for at in range(0, len(words), COLUMNS)]


def _format_sheet(key: PrivateKey, sheet: Sheet, count: int) -> str:
    title = f"FactoryWager recovery sheet, {date.today():%Y-%m-%d}"
    if count > 1:
        title += f" ({sheet.number + 1} of {count}; you need any {sheet.threshold} of them)"
    end = ["These words decrypt backups made with this public key:", str(key.public)]
    end += ["", "To restore a backup, run: fw store restore FILE"]
    if count == 1:
        end += [
            "Without FactoryWager, save the last line as KEY and run:",
            "age --decrypt --identity KEY FILE",
            str(key),
        ]
    return "\n".join([title, "", *format_words(sheet), "", *end])
