"""Unicode, colours and typed input at a Windows console."""

import json
import re
from pathlib import Path

import pytest

from harness.platforms.windows_project import WindowsCommandLine
from harness.platforms.wine import Wine

pytestmark = pytest.mark.long

ENV = {"FACTORYWAGER_STORE": "credential-manager", "FACTORYWAGER_SERVICE": "com.example.console", "PYTHONUTF8": "0"}
TEXT = "Paßwort-für-€"

# Runs SCRIPT with a spy in front of kernel32, and saves what the console was given.  Wine's console accepts every mode
# and interprets no escape sequence, so the legacy console and short writes are simulated.
SPY = """
import ctypes, json, msvcrt, sys
from factorywager.cli import output
from factorywager.system.terminal import windows_console
kernel, writes = windows_console._load_kernel(), []
class Spy:
    def __getattr__(self, name):
        return getattr(kernel, name)
    def SetConsoleMode(self, handle, mode):
        return 0 if LEGACY and mode & 4 else kernel.SetConsoleMode(handle, mode)
    def WriteConsoleW(self, handle, address, units, count, reserved):
        units = min(units, 3001)
        writes.append([ctypes.string_at(address, 2 * units).hex(), windows_console._read_mode(1)])
        return kernel.WriteConsoleW(handle, address, units, count, reserved)
class Errors:
    def write(self, text):
        writes.append([text.encode("utf-16-le").hex(), windows_console._read_mode(2)])
    def flush(self):
        pass
windows_console._load_kernel = Spy
kernel.SetConsoleMode(ctypes.c_void_p(msvcrt.get_osfhandle(1)), 3)
sys.stderr = Errors()
SCRIPT
with open("spied.json", "w") as file:
    json.dump([writes, windows_console._read_mode(1)], file)
"""


def show(wine: Wine, directory: Path, *argv: str, status: int = 0) -> str:
    """The text that a command shows, without the cursor movements that Wine adds."""
    console = wine.console(wine.launcher, *argv, "--color", "never", env=ENV, directory=directory)
    assert console.end() == status, console.screen
    return re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", console.screen)


def spy(wine: Wine, directory: Path, script: str, *, legacy: bool = False) -> tuple[str, set[int], int]:
    """The text written, the modes during the writes, and the mode afterwards."""
    (directory / "spy.py").write_text(SPY.replace("LEGACY", str(legacy)).replace("SCRIPT", script), encoding="utf-8")
    console = wine.console(str(wine.python_home / "python.exe"), "spy.py", env=ENV, directory=directory)
    assert console.end() == 0, console.screen
    writes, after = json.loads((directory / "spied.json").read_text())
    return bytes.fromhex("".join(text for text, _ in writes)).decode("utf-16-le"), {mode for _, mode in writes}, after


def test_values_names_and_errors_are_shown_as_unicode(wine: Wine, windows: WindowsCommandLine, tmp_path: Path) -> None:
    windows.fw("set größe-€", stdin=TEXT, env=ENV)
    assert TEXT in show(wine, tmp_path, "get", "größe-€")
    assert "größe-€" in show(wine, tmp_path, "list")
    assert "пароль" in show(wine, tmp_path, "get", "пароль", status=3)


def test_pipes_get_utf8_whatever_the_code_page(windows: WindowsCommandLine) -> None:
    value = f"{TEXT}\n🔑".encode()
    done = windows.fw("set ключ", stdin=value, env=ENV)
    assert "ключ" in done.err
    assert windows.fw("get -n ключ", env=ENV).out == value


def test_a_long_value_is_not_split_within_a_character(wine: Wine, tmp_path: Path) -> None:
    text, _, _ = spy(wine, tmp_path, "output.write(('x' + '🔑€ß' * 4000).encode())")
    assert text == "x" + "🔑€ß" * 4000


def test_invalid_bytes_are_shown_as_replacement_characters(wine: Wine, tmp_path: Path) -> None:
    assert spy(wine, tmp_path, r"output.write(b'a\xffb')")[0] == "a\ufffdb"


COLOURED = """
out = output.Output()
out.write_table(["NAME"], [["x"]]); out.write_error_text("bad", None)
out.progress("1 of 20"); out.progress("2"); out.progress(None)
"""


def test_colours_are_enabled_and_the_mode_is_restored(wine: Wine, tmp_path: Path) -> None:
    text, modes, after = spy(wine, tmp_path, COLOURED)
    assert "\x1b[1mNAME\x1b[0m" in text
    assert "\x1b[1;31merror:" in text
    assert (modes, after) == ({7}, 3)


def test_a_legacy_console_gets_no_escape_sequences(wine: Wine, tmp_path: Path) -> None:
    text, _, after = spy(wine, tmp_path, f"output.set_color_mode('always'){COLOURED}", legacy=True)
    assert text == "NAME\nx\nerror: bad\n\r\r1 of 20\r       \r2\r \r"
    assert after == 3


def test_a_prompt_keeps_surrogate_pairs_and_restores_the_input_mode(wine: Wine, tmp_path: Path) -> None:
    script = """
from factorywager.system.terminal.windows import Console
from factorywager.errors import DeadlineError
from factorywager.flow import Deadline
console, before = Console(), windows_console._read_mode(0)
try:
    console.ask("🔑 für:", Deadline(0.01), hidden=True)
except DeadlineError:
    assert windows_console._read_mode(0) == before
"""
    assert spy(wine, tmp_path, script)[0] == "🔑 für:\r\n"


@pytest.mark.parametrize(
    ("typed", "stored"),
    [
        (f"{TEXT}-voilà", f"{TEXT}-voilà"),
        ("a€\x7fb", "ab"),
        ("a\x1b[C\x1b[Ab\x1bOPc", "abc"),
        ("\x16\x16pasted", "pasted"),
    ],
    ids=["unicode", "backspace", "arrows and F1", "ctrl-v and a right click"],
)
def test_typed_input_is_stored_as_utf8(
    wine: Wine, windows: WindowsCommandLine, tmp_path: Path, typed: str, stored: str
) -> None:
    name = f"typed-{len(typed)}"
    console = wine.console(wine.launcher, "set", name, env=ENV, directory=tmp_path)
    console.expect(":")
    console.type(f"{typed}\r")
    assert console.end() == 0, console.screen
    assert windows.fw("get -n", name, env=ENV).out == stored.encode()


@pytest.mark.parametrize(("typed", "reason"), [("\x16", "pasted nothing"), ("ac\x1b[Db", "stray key")])
def test_unclear_input_is_rejected(wine: Wine, tmp_path: Path, typed: str, reason: str) -> None:
    console = wine.console(wine.launcher, "set", "unclear", env=ENV, directory=tmp_path)
    console.expect(":")
    console.type(f"{typed}\r")
    assert console.end() == 2, console.screen
    assert reason in re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", console.screen.replace("\x1b[C", " "))
