"""`ValueView`: shows a value for a few seconds, and keeps nothing of it afterwards."""

from codecs import getincrementaldecoder
from collections.abc import Iterator
from itertools import islice
from typing import TYPE_CHECKING, Final

from rich.segment import Segment
from rich.style import Style
from textual.strip import Strip
from textual.timer import Timer
from textual.widget import Widget

from factorywager.model.ref import escape_text
from factorywager.system.terminal.width import display_width as width_of

if TYPE_CHECKING:
    from factorywager.model import Secret

REVEAL_SECONDS: Final = 10
_MAX_LINES: Final = 5
_VALUE_STYLE: Final = Style(color="green", bold=True)


class ValueView(Widget):
    """The value stays in locked memory.

    It is drawn character by character: Rich and Textual keep the texts that they have measured.
    """

    ALLOW_SELECT = False

    def __init__(self) -> None:
        super().__init__(id="value")
        self._value: Secret | None = None
        self._left = 0
        self._timer: Timer | None = None
        self.display = False

    @property
    def is_shown(self) -> bool:
        """Whether there is a value."""
        return self._value is not None

    def show(self, value: Secret) -> None:
        """Show a value, which this wipes when the time is over."""
        self.forget()
        self._value, self._left = value, REVEAL_SECONDS
        self._timer = self.set_interval(1.0, self._count_down)
        self.display = True
        self.refresh(layout=True)

    def forget(self) -> None:
        """Wipe the value, and show it no longer."""
        if self._value is None:
            return
        self._value.wipe()
        self._value = None
        if self._timer is not None:
            self._timer.stop()
        self.display = False
        self.refresh(layout=True)

    def on_unmount(self) -> None:
        """The screen is closed."""
        self.forget()

    def render_line(self, y: int) -> Strip:
        """One line, as Textual asks for it; the last one says for how long."""
        width = self.size.width
        if self._value is None or y >= self.size.height:
            return Strip.blank(width)
        if y == self.size.height - 1:
            is_cut = next(islice(_wrap_value(self._value, width), _MAX_LINES, None), None) is not None
            note = f"hides in {self._left} s{'; truncated, press c to copy all of it' if is_cut else ''}"
            return Strip([Segment(note, Style(dim=True))]).adjust_cell_length(width)
        line = next(islice(_wrap_value(self._value, width), y, None), [])
        segments = [Segment(character, _VALUE_STYLE) for character in line]
        return Strip(segments, sum(map(width_of, line))).extend_cell_length(width)

    def get_content_height(self, container: object, viewport: object, width: int) -> int:
        """A line for the time, and as many for the value as it needs."""
        lines = () if self._value is None else islice(_wrap_value(self._value, max(2, width)), _MAX_LINES)
        return 1 + sum(1 for _ in lines)

    def _count_down(self) -> None:
        self._left -= 1
        if self._left <= 0:
            self.forget()
        else:
            self.refresh()


def _wrap_value(value: Secret, width: int) -> Iterator[list[str]]:
    """The value's characters, as many in a line as fit."""
    line: list[str] = []
    left = width
    for character in _decode_characters(value):
        left -= width_of(character)
        if left < 0:
            yield line
            line, left = [], width - width_of(character)
        line.append(character)
    yield line


def _decode_characters(value: Secret) -> Iterator[str]:
    """The value's characters; what is not text, and what could move the cursor, is escaped."""
    decoder = getincrementaldecoder("utf-8")("backslashreplace")
    with value.bytes as view:
        for byte in view:
            for character in decoder.decode(bytes((byte,))):
                yield from escape_text(character)
    yield from decoder.decode(b"", final=True)
