"""`StrayKeys`: notices the keys after which it is unclear what was meant at a hidden prompt. No I/O.

The user cannot see the input, so a value is rejected if a key may have been meant to do something that it did not do.
"""

import os
import re
from typing import Final

from factorywager.errors import ArgumentValueError

_TAB: Final = 0x09

# From xterm's control sequences, "PC-Style Function Keys". The numbers for Home and End are also tmux's and rxvt's.
_LEFT: Final = re.compile(rb"\x1b[\[O]D")
_RIGHT: Final = re.compile(rb"\x1b[\[O]C")
_END: Final = re.compile(rb"\x1b(?:[\[O]F|\[[48]~)")
# Home, and Left with a modifier. Esc alone leaves insert mode in vi, and clears the line on Windows.
_FAR_LEFT: Final = re.compile(rb"\x1b(?:[\[O][0-9;]*[HDd]|\[[17](?:;[0-9]+)?~)?")
_DELETE: Final = re.compile(rb"\x1b\[3(?:;[0-9]+)?~")
_ALT_LETTER: Final = re.compile(rb"\x1b[a-z]")
_SHIFT_INSERT: Final = b"\x1b[2;2~"
# Other cursor keys, function keys, Shift-Tab, Alt-Tab, and the terminal's reports of focus, mouse and cursor.
_IDLE: Final = re.compile(
    rb"\x1b(?:[\[O][0-9;]*[ABCEFPQRS]|\[[0-9]+(?:;[0-9]+)?~|\[[IOZ]|\[<[0-9;]+[Mm]|\[[?>][0-9;]*c|\t)"
)


class StrayKeys:
    """Follows the keys of one answer. Positions and sizes are in bytes of the input."""

    def __init__(self) -> None:
        self._first: int | None = None  # from here on, the input is unclear
        self._open_tab: int | None = None  # a tab that no text has followed yet
        self._cursor_distance = 0  # at most this far from the end, in an editor that had obeyed the cursor keys
        self._awaits_paste = False
        self._has_typed_text = False
        self._has_alt_letter = False

    def mark(self, position: int = 0) -> None:
        """Record that the input is unclear until it is erased back to this position."""
        if self._first is None or position < self._first:
            self._first = position

    def note_paste_key(self) -> None:
        """Ctrl-V or Shift-Insert has reached us, so the terminal has pasted nothing for it."""
        self._awaits_paste = True

    def note_sequence(self, sequence: bytes, size: int, *, had_pause: bool = False) -> None:
        """A key has sent this escape sequence, which the prompt drops. With a pause in it, it may be two keys."""
        if _LEFT.fullmatch(sequence):
            self._cursor_distance = min(self._cursor_distance + 1, size)
        elif _RIGHT.fullmatch(sequence):
            self._cursor_distance = max(self._cursor_distance - 1, 0)
        elif _END.fullmatch(sequence):
            self._cursor_distance = 0
        elif _FAR_LEFT.fullmatch(sequence):
            self._cursor_distance = size
        elif _DELETE.fullmatch(sequence):
            self._note_change()
        elif sequence == _SHIFT_INSERT:
            self.note_paste_key()
        elif _ALT_LETTER.fullmatch(sequence) and not had_pause:  # a shell moves or edits by words with some of them
            self._note_change()
            self._cursor_distance = size
            self._has_alt_letter = True
        elif not _IDLE.fullmatch(sequence):  # it may stand for a character: Esc and a letter, or a digit of the keypad
            self.mark()

    def note_typed(self, byte: int, position: int) -> None:
        """A byte was added outside a marked paste."""
        self._note_change()
        self._awaits_paste = False
        self._has_typed_text = True

        if byte >= ord(" "):
            self._open_tab = None
        # Not every terminal marks a paste, which may have a tab in its middle.
        elif byte == _TAB and position:
            self._open_tab = self._open_tab or position
        else:
            self.mark(position)

    def note_paste(self) -> None:
        """A marked paste begins."""
        self.note_pause()
        self._note_change()
        self._awaits_paste = False

    def note_pause(self) -> None:
        """No further input has arrived yet, so a tab at the end came from the Tab key."""
        if self._open_tab is not None:
            self.mark(self._open_tab)
            self._open_tab = None

    def note_erasure(self, size: int) -> None:
        """The input was shortened to this size."""
        self.note_pause()
        self._note_change()
        # After Ctrl-V, other prompts take an erasing key for a character.
        if self._awaits_paste:
            self.mark()

        if self._first is not None and size <= self._first:
            self._first = None
        if not size:
            self._cursor_distance = 0
            self._awaits_paste = self._has_typed_text = self._has_alt_letter = False

    def check(self) -> None:
        """Raise an `ArgumentValueError` if the input may not be what was meant."""
        self.note_pause()
        # A slow connection delivers Esc and a typed letter together, as Alt and that letter would come.
        if self._has_alt_letter and self._has_typed_text:
            self.mark()

        if self._awaits_paste:
            way = "a right click" if os.name == "nt" else "the terminal's menu, Ctrl-Shift-V or Command-V"
            raise ArgumentValueError(
                "Ctrl-V or Shift-Insert pasted nothing; the input was discarded",
                hint=f"try again, and paste with {way}",
            )
        if self._first is not None:
            raise ArgumentValueError(
                "received a stray key, such as Tab, Esc, Alt, Ctrl-V or an arrow; the input was discarded",
                hint="try again without it; Backspace erases a character, and Ctrl-U erases everything",
            )

    def _note_change(self) -> None:
        """The prompt changes only the end of the input, and the user may have expected another place."""
        if self._cursor_distance:
            self.mark()
