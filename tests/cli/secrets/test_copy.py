"""`--copy`: the value is on the clipboard of a real desktop or terminal and nowhere else, and is gone in time."""

import os
import re
import socket
import sys
from base64 import b64encode
from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.cli.secrets.commands.copying import choose_clipboard
from factorywager.model import Secret
from factorywager.system.clipboard.fingerprint import ValueFingerprint
from factorywager.system.clipboard.keeper import KINDS
from factorywager.system.clipboard.programs import ProgramClipboard
from factorywager.system.clipboard.wayland import supports_data_control
from harness.command_line import CommandLine
from harness.memory import occurrences
from harness.parts import require
from harness.process import eventually
from harness.servers.display import Sway, XDisplay
from harness.terminal import Terminal

pytestmark = pytest.mark.external

VALUE = "made up: 7Qb2aZ93 ü\n"
LATER = "600"  # seconds, which no test lasts


@pytest.fixture
def token(command: CommandLine) -> Iterator[CommandLine]:
    """An entry to copy; no process of the test outlives it."""
    command.fw("set token", stdin=f"{VALUE}\n")
    yield command
    for keeper in _keepers():
        os.kill(keeper, 9)


@pytest.fixture(scope="module")
def x() -> Iterator[XDisplay]:
    display = XDisplay()
    yield display
    display.stop()


@pytest.fixture(scope="module")
def sway() -> Iterator[Sway]:
    display = Sway()
    yield display
    display.stop()


@pytest.fixture(params=["x", "sway"])
def desktop(request: pytest.FixtureRequest, token: CommandLine) -> XDisplay | Sway:
    display = request.getfixturevalue(request.param)
    token.env.update(display.variables)
    return display


def _keepers() -> list[int]:
    """The processes that keep a clipboard for this test."""
    home = f"HOME={os.environ['HOME']}".encode()
    return [
        int(process.name)
        for process in Path("/proc").glob("[0-9]*")
        if b"clipboard.keeper" in _read(process / "cmdline") and home in _read(process / "environ").split(b"\0")
    ]


def _read(path: Path) -> bytes:
    try:
        return path.read_bytes()
    except OSError:
        return b""


def test_get_with_copy_flag_puts_the_secret_on_the_clipboard_without_printing_it(
    desktop: XDisplay | Sway, token: CommandLine
) -> None:
    done = token.fw("get token --copy")
    assert done.out == b""
    assert "copied to the clipboard, which will be cleared in 45 seconds" in done.err
    assert "7Qb2" not in done.err
    assert desktop.paste() == VALUE.encode()
    assert not [file for file in Path(os.environ["HOME"]).rglob("*") if file.is_file() and b"7Qb2" in file.read_bytes()]


def test_clipboard_is_cleared_after_the_timeout(desktop: XDisplay | Sway, token: CommandLine) -> None:
    token.fw("get token --clear 1")
    eventually(lambda: not desktop.paste(), "the clipboard is empty")
    eventually(lambda: not _keepers(), "the process has ended")
    assert list(Path(os.environ["HOME"]).rglob("clipboard/*")) == []


def test_clearing_keeps_text_that_was_copied_later(desktop: XDisplay | Sway, token: CommandLine) -> None:
    token.fw("get token --clear 1")
    desktop.copy("another text")
    eventually(lambda: not _keepers(), "the process has ended")
    assert desktop.paste() == b"another text"


def test_value_taken_over_by_a_clipboard_manager_is_still_cleared(desktop: XDisplay | Sway) -> None:
    environment = {**os.environ, **desktop.variables}
    clipboard = KINDS["wayland" if isinstance(desktop, Sway) else "xclip"](environment)
    value = Secret(VALUE)
    clipboard.put(value)
    desktop.copy(VALUE)
    eventually(lambda: clipboard.wait(0.1) and not clipboard.is_serving, "the other program has it")
    assert clipboard.holds(ValueFingerprint(value))
    assert not clipboard.holds(ValueFingerprint(Secret("another")))
    clipboard.empty()
    assert desktop.paste() == b""


def test_second_copy_replaces_the_first_clear_timer(desktop: XDisplay | Sway, token: CommandLine) -> None:
    token.fw("get token --clear", LATER)
    (first,) = _keepers()
    assert len(list(Path(os.environ["HOME"]).rglob("clipboard/*"))) == 1  # tells the processes whose turn it is
    token.fw("get token --clear", LATER)
    eventually(lambda: first not in _keepers(), "the first process has ended")
    assert desktop.paste() == VALUE.encode()
    assert len(_keepers()) == 1


def test_copied_value_stays_on_the_clipboard_after_the_terminal_closes(
    desktop: XDisplay | Sway, token: CommandLine
) -> None:
    line = [sys.executable, "-m", "factorywager", "get", "token", "--clear", LATER]
    terminal = Terminal(line, env=token.env, directory=token.directory)
    terminal.expect("copied to the clipboard")
    assert terminal.end() == 0
    assert desktop.paste() == VALUE.encode()
    assert len(_keepers()) == 1


def test_clear_0_never_clears_the_clipboard(desktop: XDisplay | Sway, token: CommandLine) -> None:
    token.fw("get token --clear", LATER)
    (first,) = _keepers()
    done = token.fw("get token --clear 0 --json")
    assert done.json()["cleared"] is None
    eventually(lambda: first not in _keepers(), "the process that would empty it has ended")
    assert desktop.paste() == VALUE.encode()
    desktop.copy("another text")
    eventually(lambda: not _keepers(), "the process has ended")


@pytest.mark.unmeasured
def test_background_process_that_clears_the_x11_clipboard_keeps_no_secret_in_memory(
    x: XDisplay, token: CommandLine
) -> None:
    token.env.update(x.variables)
    token.fw("get token --clear", LATER)
    (keeper,) = _keepers()
    eventually(lambda: not occurrences(keeper, VALUE.encode()), "the value is wiped")
    assert occurrences(keeper, b"clipboard.keeper")


def test_set_generate_and_otp_copy_instead_of_printing(x: XDisplay, token: CommandLine) -> None:
    token.env.update(x.variables)
    done = token.fw("set new --generate --copy")
    assert done.out == b""
    assert x.paste() + b"\n" == token.fw("get new").out
    token.fw("set account", stdin="JBSWY3DPEHPK3PXP")
    assert token.fw("otp account --copy").out == b""
    assert re.fullmatch(rb"\d{6}", x.paste())


def test_get_token_copies_instead_of_printing(x: XDisplay, token: CommandLine) -> None:
    token.env.update(x.variables)
    token.fw("store-token", stdin="example-token")
    assert token.fw("get-token --copy").out == b""
    assert x.paste() == b"example-token"


@pytest.mark.long
def test_get_copy_puts_only_the_first_line_of_a_pass_style_entry_on_the_clipboard_by_default(
    x: XDisplay, token: CommandLine
) -> None:
    token.env.update(x.variables)
    entry, key = b"made-up\nlogin: alice\notpauth://totp/a?secret=JBSWY3DPEHPK3PXP", b"-----BEGIN X-----\nmade up"
    for value, more, copied, note in [
        (entry, (), b"made-up", "--lines all"),
        (entry, ("--lines", "all"), entry, ""),
        (key, (), key, "--lines first"),
    ]:
        token.fw("set entry", stdin=value)
        done = token.fw("get entry --copy", *more)
        assert x.paste() == copied
        assert note in done.err


def test_wayland_copy_sets_the_password_manager_hint(sway: Sway, token: CommandLine) -> None:
    token.env.update(sway.variables)
    token.fw("get token --copy")
    assert sway.paste("--type", "x-kde-passwordManagerHint") == b"secret"
    assert sway.paste("--list-types").splitlines()[0] == b"text/plain;charset=utf-8"


def test_get_with_copy_flag_puts_a_1_mb_secret_on_the_wayland_clipboard_untruncated(
    sway: Sway, token: CommandLine
) -> None:
    token.env.update(sway.variables)
    token.fw("set long", stdin=b"x" * 1_000_000)
    token.fw("get long --copy")
    assert len(sway.paste()) == 1_000_000


def test_xsel_is_used_if_xclip_is_missing(x: XDisplay, token: CommandLine, tmp_path: Path) -> None:
    (xsel,) = require("xsel")
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/xsel").symlink_to(xsel)
    token.env.update(x.variables, PATH=str(tmp_path / "bin"))
    token.fw("get token --clear", LATER)
    assert x.paste() == VALUE.encode()
    token.fw("get token --clear 1")
    eventually(lambda: not x.paste(), "the clipboard is empty")
    assert not list(Path(os.environ["HOME"]).rglob("xsel.log"))


# What other systems' programs do, as far as their command lines are concerned: they copy, print, or empty.
_DOUBLE = """#!/bin/sh
case "$0 $*" in
*-get*|*Get-Clipboard*) cat "${0%/*}/there" ;;
*Clear*) : > "${0%/*}/there" ;;
*) cat > "${0%/*}/there" ;;
esac
"""


@pytest.mark.parametrize("name", ["termux", "powershell"])
def test_termux_and_powershell_clipboards_are_set_and_cleared(name: str, tmp_path: Path) -> None:
    for program in ("termux-clipboard-set", "termux-clipboard-get", "powershell.exe"):
        (tmp_path / program).write_text(_DOUBLE)
        (tmp_path / program).chmod(0o755)
    clipboard = ProgramClipboard(name, {"PATH": f"{tmp_path}:{os.environ['PATH']}"})
    value = Secret(VALUE)
    clipboard.put(value)
    assert (tmp_path / "there").read_text() == VALUE
    assert clipboard.holds(ValueFingerprint(value))
    assert not clipboard.holds(ValueFingerprint(Secret("another")))
    clipboard.empty()
    assert (tmp_path / "there").read_text() == ""


@pytest.mark.parametrize(
    ("environment", "programs", "kind"),
    [
        (
            {"WSL_DISTRO_NAME": "Debian", "DISPLAY": ":0", "WAYLAND_DISPLAY": "wayland-0"},
            "powershell.exe xclip",
            "powershell",
        ),
        ({}, "termux-clipboard-set", "termux"),
        ({"DISPLAY": ":0"}, "xsel", "xsel"),
        ({"DISPLAY": ":0"}, "xsel xclip", "xclip"),
        ({"DISPLAY": "localhost:10.0", "SSH_CONNECTION": "x"}, "xclip", "xclip"),
        ({"DISPLAY": ":0", "WAYLAND_DISPLAY": "gone"}, "xclip", "xclip"),
    ],
)
def test_choose_clipboard_depends_on_the_environment_and_installed_tools(
    environment: dict[str, str], programs: str, kind: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for program in programs.split():
        (tmp_path / program).touch(0o755)
    for name, value in environment.items():
        monkeypatch.setenv(name, value)
    assert choose_clipboard({**environment, "PATH": str(tmp_path)}) == kind


def test_wayland_socket_in_the_working_directory_is_not_contacted(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Without XDG_RUNTIME_DIR, the name of a display is no path; in /tmp, another user could listen there."""
    monkeypatch.chdir(tmp_path)
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind("wayland-0")
        listener.listen()
        listener.setblocking(False)
        assert not supports_data_control({"WAYLAND_DISPLAY": "wayland-0"})
        with pytest.raises(BlockingIOError):
            listener.accept()


@pytest.mark.parametrize(
    ("variables", "said"),
    [
        ({"DISPLAY": ":0", "PATH": "/nowhere"}, "hint: install xclip"),
        ({}, "no clipboard is available"),
        ({"DISPLAY": ":9999"}, "cannot access the clipboard: xclip"),
    ],
)
def test_copy_fails_if_no_clipboard_is_available(variables: dict[str, str], said: str, token: CommandLine) -> None:
    require("xclip")
    done = token.fw("get token --copy", env=variables, status=17)
    assert done.out == b""
    assert said in done.err
    assert _keepers() == []


def test_set_generate_stores_the_value_even_if_copying_to_the_clipboard_fails(token: CommandLine) -> None:
    require("xclip")
    done = token.fw("set new --generate --copy", env={"DISPLAY": ":9999"}, status=17)
    assert "Stored com.factorywager.cli/new" in done.err
    assert len(token.fw("get new").out) == 33


# --- OSC 52 ---------------------------------------------------------------------------------


def _at_terminal(token: CommandLine, *argv: str, **variables: str) -> Terminal:
    env = {**token.env, "TERM": "xterm-256color", "SSH_CONNECTION": "made up", "COLUMNS": "200", **variables}
    return Terminal(argv or _get(), env=env, directory=token.directory)


def _get(*options: str) -> list[str]:
    return [sys.executable, "-m", "factorywager", "get", "token", "--copy", *options]


SEQUENCE = f"\x1b]52;c;{b64encode(VALUE.encode()).decode()}\a"


def test_copy_over_ssh_uses_osc_52(token: CommandLine) -> None:
    terminal = _at_terminal(token, *_get("--clear", "0"))
    terminal.expect(SEQUENCE)
    terminal.expect("(OSC 52, which some terminals ignore); it will not be cleared")
    assert terminal.end() == 0


def test_osc_52_clipboard_is_cleared_unconditionally_after_the_timeout(token: CommandLine) -> None:
    shell = ["/bin/sh", "-c", '"$@"; read line', "sh", *_get("--clear", "1")]
    terminal = _at_terminal(token, *shell)
    terminal.expect(SEQUENCE)
    terminal.expect("cleared in 1 second, even if you copy something else")
    terminal.expect("\x1b]52;c;IA==\a\x1b]52;c;\a")
    terminal.type("\n")
    assert terminal.end() == 0


def test_osc_52_clipboard_is_cleared_early_when_the_session_ends(token: CommandLine) -> None:
    terminal = _at_terminal(token, *_get("--clear", LATER))
    terminal.expect(SEQUENCE)
    terminal.expect("\x1b]52;c;IA==\a\x1b]52;c;\a")
    assert terminal.end() == 0


def test_copy_works_through_gnu_screen(token: CommandLine) -> None:
    (screen,) = require("screen")
    token.fw("set token", stdin=b"x" * 1000)
    (token.directory / "screenrc").write_text("startup_message off\n")
    directory = token.directory / "screens"
    directory.mkdir(0o700)
    terminal = _at_terminal(
        token, screen, "-c", "screenrc", *_get("--clear", "0"), SCREENDIR=str(directory), SHELL="/bin/sh"
    )
    terminal.expect(f"\x1b]52;c;{b64encode(b'x' * 1000).decode()}\a")
    assert terminal.end() == 0


def test_copy_works_through_tmux_and_leaves_no_buffer(token: CommandLine) -> None:
    (tmux,) = require("tmux")
    line = f"{' '.join(_get('--clear', '0'))}; {tmux} list-buffers; echo buffers: none; read line"
    terminal = _at_terminal(token, tmux, "-f", os.devnull, "-S", "socket", "new-session", line)
    terminal.expect(f"52;;{b64encode(VALUE.encode()).decode()}\a")
    terminal.expect("buffers: none")
    assert "factorywager:" not in terminal.screen
    terminal.type("\n")
    assert terminal.end() == 0


def test_copy_reports_if_tmux_finds_no_terminal_clipboard(token: CommandLine) -> None:
    (tmux,) = require("tmux")
    line = f"{' '.join(_get())}; read line"
    terminal = _at_terminal(token, tmux, "-f", os.devnull, "-S", "socket", "new-session", line, TERM="screen")
    terminal.expect("tmux reports that your terminal has no clipboard")
    terminal.type("\n")
    assert terminal.end() == 0
