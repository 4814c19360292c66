"""Programs that the library starts on Windows: batch files, as npm installs them, get their arguments and their end."""

import json
from pathlib import Path

import pytest

from harness.platforms.wine import Wine

pytestmark = pytest.mark.long  # Windows starts slowly

SOURCES = Path(__file__).parents[3] / "src"
# The first ended the command and started `D.cmd` when Python's own line was given to CreateProcess.  Wine 8 expands
# variables once more in what `%*` stands for, so there is none here; tests/running/test_windows_lines.py has them.
WORDS = ["R&D", 'say "a" | b', "^<x>", "", "a b\\", "$HOME", "ü"]


@pytest.fixture
def place(wine: Wine, tmp_path: Path) -> Path:
    """A folder with a batch file that runs a program, as npm's do; what the program does is in the folder, too."""
    python = wine.path(wine.python_home / "python.exe")
    (tmp_path / "bw.cmd").write_text(f'@echo off\r\n"{python}" "{wine.path(tmp_path / "bw.py")}" %*\r\n')
    (tmp_path / "D.cmd").write_text("@echo broken\r\n")
    return tmp_path


def test_batch_file_arguments_are_passed_literally(wine: Wine, place: Path) -> None:
    (place / "bw.py").write_text("import json, sys; print(json.dumps(sys.argv[1:]))")
    code = (
        "import os, sys\n"
        "from factorywager.flow import Deadline\n"
        "from factorywager.system.processes import Command, RunProcess, find_program\n"
        "environment = {'PATH': sys.argv[1]}\n"
        "command = Command([find_program('bw', environment), *sys.argv[2:]], environment, sys.argv[1])\n"
        "sys.stdout.buffer.write(RunProcess(command, Deadline(60)).perform().output)\n"
    )
    done = wine.python("-c", code, wine.path(place), *WORDS, env={"PYTHONPATH": wine.path(SOURCES)})
    assert json.loads(done.out) == WORDS, done


def test_closing_a_batch_file_process_ends_its_child(wine: Wine, place: Path) -> None:
    (place / "bw.py").write_text("import os, threading; print(os.getpid(), flush=True); threading.Event().wait(600)")
    code = (
        "import ctypes, os, sys\n"
        "from factorywager.errors import DeadlineError\n"
        "from factorywager.flow import Deadline\n"
        "from factorywager.system.child import ChildProcess\n"
        "from factorywager.system.processes import Command\n"
        "kernel = ctypes.windll.kernel32\n"
        "kernel.OpenProcess.restype = ctypes.c_void_p\n"
        "with ChildProcess(Command([sys.argv[1]], os.environ)) as child:\n"
        "    pid = int(next(child.lines(60.0)))\n"
        "    process = ctypes.c_void_p(kernel.OpenProcess(0x100000, False, pid))\n"  # SYNCHRONIZE
        "    assert child.read(memoryview(bytearray(9)), Deadline(0.1)) is None\n"
        "print(kernel.WaitForSingleObject(process, 30_000))\n"  # 0: it has ended
    )
    done = wine.python("-c", code, wine.path(place / "bw"), env={"PYTHONPATH": wine.path(SOURCES)})
    assert done.out.split() == [b"0"], done


def test_child_process_cannot_write_to_the_parents_console(wine: Wine, place: Path) -> None:
    """A prompt there would reach a person who types for another program."""
    (place / "bw.py").write_text("open('CONOUT$', 'w').write('Master password?')")
    (place / "outer.py").write_text(
        "import os, sys\n"
        "from factorywager.flow import Deadline\n"
        "from factorywager.system.processes import Command, RunProcess\n"
        "RunProcess(Command([sys.argv[1]], os.environ), Deadline(60)).perform()\n"
        "print('done')\n"
    )
    console = wine.console(
        str(wine.python_home / "python.exe"),
        wine.path(place / "outer.py"),
        wine.path(place / "bw.cmd"),
        env={},
        directory=place,
    )
    console.expect("done")
    assert console.end() == 0
    assert "password" not in console.screen
