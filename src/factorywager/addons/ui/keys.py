"""`KeyBar` and `Help`: the keys, and the command that each stands for."""

from typing import ClassVar, Final

from rich.table import Table
from rich.text import Text
from textual import events
from textual.app import ComposeResult
from textual.binding import Binding, BindingType
from textual.screen import ModalScreen
from textual.widget import Widget
from textual.widgets import Input, Static

from factorywager.model.ref import escape_text

from .actions import ACTIONS, ActionContext
from .lists import RowList
from .navigation import Pane

_PINNED_KEYS: Final = (("/", "filter", "filter"), ("?", "help", "explain"), ("q", "quit", "quit"))
_NAVIGATION_HELP: Final = (
    ("j k  ↓ ↑", "move down or up"),
    ("g G  Home End", "go to the top or bottom"),
    ("PgDn PgUp", "move by a page (also Ctrl-F, Ctrl-B)"),
    ("Ctrl-D Ctrl-U", "move by half a page"),
    ("h l  ← →  Tab", "switch panes"),
    ("Enter", "open the details"),
    ("/", "filter by name or service"),
    ("Esc", "go back, cancel, or clear the filter"),
    ("F5  Ctrl-R", "reload"),
    ("q  Ctrl-C", "quit"),
)


class FilterInput(Input):
    """The filter; the keys that a text field has no use for still move through the matches."""

    BORDER_TITLE = "Filter"
    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("up", "move(-1)", show=False),
        Binding("down", "move(1)", show=False),
        Binding("pageup", "page(-1)", show=False),
        Binding("pagedown", "page(1)", show=False),
    ]

    def action_move(self, step: int) -> None:
        """Select the next match, or the previous one."""
        self.screen.query_one("#entries", RowList).action_move(step)

    def action_page(self, pages: int) -> None:
        """Select a match that is a page away."""
        self.screen.query_one("#entries", RowList).action_page(pages)


class KeyBar(Widget):
    """The line of keys, as many as fit; a click on one does the same."""

    ALLOW_SELECT = False

    def render(self) -> Text:
        """The keys."""
        text = Text(no_wrap=True, end="")
        for key, label, _ in self._list_visible_keys():
            text.append(key, "bold")
            text.append(f" {label}  ", "dim")
        return text

    async def on_click(self, event: events.Click) -> None:
        """Do what the key under the mouse does."""
        left = event.x - self.styles.padding.left
        for key, label, action in self._list_visible_keys():
            left -= len(key) + len(label) + 3
            if left < 0:
                await self.app.run_action(action, self.app)
                return

    def _list_visible_keys(self) -> list[tuple[str, str, str]]:
        available = self.size.width + 2 - sum(len(key) + len(label) + 3 for key, label, _ in _PINNED_KEYS)
        visible = []
        for action in ACTIONS:
            available -= len(action.key) + len(action.label) + 3
            if available < 0:
                break
            visible.append((action.key, action.label, f"act('{action.key}')"))
        return [*visible, *_PINNED_KEYS]


class Help(ModalScreen[None]):
    """Every key."""

    BINDINGS: ClassVar[list[BindingType]] = [Binding("escape,q,question_mark,enter", "dismiss", "back")]

    def __init__(self, selection: ActionContext | None) -> None:
        super().__init__()
        self._selection = selection

    def compose(self) -> ComposeResult:
        """A line for each key, and its command for the selected entry."""
        with Pane() as pane:
            pane.border_title = "Keys"
            pane.border_subtitle = "j/k scroll, Esc close"
            yield Static(self._build_table())

    def _build_table(self) -> Table:
        table = Table.grid(padding=(0, 2))
        table.add_column(style="bold", no_wrap=True)
        table.add_column(overflow="fold")

        for key, explanation in _NAVIGATION_HELP:
            table.add_row(key, explanation)
        table.add_row()
        table.add_row("", Text("Nothing is changed until you confirm with y.", "dim"))

        selection = self._selection
        for action in ACTIONS:
            text = Text(action.explanation)
            if selection is not None and (selection.ref is not None or not action.of_entry):
                words = action.words(selection)
                text.append("" if words is None else f"\nfw {escape_text(words)}", "dim")
            table.add_row(action.key, text)
        return table
