"""Hints on Windows name commands that work there."""

import json
import os
import re
import sys
from pathlib import Path

import pytest

from factorywager.model.shell import join_arguments, join_command
from harness.platforms.powershell import run_powershell
from harness.platforms.windows_project import WindowsCommandLine
from harness.platforms.wine import Wine
from harness.runner import Result

pytestmark = pytest.mark.long

WORDS = ["plain", "two words", "C:\\My Files\\.env", "it's", "a&b|c<d>^", "a,b;(c)", "@dev", "ü€", "50%", "%OS%"]
WORDS += ["$HOME", "$(exit)", "a`b", 'say "hi" & bye', "it's $5", "“quoted”", "#1", "{a}"]
PRINT = "import json, sys; print(json.dumps(sys.argv[1:]))"


def quote_as_on_windows(monkeypatch: pytest.MonkeyPatch, program: str, words: list[str], *, cmd: bool) -> str:
    with monkeypatch.context() as patch:
        patch.setattr(sys, "platform", "win32")
        patch.setenv("PROMPT", "$P$G") if cmd else patch.delenv("PROMPT", raising=False)
        return f"{join_command([program])} {join_arguments(words)}"


def run_in_cmd(wine: Wine, line: str, env: dict[str, str] | None = None) -> Result:
    return wine.python(
        "-c", "import subprocess, sys; sys.exit(subprocess.call(sys.argv[1], shell=True))", line, env=env
    )


def _make_command_line(wine: Wine, typed: str, directory: Path) -> WindowsCommandLine:
    """The command line in this directory, for a user who starts it as ``typed``."""
    code = (
        "import os, sys; os.chdir(sys.argv[1]); del sys.argv[:2]; from factorywager.cli.main import program; program()"
    )
    program = [wine.path(wine.python_home / "python.exe"), "-c", code, wine.path(directory), typed]
    return WindowsCommandLine(wine, {"FACTORYWAGER_HOME": wine.path(directory / "h")}, program)


def test_quoted_arguments_survive_cmd(wine: Wine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "show.py").write_text(PRINT)
    words = [wine.path(tmp_path / "show.py"), *WORDS, "C:\\folder\\"]
    done = run_in_cmd(
        wine, quote_as_on_windows(monkeypatch, wine.path(wine.python_home / "python.exe"), words, cmd=True)
    )
    assert done.json() == words[1:], done


def test_quoted_arguments_survive_powershell(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    program = tmp_path / "my python"
    program.symlink_to(sys.executable)
    line = quote_as_on_windows(monkeypatch, str(program), ["-c", PRINT, *WORDS], cmd=False)
    done = run_powershell(line, os.environ, tmp_path)
    assert json.loads(done.stdout) == WORDS, done


@pytest.mark.parametrize(("typed", "shown"), [("C:\\bin\\factorywager.exe", "factorywager"), ("C:\\bin\\fw.exe", "fw")])
def test_fw_is_suggested_only_to_those_who_typed_it(wine: Wine, tmp_path: Path, typed: str, shown: str) -> None:
    (tmp_path / ".env").write_text("API_TOKEN=made-up-token-1234\n")
    cli = _make_command_line(wine, typed, tmp_path)
    outputs = [cli.fw("import --only NONE", status=3), cli.fw("import"), cli.fw("import --undo")]
    text = "".join(done.output for done in outputs)
    assert set(re.findall(r"\b(fw|factorywager) (?:run|import|get|list)", text)) == {shown}


def test_cmd_command_that_migrate_suggests_for_a_pem_file_stores_the_file(
    wine: Wine, windows: WindowsCommandLine, tmp_path: Path
) -> None:
    pem = "-----BEGIN PRIVATE KEY-----\nTWFkZSB1cA==\n-----END PRIVATE KEY-----"
    (tmp_path / "key.pem").write_text(pem)
    done = _make_command_line(wine, "factorywager", tmp_path).fw("migrate key.pem", status=2)
    (line,) = re.findall(r'cmd /c "fw set NAME < FILE"', done.err)
    line = line.replace("fw", f"{wine.path(wine.python_home / 'python.exe')} -m factorywager")
    env = {"PYTHONPATH": wine.path(Path(__file__).parents[3] / "src"), "FACTORYWAGER_SERVICE": "com.example.hints"}
    assert run_in_cmd(wine, line.replace("FILE", wine.path(tmp_path / "key.pem")), env).status == 0
    assert windows.fw("get -n NAME", env=env).out == pem.encode()


def test_a_utf16_file_gets_no_advice_about_iconv(windows: WindowsCommandLine) -> None:
    done = windows.fw("set name", stdin="made up".encode("utf-16"), status=2)
    assert "Notepad" in done.err
    assert "iconv" not in done.err


def test_vault_unlock_fails_on_windows_and_suggests_a_working_alternative(
    wine: Wine, windows: WindowsCommandLine, tmp_path: Path
) -> None:
    (tmp_path / "passphrase").write_text("a made-up passphrase of some length")
    env = {"FACTORYWAGER_HOME": wine.path(tmp_path / "home"), "FACTORYWAGER_STORE": "vault"}
    known = {**env, "FACTORYWAGER_VAULT_PASSPHRASE_FILE": wine.path(tmp_path / "passphrase")}
    windows.fw("vault init --mode passphrase", env=known)
    windows.fw("set name", stdin="made up", env=known)
    done = windows.fw("get name", env=env, status=5)
    assert "store unlock" not in done.err
    done = windows.fw("vault unlock", env=env, status=10)
    assert "requires the Linux kernel keyring" in done.err
    (step,) = re.findall("`fw (.*?)`", done.err)
    windows.fw(step, env=known)
    assert windows.fw("get -n name", env=env).out == b"made up"
