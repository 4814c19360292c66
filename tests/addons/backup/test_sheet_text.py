"""A recovery sheet is found in any layout, and a mistake is reported under the number that the sheet prints."""

import json
import os
import random
from collections.abc import Callable

import pytest

from factorywager.cli.protect import sheets
from factorywager.cli.protect.sheet_text import find_sheets


def write_rows(cells: list[str], width: int = 4) -> str:
    return "\n".join("  ".join(cells[at : at + width]) for at in range(0, len(cells), width))


def number(words: list[str], form: str = "{} {}") -> list[str]:
    return [form.format(at, word) for at, word in enumerate(words, 1)]


def transpose(cells: list[str], width: int) -> list[str]:
    return [cell for first in range(width) for cell in cells[first::width]]


LAYOUTS: dict[str, Callable[[list[str]], str]] = {
    "one line": " ".join,
    "one word on each line": "\n".join,
    "rows": write_rows,
    "commas": lambda words: ",".join(words).upper(),
    "four letters": lambda words: " ".join(word[:4] for word in words),
    "numbered rows": lambda words: write_rows(number(words)),
    "numbers without spaces": lambda words: write_rows(number(words, "{:02}{}")),
    "a numbered list": lambda words: "\n".join(number(words, "Word {}: {}")),
    "a table": lambda words: write_rows(number(words, "| {} | {} |")),
    "two numbered columns": lambda words: write_rows(transpose(number(words, "{}) {}"), 10), 2),
    "numbered, backwards": lambda words: "\n".join(reversed(number(words))),
    "down the printed columns": lambda words: write_rows(transpose(words, 4), 5),
    "row numbers": lambda words: "\n".join(number(write_rows(words).splitlines(), "{}. {}")),
    "JSON": json.dumps,
}
TITLES = [
    "",
    "Recovery sheet\n",
    "secret recovery phrase\n\n",
    "20 words\n",
    "FactoryWager recovery sheet, 2026-12-05: 1 of 3, any 2 of which are enough\n",
]
END = "\n\nThese words decrypt backups made with this public key:\n"


@pytest.fixture
def sheet() -> sheets.Sheet:
    """A sheet that the text around it cannot complete: "decrypt" would count as its word "decrease"."""
    around = " ".join([*TITLES, END]).lower()
    while True:
        sheet = sheets.Sheet(random.getrandbits(15), 0, 0, 1, random.randbytes(16))
        if sheet.words[0][:4] not in around and sheet.words[-1][:4] not in around:
            return sheet


@pytest.mark.parametrize("layout", LAYOUTS)
def test_recovery_sheet_is_found_in_any_layout(sheet: sheets.Sheet, layout: str) -> None:
    for title in TITLES:
        assert find_sheets(title + LAYOUTS[layout](sheet.words) + END) == ([sheet], None), title


@pytest.mark.long
@pytest.mark.parametrize("layout", LAYOUTS)
def test_find_sheets_reports_the_position_of_a_wrong_or_misspelled_word(sheet: sheets.Sheet, layout: str) -> None:
    for title, at in zip(TITLES, (0, 2, 19, *random.sample(range(20), 2)), strict=True):
        other = random.choice([word for word in sheets.load_wordlist() if word != sheet.words[at]])
        for typed, problem in (("xyzzy", "misspelled"), (other, "wrong")):
            words = [*sheet.words[:at], typed, *sheet.words[at + 1 :]]
            found, draft = find_sheets(title + LAYOUTS[layout](words) + END)
            assert (found, draft and draft.problem) == ([], f"word {at + 1} of {{}} is {problem}"), (title, words)


def test_find_sheets_reports_missing_extra_swapped_and_multiple_wrong_words() -> None:
    words = sheets.Sheet(1234, 0, 0, 1, bytes(range(16))).words
    numbered = number(words)
    for typed, problem in (
        (words[:7] + words[8:], "word 8 of {} is missing"),
        (words[:1] + words[2:], "word 2 of {} is missing"),
        (numbered[:7] + numbered[8:], "word 8 of {} is missing"),
        (numbered[:4] + numbered[8:], "words 5, 6, 7 and 8 of {} are missing"),
        (words[:12], "{} has only 12 of its 20 words"),
        (words[:8] + words[7:], "{} has an extra word after word 8"),
        ([*words[:7], words[8], words[7], *words[9:]], "words 8 and 9 of {} are swapped"),
        ([*words[:5], "xyzzy", *words[6:15], "plugh", *words[16:]], "words 6 and 16 of {} are misspelled"),
        ([*words[:5], "zero", *words[6:15], "zero", *words[16:]], "more than one word of {} is wrong"),
    ):
        found, draft = find_sheets(f"Recovery sheet\n{write_rows(typed)}")
        assert (found, draft and draft.problem) == ([], problem)


def test_numbered_sheets_side_by_side_are_found() -> None:
    made = sheets.split_secret(os.urandom(16), 2, 2)
    text = "\n".join(map("\t".join, zip(*(number(sheet.words) for sheet in made), strict=True)))
    assert find_sheets(text) == (made, None)
