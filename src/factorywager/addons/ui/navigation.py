"""`NAVIGATION`: the keys that move, the same in every list and pane; `Pane`, text that they scroll."""

from typing import ClassVar, Final

from textual.binding import Binding, BindingType
from textual.containers import VerticalScroll

# Textual handles priority bindings in the order typed.  Others are queued for the widget that had the focus, so fast
# typing could overtake a move or a change of focus.
NAVIGATION: Final[list[BindingType]] = [
    Binding(keys, action, show=False, priority=True)
    for keys, action in (
        ("k,up", "move(-1)"),
        ("j,down", "move(1)"),
        ("pageup,ctrl+b", "page(-1)"),
        ("pagedown,ctrl+f", "page(1)"),
        ("ctrl+u", "page(-0.5)"),
        ("ctrl+d", "page(0.5)"),
        ("g,home", "edge(0)"),
        ("G,end", "edge(-1)"),
        ("h,left", "app.switch_pane(-1)"),
        ("l,right", "app.switch_pane(1)"),
    )
]


def count_lines(pages: float, height: int) -> int:
    """The lines in so many pages of a widget, at least one; negative for upwards."""
    lines = max(1, int(abs(pages) * (height - 1)))
    return lines if pages > 0 else -lines


class Pane(VerticalScroll):
    """Text that scrolls with the navigation keys."""

    BINDINGS: ClassVar[list[BindingType]] = NAVIGATION

    def action_move(self, step: int) -> None:
        """Scroll by lines."""
        self.scroll_to(y=self.scroll_target_y + step, animate=False, immediate=True)

    def action_page(self, pages: float) -> None:
        """Scroll by pages."""
        self.action_move(count_lines(pages, self.size.height))

    def action_edge(self, which: int) -> None:
        """Scroll to the top (0) or the bottom (-1)."""
        self.scroll_to(y=self.max_scroll_y if which else 0, animate=False, immediate=True)
