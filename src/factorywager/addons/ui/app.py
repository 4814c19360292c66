"""The Textual application of `fw ui`."""

import asyncio
import sys
from collections.abc import Iterable
from contextlib import suppress
from datetime import datetime
from functools import partial
from threading import Thread
from typing import TYPE_CHECKING, Any, ClassVar, Final

from rich.text import Text
from textual.app import App, ComposeResult, ScreenStackError
from textual.binding import Binding, BindingType
from textual.containers import Container, Horizontal
from textual.css.query import NoMatches
from textual.message import Message
from textual.widgets import Input, Static
from textual.worker import WorkerFailed

from factorywager.addons.diagnostics.overview.details import EntryDetails
from factorywager.addons.diagnostics.overview.overview import Overview
from factorywager.errors import FactoryWagerError
from factorywager.model import Ref
from factorywager.model.ref import escape_text

from .actions import ACTIONS, ActionContext, list_forwarded_options
from .command_runner import CommandRunnerApp
from .keys import FilterInput, Help, KeyBar
from .lists import TONE_STYLES, RowList
from .navigation import Pane
from .panel import CommandPanel
from .panes import render_details, render_notes, render_summary
from .pasting import PasteAwareApp
from .rows import ALL_SERVICES, StyledText, Tone, build_entry_rows, build_service_rows
from .source import OverviewSource, stat_watched_files
from .style import STYLE
from .value import ValueView

if TYPE_CHECKING:
    from factorywager.cli.options import CommonOptions

_POLL_INTERVAL: Final = 2.0  # seconds between two looks at the files
_POLLS_PER_RELOAD: Final = 15  # looks between two gatherings, if the store does not report changes
_RELOAD_DEBOUNCE: Final = 0.2  # seconds in which further changes are awaited
_KEYS: Final = {"+": "plus"}  # as Textual calls it


class OverviewApp(PasteAwareApp, CommandRunnerApp, App[None]):
    """Shows the overview, and reloads it when the store or the project changes.

    Args:
        options: those of `fw ui`.

    Attributes:
        failure: the unexpected exception that ended it, if any.
    """

    CSS = STYLE
    ENABLE_COMMAND_PALETTE = False  # which can save a picture with a value
    HORIZONTAL_BREAKPOINTS = [(0, "-narrow"), (100, "-roomy"), (140, "-wide")]  # noqa: RUF012 - Textual's
    BINDINGS: ClassVar[list[BindingType]] = [
        *(
            Binding(_KEYS.get(action.key, action.key), f"act('{action.key}')", action.label, priority=True)
            for action in ACTIONS
        ),
        Binding("slash", "filter", "filter", priority=True),  # see `NAVIGATION` for why
        Binding("ctrl+c", "interrupt", "quit", priority=True),
        Binding("escape", "cancel", "back"),
        Binding("f5,ctrl+r", "reload", "reload"),
        Binding("question_mark", "explain", "help"),
        Binding("q", "quit", "quit"),
    ]

    def __init__(self, options: CommonOptions) -> None:
        super().__init__(ansi_color=True)
        self.theme = "ansi-dark"

        self.failure: BaseException | None = None
        self.overview: Overview | None = None
        self.source = OverviewSource(options)
        self._given = list_forwarded_options(options)
        self._has_named_service = options.service is not None
        self._details: dict[Ref, tuple[datetime, EntryDetails]] = {}  # each with the overview's time

        self._is_gathering = False
        self._wants_anew: bool | None = None  # the `anew` of the next gathering; None if none is pending
        self._files: tuple[object, ...] = ()
        self._early_error: FactoryWagerError | None = None  # there was no screen yet that could show it
        self._is_open = False
        self._cannot_watch = False
        self._poll_count = 0
        self._interrupted: object = None  # the command that Ctrl-C has asked to stop

    def compose(self) -> ComposeResult:
        """The parts of the screen."""
        yield Static("Loading…", id="summary")
        with Horizontal(id="middle"):
            yield RowList(id="services")
            with Container(id="right"):
                yield FilterInput(id="filter", placeholder="Type part of a name", compact=True)
                yield RowList(id="entries")
                with Pane(id="side"):
                    yield ValueView()
                    yield Static(id="about")
                    yield Static(id="notes")
        yield CommandPanel()
        yield KeyBar()

    def on_load(self) -> None:
        """Begin to read while Textual prepares the screen."""
        self.gather(anew=False)

    def on_mount(self) -> None:
        """Begin to listen."""
        self._is_open = True
        self.query_one("#entries").focus()
        self.show_all()
        if self._early_error is not None:
            self._fail(self._early_error)
        Thread(target=self._listen, daemon=True).start()
        self.set_interval(_POLL_INTERVAL, self._poll_for_changes)

    def on_unmount(self) -> None:
        """Close the store."""
        self.source.close()

    # --- loading and showing the overview -----------------------------------------------------

    class Arrived(Message):
        """A further part of an overview."""

        def __init__(self, overview: Overview) -> None:
            super().__init__()
            self.overview = overview

    class Changed(Message):
        """Another program has changed the store."""

    def gather(self, *, anew: bool) -> None:
        """Gather the overview again, once the present gathering is done.

        Args:
            anew: as in `OverviewSource.gather`.
        """
        self._wants_anew = anew or bool(self._wants_anew)
        if not self._is_gathering:
            self._is_gathering = True
            self._begin(self._gather)

    async def _gather(self) -> None:
        loop = asyncio.get_running_loop()
        while self._wants_anew is not None:
            reload, self._wants_anew = self._wants_anew, None
            work = partial(self.source.gather, lambda overview: self.post_message(self.Arrived(overview)), anew=reload)
            try:
                await loop.run_in_executor(self.source.thread, work)
            except FactoryWagerError as error:
                self._fail(error)
            self._files = stat_watched_files()  # the audit log has records of this
            await asyncio.sleep(_RELOAD_DEBOUNCE)
        self._is_gathering = False

    def _begin(self, work: Any) -> None:
        """Start a background task, canceling its previous run."""
        self.run_worker(work, group=work.__name__, exclusive=True)

    def on_overview_app_arrived(self, message: Arrived) -> None:
        """Show the data that has loaded so far."""
        self.overview = self.with_copies(message.overview)
        self.show_all()
        self._begin(self._find_details)

    def on_overview_app_changed(self) -> None:
        """Reload after a change."""
        self.gather(anew=False)

    def show_all(self) -> None:
        """Redraw everything."""
        if self.overview is None or not self.has_widgets:
            return
        self.query_one("#summary", Static).update(_build_text([render_summary(self.overview, self.size.width - 2)]))
        services = self.query_one("#services", RowList)
        services.show(build_service_rows(self.overview, services.scrollable_content_region.width))
        self.show_entries()

    def show_entries(self) -> None:
        """Show the entries that the user wants to see."""
        if self.overview is None:
            return
        entries = self.query_one("#entries", RowList)
        services = self.query_one("#services", RowList)
        service = services.selected if services.display else ALL_SERVICES
        text = self.query_one("#filter", Input).value
        chosen = service if isinstance(service, str) else ALL_SERVICES
        entries.show(build_entry_rows(self.overview, entries.scrollable_content_region.width, chosen, text))
        self.show_details()

    def show_details(self) -> None:
        """Show what is known about the selected entry."""
        if self.overview is None:
            return
        width = max(20, self.query_one("#about").size.width or self.size.width - 4)
        lines: Iterable[list[StyledText]] = ()
        if (ref := self.selected) is not None:
            lines = render_details(self.overview, ref, self._details.get(ref, (None, None))[1], width)
        self.query_one("#about", Static).update(_build_text(lines))
        self.query_one("#notes", Static).update(_build_text(render_notes(self.overview, width)))

    @property
    def selected(self) -> Ref | None:
        """The entry under the cursor."""
        key = self.query_one("#entries", RowList).selected
        return key if isinstance(key, Ref) else None

    def selection(self) -> ActionContext | None:
        """What the next command is about."""
        if self.overview is None:
            return None
        return ActionContext(self.overview, self._given, self._has_named_service, self.selected)

    async def _find_details(self) -> None:
        """Look up what an overview does not have of the selected entry."""
        ref, overview = self.selected, self.overview
        if ref is None or overview is None or self._details.get(ref, (None, None))[0] == overview.now:
            return
        loop = asyncio.get_running_loop()
        try:
            details = await loop.run_in_executor(self.source.thread, self.source.read_details, overview, ref)
        except FactoryWagerError:  # the entry or the store is gone
            details = EntryDetails()
        self._details[ref] = (overview.now, details)
        self._files = stat_watched_files()
        if ref == self.selected:
            self.show_details()

    def _fail(self, error: FactoryWagerError) -> None:
        """Show why there is no overview, and how to get one."""
        if not self.has_widgets:
            self._early_error = error
            return
        hint = error.hint or ""
        self.query_one("#summary", Static).update(
            Text("Cannot load secrets. Press F5 to retry.", TONE_STYLES[Tone.URGENT])
        )
        self.query_one("#about", Static).update(Text(f"{escape_text(str(error))}\n\n{escape_text(hint)}"))
        self.offer(error.hint or "")

    # --- changes by others --------------------------------------------------------------------

    def _listen(self) -> None:
        """Report each change by another program; on a thread of its own."""
        try:
            self.source.watch(lambda: self.post_message(self.Changed()))
        except FactoryWagerError:  # the store reports nothing, or the screen is closed
            self._cannot_watch = True

    def _poll_for_changes(self) -> None:
        """Reload when a file has changed, and periodically if the store does not report changes."""
        if self._is_gathering:
            return
        self._poll_count += 1
        if stat_watched_files() != self._files:
            self.gather(anew=True)
        elif self._cannot_watch and self._poll_count % _POLLS_PER_RELOAD == 0:
            self.gather(anew=False)

    # --- user input ---------------------------------------------------------------------------

    def on_row_list_selected(self, message: RowList.Selected) -> None:
        """Handle the selection of another service or entry."""
        self.query_one(ValueView).forget()
        self.query_one("#side").scroll_home(animate=False)
        if message.rows.id == "services":
            self.show_entries()
        else:
            self.show_details()
        self._begin(self._find_details)

    def on_resize(self) -> None:
        """The columns depend on the width."""
        self.call_after_refresh(self.show_all)

    def on_row_list_width_changed(self) -> None:
        """A list that was hidden gets its width only after the application's own resize."""
        self.call_after_refresh(self.show_all)

    def on_input_changed(self, event: Input.Changed) -> None:
        """The filter has changed."""
        if event.input.id == "filter":
            self.show_entries()

    def on_input_submitted(self, event: Input.Submitted) -> None:
        """The filter stays, and the keys work again."""
        if event.input.id == "filter":
            event.input.display = bool(event.value)
            self.focus_list()

    def check_action(self, action: str, parameters: tuple[object, ...]) -> bool:
        """Priority bindings reach the help, questions and text fields too, where these must do nothing."""
        if action in ("act", "filter"):
            return not (isinstance(self.screen, Help) or self.is_asking or isinstance(self.focused, Input))
        return True

    def action_switch_pane(self, step: int) -> None:
        """Focus the next pane or the previous one, without wrapping around."""
        panes = [widget for widget in self.screen.focus_chain if isinstance(widget, RowList | Pane)]
        if self.focused in panes and 0 <= (index := panes.index(self.focused) + step) < len(panes):
            self.screen.set_focus(panes[index])

    def action_interrupt(self) -> None:
        """Ctrl-C: stop a running command; quit if there is none, or if it was asked to stop before."""
        if self._command_running in (None, self._interrupted):
            self.exit()
        else:
            self._interrupted = self._command_running
            self.dismiss_command()

    def action_filter(self) -> None:
        """Ask for a part of a name."""
        line = self.query_one("#filter", Input)
        line.display = True
        self.screen.set_focus(line)

    def action_explain(self) -> None:
        """Show every key, with the command that it stands for."""
        self.push_screen(Help(self.selection()))

    def action_reload(self) -> None:
        """Read everything again."""
        self.gather(anew=True)

    def action_cancel(self) -> None:
        """Go back one step: hide a value, close a command, leave another pane, or clear the filter."""
        value, line = self.query_one(ValueView), self.query_one("#filter", Input)
        is_filtering = self.focused is line
        if value.is_shown and not (is_filtering or self.is_asking):
            value.forget()
        elif is_filtering or (not self.dismiss_command() and self.focused is self.query_one("#entries")):
            line.value = ""
            line.display = False
        self.focus_list()

    @property
    def has_widgets(self) -> bool:
        """Whether the screen can show anything: it is not being opened or closed."""
        with suppress(ScreenStackError):
            return self._is_open and bool(self.query(KeyBar))
        return False

    def _handle_exception(self, error: Exception) -> None:
        """Ignore errors from work that finishes after its widgets are gone."""
        reason = error.error if isinstance(error, WorkerFailed) else error
        if self.has_widgets or not isinstance(reason, NoMatches):
            super()._handle_exception(error)

    def _fatal_error(self) -> None:
        """End without Textual's report, which shows the values of local variables."""
        self.failure = sys.exc_info()[1]
        self._close_messages_no_wait()


def _build_text(lines: Iterable[list[StyledText]]) -> Text:
    return Text("\n").join(Text.assemble(*((text, TONE_STYLES[tone]) for text, tone in line)) for line in lines)
