"""The prompt at a mock Windows console, which has its own clock. Wine's console never reports waiting keys."""

import json
import sys
from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from factorywager.errors import ArgumentValueError, TooLongError
from factorywager.flow import Deadline
from factorywager.system.terminal import input_buffer, windows, windows_console

_JSON = json.dumps({"type": "service_account", "private_key": "made up " * 20}, indent=2).replace("\n", "\r")


class Keyboard:
    """Delivers pieces of input, with a pause before each."""

    def __init__(self, pieces, pause):
        self.now = 0.0
        self.keys = [(number * pause, key) for number, piece in enumerate(pieces, 1) for key in piece]

    def kbhit(self):
        return bool(self.keys) and self.keys[0][0] <= self.now

    def getwch(self):
        arrival, key = self.keys.pop(0)
        self.now = max(self.now, arrival)
        return key

    def advance(self, seconds):
        self.now += seconds


@pytest.fixture
def connect(monkeypatch):
    def connect(pieces, pause=1.0):
        keyboard = Keyboard(pieces, pause)

        class Window:
            def __init__(self, seconds):
                self._end = keyboard.now + seconds

            @property
            def passed(self):
                return keyboard.now >= self._end

        monkeypatch.setattr(windows, "open_terminal", lambda path: -1)
        monkeypatch.setattr(windows, "enable_raw_input", nullcontext)
        monkeypatch.setattr(windows, "write_utf8", lambda *_: None)
        monkeypatch.setattr(windows, "read_keys", lambda _: [keyboard.getwch()])
        monkeypatch.setattr(windows, "time", SimpleNamespace(sleep=keyboard.advance))
        monkeypatch.setattr(windows, "Deadline", Window)
        with monkeypatch.context() as patch:
            patch.setitem(sys.modules, "msvcrt", keyboard)
            return windows.Console(), keyboard

    return connect


def _ask(console):
    answer = console.ask("Value: ", Deadline(60), hidden=True)
    return bytes(answer.view)


@pytest.mark.parametrize(
    ("pieces", "pause"),
    [
        ([_JSON[start : start + 50] for start in range(0, len(_JSON), 50)], 0.005),
        (_JSON.splitlines(keepends=True), 0.3),
        (["one\r", "two\r"], 0.02),
    ],
    ids=["small pieces", "slow lines", "no document"],
)
def test_a_paste_in_pieces_is_rejected_and_read_to_its_end(connect, pieces, pause):
    console, keyboard = connect(pieces, pause)
    with pytest.raises(ArgumentValueError, match="several lines"):
        _ask(console)
    assert keyboard.keys == []


def test_a_paste_that_is_too_long_is_read_to_its_end(connect, monkeypatch):
    monkeypatch.setattr(input_buffer, "MAX_INPUT_SIZE", 4)
    console, keyboard = connect(["made up", "and more\r"], 0.3)
    with pytest.raises(TooLongError):
        _ask(console)
    assert keyboard.keys == []


def test_visible_lines_that_are_pasted_in_pieces_are_all_read(connect):
    console, _ = connect(["one\r", "two\r"], 0.02)
    assert [bytes(line.view) for line in console.ask_lines("Words: ", Deadline(60))] == [b"one", b"two"]


def test_what_is_typed_later_is_left_for_the_shell(connect):
    console, keyboard = connect(["abc\r", "x"])
    assert _ask(console) == b"abc"
    assert len(keyboard.keys) == 1


@pytest.mark.parametrize("pieces", [["\x16", "\x16", "a\tb\r"], ["\x1b", "a\tb\r"], ["x\x7f", "a\tbc\b\r"]])
def test_a_harmless_key_does_not_change_a_paste(connect, pieces):
    console, _ = connect(pieces)
    assert _ask(console) == b"a\tb"


@pytest.mark.parametrize(
    "pieces",
    [
        ["\x16", "\r"],
        ["wrong", "\x1b", "abc\r"],
        ["wrong", "\x7f", "abc\r"],
        ["ac", ["\x1b[D"], "b\r"],
        ["a", "\t", "b\r"],
        ["\x1b[1mabc\r"],
    ],
    ids=["ctrl-v", "esc", "ctrl-backspace", "left", "tab", "pasted escape"],
)
def test_an_unclear_value_is_rejected(connect, pieces):
    console, _ = connect(pieces)
    with pytest.raises(ArgumentValueError, match="the input was discarded"):
        _ask(console)


@pytest.mark.parametrize(
    ("event", "keys"),
    [
        ({"is_down": 1, "key": 0x08, "unit": 8, "repeats": 2}, ["\b", "\b"]),
        ({"is_down": 1, "key": 0x25}, ["\x1b[D"]),
        ({"is_down": 1, "key": 0x25, "modifiers": 0x8}, ["\x1b[1;5D"]),
        ({"is_down": 1, "key": 0x2D, "modifiers": 0x10}, ["\x1b[2;2~"]),
        ({"is_down": 0, "key": 0x12, "unit": ord("€")}, ["€"]),
        ({"is_down": 0, "key": 0x41, "unit": ord("a")}, ["z"]),
        ({"is_down": 1, "key": 0x25, "modifiers": 0x2}, ["z"]),
        ({"kind": 0x10, "is_down": 1, "unit": 1}, ["z"]),
    ],
    ids=["held", "left", "ctrl-left", "shift-insert", "alt code", "release", "digit of an alt code", "focus"],
)
def test_console_events_become_keys(monkeypatch, event, keys):
    events = [{"kind": 1, **event}, {"kind": 1, "is_down": 1, "unit": ord("z")}]

    def read_input(handle, record, size, count):
        for name, value in events.pop(0).items():
            setattr(record._obj, name, value)
        count._obj.value = 1
        return 1

    monkeypatch.setattr(windows_console, "_load_kernel", lambda: SimpleNamespace(ReadConsoleInputW=read_input))
    monkeypatch.setattr(windows_console, "_get_handle", lambda descriptor: None)
    assert windows_console.read_keys(-1) == keys
