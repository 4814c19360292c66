"""Tells pasted text from typed keys on a terminal that does not mark pastes (no bracketed paste)."""

from __future__ import annotations

import asyncio
from typing import Final

from textual import events
from textual.app import App
from textual.message import Message
from textual.widgets import Input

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
    """Add a burst to a hidden value. Only the newline after a single line counts as Enter."""
    line = text[:-1]
    is_one_line = text.endswith(_ENTER) and not any(newline in line for newline in _ENTER)
    # A slow connection can deliver a PEM block line by line.
    if is_one_line and not _is_open_pem(field.value + line):
        field.insert_pasted(line)
        await field.action_submit()
    else:
        field.insert_pasted(text)


def _is_open_pem(value: str) -> bool:
    return value.startswith("-----BEGIN ") and value.count("-----BEGIN ") > value.count("-----END ")
