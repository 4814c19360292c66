"""Recovery sheets: printed words that encode an age key, to which any number of backups can be encrypted.

The 16-byte secret is written as twenty words, or split into N sheets of which any M recover it. The words are SLIP-0039
shares, with one group and no passphrase, so other programs can read them too. Source:
https://github.com/satoshilabs/slips/blob/master/slip-0039.md

shamir-mnemonic does the cryptography. Its errors quote the words of a sheet, so ours are raised after its error has
been suppressed: ``raise ... from None`` would keep it in ``__context__``.
"""

import os
from collections.abc import Iterable, Sequence
from contextlib import suppress
from datetime import date
from functools import cache
from itertools import batched
from typing import Any, Final, NamedTuple

from factorywager.errors import ArgumentValueError, AuthenticationError, UnavailableError
from factorywager.formats.age.keys import PrivateKey, derive_key

SECRET_BYTES: Final = 16
SHEET_LENGTH: Final = 20  # words
MAX_SHEETS: Final = 16  # of one set
COLUMNS: Final = 4  # of a printed sheet

_WORD_BITS: Final = 10
_CHECKSUM_WORDS: Final = 3
_CUSTOMIZATION: Final = b"shamir_extendable"  # what the checksum of an extendable share starts from


class Sheet(NamedTuple):
    """A decoded recovery sheet: one SLIP-0039 share.

    Attributes:
        identifier: random, the same on all sheets of a secret.
        exponent: SLIP-0039's iteration exponent, which slows passphrase guessing. Our sheets have no passphrase.
        number: the sheet's position in its set, from 0.
        threshold: how many sheets are enough.
    """

    identifier: int
    exponent: int
    number: int
    threshold: int
    value: bytes

    @property
    def words(self) -> list[str]:
        """The sheet's twenty words."""
        share = _import_shamir().Share(
            identifier=self.identifier,
            extendable=True,
            iteration_exponent=self.exponent,
            group_index=0,
            group_threshold=1,
            group_count=1,
            index=self.number,
            member_threshold=self.threshold,
            value=self.value,
        )
        return list(share.words())


def load_wordlist() -> Sequence[str]:
    """Return SLIP-0039's 1,024 words, each of which is identified by its first four letters."""
    words: Sequence[str] = _import_shamir().wordlist.WORDLIST
    return words


def _import_shamir() -> Any:
    """Import the library on first use: that costs almost as much as a whole `get`."""
    try:
        import shamir_mnemonic  # noqa: PLC0415 - its absence is handled
    except ImportError:
        raise UnavailableError(
            "the shamir-mnemonic package is required for recovery sheets", hint="reinstall FactoryWager"
        ) from None
    return shamir_mnemonic


def split_secret(secret: bytes, needed: int = 1, count: int = 1) -> list[Sheet]:
    """Split a secret into ``count`` sheets.

    Args:
        needed: how many sheets recover the secret; fewer reveal nothing about it.
    """
    (mnemonics,) = _import_shamir().generate_mnemonics(
        group_threshold=1, groups=[(needed, count)], master_secret=secret, extendable=True, iteration_exponent=0
    )
    return [_parse_mnemonic(mnemonic) for mnemonic in mnemonics]


def combine_sheets(sheets: Iterable[Sheet]) -> bytes:
    """Recover the secret from its sheets.

    Raises:
        AuthenticationError: more sheets are needed, or the sheets belong to different secrets.
    """
    first, *others = sheets
    if len({(sheet.identifier, sheet.exponent, sheet.threshold) for sheet in (first, *others)}) > 1:
        raise _mismatched_sheets_error()

    if first.threshold == 1:
        others = []  # it is complete, and there is no digest to check others against
    distinct = list({sheet.number: sheet for sheet in (first, *others)}.values())
    missing = first.threshold - len(distinct)
    if missing > 0:
        raise AuthenticationError(
            f"{missing} more recovery {'sheet is' if missing == 1 else 'sheets are'} needed",
            hint=f"provide any {first.threshold} different sheets from the set",
        )

    shamir = _import_shamir()
    mnemonics = [" ".join(sheet.words) for sheet in distinct]
    # The library takes no spare sheets. Each one takes the last place in turn, so that its digest is checked.
    common = mnemonics[: first.threshold - 1]
    with suppress(shamir.MnemonicError):
        for last in mnemonics[len(common) :]:
            encrypted = shamir.recover_ems(shamir.decode_mnemonics([*common, last]))
        return bytes(encrypted.decrypt(passphrase=b""))
    raise _mismatched_sheets_error()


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
    unknown = [position for position, value in enumerate(values) if value is None]
    error = _compute_error(values)
    index = _map_errors().get(error) if error else next(iter(unknown), None)
    return index if unknown in ([], [index]) else None


def decode_sheet(data: Sequence[int]) -> Sheet:
    """Decode twenty valid words.

    Raises:
        ArgumentValueError: the words are a share of another program.
    """
    wordlist = load_wordlist()
    return _parse_mnemonic(" ".join(wordlist[index] for index in data))


def _parse_mnemonic(mnemonic: str) -> Sheet:
    shamir = _import_shamir()
    with suppress(shamir.MnemonicError):
        share = shamir.Share.from_mnemonic(mnemonic)
        if share.group_count == 1 and share.group_index == 0:
            return Sheet(
                identifier=share.identifier,
                exponent=share.iteration_exponent,
                number=share.index,
                threshold=share.member_threshold,
                value=share.value,
            )
    raise ArgumentValueError("not a FactoryWager recovery sheet")


def _compute_error(values: Sequence[int | None]) -> int:
    """Return the bits in which the last three words differ from the checksum of the others."""
    indexes = [value or 0 for value in values]
    checksum = _import_shamir().rs1024.create_checksum(indexes[:-_CHECKSUM_WORDS], _CUSTOMIZATION)
    error = 0
    for expected, written in zip(checksum, indexes[-_CHECKSUM_WORDS:], strict=True):
        error = error << _WORD_BITS | (expected ^ written)
    return error


@cache
def _map_errors() -> dict[int, int]:
    """Map each checksum error that one wrong word can cause to the index of that word.

    The checksum is linear: each wrong bit changes the error in the same way, whatever the other bits are.
    """
    baseline = _compute_error([0] * SHEET_LENGTH)
    positions: dict[int, int] = {}
    for position in range(SHEET_LENGTH):
        errors = [0]
        for bit in range(_WORD_BITS):
            values = [0] * SHEET_LENGTH
            values[position] = 1 << bit
            change = _compute_error(values) ^ baseline
            errors += [error ^ change for error in errors]
        positions |= dict.fromkeys(errors[1:], position)
    return positions


def new_sheets(needed: int, count: int) -> tuple[PrivateKey, list[Sheet]]:
    """Create a key and ``count`` sheets, any ``needed`` of which recover it."""
    secret = os.urandom(SECRET_BYTES)
    return _derive_key(secret), split_secret(secret, needed, count)


def recover_key(sheets: Iterable[Sheet]) -> PrivateKey:
    """Recover the key from its sheets.

    Raises:
        AuthenticationError: more sheets are needed, or the sheets belong to different keys.
    """
    return _derive_key(combine_sheets(sheets))


def _derive_key(secret: bytes) -> PrivateKey:
    return PrivateKey(derive_key(secret, b"", b"factorywager recovery sheet"))


def format_sheets(key: PrivateKey, sheets: Sequence[Sheet]) -> str:
    """Return the printable sheets, separated by two empty lines."""
    return "\n\n\n".join(_format_sheet(key, sheet, len(sheets)) for sheet in sheets)


def format_words(sheet: Sheet) -> list[str]:
    """Return the rows of a sheet's numbered words."""
    words = [f"{number:2} {word:<10}" for number, word in enumerate(sheet.words, 1)]
    return ["   ".join(row).rstrip() for row in batched(words, COLUMNS, strict=False)]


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
