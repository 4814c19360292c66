"""`fw ui` on real terminals: it leaves no output behind."""

import subprocess
import sys
from pathlib import Path

import pytest

pytest.importorskip("textual", reason="the extra `ui` is not installed")

from factorywager.testing.waiting import eventually
from harness.command_line import CommandLine
from harness.parts import require
from harness.terminal import Terminal

_VALUE = "made-up-9Xc4bY81"
_PROGRAM = [sys.executable, "-m", "factorywager"]


@pytest.mark.smoke
@pytest.mark.long
def test_ui_leaves_no_output_or_title_on_the_terminal_after_exit(command: CommandLine) -> None:
    command.fw("set token", stdin=_VALUE)
    terminal = Terminal(
        [*_PROGRAM, "ui"], env={**command.env, "TERM": "xterm-256color"}, directory=command.directory, size=(80, 24)
    )
    terminal.expect("\x1b[?1049h")  # xterm's second screen, which has no scroll-back
    terminal.expect("token")
    terminal.type("v")
    drawn = {"hides in", "fw get token"}  # in either order
    drawn.remove(terminal.expect(*drawn))
    terminal.expect(*drawn)
    terminal.type("q")
    assert terminal.end() == 0
    before, _, after = terminal.screen.rpartition("\x1b[?1049l")
    assert before
    assert "token" not in after
    for title in ("\x1b]0;", "\x1b]1;", "\x1b]2;"):
        assert title not in terminal.screen


@pytest.mark.smoke
@pytest.mark.long
def test_ui_works_in_tmux_and_leaves_no_value_in_the_scrollback(command: CommandLine, tmp_path: Path) -> None:
    (tmux,) = require("tmux")
    command.fw("set token", stdin=_VALUE)

    def run(*words: str) -> str:
        line = [tmux, "-S", str(tmp_path / "socket"), "-f", "/dev/null", *words]
        return subprocess.run(
            line, env=command.env, cwd=command.directory, capture_output=True, text=True, check=True, timeout=60
        ).stdout

    run("new-session", "-d", "-x", "80", "-y", "24", "sh")
    try:
        run("send-keys", f"{' '.join(_PROGRAM)} ui; echo left", "Enter")
        eventually(lambda: "1 secret in the vault" in run("capture-pane", "-p"), "the screen")
        run("send-keys", "gGjkhln", "Enter", "hd")  # in one burst; only the last key is an action
        eventually(lambda: "Delete the secret? [y/N]" in run("capture-pane", "-p"), "the question")
        run("send-keys", "Enter", "/dy")
        eventually(lambda: "No matches" in run("capture-pane", "-p"), "the filter")
        run("send-keys", "Escape")
        eventually(lambda: "stored as" in run("capture-pane", "-p"), "the details")
        run("send-keys", "v")
        eventually(lambda: _VALUE in run("capture-pane", "-p"), "the value")
        run("send-keys", "C-c")
        eventually(lambda: "left\n" in run("capture-pane", "-p"), "the end")
        assert _VALUE not in run("capture-pane", "-p", "-S", "-")
    finally:
        run("kill-server")


@pytest.mark.smoke
@pytest.mark.long
@pytest.mark.parametrize("paste", ["\x1b[200~{}\x1b[201~", "{}\r"], ids=["bracketed", "unmarked"])
def test_a_pasted_key_keeps_its_newlines(command: CommandLine, paste: str) -> None:
    key = f"-----BEGIN KEY-----\n{_VALUE}\n-----END KEY-----"
    command.fw("set token", stdin="made-up")
    terminal = Terminal(
        [*_PROGRAM, "ui"], env={**command.env, "TERM": "xterm-256color"}, directory=command.directory, size=(80, 24)
    )
    terminal.expect("stored as")
    terminal.type("s")
    terminal.expect("[y/N]")
    terminal.type("y")
    terminal.expect("paste the value")
    terminal.type(paste.format(key.replace("\n", "\r")))  # as tmux pastes
    terminal.expect("•")
    terminal.type("\r")
    terminal.expect("Done.")
    terminal.type("q")
    assert terminal.end() == 0
    assert command.fw("get -n token").out == key.encode()


@pytest.mark.smoke
@pytest.mark.long
def test_text_pasted_into_the_list_runs_nothing(command: CommandLine) -> None:
    command.fw("set token", stdin="made-up")
    terminal = Terminal(
        [*_PROGRAM, "ui"], env={**command.env, "TERM": "xterm-256color"}, directory=command.directory, size=(80, 24)
    )
    terminal.expect("stored as")
    terminal.type("dy-0123456789-0123456789\x1b[As")  # the arrow key ends the paste
    assert terminal.expect("fw set token", "fw delete token") == "fw set token"
    terminal.type("\x03")
    assert terminal.end() == 0
    assert command.fw("get -n token").out == b"made-up"


def test_ui_fails_without_a_terminal_and_suggests_status_all(command: CommandLine) -> None:
    done = command.fw("ui", status=8)
    assert "`fw status --all`" in done.err
