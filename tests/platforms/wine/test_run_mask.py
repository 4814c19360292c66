"""`run --mask` on Windows: output passes through pipes, and nothing leaks or hangs."""

import json
from pathlib import Path

import pytest

from harness.platforms.windows_project import WindowsProject
from harness.platforms.wine import Wine

pytestmark = pytest.mark.long  # Windows starts slowly

VALUE = "made-up-9f8Qz7Lk2Xw4"
MASK = b"[masked:API_TOKEN]"
PRELUDE = "import os, subprocess, sys, threading\nvalue = os.environ['API_TOKEN']\n"


@pytest.fixture
def project(wine: Wine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> WindowsProject:
    project = WindowsProject(wine, tmp_path, monkeypatch)
    project.declare("[secrets.API_TOKEN]\n", API_TOKEN=VALUE)
    return project


def test_run_masks_stdout_and_stderr_and_preserves_binary_output_and_the_exit_status(project: WindowsProject) -> None:
    code = (
        "os.write(1, bytes(range(256)) * 2000 + value.encode() + b'\\n')\n"
        "os.write(2, b'oops ' + value.encode() + b'\\n')\n"
        "os.fstat(1); sys.exit(7)"
    )
    done = project.fw("run --mask-report --", *project.script(PRELUDE + code), status=7)
    assert done.out == bytes(range(256)) * 2000 + MASK + b"\n", done.err
    assert f"oops {MASK.decode()}\n" in done.err
    assert "Masked API_TOKEN 1 time in standard error" in done.err
    assert "left a background process" not in done.err


def test_run_flushes_partial_output_promptly_and_masks_a_secret_split_across_writes(project: WindowsProject) -> None:
    code = (
        "os.write(1, b'm'); input()\n"  # may be the beginning of the value
        "os.write(1, b'!' + value[:9].encode()); input()\n"
        "os.write(1, value[9:].encode())"
    )
    driver = (
        "run = start(stdin=PIPE, stdout=PIPE)\n"
        "seen = b''\n"
        "for _ in 'ab': seen += run.stdout.read(1); run.stdin.write(b'\\n')\n"
        "print((seen + run.stdout.read()).decode(), run.wait())"
    )
    assert project.drive(driver, "run", "--mask", "--", *project.script(PRELUDE + code)) == f"m!{MASK.decode()} 0"


def test_merged_streams_keep_their_order(project: WindowsProject) -> None:
    code = "for at, letter in enumerate(value + '0123456789'): os.write(1 + at % 2, letter.encode())"
    driver = "print(start(stdout=PIPE, stderr=STDOUT).stdout.read().decode())"
    shown = project.drive(driver, "run", "--mask", "--", *project.script(PRELUDE + code))
    assert shown == f"{MASK.decode()}0123456789"


def test_command_gets_a_write_error_when_the_reader_closes_the_pipe(project: WindowsProject) -> None:
    code = "try:\n    while True: os.write(1, b'y' * 999)\nexcept OSError: os._exit(9)"
    driver = (
        "run = start(stdout=PIPE, stderr=PIPE); run.stdout.read(1); run.stdout.close()\n"
        "print(run.wait(), run.stderr.read())"
    )
    assert project.drive(driver, "run", "--mask", "--", *project.script(PRELUDE + code)) == "9 b''"


@pytest.mark.parametrize("left", ["sys.stdin.read()", "while True: print(os.environ['API_TOKEN'], flush=True)"])
def test_run_exits_even_if_a_background_process_holds_the_pipe(project: WindowsProject, left: str) -> None:
    code = f"print('mine', value, flush=True); subprocess.Popen([sys.executable, '-c', {PRELUDE + left!r}])"
    driver = (
        "run = start(stdin=PIPE, stdout=PIPE, stderr=STDOUT)\n"
        "print(json.dumps([run.stdout.read().decode(), run.wait()]))"
    )
    shown, status = json.loads(project.drive(driver, "run", "--mask", "--", *project.script(PRELUDE + code)))
    assert status == 0
    assert shown.startswith(f"mine {MASK.decode()}")
    assert VALUE[:6] not in shown
    assert "its further output cannot be masked" in shown


def test_masked_output_is_complete_if_the_pipe_is_read_only_after_the_command_exits(project: WindowsProject) -> None:
    code = "os.write(1, b'x' * 60_000); os.write(1, b'y' * 60_000); os.write(2, b'written')"
    driver = (
        "run = start(stdout=PIPE, stderr=PIPE); run.stderr.read(1)\n"
        "try: run.wait(2)\n"  # longer than `run` waits for other writers
        "except TimeoutExpired: print(len(run.stdout.read()), run.wait(), b'lost' in run.stderr.read())"
    )
    assert project.drive(driver, "run", "--mask", "--", *project.script(PRELUDE + code)) == "120000 0 False"


def test_a_value_in_the_code_page_of_cmd_is_masked(project: WindowsProject) -> None:
    project.declare("[secrets.API_TOKEN]\n", API_TOKEN="Paßwort-für-4711")
    Path("show.cmd").write_text("@echo is %API_TOKEN%\r\n")
    assert project.fw("run --mask --", r".\show.cmd").out.strip() == b"is " + MASK


def test_utf_16_is_masked_and_stays_readable(project: WindowsProject) -> None:
    code = "os.write(1, f'is {value}, twice {value}\\r\\n'.encode('utf-16'))"  # as Windows PowerShell and wmic write
    done = project.fw("run --mask --", *project.script(PRELUDE + code))
    assert done.out.decode("utf-16") == f"is {MASK.decode()}, twice {MASK.decode()}\r\n"


def test_console_output_is_masked_and_ctrl_c_reaches_the_command(project: WindowsProject) -> None:
    code = (
        "import ctypes\n"
        "os.write(1, f'Grüße:{value}:{sys.stdin.isatty()}:{sys.stdout.isatty()}\\n'.encode())\n"
        "try:\n"
        "    ctypes.windll.kernel32.GenerateConsoleCtrlEvent(0, 0)\n"  # to every program at this console
        "    for _ in range(6000): ctypes.windll.kernel32.Sleep(10)\n"
        "except KeyboardInterrupt: print(f'stopped:{value}'); sys.exit(7)\n"
    )
    console = project.console("run", "--mask", "--", *project.script(PRELUDE + code))
    console.expect(f"Grüße:{MASK.decode()}:True:False")
    console.expect(f"stopped:{MASK.decode()}")
    assert console.end() == 7


def test_run_with_mask_flag_exits_with_127_if_the_command_is_not_found(project: WindowsProject) -> None:
    done = project.fw("run --mask -- no-such-command", status=127)
    assert "command not found" in done.err, done
