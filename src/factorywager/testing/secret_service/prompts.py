"""`Prompts`: the daemon's dialogs, and the user who answers them."""

from collections.abc import Callable
from enum import Enum
from typing import Final

from jeepney import DBusAddress, Message, new_signal

from .answers import Variant

_PROMPT: Final = "org.freedesktop.Secret.Prompt"


class User(Enum):
    """The user's reaction to a dialog."""

    AGREES = "the dialog is answered"
    DISMISSES = "the dialog is dismissed"
    IS_AWAY = "the dialog stays on the screen"
    IS_NOT_ASKED = "no dialog is shown, and the prompt completes"
    IS_FASTER = "the dialog is answered before the daemon has replied to Prompt"


class Prompts:
    """Prompts by path, each with the action that follows its answer.

    Attributes:
        user: who answers.
    """

    def __init__(self, user: User, dialogs: list[str]) -> None:
        self.user = user
        self._dialogs = dialogs
        self._waiting: dict[str, tuple[str, Callable[[], Variant]]] = {}

    def add(self, path: str, dialog: str, action: Callable[[], Variant]) -> str:
        """Add a prompt that runs an action, and return its path. Without a ``dialog`` it completes silently."""
        self._waiting[path] = (dialog, action)
        return path

    def waits(self, path: str) -> bool:
        """Whether it can still be shown."""
        return path in self._waiting

    def show(self, path: str) -> Message | None:
        """Show a prompt, once; returns the signal of its completion, if it completes."""
        dialog, action = self._waiting.pop(path)
        is_shown = bool(dialog) and self.user is not User.IS_NOT_ASKED
        if is_shown:
            self._dialogs.append(dialog)
        if is_shown and self.user is User.IS_AWAY:
            return None
        is_dismissed = is_shown and self.user is User.DISMISSES
        result = ("s", "") if is_dismissed else action()
        return new_signal(DBusAddress(path, interface=_PROMPT), "Completed", "bv", (is_dismissed, result))

    def drop(self, path: str) -> None:
        self._waiting.pop(path, None)
