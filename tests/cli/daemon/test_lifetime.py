"""A daemon starts only where it keeps no other process waiting, and exits when it is no longer useful."""

import json
import os
import shutil
import signal
import subprocess
import sys

import pytest

from harness.parts import require
from harness.process import WAIT_TIMEOUT, eventually
from harness.runner import Result

from .conftest import Ready

pytestmark = pytest.mark.long

_ANSWER = Result(0, b"made-up-value\n", "")
_FEW_FILES = ["sh", "-c", 'ulimit -Sn 1024; exec "$@"', "sh"]
_SERVE = "import sys; from factorywager.cli.daemon.server import serve; serve(sys.argv[1], idle=float(sys.argv[2]))"


@pytest.mark.parametrize("proc", [("--proc", "/proc"), ()], ids=["its own /proc", "the host's /proc"])
def test_no_daemon_starts_in_a_bwrap_sandbox(fresh: Ready, proc: tuple[str, ...]) -> None:
    sandbox = [*require("bwrap"), "--dev-bind", "/", "/", "--unshare-pid", *proc]
    if subprocess.run([*sandbox, "true"], capture_output=True).returncode != 0:
        pytest.skip("this user may not make a sandbox")
    assert fresh.run_program(*sandbox, "fw", "get", "token") == _ANSWER
    assert list(fresh.runtime.iterdir()) == []


# Asks until the daemon answers; the plain program adds a line to $PLAIN_CALLS.
_UNTIL_SERVED = """
until before=$(wc -l < "$PLAIN_CALLS"); value=$(fw get token); [ $before = $(wc -l < "$PLAIN_CALLS") ]; do :; done
echo $value
"""


@pytest.mark.parametrize("init", ["sh", "bash", "tini", "dumb-init", "catatonit"])
def test_daemon_starts_in_a_container_and_does_not_keep_the_container_running(fresh: Ready, init: str) -> None:
    container = [*require("unshare"), "--pid", "--fork", "--kill-child", "--mount-proc"]
    container += [] if os.geteuid() == 0 else ["--map-current-user"]
    if subprocess.run([*container, "true"], capture_output=True).returncode != 0:
        pytest.skip("this user may not make a PID namespace")
    is_shell = init.endswith("sh")
    container += [] if is_shell else [*require(init), "--"]
    done = fresh.run_program(*container, init if is_shell else "sh", "-c", _UNTIL_SERVED)
    assert done == _ANSWER
    assert fresh.servers == []


def test_no_daemon_starts_if_pid_1_is_an_unknown_program(fresh: Ready) -> None:
    """The program that runs as PID 1 here waits for orphans."""
    script = "import os\nos.system('fw get token')\ntry:\n while True: os.wait()\nexcept ChildProcessError: pass"
    sandbox = [*require("bwrap"), "--dev-bind", "/", "/", "--unshare-pid", "--as-pid-1", "--proc", "/proc"]
    if subprocess.run([*sandbox, "true"], capture_output=True).returncode != 0:
        pytest.skip("this user may not make a sandbox")
    assert fresh.run_program(*sandbox, sys.executable, "-c", script) == _ANSWER
    assert list(fresh.runtime.iterdir()) == []


def test_no_daemon_starts_under_strace(fresh: Ready) -> None:
    tracer = [*require("strace"), "-f", "-o", os.devnull, "-e", "trace=none"]
    assert fresh.run_program(*tracer, "fw", "get", "token").out == b"made-up-value\n"
    assert list(fresh.runtime.iterdir()) == []


def _is_served(ready: Ready, inside: list[str]) -> bool:
    calls = ready.plain_calls
    assert ready.run_program(*inside, "fw", "get", "token") == _ANSWER
    return ready.plain_calls == calls


def test_daemon_started_by_node_is_replaced_for_a_shell_with_other_limits(fresh: Ready) -> None:
    """Node raises its limit of open files, and its children inherit that."""
    (node,) = require("node")
    fresh.run_program(*_FEW_FILES, node, "-e", 'require("child_process").execSync("fw get token")')
    (first,) = eventually(lambda: fresh.servers, "a server")
    assert not _is_served(fresh, _FEW_FILES)
    eventually(lambda: first not in fresh.servers, "the end of the first server")
    eventually(lambda: _is_served(fresh, _FEW_FILES), "an answer of the second server")


def test_daemon_exits_after_declining_three_requests_in_a_row(fresh: Ready) -> None:
    server, other = fresh.start(), {"LC_ALL": "C"}
    for _ in range(2):
        fresh.served.fw("get token")
        fresh.refused.fw("get token", env=other)
        fresh.refused.fw("get token", env=other)
    assert fresh.servers == [server]
    fresh.refused.fw("get token", env=other)
    eventually(lambda: not fresh.servers, "the end of the server")


def _serve(ready: Ready, idle: float) -> subprocess.Popen[bytes]:
    path = ready.runtime / "factorywager/ready-1"
    server = subprocess.Popen([sys.executable, "-c", _SERVE, path, str(idle)], env=ready.env)
    eventually(lambda: server.pid in ready.servers, "a server")
    return server


def test_connections_without_a_request_do_not_reset_the_daemons_idle_timeout(fresh: Ready) -> None:
    server = _serve(fresh, idle=3)
    eventually(lambda: not fresh.servers, "the end of the server")  # each look is a connection
    assert server.wait(WAIT_TIMEOUT) == 0


def test_exiting_old_daemon_does_not_remove_the_new_daemons_socket(fresh: Ready) -> None:
    """Logging out empties the runtime directory."""
    old = _serve(fresh, idle=600)
    try:
        shutil.rmtree(fresh.runtime / "factorywager")
        old.send_signal(signal.SIGSTOP)  # so that it ends after the new one has started
        new = _serve(fresh, idle=600)
        old.send_signal(signal.SIGCONT)
        assert old.wait(WAIT_TIMEOUT) == 0
        assert fresh.servers == [new.pid]
        new.kill()
        new.wait()
    finally:
        old.kill()


def test_doctor_reports_whether_the_daemon_is_running(fresh: Ready) -> None:
    def describe() -> str:
        return json.dumps(fresh.fw("doctor --all --json").json()["sections"])

    os.kill(fresh.start(), signal.SIGKILL)  # its socket stays
    eventually(lambda: not fresh.servers, "the end of the server")
    assert "the daemon is not running" in describe()
    fresh.start()
    assert "the daemon is running" in describe()
