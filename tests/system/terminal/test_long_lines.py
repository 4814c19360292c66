"""A visible answer that is longer than a real pseudoterminal can hold."""

import os

import pytest

from factorywager.errors import TooLongError
from factorywager.flow import Deadline
from harness.process import WAIT_TIMEOUT

pytestmark = pytest.mark.external


@pytest.mark.linux("a terminal that truncates lines at 4,096 bytes")
def test_ask_raises_too_long_error_if_the_terminal_truncates_the_input_line(monkeypatch: pytest.MonkeyPatch) -> None:
    from factorywager.system.terminal import unix

    keyboard, device = os.openpty()
    try:
        monkeypatch.setattr(unix, "open_terminal", lambda _: device)
        terminal = unix.Terminal()
        os.write(keyboard, b"x" * 4200 + b"\n")
        with pytest.raises(TooLongError):
            terminal.ask("Value: ", Deadline(WAIT_TIMEOUT), hidden=False)
        os.write(keyboard, b"next\n")
        assert bytes(terminal.ask("Value: ", Deadline(WAIT_TIMEOUT), hidden=False).view) == b"next"
    finally:
        os.close(keyboard)
        os.close(device)
