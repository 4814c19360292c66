"""`RowList`: a list of rows with a cursor, for thousands of them: only the visible ones are drawn."""

from bisect import bisect_left, bisect_right
from collections.abc import Mapping, Sequence
from typing import ClassVar, Final

from rich.segment import Segment
from rich.style import Style
from textual import events
from textual.binding import Binding, BindingType
from textual.geometry import Region, Size
from textual.message import Message
from textual.scroll_view import ScrollView
from textual.strip import Strip

from factorywager.model import Ref

from .navigation import NAVIGATION, count_lines
from .rows import ListRow, Tone

# The terminal's own colours, so that they suit a dark and a light one.
TONE_STYLES: Final[Mapping[Tone, Style]] = {
    Tone.PLAIN: Style(),
    Tone.QUIET: Style(dim=True),
    Tone.HEAD: Style(bold=True),
    Tone.URGENT: Style(color="red", bold=True),
    Tone.SOON: Style(color="yellow"),
    Tone.GOOD: Style(color="green"),
}
_SELECTED_STYLE: Final = Style(reverse=True)


class RowList(ScrollView):
    """Rows, one of which is selected."""

    can_focus = True

    BINDINGS: ClassVar[list[BindingType]] = [
        *NAVIGATION,
        Binding("enter", "app.switch_pane(1)", show=False, priority=True),
    ]

    class Selected(Message):
        """Another row is selected."""

        def __init__(self, rows: RowList) -> None:
            super().__init__()
            self.rows = rows

        @property
        def control(self) -> RowList:
            return self.rows

    class WidthChanged(Message):
        """The rows were built for another width."""

    def __init__(self, *, id: str) -> None:  # noqa: A002 - Textual's name for it
        super().__init__(id=id)
        self._width = 0
        self.rows: Sequence[ListRow] = ()
        self._at: list[int] = []  # the rows that can be selected
        self._cursor = 0  # an index of these

    @property
    def selected(self) -> Ref | str | None:
        """The key of the selected row."""
        return self.rows[self._at[self._cursor]].key if self._at else None

    def show(self, rows: Sequence[ListRow]) -> None:
        """Show these rows in place of the others; the cursor stays on its row, or near it if that is gone."""
        before = self.selected
        self.rows = rows
        self._at = [index for index, row in enumerate(rows) if row.key is not None and not row.is_continued]
        keys = [rows[index].key for index in self._at]
        self._cursor = keys.index(before) if before in keys else max(0, min(self._cursor, len(keys) - 1))
        self.virtual_size = Size(self.scrollable_content_region.width, len(rows))
        self.refresh()
        if self.selected != before:
            self.call_after_refresh(self._reveal)
            self.post_message(self.Selected(self))

    def select(self, key: Ref | str) -> None:
        """Move the cursor to a row, if it is there."""
        for number, index in enumerate(self._at):
            if self.rows[index].key == key:
                self._move_to(number)

    def render_line(self, y: int) -> Strip:
        """One line, as Textual asks for it."""
        index = y + self.scroll_offset.y
        width = self.scrollable_content_region.width
        if index >= len(self.rows):
            return Strip.blank(width, self.rich_style)
        is_chosen = bool(self._at) and self.rows[index].key == self.selected
        segments = []
        for text, tone in self.rows[index].fit(width):
            style = TONE_STYLES[tone]
            if is_chosen:
                style = _SELECTED_STYLE if self.has_focus else style + Style(bold=True, dim=False)
            segments.append(Segment(text, self.rich_style + style))
        return Strip(segments).adjust_cell_length(width, self.rich_style)

    def action_move(self, step: int) -> None:
        """Select the next row, or the previous one."""
        self._move_to(self._cursor + step)

    def action_page(self, pages: float) -> None:
        """Select the row that is so many pages away; headings and wrapped lines count."""
        if self._at:
            line = self._at[self._cursor] + count_lines(pages, self.size.height)
            nearest = bisect_right(self._at, line) - 1 if pages > 0 else bisect_left(self._at, line)
            self._move_to(nearest if nearest != self._cursor else nearest + (1 if pages > 0 else -1))

    def action_edge(self, which: int) -> None:
        """Select the first row or the last one."""
        self._move_to(len(self._at) - 1 if which else 0)

    def on_click(self, event: events.Click) -> None:
        """Select the row under the mouse."""
        index = event.y + self.scroll_offset.y
        if index < len(self.rows) and (key := self.rows[index].key) is not None:
            self.select(key)

    def on_resize(self) -> None:
        """Keep the cursor in view when a panel takes some of the room."""
        if self.size.width != self._width:
            self._width = self.size.width
            self.post_message(self.WidthChanged())
        self.call_after_refresh(self._reveal)

    def on_focus(self) -> None:
        """Redraw the cursor, whose style depends on focus."""
        self.refresh()

    def on_blur(self) -> None:
        """Redraw the cursor, whose style depends on focus."""
        self.refresh()

    def _move_to(self, number: int) -> None:
        number = max(0, min(number, len(self._at) - 1))
        if not self._at or number == self._cursor:
            return
        self._cursor = number
        self._reveal()
        self.refresh()
        self.post_message(self.Selected(self))

    def _reveal(self) -> None:
        """Scroll to all lines of the selected row, and to the heading above the first one."""
        if not self._at:
            return
        first = last = self._at[self._cursor]
        while last + 1 < len(self.rows) and self.rows[last + 1].is_continued:
            last += 1
        if self._cursor == 0 and last < self.size.height:
            first = 0
        self.scroll_to_region(Region(0, first, 1, last - first + 1), animate=False, immediate=True)
