"""The keys that people press at a hidden prompt: a value is what they meant, or is rejected."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from factorywager.errors import ArgumentValueError
from factorywager.system.terminal.input_buffer import InputBuffer, Purpose

CTRL_A, CTRL_U, CTRL_V, CTRL_W, ESC, BACKSPACE = "\x01", "\x15", "\x16", "\x17", "\x1b", "\x7f"
UP, RIGHT, LEFT, HOME, END, DELETE = "\x1b[A", "\x1b[C", "\x1b[D", "\x1b[1~", "\x1b[4~", "\x1b[3~"
SHIFT_INSERT, FOCUS = "\x1b[2;2~", "\x1b[O\x1b[I"
PAUSE = "…"


def paste(text: str) -> str:
    return f"\x1b[200~{text}\x1b[201~"


def read(keys: str, purpose: Purpose = "value") -> str:
    """The answer to these keys and Enter."""
    with InputBuffer(purpose) as typed:
        ended = False
        for key in keys + "\r":
            assert not ended
            if key == PAUSE:
                typed.pause()
            else:
                ended = any(typed.add(byte) for byte in key.encode())
        assert ended
        answer = typed.finish(has_extra_lines=False)
        return str(answer.view, "utf-8")


_MEANT = {
    "typed": "abc",
    "pasted": paste("abc"),
    "ctrl-v, paste": CTRL_V + paste("abc"),
    "ctrl-v twice, paste": CTRL_V * 2 + FOCUS + paste("abc"),
    "ctrl-v twice, unmarked paste": CTRL_V * 2 + "abc",
    "shift-insert, paste": SHIFT_INSERT + paste("abc"),
    "esc, paste": ESC + paste("abc"),
    "esc, enter": "abc" + ESC,
    "focus": "a" + FOCUS + "bc" + FOCUS,
    "alt-letters around a paste": PAUSE + ESC + "v" + paste("abc") + ESC + "x",
    "alt-tab": ESC + "\t" + paste("abc"),
    "keys that move nothing": LEFT + HOME + "a" + UP + RIGHT + END + DELETE + "\x1bOP\x1b[15~bc",
    "left at the end": "abc" + LEFT,
    "left and back": "ab" + LEFT + RIGHT + "c",
    "home and back": "ab" + HOME + END + "c",
    "backspaces": "abé" + BACKSPACE + "x\bc",
    "ctrl-w": "one two" + CTRL_W * 2 + "abc",
    "erased tab": "abc\t" + PAUSE + BACKSPACE,
    "erased control key": "ab" + CTRL_A + BACKSPACE + "c",
    "started over": "x" + LEFT + "y" + ESC + "z" + CTRL_V + CTRL_U + "abc",
}
_UNCLEAR = {
    "ctrl-v alone": CTRL_V,
    "ctrl-v twice": CTRL_V * 2,
    "ctrl-v after a prefix": "Bearer " + CTRL_V,
    "shift-insert after a prefix": "Bearer " + SHIFT_INSERT,
    "quoted ctrl-w": "a b" + CTRL_V + CTRL_W + "c",
    "control key": CTRL_A + paste("abc"),
    "control key below an erasure": "a" + CTRL_A + "b" + CTRL_A + BACKSPACE,
    "left, letter": "ac" + LEFT + "b",
    "left twice, right, letter": "acd" + LEFT * 2 + RIGHT + "b",
    "left, backspace": "abxc" + LEFT + BACKSPACE,
    "ctrl-left, letter": "bc\x1b[1;5Da",
    "home, paste": "bc" + HOME + paste("a"),
    "home, delete": paste("xabc") + HOME + DELETE,
    "esc or alt, letter": ESC + "abc",
    "esc, letter, paste": ESC + PAUSE + "a" + paste("bc"),
    "alt-b, alt-d": paste("a bc") + ESC + "b" + ESC + "d",
    "esc between pastes": paste("wrong") + ESC + paste("abc"),
    "alt-backspace": "wrong" + ESC + BACKSPACE + "abc",
    "alt-bracket": "abc" + ESC + "[",
    "keypad digit": "abc\x1bOq",
    "F1 on the Linux console": "abc\x1b[[A",
    "leading tab": "\tabc",
    "trailing tab": paste("abc") + "\t",
    "tab key": "a\t" + PAUSE + "bc",
    "tab, paste": "a\t" + paste("b") + "c",
}


@pytest.mark.parametrize("keys", _MEANT.values(), ids=_MEANT)
def test_a_value_is_what_was_meant(keys):
    assert read(keys) == "abc"


@pytest.mark.parametrize("purpose", ["value", "new passphrase"])
@pytest.mark.parametrize("keys", _UNCLEAR.values(), ids=_UNCLEAR)
def test_an_unclear_answer_is_rejected(keys, purpose):
    with pytest.raises(ArgumentValueError, match="the input was discarded"):
        read(keys, purpose)


@pytest.mark.parametrize(("keys", "value"), [("a\t\tb", "a\t\tb"), (paste("\ta\x01\x16\t"), "\ta\x01\x16\t")])
def test_pasted_control_characters_are_kept(keys, value):
    assert read(keys) == value


@pytest.mark.parametrize(
    ("keys", "passphrase"),
    [
        ("a\t" + PAUSE + "b" + CTRL_A, "a\tb\x01"),
        ("a" + CTRL_V + CTRL_W, "a\x17"),
        ("ac" + LEFT + "b" + ESC + "x", "acb"),
        (CTRL_V + paste("abc"), "\x1b[200~abc"),
        (ESC + paste("abc"), "[200~abc"),
    ],
)
def test_a_passphrase_that_was_set_with_stray_keys_unlocks_with_them(keys, passphrase):
    """These are the bytes that 1.8.5 reads."""
    assert read(keys, "unstored") == passphrase


@pytest.mark.parametrize("key", [CTRL_V, ESC])
def test_a_new_passphrase_is_rejected_after_a_key_that_would_spoil_the_paste_when_unlocking(key):
    with pytest.raises(ArgumentValueError, match="stray key"):
        read(key + paste("abc"), "new passphrase")


@given(st.lists(st.sampled_from(["a", "[", "\t", PAUSE, CTRL_A, CTRL_V, ESC, LEFT, END, FOCUS, paste("b")])))
def test_the_keys_that_set_a_passphrase_unlock_it(keys):
    try:
        passphrase = read("".join(keys), "new passphrase")
    except ArgumentValueError:
        return
    assert read("".join(keys), "unstored") == passphrase


_BLOCK = "-----BEGIN OpenVPN tls-crypt-v2 client key-----\nbWFkZSB1cA==\n-----END OpenVPN tls-crypt-v2 client key-----"
_HEADED = "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n\nbWFkZSB1cA==\n-----END RSA PRIVATE KEY-----"


def test_an_unmarked_block_may_have_a_hyphen_in_its_label():
    assert read(_BLOCK.replace("\n", "\r")) == _BLOCK


@pytest.mark.parametrize("block", [_BLOCK, _HEADED], ids=["plain", "with a header"])
@pytest.mark.parametrize("newline", ["", "\r"], ids=["bare lines", "whole lines"])
def test_a_block_may_be_pasted_line_by_line(block, newline):
    assert read("\r".join(paste(line + newline) for line in block.split("\n"))) == block


def test_enter_adds_no_empty_line_after_a_part_that_ends_with_a_newline():
    begin, body, end = _BLOCK.split("\n")
    assert read(paste(f"{begin}\r{body}\r") + "\r" + paste(end)) == _BLOCK


def test_parts_with_different_newlines_are_rejected():
    begin, body, end = _BLOCK.split("\n")
    with pytest.raises(ArgumentValueError, match="empty line"):
        read(paste(begin) + "\r" + paste(f"{body}\r\r{end}"))


def test_a_second_enter_rejects_a_pasted_part_of_a_block():
    with pytest.raises(ArgumentValueError, match="no END line"):
        read(paste(_BLOCK[:55]) + "\r")
