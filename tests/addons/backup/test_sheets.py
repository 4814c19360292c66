"""Recovery sheets of every release give their key, and sheets that do not fit are rejected without quoting a word.

``recorded/sheets.json`` has example sheets that the releases wrote, without the printed private key. Do not edit it.
"""

import json
import random
import sys
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from shamir_mnemonic import Share, rs1024

from factorywager.cli.protect.sheet_text import find_sheets
from factorywager.cli.protect.sheets import Sheet, decode_sheet, load_wordlist, locate_error, new_sheets, recover_key
from factorywager.errors import ArgumentValueError, AuthenticationError, UnavailableError

RECORDED = json.loads((Path(__file__).parent / "recorded/sheets.json").read_text())
FIRST, SECOND, THIRD = next(record["sheets"] for record in RECORDED if len(record["sheets"]) == 3)


def read_sheets(lines: list[str]) -> list[Sheet]:
    sheets, draft = find_sheets("\n".join(lines))
    assert draft is None
    return sheets


def name_record(record: dict[str, Any]) -> str:
    return f"{record['release']}, {record['needed']} of {len(record['sheets'])}"


@pytest.mark.parametrize("record", RECORDED, ids=name_record)
def test_recovery_sheets_printed_by_earlier_releases_still_recover_their_key(record: dict[str, Any]) -> None:
    sheets = read_sheets(record["sheets"])
    assert [" ".join(sheet.words) for sheet in sheets] == record["sheets"]
    assert str(recover_key(random.sample(sheets, record["needed"])).public) == record["public_key"]
    assert str(recover_key([*sheets, sheets[0]]).public) == record["public_key"]
    if "printed" in record:
        assert read_sheets(record["printed"]) == sheets


def index_words(mnemonic: str) -> list[int]:
    return [load_wordlist().index(word) for word in mnemonic.split()]


def change_share(mnemonic: str, **fields: Any) -> str:
    return replace(Share.from_mnemonic(mnemonic), **fields).mnemonic()


def set_padding(mnemonic: str) -> str:
    """Set a bit before the value, which must be zero, and correct the checksum."""
    indexes = index_words(mnemonic)[:-3]
    indexes[4] |= 1 << 9
    indexes += rs1024.create_checksum(indexes, b"shamir_extendable")
    return " ".join(load_wordlist()[index] for index in indexes)


FOREIGN = (ArgumentValueError, "not a FactoryWager recovery sheet")
MISMATCHED = (AuthenticationError, "these recovery sheets are not from the same set")
REJECTED = {
    "padding": ([set_padding(FIRST)], FOREIGN),
    "two groups": ([change_share(FIRST, group_count=2)], FOREIGN),
    "a second group": ([change_share(FIRST, group_index=1)], FOREIGN),
    "more groups needed than exist": ([change_share(FIRST, group_threshold=2)], FOREIGN),
    "one sheet twice": ([FIRST, FIRST], (AuthenticationError, "1 more recovery sheet is needed")),
    "another identifier": ([change_share(FIRST, identifier=1), SECOND], MISMATCHED),
    "another threshold": ([change_share(FIRST, member_threshold=3), SECOND], MISMATCHED),
    "another value": ([FIRST, change_share(SECOND, value=bytes(16))], MISMATCHED),
    "another value on a spare sheet": ([FIRST, SECOND, change_share(THIRD, value=bytes(16))], MISMATCHED),
}


@pytest.mark.parametrize("case", REJECTED)
def test_sheet_error_has_no_chained_exception_that_could_quote_words(case: str) -> None:
    """The library's errors quote words, so none may stay attached to ours."""
    lines, (error_class, message) = REJECTED[case]
    with pytest.raises(error_class) as caught:
        recover_key(decode_sheet(index_words(line)) for line in lines)
    assert caught.value.message == message
    assert caught.value.__cause__ is None
    assert caught.value.__context__ is None


def test_new_recovery_sheet_uses_the_same_slip39_parameters_as_earlier_releases() -> None:
    _, (sheet,) = new_sheets(1, 1)
    share = Share.from_mnemonic(" ".join(sheet.words))
    assert share.extendable is True
    assert share.iteration_exponent == 0
    assert share.group_count == 1


def test_locate_error_finds_a_wrong_word_at_each_of_the_20_positions() -> None:
    for position in range(20):
        indexes = index_words(FIRST)
        indexes[position] ^= random.randrange(1, 1024)
        assert locate_error(indexes) == position


def test_new_sheets_fails_if_shamir_mnemonic_is_missing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "shamir_mnemonic", None)
    with pytest.raises(UnavailableError, match="shamir-mnemonic package is required"):
        new_sheets(1, 1)
