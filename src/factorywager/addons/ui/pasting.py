"""Tells pasted text from typed keys on a terminal that does not mark pastes (no bracketed paste)."""

import asyncio
from typing import Final

from textual import events
from textual.app import App
from textual.message import Message
from textual.widgets import Input

from factorywager.system.terminal.pasted_text import awaits_end_line, is_document

from .panel import PanelInput

_PAUSE: Final = 0.05  # seconds without a key that end a burst, as at the prompt of `fw set`
_MAX_TYPED_KEYS: Final = 12  # a slow connection delivers a few typed keys in one burst too
_ENTER: Final = ("\r", "\n")


class PasteAwareApp(App[None]):
    """Holds back each burst of characters until it ends, and then delivers it as keys or as text."""

    class Paused(Message):
        """Some time has passed since a key."""

        def __init__(self, key: events.Key) -> None:
            super().__init__()
            self.key = key

    def __init__(self, *, ansi_color: bool) -> None:
        super().__init__(ansi_color=ansi_color)
        self._burst: list[events.Key] = []

    async def on_event(self, event: events.Event) -> None:
        """Take the terminal's input before any key binding does."""
        if isinstance(event, events.InputEvent | events.Paste) and not event.is_forwarded:
            if isinstance(event, events.Key) and self._should_hold(event):
                self._burst.append(event)
                # A message waits behind the keys that have already arrived, however busy the screen is.
                asyncio.get_running_loop().call_later(_PAUSE, self.post_message, self.Paused(event))
                return
            await self._deliver_burst()
            # Directly, as a burst is: in the field's queue, the next Enter could overtake it.
            if isinstance(event, events.Paste) and isinstance(self.focused, PanelInput):
                self.focused.insert_marked(event.text)
                return
        await super().on_event(event)

    async def on_paste_aware_app_paused(self, message: Paused) -> None:
        """End the burst, unless another key has followed."""
        if self._burst and self._burst[-1] is message.key:
            await self._deliver_burst()

    def _should_hold(self, key: events.Key) -> bool:
        if self.is_headless:  # there is no terminal to paste into
            return False
        # These only move, and repeat without a pause while they are held down.
        if key.key in ("j", "k") and not self._burst and not isinstance(self.focused, Input):
            return False
        return key.character is not None and (key.character in (*_ENTER, "\t") or _is_text(key.character))

    async def _deliver_burst(self) -> None:
        keys, self._burst = self._burst, []
        if not keys:
            return
        text = "".join(key.character or "" for key in keys)
        field = self.focused
        if isinstance(field, PanelInput) and field.password:
            await _enter_value(field, text)
        elif len(keys) > _MAX_TYPED_KEYS:
            await super().on_event(events.Paste(text))  # only a text field takes it
        else:
            for key in keys:
                await super().on_event(key)


def _is_text(character: str) -> bool:
    """Whether it is no control key. Unlike `str.isprintable`, this includes a no-break space."""
    return character >= " " and character != "\x7f"


async def _enter_value(field: PanelInput, text: str) -> None:
    """Add a burst to a hidden value, or submit the value if the burst ends with the Enter key."""
    if _ends_with_enter(field, text):
        field.insert_pasted(text[:-1])
        await field.action_submit()
    else:
        field.insert_pasted(text)


def _ends_with_enter(field: PanelInput, burst: str) -> bool:
    """Tell the Enter key from a pasted newline. A slow connection can deliver a paste line by line."""
    if not burst.endswith(_ENTER):
        return False
    value = memoryview((field.value + burst[:-1]).encode())
    if field.has_marked_paste:
        return True
    if awaits_end_line(value):
        return False
    return burst in _ENTER or not is_document(value)
