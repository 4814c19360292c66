"""Prompts of several processes on one real terminal take turns."""

import os
import re
import signal
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from factorywager.errors import DeadlineError
from factorywager.flow import Deadline
from factorywager.system.terminal.prompt_lock import lock_prompts
from harness.parts import require
from harness.process import eventually
from harness.terminal import Terminal

pytestmark = pytest.mark.external

ASK = """
import os, sys
from factorywager.system.terminal.prompts import Prompts
from factorywager.errors import FactoryWagerError
from factorywager.middleware.protection.prompter import UserPrompter
from factorywager.system.files.lock import FileLock

def note_waiting(lock, obtain=FileLock.try_acquire):
    return obtain(lock) or bool(open("waiting", "w").close())

FileLock.try_acquire, label = note_waiting, f"<{os.getpid()}>"
try:
    if sys.argv[1] == "passphrase":
        with UserPrompter(label) as person:
            person.ask_until_correct("Passphrase", lambda typed: typed.reveal() == "s3cret" or None)
    else:
        assert Prompts(True).secret(f"{label} Passphrase").reveal() == "s3cret"
    os.write(1, b"accepted\\n")
except FactoryWagerError as error:
    print(error)
"""
BOTH = '"$PYTHON" -c "$ASK" {0} & "$PYTHON" -c "$ASK" {0} & wait; echo finished; read -r'


def start_shell(script: str, directory: Path) -> Terminal:
    env = {"PATH": os.environ["PATH"], "HOME": str(directory), "PYTHON": sys.executable, "ASK": ASK}
    return Terminal([*require("bash"), "-c", script], env=env, directory=directory)


def start_two(directory: Path, kind: str = "passphrase") -> tuple[Terminal, int]:
    """Return the terminal and the process that prompts, once the other one waits."""
    terminal = start_shell(BOTH.format(kind), directory)
    terminal.expect("Passphrase: ")
    eventually((directory / "waiting").exists, "the second process waits")
    (pid,) = re.findall(r"<(\d+)>", terminal.screen)
    return terminal, int(pid)


def finish(terminal: Terminal, accepted: int) -> None:
    terminal.expect("finished")
    assert terminal.echoes is True
    assert terminal.edits is True
    terminal.type("\n")
    terminal.end()
    assert terminal.screen.count("accepted") == accepted
    assert "s3cret" not in terminal.screen


@pytest.mark.parametrize("kind", ["passphrase", "value"])
def test_the_second_prompt_appears_after_the_first_is_answered(tmp_path: Path, kind: str) -> None:
    terminal, _ = start_two(tmp_path, kind)
    if kind == "passphrase":
        terminal.type("wrong\n")
        terminal.expect("Passphrase: ")
        assert terminal.screen.count("<") == 1  # the retry is part of the turn
    terminal.type("s3cret\n")
    terminal.expect("<")
    terminal.expect("Passphrase: ")
    assert not terminal.echoes
    terminal.type("s3cret\n")
    finish(terminal, 2)


@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGTERM])
def test_waiting_prompt_appears_when_the_process_that_is_prompting_is_killed(tmp_path: Path, number: int) -> None:
    terminal, holder = start_two(tmp_path)
    os.kill(holder, number)
    terminal.expect("Passphrase: ")
    terminal.type("s3cret\n")
    finish(terminal, 1)


def test_second_prompt_reports_the_pid_of_a_stopped_process_that_holds_the_terminal(tmp_path: Path) -> None:
    terminal, holder = start_two(tmp_path)
    os.kill(holder, signal.SIGSTOP)
    terminal.expect(f"process {holder} was stopped")
    os.kill(holder, signal.SIGCONT)
    terminal.expect("Passphrase: ")
    terminal.type("s3cret\n")
    finish(terminal, 1)


def test_a_suspended_job_blocks_no_other_job(tmp_path: Path) -> None:
    ask = '"$PYTHON" -c "$ASK" passphrase'
    terminal = start_shell(f"set -m; {ask}; {ask}; fg >/dev/null; echo finished; read -r", tmp_path)
    for keys in ("\x1a", "s3cret\n", "s3cret\n"):
        terminal.expect("Passphrase: ")
        terminal.type(keys)
    finish(terminal, 2)


def test_lock_prompts_raises_deadline_error_while_another_thread_holds_the_lock() -> None:
    with lock_prompts(Deadline(None)), ThreadPoolExecutor() as pool, pytest.raises(DeadlineError):
        pool.submit(lock_prompts(Deadline(0)).__enter__).result()


def test_terminals_in_a_container_do_not_wait_for_each_other(tmp_path: Path) -> None:
    """After ``nsenter``, the process group of every terminal has the ID 0."""
    script = '"$PYTHON" -c "import os; os.getpgrp = os.tcgetpgrp = lambda *_: 0; $ASK" passphrase'
    script += "; echo finished; read -r"
    terminals = [start_shell(script, tmp_path) for _ in range(2)]
    for terminal in terminals:
        terminal.expect("Passphrase: ")
    for terminal in terminals:
        terminal.type("s3cret\n")
        finish(terminal, 1)
