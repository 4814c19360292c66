"""Find recovery sheets in text that a person typed, pasted or saved, and say which word is wrong.

The words may have numbers, be in rows or columns, and have other text around them.  A sheet has a 30-bit checksum, so
each plausible reading can be tried without mistaking other text for a sheet.  Messages never contain a word.
"""

import re
from collections.abc import Iterator, Sequence
from functools import cache
from itertools import chain
from typing import Final, NamedTuple
from unicodedata import normalize

from .sheets import COLUMNS, SHEET_LENGTH, Sheet, decode_sheet, has_valid_checksum, load_wordlist, locate_error

_THIRD_WORD_VALUE: Final = 0  # the third word of every sheet is the first of the list: there is only one group

# Keys and dates, then a number, then a word.
_TOKEN: Final = re.compile(r"age-secret-key-\S*|age1\w{20,}|[0-9]{4}-[0-9-]+|([0-9]+)|([^\W\d_][^\W_]*)")

_ROWS: Final = SHEET_LENGTH // COLUMNS
# Where each word is if the printed rows are typed from left to right, or the columns from top to bottom.
_ORDERS: Final = (range(SHEET_LENGTH), [index % COLUMNS * _ROWS + index // COLUMNS for index in range(SHEET_LENGTH)])
_MAX_TITLE_WORDS: Final = 8  # words that may precede a mistyped sheet and look like part of it


class SheetWord(NamedTuple):
    """A word of the text.

    Attributes:
        position: its position among all words.
        value: its index in the word list; ``None`` if it is not in the list.
        number: the number that is written before it, if any.
        is_prose: whether its line is a title or a sentence.
    """

    position: int
    value: int | None
    number: int | None
    is_prose: bool


class SheetDraft(NamedTuple):
    """Words that are not yet a valid sheet.

    Attributes:
        values: in the order of the sheet; ``None`` for a word that is missing or not in the list.
        problem: what is wrong, with ``{}`` for the name of the sheet.
        wrong_index: the index of the first word that is known to be wrong.
        entered_count: the number of words, if the only known problem is that there are too few.
        ordinal: which sheet of the text it is, from 1.
    """

    values: Sequence[int | None]
    problem: str
    wrong_index: int | None = None
    entered_count: int | None = None
    ordinal: int = 1


@cache
def _map_prefixes() -> dict[str, int]:
    """Map the first four letters of each word, which identify it, to its index in the word list."""
    return {word[:4]: value for value, word in enumerate(load_wordlist())}


def split_words(text: str) -> list[SheetWord]:
    """Return the words of a text, with their numbers."""
    words: list[SheetWord] = []
    for line in normalize("NFKC", text).lower().splitlines():
        line_words: list[tuple[int | None, int | None]] = []
        number = None
        for digits, letters in _TOKEN.findall(line):
            if letters and letters != "word":  # as in "word 7: …"
                line_words.append((_map_prefixes().get(letters[:4]), number))
            number = int(digits) if 0 < len(digits) <= 2 and 1 <= int(digits) <= SHEET_LENGTH else None
        other = sum(value is None and number is None for value, number in line_words)
        is_prose = other > 1 and 2 * sum(value is None for value, _ in line_words) > len(line_words)
        words += [SheetWord(position, *word, is_prose) for position, word in enumerate(line_words, len(words))]
    return words


def has_sheet(text: str) -> bool:
    """Return whether a text has enough words from the list to be meant as a recovery sheet."""
    return sum(word.value is not None and not word.is_prose for word in split_words(text)) >= SHEET_LENGTH // 2


def find_sheets(text: str) -> tuple[list[Sheet], SheetDraft | None]:
    """Return the valid sheets in a text, and the first invalid or incomplete one.

    Raises:
        ArgumentValueError: the words are a SLIP-0039 share of another program.
    """
    words = split_words(text)
    readings = _find_valid_readings(words)
    sheets = [decode_sheet([word.value or 0 for word in reading]) for reading in sorted(readings)]

    # What is neither prose nor inside a valid sheet may be a mistyped sheet.
    spans = [range(min(reading).position, max(reading).position + 1) for reading in readings]
    inside_sheets = set(chain.from_iterable(spans))
    rest = [word for word in words if not word.is_prose and word.position not in inside_sheets]

    # A title may have a few words from the list. So beside a valid sheet, it takes a whole row to begin another.
    known = [word for word in rest if word.value is not None]
    min_words = COLUMNS if sheets else 1
    if len(known) < min_words:
        return sheets, None

    draft_middle = known[: SHEET_LENGTH // 2][-1].position
    sheets_before = sum(span.start < draft_middle for span in spans)
    return sheets, _read_draft(rest)._replace(ordinal=sheets_before + 1)


def _find_valid_readings(words: Sequence[SheetWord]) -> list[list[SheetWord]]:
    """Return the words of each valid sheet, in the sheet's order. No word belongs to two sheets."""
    valid: list[list[SheetWord]] = []
    used: set[SheetWord] = set()

    def keep_if_valid(reading: list[SheetWord]) -> None:
        if len(reading) != SHEET_LENGTH or used.intersection(reading):
            return
        if has_valid_checksum([word.value for word in reading]):
            valid.append(reading)
            used.update(reading)

    for reading in _list_consecutive_readings(words):
        keep_if_valid(reading)

    # Words in any other order can still be sorted by the numbers before them.
    unused = [word for word in words if word not in used]
    for group in _group_by_number(unused):
        keep_if_valid([group[number] for number in sorted(group)])
    return valid


def _list_consecutive_readings(words: Sequence[SheetWord]) -> Iterator[list[SheetWord]]:
    """Yield each run of words from the list that may be a sheet, read by rows and by columns."""
    known = [word for word in words if word.value is not None]
    without_prose = [word for word in known if not word.is_prose]  # a sentence may have words from the list too

    for candidates in (known, without_prose):
        for start in range(len(candidates) - SHEET_LENGTH + 1):
            for order in _ORDERS:
                third_word = candidates[start + order[2]]
                if third_word.value == _THIRD_WORD_VALUE:  # it is the same on every sheet
                    yield [candidates[start + offset] for offset in order]


def correct_draft(draft: SheetDraft, text: str) -> SheetDraft | Sheet | None:
    """Apply a correction: words with their numbers, or just the word that was reported.

    Returns:
        ``None`` if the text is not a correction, or changes nothing.
    """
    if len(draft.values) != SHEET_LENGTH:
        return None
    words = split_words(text)

    # A single word without a number replaces the reported one. The sheet's first word starts the sheet again instead.
    is_bare_word = len(words) == 1 and words[0].number is None
    if is_bare_word and draft.wrong_index is not None and words[0].value != draft.values[0]:
        words = [words[0]._replace(number=draft.wrong_index + 1)]

    values = list(draft.values)
    for word in words:
        if word.number is None:
            return None
        values[word.number - 1] = word.value

    if has_valid_checksum(values):
        return decode_sheet([value or 0 for value in values])

    # Several words count as a correction only if they make the sheet valid.
    if len(words) > 1 or values == list(draft.values):
        return None
    return _explain(values)


def _group_by_number(words: Sequence[SheetWord]) -> list[dict[int, SheetWord]]:
    """Sort numbered words into sheets: the second word with a number belongs to the second sheet."""
    by_number: dict[int, list[SheetWord]] = {}
    for word in words:
        if word.number is not None and not word.is_prose:
            by_number.setdefault(word.number, []).append(word)
    if len(by_number) <= _ROWS:  # these may be the numbers of rows
        return []
    count = sorted(map(len, by_number.values()))[len(by_number) // 2]
    groups: list[dict[int, SheetWord]] = [{} for _ in range(count)]
    for number, same in by_number.items():
        # A number that occurs too often is in a title ("20 words"), or its row was typed again.
        kept = same if len(same) <= count else ([word for word in same if word.value is not None] or same)[-count:]
        for group, word in zip(groups, kept, strict=False):
            group[number] = word
    return groups


def _read_draft(words: Sequence[SheetWord]) -> SheetDraft:
    """Say what is wrong with words that are not a valid sheet."""
    groups = _group_by_number(words)
    numbered = [word for word in words if word.number is not None]
    is_mostly_numbered = 2 * len(numbered) > len(words)
    if groups and is_mostly_numbered:
        return _read_numbered_draft(groups[0], known_count=sum(word.value is not None for word in numbered))
    return _read_unnumbered_draft([word.value for word in words])


def _read_numbered_draft(by_number: dict[int, SheetWord], *, known_count: int) -> SheetDraft:
    """Read a sheet by its numbers. ``known_count`` is how many numbered words of the whole text are in the list."""
    values = [by_number[number].value if number in by_number else None for number in range(1, SHEET_LENGTH + 1)]
    absent = [index for index in range(SHEET_LENGTH) if index + 1 not in by_number]
    if not absent:
        return _explain(values)

    # With too few words, the user may still be typing. With word 20 and only one gap, they have skipped a word.
    has_skipped_one = len(absent) == 1 and SHEET_LENGTH in by_number
    is_unfinished = known_count < SHEET_LENGTH and not has_skipped_one

    problem = f"{_name_words(absent)} of {{}} {'are' if len(absent) > 1 else 'is'} missing"
    return SheetDraft(values, problem, wrong_index=absent[0], entered_count=len(by_number) if is_unfinished else None)


def _read_unnumbered_draft(values: list[int | None]) -> SheetDraft:
    # The checksum can locate a single mistake. A title may come first, so each of the first words is tried as word 1.
    for find_mistake in (_find_wrong_word, _find_misplaced_word):
        for start in range(min(_MAX_TITLE_WORDS, len(values))):
            if (draft := next(find_mistake(values[start:]), None)) is not None:
                return draft

    # Otherwise the third word, which is the same on every sheet, shows where the sheet starts.
    if _THIRD_WORD_VALUE in values[2 : _MAX_TITLE_WORDS + 2]:
        start = values.index(_THIRD_WORD_VALUE, 2) - 2
    else:
        start = next(index for index, value in enumerate(values) if value is not None)

    sheet = values[start : start + SHEET_LENGTH]
    if len(sheet) < SHEET_LENGTH:
        return SheetDraft(sheet, f"{{}} has only {len(sheet)} of its {SHEET_LENGTH} words", entered_count=len(sheet))
    return _explain(sheet)


def _find_wrong_word(values: Sequence[int | None]) -> Iterator[SheetDraft]:
    """Yield the readings in which exactly one word is wrong."""
    if len(values) >= SHEET_LENGTH:
        for order in _ORDERS:
            reading = [values[index] for index in order]
            if locate_error(reading) is not None:
                yield _explain(reading)


def _find_misplaced_word(values: Sequence[int | None]) -> Iterator[SheetDraft]:
    """Yield the readings in which one word was skipped or added."""
    if len(values) >= SHEET_LENGTH - 1:
        for index in reversed(range(SHEET_LENGTH)):
            reading = [*values[:index], None, *values[index : SHEET_LENGTH - 1]]
            if locate_error(reading) == index:
                yield SheetDraft(
                    reading, f"word {index + 1} of {{}} is missing", index, index if index == SHEET_LENGTH - 1 else None
                )
    if len(values) > SHEET_LENGTH:
        for index in reversed(range(1, SHEET_LENGTH)):
            if has_valid_checksum([*values[:index], *values[index + 1 : SHEET_LENGTH + 1]]):
                yield SheetDraft(values[: SHEET_LENGTH + 1], f"{{}} has an extra word after word {index}")


def _explain(values: Sequence[int | None]) -> SheetDraft:
    """Say what is wrong with twenty words in the order of the sheet."""
    if unknown := [index for index, value in enumerate(values) if value is None]:
        return SheetDraft(
            values, f"{_name_words(unknown)} of {{}} {'are' if unknown[1:] else 'is'} misspelled", unknown[0]
        )
    if (wrong := locate_error(values)) is not None:
        return SheetDraft(values, f"word {wrong + 1} of {{}} is wrong", wrong)
    for index in range(SHEET_LENGTH - 1):
        if has_valid_checksum([*values[:index], values[index + 1], values[index], *values[index + 2 :]]):
            return SheetDraft(values, f"{_name_words([index, index + 1])} of {{}} are swapped")
    return SheetDraft(values, "more than one word of {} is wrong")


def _name_words(indexes: Sequence[int]) -> str:
    *others, last = (str(index + 1) for index in indexes)
    return f"words {', '.join(others)} and {last}" if others else f"word {last}"
