"""What is pasted at a terminal is stored as it would be from a pipe, apart from its newlines, or is rejected."""

import json
import shlex
import sys
from base64 import encodebytes
from itertools import product
from types import SimpleNamespace

import pytest

from factorywager.errors import ArgumentValueError
from factorywager.system.terminal import unix
from harness.command_line import CommandLine
from harness.parts import require_package
from harness.terminal import Terminal, at_terminal

pytestmark = pytest.mark.posix("pseudo-terminals")

_BODY = encodebytes(b"made up, and not a key; " * 12).decode()
_KEY = f"-----BEGIN PRIVATE KEY-----\n{_BODY}-----END PRIVATE KEY-----\n"
_CERTIFICATE = _KEY.replace("PRIVATE KEY", "CERTIFICATE")
_ACCOUNT = {"type": "service_account", "private_key": _KEY}

_VALUES = {
    "token": "made-up-7Qb2",
    "token-line": "made-up-7Qb2\n",
    "marked-token": "\ufeffmade-up-7Qb2",
    "key": _KEY,
    "unended-key": _KEY.rstrip(),
    "key-with-header": _KEY.replace("-----\n", "-----\nProc-Type: 4,ENCRYPTED\n\n", 1),
    "escaped-key": _KEY.replace("\n", "\\n"),
    "spaced-certificate": _CERTIFICATE.replace("\n", " ").strip() + "\n",
    "chain": _CERTIFICATE + _CERTIFICATE + _KEY,
    "escaped-chain": (_CERTIFICATE + _KEY).replace("\n", "\\n"),
    "commented-key": f"Bag Attributes\n{_KEY}# made up\n",
    "cut-key": _KEY[:150],
    "cut-escaped-key": _KEY.replace("\n", "\\n")[:150],
    "json": json.dumps(_ACCOUNT),
    "indented-json": json.dumps(_ACCOUNT, indent=2) + "\n",
    "lines": "one made-up\n\ntwo\nthree",
    "paragraphs": "line1abc\n\nline2abc\n",
    "unended-paragraphs": "line1abc\n\nline2abc",
    "spaced-paragraphs": "line1abc\n\nline2abc\n\n",
}
# Most terminals send CR for LF, and so tmux sends CR CR for CR LF, as it does before an empty line.
_NEWLINES = {"LF": "\n", "CRLF": "\r\n", "CR": "\r", "CRCR": "\r\r"}
# The questions that ask for a value: the command, and the variable's declaration.
_QUESTIONS = {
    "set": ("set FIRST", ""),
    "setup": ("setup", ""),
    "setting": ("setup", "secret = false\n"),
    "ui": ("ui", ""),
}
# One case of each rule; the others are long.
_QUICK = {
    ("set", "escaped-key", "CR", False),
    ("set", "key", "CRLF", True),
    ("set", "key", "CRCR", False),
    ("set", "token-line", "CRLF", False),
    ("set", "token-line", "CRCR", True),
    ("set", "paragraphs", "CR", True),
    ("set", "cut-key", "CR", True),
    ("setup", "chain", "CR", False),
    ("setting", "lines", "CR", False),
}
_SMOKE = {("ui", "key", "CRCR", True)}


def _list_cases():
    for case in product(_QUESTIONS, _VALUES, _NEWLINES, (True, False)):
        question, value, newline, is_bracketed = case
        if "\n" not in _VALUES[value] and newline != "CR":
            continue
        if question == "setting" and (is_bracketed or value.startswith(("cut", "marked"))):
            continue  # a visible answer is read by the terminal itself, and the user sees it
        marks = [] if case in _QUICK else [pytest.mark.long]
        marks += [pytest.mark.smoke] if case in _SMOKE else []
        yield pytest.param(
            *case, marks=marks, id=f"{question}-{value}-{newline}-{'marked' if is_bracketed else 'bare'}"
        )


def _is_rejected(question: str, value: str, is_bracketed: bool) -> bool:
    if value.startswith("cut"):
        return True
    has_lines = "\n" in _VALUES[value].rstrip()
    if question == "setting":
        return has_lines
    if is_bracketed or question == "ui":
        return False
    return has_lines and value not in ("key", "unended-key", "key-with-header")


def _start(command: CommandLine, question: str) -> Terminal:
    """Run the command in a shell, which then shows the next line that it reads."""
    words, keys = _QUESTIONS[question]
    is_required = "true" if words == "setup" else "false"
    manifest = f'[project]\nname = "shop"\n[secrets.FIRST]\n{keys}[secrets.SECOND]\nrequired = {is_required}\n'
    (command.directory / "factorywager.toml").write_text(manifest)
    if question == "ui":
        require_package("textual")
        command.fw("set FIRST", stdin="before")

    script = f'{shlex.quote(sys.executable)} -m factorywager {words}; echo "ended $?."; read rest; echo "left: $rest."'
    env = {**command.env, "NO_COLOR": "1", "TERM": "xterm"}
    terminal = Terminal(["/bin/sh", "-c", script], env=env, directory=command.directory, size=(120, 30))
    if question == "ui":
        for shown, key in (("stored as", "s"), ("[y/N]", "y")):
            terminal.expect(shown)
            terminal.type(key)
    terminal.expect("Value for FIRST: ", "paste the value")
    return terminal


def _finish(terminal: Terminal) -> None:
    """Check that the shell got no part of a paste."""
    terminal.expect("ended")
    terminal.type("nothing\r")
    terminal.expect("left: nothing.")
    assert terminal.end() == 0


@pytest.mark.parametrize(("question", "value", "newline", "is_bracketed"), list(_list_cases()))
def test_a_paste_is_stored_as_from_a_pipe_or_rejected(command, question, value, newline, is_bracketed):
    text = _VALUES[value]
    pasted = text.replace("\n", _NEWLINES[newline])
    if newline == "CRCR" and value.endswith(("lines", "paragraphs")):
        text = text.replace("\n", "\n\n")  # the empty lines could be the user's own
    terminal = _start(command, question)

    if is_bracketed:
        terminal.type(f"\x1b[200~{pasted}\x1b[201~\r" + "\r" * (value == "cut-key" and question != "ui"))
    elif question == "ui":
        # The End key separates the paste from Enter, as a pause does.
        terminal.type(pasted + "\x1b[F\r" * (6 if value == "cut-key" else 1))
    else:
        terminal.type(pasted if text.endswith("\n") else pasted + "\r" * (6 if value == "cut-key" else 1))

    outcome = terminal.expect("discarded", "Value for SECOND: ", "Done." if question == "ui" else "Stored FIRST")
    if outcome == "Value for SECOND: ":
        terminal.type("second\r")
    elif question == "ui":
        terminal.type("q")
    _finish(terminal)

    assert (outcome == "discarded") == _is_rejected(question, value, is_bracketed)
    stored = command.fw("get -n FIRST", status=None).text  # there is none after a rejection
    if outcome == "discarded":
        assert stored == ("before" if question == "ui" else "")
    else:
        assert stored == text.removeprefix("\ufeff").removesuffix("\n")


def test_repeated_enter_ends_an_incomplete_pem_block(command):
    terminal = _start(command, "set")
    terminal.type(_VALUES["cut-key"] + "\r" * 6)
    terminal.expect("the PEM block has no END line")
    _finish(terminal)


def test_a_block_that_is_pasted_in_parts_is_stored_whole(command):
    terminal = _start(command, "set")
    first, rest = _KEY.split("\n", 1)
    terminal.type(f"\x1b[200~{first}\x1b[201~\r")
    terminal.expect("Paste the rest of the block")
    terminal.type(f"\x1b[200~{rest}\x1b[201~\r")
    _finish(terminal)
    assert command.fw("get FIRST").text == _KEY


@pytest.mark.long
@pytest.mark.smoke
def test_the_rest_of_a_paste_that_is_too_long_does_not_reach_the_shell(command):
    terminal = _start(command, "set")
    terminal.type("\x1b[200~" + f"{'x' * 99}\r" * 12_000 + "\x1b[201~")
    terminal.expect("the input is longer than")
    _finish(terminal)


@pytest.mark.parametrize("value", ["chain", "indented-json"])
def test_a_paste_that_arrives_line_by_line_is_read_to_its_end(value, monkeypatch):
    """A slow connection pauses after each line, for longer than the prompt waits after an ordinary answer."""
    lines = _VALUES[value].encode().splitlines(keepends=True)

    def read_into(descriptor, into, deadline):
        if not lines or deadline.seconds < 0.2:
            return None
        line = lines.pop(0)
        into[: len(line)] = line
        return len(line)

    monkeypatch.setattr(unix, "open_terminal", lambda path: -1)
    monkeypatch.setattr(unix, "read_into", read_into)
    monkeypatch.setattr(unix, "Deadline", lambda seconds: SimpleNamespace(seconds=seconds, passed=False))
    with pytest.raises(ArgumentValueError, match="several lines"):
        unix.Terminal()._read_hidden(unix.Deadline(60), SimpleNamespace(resumed=False))
    assert lines == []


def test_setup_stores_a_password_that_is_pasted_after_ctrl_v(command):
    (command.directory / "factorywager.toml").write_text('[project]\nname = "shop"\n[secrets.DB_PASSWORD]\n')
    terminal = at_terminal(command, "setup", TERM="xterm")
    for question in ("Value for DB_PASSWORD: ", "Type it again: "):
        terminal.expect(question)
        terminal.type("\x16\x1b[200~made-up-7Qb2\x1b[201~\r")
    assert terminal.end() == 0
    assert command.fw("get -n DB_PASSWORD").text == "made-up-7Qb2"
