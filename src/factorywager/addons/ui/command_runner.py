"""Runs commands from the terminal UI. It shows each command line, and runs exactly that."""

import asyncio
import json
import os
import shlex
import signal
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final, Protocol, cast

from textual.app import App, SuspendNotSupported

from factorywager.addons.diagnostics.overview.overview import Overview, add_plaintext_copies
from factorywager.cli.options import ClipboardOptions
from factorywager.cli.reader import HelpRequested, parse_options, split_command_line
from factorywager.cli.registry import NAMES, load
from factorywager.errors import ArgumentValueError, FactoryWagerError, PlatformError
from factorywager.flow import Deadline
from factorywager.model import Ref
from factorywager.system.files.descriptor import wait_readable
from factorywager.system.processes import Command
from factorywager.system.start import run_at_terminal
from factorywager.system.terminal.pasted_text import restore_pasted_text

from .actions import ACTIONS, ActionContext, find_suggested_command, is_interactive
from .child_command import ChildCommand, build_fw_argv
from .panel import CommandPanel, Question
from .rows import Tone
from .value import REVEAL_SECONDS, ValueView

if TYPE_CHECKING:
    from factorywager.cli.options import CommonOptions

    from .source import OverviewSource

_FOUND: Final = (20, 21)  # of `scan`: copies, or places that could not be searched
_NEEDS_TERMINAL: Final = (8, 9)  # exit statuses of errors that a terminal fixes
# These switch to and from xterm's alternate screen, which has no scrollback.
_ENTER_ALT_SCREEN, _LEAVE_ALT_SCREEN = ("\x1b[?1049h\x1b[H\x1b[2J", "\x1b[?1049l")


class SetOptions(Protocol):
    """What the UI reads of the options of `set`; it may not import a command."""

    value: str | None
    generates: bool


class RotateOptions(Protocol):
    """Likewise for `rotate`."""

    driver: str | None


class CommandRunnerApp(App[None]):
    """The base class of `OverviewApp` that confirms and runs commands."""

    source: OverviewSource
    overview: Overview | None
    _command_words = ""  # the command in the panel
    _command_question = ""
    _command_ref: Ref | None = None  # the secret that was selected for it
    _wants_value = False
    _command_running: ChildCommand | None = None
    _copies: Sequence[Mapping[str, Any]] | None = None

    def selection(self) -> ActionContext | None:
        """What the next command is about."""
        raise NotImplementedError

    def gather(self, *, anew: bool) -> None:
        """Read everything again."""
        raise NotImplementedError

    def with_copies(self, overview: Overview) -> Overview:
        """An overview with the copies that the latest search has found."""
        return overview if self._copies is None else add_plaintext_copies(overview, self._copies)

    def action_act(self, key: str) -> None:
        """Run the action bound to a key."""
        action = next(candidate for candidate in ACTIONS if candidate.key == key)
        selection = self.selection()
        if selection is None or self._command_running is not None or (action.of_entry and selection.ref is None):
            self.bell()
            return
        words = action.words(selection)
        if words is None:
            self.bell()
            return

        self._command_words, self._command_ref, self._wants_value = words, selection.ref, False
        self._command_question = f"{action.explanation.capitalize()}?"
        panel = self.query_one(CommandPanel)
        if action.way == "at once":
            self.run_worker(self._perform(words, selection.ref), group="command")
        elif action.way == "completed":
            panel.ask(words, "Type the new name and press Enter, or Esc to cancel")
        else:
            panel.confirm(words, self._command_question)

    def offer(self, hint: str) -> None:
        """Offer the command that a hint names, unless the user is busy with another one."""
        panel = self.query_one(CommandPanel)
        if (words := find_suggested_command(hint)) is not None and not panel.display:
            self._command_words, self._command_question, self._command_ref = words, "Run this command?", None
            panel.confirm(words, self._command_question)

    def action_add_options(self) -> None:
        """Let the user extend the command before confirming it."""
        self.query_one(CommandPanel).ask(self._command_words, "Type options and press Enter, or Esc to cancel")

    def on_command_panel_completed(self, message: CommandPanel.Completed) -> None:
        """The user has completed the command, or typed the value."""
        self.focus_list()
        if not self._wants_value:
            self._command_words = f"{self._command_words} {message.text}".strip()
            if self._check_command() is not None:
                self.query_one(CommandPanel).confirm(self._command_words, self._command_question)
        elif message.text:
            self._start_with_value(bytearray(message.text.encode()))
        else:
            self.dismiss_command()

    def _start_with_value(self, typed: bytearray) -> None:
        try:
            size = restore_pasted_text(memoryview(typed))
        except ArgumentValueError as error:
            panel = self.query_one(CommandPanel)
            panel.add_line(f"error: {error}", Tone.URGENT)
            panel.add_line(f"hint: {error.hint}", Tone.QUIET)
        else:
            self.start(self._command_words, bytes(typed[:size]))

    def action_confirm(self) -> None:
        """The user has answered yes."""
        self.focus_list()
        words, parsed = self._command_words, self._check_command()
        if parsed is None:
            return
        if self._takes_value(*parsed):
            self._wants_value = True
            hint = "Type or paste the value (hidden) and press Enter, or Esc to cancel"
            self.query_one(CommandPanel).ask(words, hint, hidden=True)
        elif is_interactive(parsed[0]) or prints_values(*parsed):
            self.run_in_terminal(words)
        else:
            self.start(words)

    def focus_list(self) -> None:
        """Focus the list of secrets before the next key is handled."""
        self.screen.set_focus(self.query_one("#entries"))

    @property
    def is_asking(self) -> bool:
        """Whether a question waits for yes or no."""
        return isinstance(self.focused, Question)

    def _check_command(self) -> tuple[str, CommonOptions] | None:
        """The command in the panel, as `parse_command` reads it; if it is invalid, the panel says why."""
        try:
            return parse_command(self._command_words)
        except (FactoryWagerError, ValueError) as error:
            panel = self.query_one(CommandPanel)
            panel.start(self._command_words)
            panel.add_line(f"error: {error}", Tone.URGENT)
            return None

    def _takes_value(self, command: str, options: CommonOptions) -> bool:
        """Whether a command reads a new value from standard input."""
        if command == "rotate":
            if driver := cast("RotateOptions", options).driver:
                return driver == "by-hand"
            return self.overview is not None and self._command_ref in self.overview.by_hand
        return command == "set" and not cast("SetOptions", options).generates

    def start(self, words: str, value: bytes = b"") -> None:
        """Run a command as a child process, and show its output."""
        self._command_words = words
        self.query_one(CommandPanel).start(words)
        self.run_worker(self._run(words, value), group="command")

    async def _run(self, words: str, value: bytes) -> None:
        panel = self.query_one(CommandPanel)

        def show_line(text: str, transient: bool) -> None:
            tone = Tone.URGENT if text.startswith("error: ") else Tone.QUIET
            panel.add_line(text, tone, passing=transient)

        running = self._command_running = ChildCommand(
            words, show_line, {**os.environ, "COLUMNS": str(max(40, self.size.width - 4))}
        )
        try:
            status = await running.run(value)
        finally:
            running.stop()
            self._command_running = None
        command, options = parse_command(words)
        if command == "scan" and options.json and status in (0, *_FOUND):
            copies = self._copies = json.loads(running.out)["found"]
            panel.add_line(f"Plaintext copies found: {len(copies)}", Tone.SOON if copies else Tone.GOOD)
        else:
            for line in running.out.decode("utf-8", "replace").splitlines():
                panel.add_line(line)
            if status == 0:
                panel.add_line("Done.", Tone.GOOD)
        if status in _NEEDS_TERMINAL:
            self.run_in_terminal(words)
        else:
            self.gather(anew=True)

    async def _perform(self, words: str, ref: Ref | None) -> None:
        """Run a short command within this process, by its own function, and show its value if it has one."""
        panel, loop = self.query_one(CommandPanel), asyncio.get_running_loop()
        panel.start(words)
        try:
            result = await loop.run_in_executor(self.source.thread, self.source.run_command, words)
        except FactoryWagerError as error:
            if error.is_protected:  # the prompt needs the terminal
                self.run_in_terminal(words, shows_value=True)
            else:
                panel.add_line(f"error: {error}", Tone.URGENT)
            return

        for note in result.notes:
            panel.add_line(note, Tone.QUIET)
        if result.value is None:
            return
        if (selection := self.selection()) is not None and selection.ref == ref:
            self.query_one(ValueView).show(result.value)
            self.query_one("#side").scroll_home(animate=False)
        else:  # the cursor has moved on
            result.value.wipe()

    def run_in_terminal(self, words: str, *, shows_value: bool = False) -> None:
        """Give the terminal to a command that asks questions there, on a screen that leaves nothing behind."""
        panel = self.query_one(CommandPanel)
        panel.start(words)

        handler = signal.getsignal(signal.SIGINT)
        try:
            with self.suspend():
                signal.signal(signal.SIGINT, lambda *_: None)  # Ctrl-C is the command's; it does not inherit this
                try:
                    _write(f"{_ENTER_ALT_SCREEN}$ fw {words}\n")
                    status = run_at_terminal(Command(build_fw_argv(words), os.environ))
                    with suppress(KeyboardInterrupt):
                        signal.signal(signal.SIGINT, signal.default_int_handler)
                        _write("\nPress Enter to return. ")
                        is_limited = shows_value and status == 0 and os.name != "nt"
                        if not is_limited or wait_readable([sys.stdin.fileno()], Deadline(REVEAL_SECONDS)):
                            sys.stdin.readline()
                finally:
                    _write(_LEAVE_ALT_SCREEN)
                    signal.signal(signal.SIGINT, handler)
        except (SuspendNotSupported, PlatformError) as error:
            panel.add_line(str(error) or "This command is interactive. Run it in a terminal.", Tone.URGENT)
            return

        panel.add_line(
            "Done." if status == 0 else f"Exited with status {status}.", Tone.GOOD if status == 0 else Tone.URGENT
        )
        self.gather(anew=True)

    def dismiss_command(self) -> bool:
        """Stop the command, or close its panel; returns whether there was one."""
        panel = self.query_one(CommandPanel)
        if self._command_running is not None:
            self._command_running.stop()
            return True
        was_open = bool(panel.display)
        self._command_words, self._wants_value = "", False
        panel.close()
        return was_open


def parse_command(words: str) -> tuple[str, CommonOptions]:
    """The command that the words name, and its options.

    Raises:
        ArgumentValueError: they are no command line of this program, or they contain a value.
        ValueError: a quotation mark is missing.
    """
    line = split_command_line(shlex.split(words))
    if line.command not in NAMES:
        raise ArgumentValueError("unknown command")
    try:
        options = parse_options(load(line.command).Options, line.arguments, f"fw {line.typed}")
    except HelpRequested:
        raise ArgumentValueError(f"run `fw {line.typed} --help` in a terminal to see the help") from None
    if line.command == "set" and _has_typed_value(cast("SetOptions", options)):
        raise ArgumentValueError("do not type the value here; a hidden prompt will ask for it")
    return options.get_equivalent_command() or line.command, options


def _has_typed_value(options: SetOptions) -> bool:
    return bool(options.value) and not options.generates  # then the argument is a length


def prints_values(command: str, options: CommonOptions) -> bool:
    """Whether a command's output has a value in it."""
    if command in ("get", "get-token", "get-db", "otp"):
        return not (isinstance(options, ClipboardOptions) and options.uses_clipboard)
    return command in ("export", "inject") or bool(getattr(options, "show", False))  # any command may have it


def _write(text: str) -> None:
    with suppress(OSError):
        os.write(sys.__stdout__.fileno() if sys.__stdout__ else 1, text.encode())
