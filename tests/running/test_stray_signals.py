"""`fw run` gets a signal that the kernel has delivered to another of its threads."""

import signal
import subprocess
import sys

import pytest

from harness.process import WAIT_TIMEOUT

pytestmark = [pytest.mark.external, pytest.mark.skipif(sys.platform != "linux", reason="the test reads /proc")]

# The event happens just before the supervisor waits, which is when the kernel chooses the other thread.
_FW_WITH_ANOTHER_THREAD = """
import os, signal, threading
from factorywager.cli.main import program
from factorywager.system.supervision.supervisor import Supervisor

poll = Supervisor._poll_status

def end_command(pid):
    os.kill(pid, signal.SIGKILL)
    os.waitid(os.P_PID, pid, os.WEXITED | os.WNOWAIT)

def is_signal_undelivered():
    with open("/proc/self/status") as status:
        return int(status.read().partition("ShdPnd:")[2].split()[0], 16) != 0

def poll_before_event(self):
    Supervisor._poll_status = poll
    {event}
    while is_signal_undelivered():
        os.sched_yield()

Supervisor._poll_status = poll_before_event
threading.Thread(target=threading.Event().wait, daemon=True).start()
program()
"""


@pytest.mark.parametrize(
    ("event", "number"),
    [
        ("end_command(self._child)", "SIGKILL"),
        ("os.kill(os.getpid(), signal.SIGTERM)", "SIGTERM"),
        ("os.kill(os.getpid(), signal.SIGINT)", "SIGINT"),
    ],
    ids=["the command ends", "terminated", "interrupted"],
)
def test_run_mask_dies_of_the_command_s_signal_even_if_a_second_thread_receives_signals(command, event, number):
    (command.directory / "factorywager.toml").write_text('[project]\nname = "shop"\n[secrets.API_TOKEN]\n')
    command.fw("set API_TOKEN", stdin="made-up-1")
    done = subprocess.run(
        [sys.executable, "-c", _FW_WITH_ANOTHER_THREAD.format(event=event), "run", "--mask", "sleep", "600"],
        env=command.env,
        cwd=command.directory,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        timeout=WAIT_TIMEOUT,
        start_new_session=True,
        check=False,
    )
    assert done.returncode == -signal.Signals[number]
    assert done.stderr == b""
