"""A job ends under `run --mask` as it does without `fw`, which each test also runs."""

import os
import re
import select
import shlex
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import suppress

import pytest

from harness.behaviours import line
from harness.command_line import ON_A_MAC, CommandLine
from harness.parts import require
from harness.process import WAIT_TIMEOUT, eventually, lives
from harness.terminal import Terminal

pytestmark = [pytest.mark.external, pytest.mark.linux("/proc")]

_FW = shlex.join([sys.executable, "-m", "factorywager"])
_ALONE = pytest.param("", id="alone")
_MASKED = pytest.param(f"{_FW} run --mask --", id="masked")
_WATCHED = pytest.param(f"{_FW} run --mask --watch --", id="watched", marks=pytest.mark.long)
_NESTED = pytest.param(f"{_FW} run --mask -- {_FW} run --mask --", id="nested", marks=pytest.mark.long)
_MAC = pytest.param(f"{shlex.join(ON_A_MAC)} run --mask --", id="mac", marks=pytest.mark.long)
_SANDBOXED = pytest.param(
    f"{_FW} run --broker --contain --mask --", id="sandboxed", marks=[pytest.mark.long, pytest.mark.smoke]
)
_WRAPPERS = pytest.mark.parametrize("wrapper", [_ALONE, _MASKED, _WATCHED, _MAC])


class Window(Terminal):
    """A terminal with an interactive bash."""

    def read_number(self, label: str) -> int:
        pattern = re.compile(rf"{label}=(\d+)\s")
        while not (found := pattern.search(self.screen)):
            self.expect("\n")
        return int(found[1])

    @property
    def job(self) -> int:
        return os.tcgetpgrp(self._master)

    def paste_until_full(self) -> None:
        os.set_blocking(self._master, False)
        # Only a pause shows that nothing takes more. If it comes too early, the test is merely easier to pass.
        while select.select([], [self._master], [], 0.2)[1]:
            with suppress(BlockingIOError):
                self.type(f"#{'x' * 998}\n")

    def close(self) -> None:
        if self._master >= 0:
            os.close(self._master)
            self._master = -1
            os.waitpid(self._pid, 0)


@pytest.fixture
def shop(command: CommandLine) -> CommandLine:
    command.directory /= "shop"
    command.directory.mkdir()
    (command.directory / "factorywager.toml").write_text('[project]\nname = "shop"\n[secrets.API_TOKEN]\n')
    command.fw("set API_TOKEN", stdin="made-up-token-0")
    return command


@pytest.fixture
def gate(shop: CommandLine) -> Iterator[int]:
    """A named pipe on which the jobs wait, so that none outlives its test."""
    os.mkfifo(shop.directory / "gate")
    descriptor = os.open(shop.directory / "gate", os.O_RDWR)
    yield descriptor
    os.unlink(shop.directory / "gate")
    os.close(descriptor)


@pytest.fixture
def window(shop: CommandLine, gate: int) -> Iterator[Window]:
    argv = [*require("bash"), "--norc", "--noprofile", "--noediting", "-i"]
    opened = Window(argv, env={**shop.env, "HISTFILE": ""}, directory=shop.directory)
    yield opened
    opened.close()


@pytest.mark.parametrize("wrapper", [_ALONE, _MASKED, _WATCHED, _NESTED, _MAC, _SANDBOXED])
def test_closing_the_terminal_ends_the_server_under_make(shop: CommandLine, window: Window, wrapper: str) -> None:
    require("make", *(["bwrap"] if "--contain" in wrapper else []))
    (shop.directory / "Makefile").write_text("dev:\n\t@echo server=$$$$; exec sleep 100\n")
    window.type(f"{wrapper} make dev\n")
    window.read_number("server")
    job = window.job
    window.close()
    eventually(lambda: not lives(job), "make has seen its server end")


@_WRAPPERS
@pytest.mark.parametrize("name", ["TERM", "USR1"])
def test_signal_to_the_process_group_reaches_a_child_of_the_masked_script(
    window: Window, wrapper: str, name: str
) -> None:
    script = f"trap : {name}; sh -c 'echo child=$$; read x < gate'; echo status=$?"
    window.type(f"{wrapper} sh -c {shlex.quote(script)}\n")
    window.read_number("child")
    os.killpg(window.job, signal.Signals[f"SIG{name}"])
    assert window.read_number("status") == 128 + signal.Signals[f"SIG{name}"]


@_WRAPPERS
def test_closing_the_terminal_ends_a_command_that_ignores_sighup_and_waits_for_input(
    window: Window, wrapper: str
) -> None:
    code = "import signal; signal.signal(signal.SIGHUP, signal.SIG_IGN); signal.alarm(100); input('reader=%d\\n' % 1)"
    window.type(f"{wrapper} {shlex.join([sys.executable, '-c', code])}\n")
    window.read_number("reader")
    job = window.job
    window.close()
    eventually(lambda: not lives(job), "the read has failed")


@_WRAPPERS
@pytest.mark.parametrize("status", [0, 3])
def test_background_process_outlives_the_masked_script_and_its_output_stays_masked(
    window: Window, gate: int, wrapper: str, status: int
) -> None:
    window.type(f"{wrapper} sh -c '(read x < gate; echo late=$x $API_TOKEN.) & exit {status}'; echo status=$?\n")
    assert window.read_number("status") == status
    os.write(gate, b"7\n")
    window.expect("late=7 " if wrapper else "late=7 .")
    if wrapper:  # the mask is a second write, so the shell's prompt may come first
        window.expect("[masked:API_TOKEN].")


@_WRAPPERS
def test_background_process_of_a_finished_run_ends_when_the_terminal_closes(window: Window, wrapper: str) -> None:
    script = f"{wrapper} sh -c 'cat gate >/dev/null 2>&1 & echo server=$!'; echo status=$?; read x"
    window.type(f"sh -c {shlex.quote(script)}\n")
    window.read_number("status")
    server = window.read_number("server")
    assert lives(server)
    window.close()
    eventually(lambda: not lives(server), "the server has ended")


@_WRAPPERS
def test_background_process_ends_when_run_exits_as_the_terminal_s_session_leader(
    shop: CommandLine, gate: int, wrapper: str
) -> None:
    argv = ["/bin/sh", "-c", f"exec {wrapper} sh -c 'cat gate & echo server=$!'"]
    window = Window(argv, env=shop.env, directory=shop.directory)
    server = window.read_number("server")
    assert window.end() == 0
    eventually(lambda: not lives(server), "the server has ended")


@_WRAPPERS
def test_run_exits_with_its_command_even_if_terminal_input_is_unread(window: Window, gate: int, wrapper: str) -> None:
    window.type(f"{wrapper} sh -c 'stty -echo; echo reader=$$; read x; echo got=$x; read x < gate'\n")
    window.read_number("reader")
    window.type("1\n")
    window.read_number("got")
    job = window.job
    window.paste_until_full()
    os.write(gate, b"\n")
    eventually(lambda: not lives(job), "the job has ended")


@_WRAPPERS
def test_masked_command_receives_all_of_a_long_terminal_paste(window: Window, wrapper: str) -> None:
    window.type(f"{wrapper} sh -c 'stty -echo; read x; echo got=$x; echo size=$(wc -c)'\n1\n")
    window.read_number("got")
    window.type("123456789\n" * 20_000 + "\x04")
    assert window.read_number("size") == 200_000


@_WRAPPERS
@pytest.mark.parametrize(
    "background",
    ["cat gate >/dev/null 3>&-", "(read x < gate; exec cat gate >/dev/null 3>&-)"],
    ids=["at once", "later"],
)
def test_run_s_output_pipe_closes_even_if_a_redirected_background_process_lives_on(
    shop: CommandLine, gate: int, wrapper: str, background: str
) -> None:
    script = f"{wrapper} sh -c '{background} & echo started' 3>&1 2>/dev/null; echo > gate"
    output = subprocess.check_output(["sh", "-c", script], env=shop.env, cwd=shop.directory, timeout=WAIT_TIMEOUT)
    assert output == b"started\n"


@_WRAPPERS
def test_run_exits_with_its_command_even_if_a_background_process_keeps_writing(
    shop: CommandLine, gate: int, wrapper: str
) -> None:
    argv = [*shlex.split(wrapper), "sh", "-c", "yes & read x < gate"]
    with subprocess.Popen(argv, env=shop.env, cwd=shop.directory, stdout=subprocess.PIPE, bufsize=0) as process:
        line(process)
        os.write(gate, b"\n")
        eventually(lambda: process.stdout.read(1 << 17) and process.poll() == 0, "the job has ended")


def test_restarts_leak_no_descriptors(shop: CommandLine, window: Window) -> None:
    """The daemon keeps each run's terminal open, so its relay is handed over too."""
    script = "setsid -f cat gate; echo start${API_TOKEN##*-}=1; read x; echo got$x=1; read x"
    window.type(f"{_FW} run --watch --mask -- sh -c '{script}'\n")
    counts = []
    for run in range(2):
        if run:
            shop.fw("set API_TOKEN", stdin="made-up-token-1")
        window.read_number(f"start{run}")
        window.type(f"{run}\n")
        window.read_number(f"got{run}")
        counts.append(_count_pipes_and_devices(window.job))
    assert counts[1] == counts[0]


def _count_pipes_and_devices(pid: int) -> int:
    """Files are left out, because the watcher opens them at any time."""
    count = 0
    for name in os.listdir(f"/proc/{pid}/fd"):
        with suppress(FileNotFoundError):
            count += os.readlink(f"/proc/{pid}/fd/{name}").startswith(("pipe:", "/dev/pt", "/dev/null"))
    return count
