"""Ask a person for a passphrase or PIN: on the controlling terminal, or else in a pinentry dialog."""

import os
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from typing import Final

from factorywager.errors import AuthenticationError, LockedError, PlatformError
from factorywager.flow.request import pause_deadlines
from factorywager.middleware.audit.identity import describe_process
from factorywager.model import Secret
from factorywager.model.paths import identify_path
from factorywager.model.plurals import join_first
from factorywager.model.ref import HELPERS_SERVICE, escape_text
from factorywager.model.settings import has_display
from factorywager.system.pinentry import Pinentry, list_pinentries
from factorywager.system.terminal.prompts import Prompts, is_in_foreground

ATTEMPTS: Final = 3
_USE_TERMINAL_HINT: Final = "run the command in the foreground of a terminal"


def describe_request(names: Sequence[str], command: Sequence[str] = ()) -> str:
    """Return a line such as "`npm run dev` in ~/shop wants STRIPE_KEY (started by: zsh)".

    It is information only: a program can choose its own name.

    Args:
        command: the program that gets the secrets, with its arguments. The default is the name of this program.
    """
    program = " ".join(command) or os.path.basename(sys.argv[0] if sys.argv else "") or "python"
    labels = [_shorten(name.removeprefix(f"{HELPERS_SERVICE}/"), 64) for name in names]
    wanted = join_first(labels) or "the key of your protected secrets"
    parents = ", ".join(describe_process().get("parents", ()))
    started = f" (started by: {_shorten(parents, 100)})" if parents else ""
    return f"`{_shorten(program, 120)}` in {_shorten(_describe_directory(), 80)} wants {wanted}{started}"


class UserPrompter:
    """Prompts the user on the terminal or in a dialog, stating the purpose once. Use it in a ``with`` block.

    While the block lasts, existing deadlines are paused. From the first message until its end, the
    prompts of other processes wait, so that it is clear which purpose a question belongs to.

    Args:
        purpose: see `describe_request`.
        allowed: false if prompts are disabled.
        pinentry: the path that `pinentry.find_pinentry` returned at set-up.

    Every question raises:
        LockedError: nobody can be asked.
        CanceledError: the answer was empty, or the dialog was closed.
        DeadlineError: nobody answered.
    """

    def __init__(self, purpose: str, *, allowed: bool = True, pinentry: str | None = None) -> None:
        self._purpose = purpose
        self._allowed = allowed
        self._pinentry_path = pinentry
        self._terminal = Prompts(True) if allowed and is_in_foreground() else None
        self._is_announced = not purpose
        self._messages: list[str] = []  # for the next dialog
        self._notice: Pinentry | None = None
        self._pauses: list[pause_deadlines] = []
        self._prompt_lock = ExitStack()

    def __enter__(self) -> UserPrompter:
        self._pauses.append(pause_deadlines())
        self._pauses[-1].__enter__()
        return self

    def __exit__(self, *exception: object) -> None:
        self._pauses.pop().__exit__()
        self._close_notice()
        if not self._pauses:
            self._prompt_lock.close()

    @property
    def can_prompt(self) -> bool:
        """Whether there is a way to ask."""
        return self._terminal is not None or (
            self._allowed and has_display() and bool(list_pinentries(self._pinentry_path))
        )

    def require_can_prompt(self) -> None:
        """Raise `LockedError` if nobody can be asked."""
        if not self._allowed:
            raise LockedError(
                "cannot ask for the passphrase or PIN because prompts are disabled",
                hint="run the command in a terminal, without `--no-input` or FACTORYWAGER_INTERACTIVE=0",
            )
        if self._terminal is None and not has_display():
            raise LockedError(
                "cannot ask for the passphrase or PIN without a terminal or a display", hint=_USE_TERMINAL_HINT
            )
        if self._terminal is None and not list_pinentries(self._pinentry_path):
            raise _make_no_dialog_error("pinentry is not installed")

    def ask_secret(self, label: str) -> Secret:
        """Ask for a hidden answer; ``label`` is a text such as "Passphrase"."""
        label = _shorten(label.strip().removesuffix(":"), 200)
        if self._terminal is not None:
            with self._use_terminal(self._terminal) as terminal:
                return terminal.passphrase(label)
        return self._show_dialog({"SETPROMPT": f"{label.replace('_', '__')}:"}, Pinentry.ask_secret)

    def ask_until_correct[T](self, label: str, attempt: Callable[[Secret], T | None]) -> T:
        """Ask up to three times, until ``attempt`` returns something. The answer is wiped afterwards.

        Raises:
            AuthenticationError: all answers were wrong.
        """
        for attempts_left in reversed(range(ATTEMPTS)):
            answer = self.ask_secret(label)
            try:
                result = attempt(answer)
            finally:
                answer.wipe()
            if result is not None:
                return result
            if attempts_left:
                self.show_message("Incorrect passphrase. Try again.")
        raise AuthenticationError(f"incorrect passphrase ({ATTEMPTS} attempts)", hint="run the command again")

    def ask_text(self, label: str) -> str:
        """Ask for an answer that is not secret. A dialog hides it anyway."""
        if self._terminal is None:
            return self.ask_secret(label).reveal()
        with self._use_terminal(self._terminal) as terminal:
            return terminal.line(_shorten(label.strip().removesuffix(":"), 200))

    def confirm(self, question: str, yes: str, no: str) -> bool:
        """Return whether the user chooses ``yes``. On a terminal, Enter chooses ``no``."""
        question, yes, no = _shorten(question, 300), _shorten(yes, 40), _shorten(no, 40)
        if self._terminal is not None:
            with self._use_terminal(self._terminal) as terminal:
                return terminal.confirm(f"{question} (y: {yes}, n: {no})")
        self._messages.append(question)
        return self._show_dialog(
            {"SETOK": yes.replace("_", "__"), "SETCANCEL": no.replace("_", "__")}, Pinentry.confirm
        )

    def show_message(self, text: str) -> None:
        """Show a line now, or in the next dialog."""
        if self._terminal is None:
            self._messages.append(_shorten(text, 300))
            return
        with self._use_terminal(self._terminal) as terminal:
            terminal.tell(f"{_shorten(text, 300)}\n")

    def show_notice(self, text: str) -> None:
        """Show a line such as "Touch your key" now. Its dialog needs no answer, and stays until the next one."""
        self.show_message(text)
        self.show_purpose()

    def show_purpose(self) -> None:
        """Show the purpose now, because the user may have to act without being asked a question."""
        if self._terminal is not None:
            with self._use_terminal(self._terminal):
                return
        if self._allowed and has_display():
            for path in list_pinentries(self._pinentry_path):
                self._close_notice()
                with suppress(PlatformError):
                    self._notice = Pinentry(path)
                    self._notice.set_texts(self._describe_dialog())
                    self._notice.show_message()
                    return

    @contextmanager
    def _use_terminal(self, terminal: Prompts) -> Iterator[Prompts]:
        with self:
            self._prompt_lock.enter_context(terminal.reserve_terminal())
            if not self._is_announced:
                self._is_announced = True
                terminal.tell(f"{escape_text(self._purpose)}\n")
            yield terminal

    def _show_dialog[T](self, texts: Mapping[str, str], ask: Callable[[Pinentry], T]) -> T:
        self.require_can_prompt()
        self._close_notice()
        texts = {**self._describe_dialog(), **texts}
        self._messages.clear()
        failures = []
        for path in list_pinentries(self._pinentry_path):
            try:
                with pause_deadlines(), closing(Pinentry(path)) as dialog:
                    dialog.set_texts(texts)
                    return ask(dialog)
            except PlatformError as error:
                failures.append(error.message)
        raise _make_no_dialog_error(next(iter(failures), "pinentry is not installed"))

    def _describe_dialog(self) -> dict[str, str]:
        lines = filter(None, [escape_text(self._purpose), *self._messages[-2:]])
        return {"SETTITLE": "FactoryWager", "SETDESC": "\n\n".join(lines)}

    def _close_notice(self) -> None:
        if self._notice is not None:
            self._notice.close()
            self._notice = None


def _make_no_dialog_error(reason: str) -> LockedError:
    package = "pinentry-mac" if sys.platform == "darwin" else "pinentry-gnome3 or pinentry-qt"
    return LockedError(
        f"cannot ask for the passphrase or PIN: there is no terminal, and {reason}",
        hint=f"{_USE_TERMINAL_HINT}, or install {package}",
    )


def _describe_directory() -> str:
    try:
        directory = identify_path(os.curdir)
    except OSError:
        return "a deleted directory"
    home = identify_path(os.path.expanduser("~"))
    return f"~{directory[len(home) :]}" if f"{directory}{os.sep}".startswith(f"{home}{os.sep}") else directory


def _shorten(text: str, max_length: int) -> str:
    """Escape control characters, and cut out the middle of a long text."""
    text = escape_text(text)
    return text if len(text) <= max_length else f"{text[: max_length // 2]}...{text[3 - max_length // 2 :]}"
