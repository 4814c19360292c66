"""`Prompts`: ask the user questions at the terminal."""

import os
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager, nullcontext, suppress
from typing import TYPE_CHECKING

from factorywager.errors import CanceledError, InteractionNotAllowedError
from factorywager.flow import Deadline
from factorywager.model import Secret
from factorywager.model.locked import LockedBuffer
from factorywager.model.ref import escape_text

from .prompt_lock import lock_prompts
from .width import terminal_width, wrap_lines
lazy from .unix import Terminal
lazy from .windows import Console

if TYPE_CHECKING:
    from .input_buffer import Purpose

_PROMPT_TIMEOUT = 300.0  # seconds for one answer: typing is slower than any store, and no question waits for ever


class Prompts:
    """Asks on the controlling terminal, whatever stdin and stdout are connected to.

    Every question raises:
        InteractionNotAllowedError: there is no terminal, or nothing may be asked (``--no-input``).
        CanceledError: the answer was empty, or end-of-file.
        DeadlineError: there was no answer within five minutes.
    """

    def __init__(self, allowed: bool, *, is_disabled: bool = False) -> None:
        self._allowed = allowed
        self._is_disabled = is_disabled  # by the user, and not for lack of a terminal

    def secret(self, question: str, purpose: Purpose = "value") -> Secret:
        """A hidden answer, read into locked memory. It is rejected if it may not be what the user meant."""
        return Secret.adopt(self._ask(question, hidden=True, purpose=purpose))

    def passphrase(self, question: str) -> Secret:
        """A hidden answer that unlocks something, and so may have any character."""
        return self.secret(question, "unstored")

    def read_setting(self, question: str) -> Secret:
        """A visible value of one line."""
        with self._terminal(question) as terminal:
            answer = terminal.ask_value(_format_question(question), Deadline(_PROMPT_TIMEOUT))
        if not (answer and answer.view):
            raise CanceledError("no value was entered")
        return Secret.adopt(answer)

    def new_secret(self, question: str, purpose: Purpose = "new passphrase") -> Secret:
        """A hidden answer given twice; asked again until both agree, three times at most."""
        for _ in range(3):
            with self.reserve_terminal():
                first, second = self.secret(question, purpose), self.secret("Type it again", purpose)
            try:
                if first == second:
                    return Secret(first.bytes)
            finally:
                first.wipe()
                second.wipe()
            self.tell("The values do not match. Try again.\n")
        raise CanceledError("the values did not match after three attempts")

    def line(self, question: str, default: str | None = None) -> str:
        """A visible answer; Enter takes the default, and end-of-file takes nothing."""
        shown = f"{question} [{default}]" if default else question
        answer = self._ask(shown, hidden=False, purpose="unstored", may_be_empty=default is not None)
        try:
            text = str(answer.view, "utf-8", "surrogateescape")
            return text if text.strip() or default is None else default
        finally:
            answer.wipe()

    def read_lines(self, question: str) -> str:
        """A visible answer that may be empty, and the lines that are pasted with it."""
        with self._terminal(question) as terminal:
            answers = terminal.ask_lines(_format_question(question), Deadline(_PROMPT_TIMEOUT))
        try:
            if not answers:
                raise CanceledError("no value was entered")
            return "\n".join(str(answer.view, "utf-8", "replace") for answer in answers)
        finally:
            for answer in answers:
                answer.wipe()

    def discard_input(self) -> None:
        """Drop the unfinished last line of a paste, which would otherwise appear at the shell's prompt."""
        if (terminal := _open() if self._allowed else None) is not None:
            with closing(terminal):
                terminal.discard_input()

    def confirm(self, question: str) -> bool:
        """Whether the answer is yes; Enter is no, and so is end-of-file."""
        try:
            return self.choose_answer(f"{question} [y/N]", ("yes", "no"), default="no") == "yes"
        except CanceledError:
            return False

    def choose_answer(self, question: str, answers: Sequence[str], *, default: str) -> str:
        """Ask until the user types one of the answers or its first letter; Enter takes the default."""
        accepted = {"": default} | {typed: answer for answer in answers for typed in (answer, answer[0])}
        while True:
            typed = self.line(question, "").strip().lower()
            if typed in accepted:
                return accepted[typed]
            self.tell(f"Answer {', '.join(answers[:-1])} or {answers[-1]}.\n")

    def _ask(self, question: str, *, hidden: bool, purpose: Purpose, may_be_empty: bool = False) -> LockedBuffer:
        with self._terminal(question) as terminal:
            answer = terminal.ask(_format_question(question), Deadline(_PROMPT_TIMEOUT), hidden=hidden, purpose=purpose)
            if answer is None or not (may_be_empty or len(answer.view)):
                raise CanceledError("no value was entered")
            return answer

    def tell(self, text: str) -> None:
        """Write text to the terminal."""
        with self._terminal(text) as terminal:
            terminal.write(text)

    @contextmanager
    def reserve_terminal(self) -> Iterator[None]:
        """Wait for the prompts of other processes, and keep them off the terminal while the block lasts."""
        with lock_prompts(Deadline(_PROMPT_TIMEOUT)) if self._allowed else nullcontext(False) as has_waited:
            if has_waited:  # never on Windows
                with suppress(OSError), closing(Terminal()) as terminal:
                    terminal.restore_echo()
            yield

    @contextmanager
    def _terminal(self, question: str) -> Iterator[Terminal | Console]:
        terminal = _open() if self._allowed else None
        if terminal is None:
            asked = question.partition(" [")[0]
            text = f'cannot show the prompt "{asked}"'
            if not self._is_disabled:
                raise InteractionNotAllowedError(f"{text} without a terminal", hint="run the command in a terminal")
            raise InteractionNotAllowedError(
                f"{text} because prompts are disabled",
                hint="run the command in a terminal, without --no-input or FACTORYWAGER_INTERACTIVE=0",
            )
        with closing(terminal), self.reserve_terminal():
            yield terminal


def is_in_foreground() -> bool:
    """Return whether there is a controlling terminal, and this process can read from it without being stopped."""
    terminal = _open()
    if terminal is None:
        return False
    with closing(terminal):
        return getattr(terminal, "is_in_foreground", True)  # a Windows console has no background


def _open() -> Terminal | Console | None:
    try:
        if os.name == "nt":
            return Console()
        return Terminal()
    except OSError:
        return None


def _format_question(question: str) -> str:
    """Return the question as a prompt, wrapped to the width of stderr if that is a terminal."""
    line = f"{escape_text(question)}:"
    return "\n".join(wrap_lines(line, terminal_width(2), 2) if os.isatty(2) else [line]) + " "
