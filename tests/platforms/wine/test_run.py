"""`run` on Windows: the command has its values, its console and its exit status, and ends with `run`."""

from pathlib import Path

import pytest

from harness.platforms.windows_project import WindowsCommandLine
from harness.platforms.wine import Wine

pytestmark = pytest.mark.long  # Windows starts slowly

VALUE = "made up: %PATH% ü"
STORE = {"FACTORYWAGER_STORE": "credential-manager", "FACTORYWAGER_SERVICE": "com.example.run"}
REFERENCE = "fw://com.example.run/token"


@pytest.fixture(scope="module")
def windows(wine: Wine) -> WindowsCommandLine:
    """The command line, with the secret of `REFERENCE` stored."""
    windows = WindowsCommandLine(wine, STORE)
    windows.fw("set token --yes", stdin=VALUE)
    return windows


def test_references_are_replaced_whatever_the_case_of_their_names(
    wine: Wine, windows: WindowsCommandLine, tmp_path: Path
) -> None:
    (tmp_path / ".env").write_text(f"Api_Token={REFERENCE}\nPlain=x\n")
    code = "import os, sys; sys.stdout.buffer.write(ascii([os.environ['API_TOKEN'], os.environ['PLAIN']]).encode())"
    done = windows.fw(
        "run --env-file", wine.path(tmp_path / ".env"), "--", windows.python, "-c", code, env={"API_TOKEN": "outer"}
    )
    assert done.text == ascii([VALUE, "x"]), done
    code = "import os; print('API_TOKEN' in os.environ)"
    hidden = windows.fw("run --except api_token --", windows.python, "-c", code, env={"API_TOKEN": "x"})
    assert hidden.out.split() == [b"False"], hidden


def test_run_passes_through_standard_streams_and_the_full_32_bit_exit_status(
    wine: Wine, windows: WindowsCommandLine
) -> None:
    inner = "import ctypes, sys; print(sys.stdin.read(), flush=True); ctypes.windll.kernel32.ExitProcess(0xC0000005)"
    outer = (
        "import json, subprocess, sys\n"
        f"line = [{wine.launcher!r}, 'run', '--', sys.executable, '-c', sys.argv[1]]\n"
        "done = subprocess.run(line, input=b'typed', capture_output=True)\n"
        "print(json.dumps([done.returncode, done.stdout.decode().strip()]))\n"
    )
    done = wine.python("-c", outer, inner, env=windows.env)
    assert done.json() == [0xC0000005, "typed"], done


@pytest.mark.parametrize("words", [["no-such-command"], [r".\none.exe"]])
def test_run_exits_127_for_a_missing_command(windows: WindowsCommandLine, words: list[str]) -> None:
    done = windows.fw("run", *words, status=127)
    assert "command not found" in done.err


def test_run_reports_a_variable_that_is_too_long(wine: Wine, windows: WindowsCommandLine, tmp_path: Path) -> None:
    (tmp_path / ".env").write_text(f"LARGE={'x' * 32_767}\n")
    done = windows.fw("run --env-file", wine.path(tmp_path / ".env"), "--", windows.python, "-c", "pass", status=126)
    assert "LARGE is too long (32,767" in done.err


def test_a_batch_file_gets_its_arguments_as_they_are(wine: Wine, windows: WindowsCommandLine, tmp_path: Path) -> None:
    (tmp_path / "show.cmd").write_text("@echo off\r\necho %1 %2 %3 %4\r\n")
    done = windows.fw("run", wine.path(tmp_path / "show.cmd"), "a b", "x&echo broken", "", "plain")
    assert done.text.strip() == '"a b" "x&echo broken" "" plain', done


def test_the_command_ends_when_run_is_killed(wine: Wine, windows: WindowsCommandLine, tmp_path: Path) -> None:
    outer = (
        "import ctypes, subprocess, sys\n"
        "inner = 'import os, threading; print(os.getpid(), flush=True); threading.Event().wait(600)'\n"
        f"line = [{wine.launcher!r}, 'run', '--', sys.executable, '-c', inner]\n"
        "run = subprocess.Popen(line, stdout=subprocess.PIPE)\n"
        "pid = int(run.stdout.readline())\n"
        "kernel = ctypes.windll.kernel32\n"
        "kernel.OpenProcess.restype = ctypes.c_void_p\n"
        "process = ctypes.c_void_p(kernel.OpenProcess(0x100000, False, pid))\n"  # SYNCHRONIZE
        "run.kill()\n"
        "print(kernel.WaitForSingleObject(process, 30_000))\n"  # 0: it has ended
    )
    done = wine.python("-c", outer, env=windows.env)
    assert done.out.split() == [b"0"], done


def test_ctrl_c_reaches_the_command_once_and_run_exits_with_the_commands_status(
    wine: Wine, windows: WindowsCommandLine, tmp_path: Path
) -> None:
    code = (
        "import ctypes\n"
        "try:\n"
        "    ctypes.windll.kernel32.GenerateConsoleCtrlEvent(0, 0)\n"  # to every program at this console
        "    for _ in range(6000): ctypes.windll.kernel32.Sleep(10)\n"
        "except KeyboardInterrupt: print('stopped', flush=True); raise SystemExit(7)\n"
    )
    (tmp_path / "program.py").write_text(code)
    console = wine.console(
        wine.launcher, "run", "--", windows.python, wine.path(tmp_path / "program.py"), env=STORE, directory=tmp_path
    )
    console.expect("stopped")
    assert console.end() == 7
    assert console.screen.count("stopped") == 1


def test_leased_credential_is_revoked_when_run_exits(
    windows: WindowsCommandLine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "lend.py").write_text(
        "import json, sys\n"
        "lease = json.load(sys.stdin)['lease']\n"
        "with open('users', 'a') as file: print(sys.argv[1], lease, file=file)\n"
        "if sys.argv[1] == 'obtain': print(json.dumps({'values': {'user': lease}}))\n"
    )
    (tmp_path / "factorywager.toml").write_text(
        '[project]\nname = "com.example.lent"\n[sources.lent]\nkind = "lease"\n'
        f"command = ['{windows.python}', 'lend.py']\n[secrets.DB_USER]\nchain = ['lent']\nname = 'user'\n"
    )
    monkeypatch.chdir(tmp_path)
    windows.fw("allow")
    code = "import os; print(os.environ['DB_USER'], open('users').read()); raise SystemExit(3)"
    done = windows.fw("run --", windows.python, "-c", code, status=3)
    user, *then = done.text.split()
    assert then == ["obtain", user]
    assert (tmp_path / "users").read_text().split() == ["obtain", user, "revoke", user]
