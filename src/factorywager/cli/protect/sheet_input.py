"""Read recovery sheets from a file, or prompt for their words."""

import re
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from factorywager.errors import ArgumentValueError, AuthenticationError, CanceledError
from factorywager.formats.age.keys import SECRET_PREFIX, PrivateKey, decode_age_key

from .sheet_text import SheetDraft, correct_draft, find_sheets
from .sheets import SHEET_LENGTH, Sheet, recover_key

if TYPE_CHECKING:
    from factorywager.cli.session import Session

_MAX_TRIES: Final = 3  # for each sheet
_MAX_EMPTY_ANSWERS: Final = 3  # answers in a row; two empty lines separate printed sheets
_SINGLE_SHEET_LABEL: Final = "the recovery sheet"


def read_sheet_file(session: Session, text: str, label: str) -> list[PrivateKey]:
    """Return the key of each complete set of sheets in a file, and the keys that are printed on them.

    Raises:
        ArgumentValueError: a word is wrong, or there is no sheet.
        AuthenticationError: more sheets are needed.
    """
    sheets, draft = find_sheets(text)
    keys = []
    for line in re.findall(rf"{SECRET_PREFIX}\w+", text, re.IGNORECASE):
        with suppress(ValueError):  # the words stand for the same key
            keys.append(PrivateKey(decode_age_key(SECRET_PREFIX.lower(), line)))
    for identifier in {sheet.identifier for sheet in sheets}:
        with suppress(AuthenticationError):  # reported below, unless another set is complete
            keys.append(recover_key(sheet for sheet in sheets if sheet.identifier == identifier))

    if draft is not None:
        problem = draft.problem.format(f"recovery sheet {draft.ordinal}" if sheets else _SINGLE_SHEET_LABEL)
        if not keys:
            raise ArgumentValueError(problem, hint=f"compare {label} with the printed sheet")
        if draft.entered_count is None:
            session.output.warning(f"{label}: {problem}")

    if not (keys or sheets):
        raise ArgumentValueError(
            f"{label}: no private key or recovery sheet found",
            hint=f"pass a file with an age or SSH private key, or with the sheet's {SHEET_LENGTH} words",
        )
    return keys or [recover_key(sheets)]


def prompt_for_sheets(session: Session) -> PrivateKey:
    """Prompt until enough sheets are entered.  The words are visible: twenty hidden words are hard to type.

    Raises:
        ArgumentValueError: a sheet was mistyped three times, or left incomplete.
        CanceledError: nothing was entered.
    """
    entry = _SheetPrompt(session)
    try:
        while not entry.is_complete:
            entry.ask()
    finally:
        session.prompts.discard_input()  # the last line of a printed sheet is a private key
    return recover_key(entry.sheets.values())


class _SheetPrompt:
    """The state of the prompt.

    Attributes:
        sheets: the valid ones so far, by their number.
    """

    def __init__(self, session: Session) -> None:
        self.sheets: dict[int, Sheet] = {}
        self._session = session
        self._text = ""  # entered since the last complete or rejected sheet
        self._partial: SheetDraft | None = None
        self._rejected: SheetDraft | None = None
        self._failures = 0
        self._empty = _MAX_EMPTY_ANSWERS - 1  # an empty first answer cancels

    @property
    def is_complete(self) -> bool:
        return bool(self.sheets) and self._count_needed() <= 0

    def ask(self) -> None:
        """Read one line, or everything that is pasted at once."""
        question = "Recovery sheet words"
        if self._partial is not None:
            question = f"Next words ({self._partial.entered_count} of {SHEET_LENGTH} entered)"
        elif self.sheets and self._rejected is None:
            question = f"Words from another sheet ({self._count_needed()} more needed)"

        try:
            answer = self._session.prompts.read_lines(question)
            self._empty = 0 if answer.strip() else self._empty + 1
            if self._empty == _MAX_EMPTY_ANSWERS:
                raise CanceledError("no value was entered")
        except CanceledError:
            if (draft := self._partial or self._rejected) is None:
                raise
            raise ArgumentValueError(draft.problem.format(_SINGLE_SHEET_LABEL)) from None
        self._process_answer(answer)

    def _process_answer(self, answer: str) -> None:
        sheets, draft = self._take_words(answer)
        for sheet in sheets:
            self._add(sheet)

        # A sheet may be typed over several lines, so too few words are no mistake yet.
        if draft is not None and draft.entered_count is not None:
            self._partial = draft
            return

        # The sheet has ended, valid or not, and the next answer starts a new text.
        self._partial = None
        if sheets or draft:
            self._text = ""
        if draft is not None and not self.is_complete:
            self._reject(draft, f"recovery sheet {draft.ordinal}" if sheets else _SINGLE_SHEET_LABEL)

    def _take_words(self, answer: str) -> tuple[list[Sheet], SheetDraft | None]:
        """Apply an answer as a correction, or else add it to the text. Return the new sheets, and what is left."""
        # An answer such as "7 academic" corrects the rejected sheet, unless the user has begun another.
        if self._rejected is not None and self._partial is None:
            corrected = correct_draft(self._rejected, answer)
            if isinstance(corrected, Sheet):
                return [corrected], None
            if corrected is not None:
                return [], corrected

        earlier_sheets, _ = find_sheets(self._text)
        self._text += f"{answer}\n"
        sheets, draft = find_sheets(self._text)
        return sheets[len(earlier_sheets) :], draft

    def _add(self, sheet: Sheet) -> None:
        self._rejected, self._failures = None, 0
        if any(other.identifier != sheet.identifier for other in self.sheets.values()):
            self._session.output.warning("this sheet is from another set; use one that starts with the same two words")
        elif sheet.number in self.sheets:
            self._session.output.warning("this sheet was already entered; use a different one")
        else:
            self.sheets[sheet.number] = sheet

    def _reject(self, draft: SheetDraft, name: str) -> None:
        self._rejected, self._failures = draft, self._failures + 1
        if self._failures == _MAX_TRIES:
            raise ArgumentValueError(draft.problem.format(name))
        fix = "" if draft.wrong_index is None else f"`{draft.wrong_index + 1} WORD` to correct it, or "
        self._session.output.warning(f"{draft.problem.format(name)}; type {fix}the whole sheet again")

    def _count_needed(self) -> int:
        return next(iter(self.sheets.values())).threshold - len(self.sheets)
