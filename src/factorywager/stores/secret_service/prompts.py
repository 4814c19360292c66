"""`DaemonPrompts`: shows the keyring daemon's dialogs one at a time, following `states.PROMPT_TRANSITIONS`."""

import time
from collections.abc import Sequence

from factorywager.errors import CanceledError, DeadlineError, InteractionNotAllowedError, LockedError, UnavailableError
from factorywager.flow import Flow, Lock, forks
from factorywager.flow.request import wait_for_dialog
from factorywager.stores.store import Terms
from factorywager.system.bus.requests import BusCall, WaitForSignal
from factorywager.system.bus.wire import conversation as dbus
from factorywager.system.bus.wire.received import IncomingMessage

from . import messages as api
from .connection import KeyringConnection
from .states import COOL_DOWN, PROMPT_TRANSITIONS, PromptEvent, PromptState
from .translate import STORE, StaleSessionError, check_reply
lazy from .kwallet import is_open

UNLOCK_HINT = (
    "log in to your desktop or unlock the keyring in its app, then try again; without a desktop, use the "
    "vault (FACTORYWAGER_STORE=vault)"
)


class DaemonPrompts:
    """Runs prompts for one store.

    Args:
        cool_down: seconds; see `COOL_DOWN`.
    """

    def __init__(self, cool_down: float = COOL_DOWN) -> None:
        self._cool_down = cool_down
        self._lock = Lock("the keyring prompt")
        self._dialog: PromptState = "ready"
        self._dismissed_at = 0.0
        forks.reset_in_child(self)

    def after_fork(self) -> None:
        """Forget a dialog of the parent's, whose end a child does not hear."""
        if self._dialog == "shown":
            self._dialog = "ready"

    def unlock(self, connection: KeyringConnection, objects: Sequence[str], terms: Terms) -> Flow[None]:
        """Unlock collections or items, with a prompt if the daemon requires one and the caller allows it.

        Raises:
            InteractionNotAllowedError: a prompt is required, and this caller is not interactive.
            CanceledError: the user dismissed the prompt, now or within the cool-down.
            DeadlineError: the user did not answer it in time.
            StaleSessionError: the daemon was replaced before the prompt was shown.
            LockedError: the daemon returned without a prompt, and they are still locked.
        """
        yield from self._wait_for_turn(terms)
        try:
            # Another caller may have unlocked them while this one waited; then no prompt is needed.
            opened, prompt = api.parse_unlock_result(
                (yield from connection.request(api.unlock(objects), terms.deadline))
            )
            if prompt == api.NO_PATH:
                if not set(objects) <= set(opened):
                    raise LockedError(
                        "the keyring is still locked after the unlock prompt", hint=UNLOCK_HINT, store=STORE
                    )
                return

            if not (terms.interactive or (yield from _unlocks_silently(connection, objects, terms))):
                raise InteractionNotAllowedError(
                    "the keyring is locked, and unlock prompts are disabled in non-interactive mode",
                    hint=UNLOCK_HINT,
                    store=STORE,
                )
            yield from self._show(connection, prompt, terms)
        finally:
            self._lock.release()

    def run(
        self, connection: KeyringConnection, prompt: str, terms: Terms, *, silent: bool = False
    ) -> Flow[IncomingMessage]:
        """Show one prompt and return the signal of its completion.  Raises as `unlock` does.

        Args:
            silent: the daemon shows no dialog, so a caller that is not interactive may run it too.
        """
        if not (terms.interactive or silent):
            raise InteractionNotAllowedError(
                "the keyring may ask for confirmation, but prompts are disabled in non-interactive mode",
                hint="run the command interactively, or make the change in your keyring app",
                store=STORE,
            )
        yield from self._wait_for_turn(terms)
        try:
            return (yield from self._show(connection, prompt, terms))
        finally:
            self._lock.release()

    def _wait_for_turn(self, terms: Terms) -> Flow[None]:
        """Take the lock, which another caller holds while its dialog is open."""
        with wait_for_dialog(*terms) as deadline:
            yield self._lock.acquire(deadline)

    def _show(self, connection: KeyringConnection, prompt: str, terms: Terms) -> Flow[IncomingMessage]:
        if self._dialog == "cooling":
            if time.monotonic() - self._dismissed_at < self._cool_down:
                raise _make_dismissed_error()
            self._transition("cooled")
        if not connection.usable:
            # The daemon was replaced since we connected, and this connection ignores the new one's signals.
            raise StaleSessionError("the keyring service was restarted")

        subscription = connection.bus.router.subscribe(
            lambda signal: (
                (api.is_completed(signal, prompt) and dbus.sender(signal) == connection.owner)
                or api.is_owner_change(signal)
            )
        )
        rule = api.completed_rule(prompt)
        event: PromptEvent = "unanswered"
        self._transition("shown")
        deadline = terms.deadline

        try:
            # The rule first, so that a prompt that completes at once is heard.
            calls = [dbus.add_match(rule), api.show_prompt(prompt)]
            for reply in (yield BusCall(connection.bus, calls, terms.deadline)):
                check_reply(reply)
            with wait_for_dialog(*terms) as deadline:
                signal: IncomingMessage = yield WaitForSignal(connection.bus, subscription, deadline)
            if api.is_owner_change(signal):
                event = "daemon replaced"
            else:
                event = "dismissed" if api.is_dismissed(signal) else "completed"
        except DeadlineError:
            # The dialog stays on the screen: Prompt.Dismiss on an open prompt aborts GNOME Keyring 42, and it survives
            # a disconnection.  If it is answered later, it still unlocks the keyring.
            raise deadline.error(
                "the keyring prompt was not answered",
                hint="check your desktop for the keyring dialog, answer it and try again",
            ) from None
        finally:
            self._transition(event)
            connection.bus.router.unsubscribe(subscription)
            connection.bus.send_without_reply(dbus.remove_match(rule))

        if event == "daemon replaced":
            raise UnavailableError("the keyring service stopped while its prompt was open", store=STORE)
        if event == "dismissed":
            raise _make_dismissed_error()
        return signal

    def _transition(self, event: PromptEvent) -> None:
        self._dialog = PROMPT_TRANSITIONS[self._dialog][event]
        if event == "dismissed":
            self._dismissed_at = time.monotonic()


def _unlocks_silently(connection: KeyringConnection, objects: Sequence[str], terms: Terms) -> Flow[bool]:
    """Whether the prompt that unlocks these will complete without a dialog.

    KWallet reports a wallet as locked until it is first used through this API, even if the login has opened it; only
    KWallet's own interface shows that.
    """
    if not connection.daemon.unlocks_by_prompt:
        return False
    for collection in set(map(api.collection_of, objects)):
        if not (yield from is_open(connection, collection, terms.deadline)):
            return False
    return True


def _make_dismissed_error() -> CanceledError:
    # GNOME Keyring reports a dismissal too if it has no prompter (no display, a crashed dialog).
    return CanceledError(
        "the keyring prompt was canceled, or there is no display to show it on", hint=UNLOCK_HINT, store=STORE
    )
