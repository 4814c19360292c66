"""While `fw` blocks signals, the programs that it starts still get them, and it can still be terminated."""

import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress

import pytest

from harness.behaviours import line
from harness.command_line import CommandLine
from harness.process import WAIT_TIMEOUT, eventually, lives

pytestmark = [pytest.mark.external, pytest.mark.linux("/proc")]

_PROJECT = """\
[project]
name = "shop"
[sources.script]
kind = "{kind}"
command = ["sh", "script"]
[secrets.TOKEN]
chain = ["script"]
"""

# `wait` returns only if the tunnel gets SIGTERM, and in dash only if the shell gets SIGCHLD.
_USE_TUNNEL = "sleep 600 >/dev/null 2>&1 & kill $!; wait $!\n"
_LEND = """\
case $1 in
obtain) echo '{"values": {"token": "made-up"}, "seconds": 0.01}' ;;
renew) touch renewed; echo '{"seconds": 3600}' ;;
esac
"""

# More than the pipe to our reader holds, and less than that and the command's own pipe together.
_OUTPUT_SIZE = (1 << 20) + (1 << 15)
_WRITE = f"echo $$; head -c {_OUTPUT_SIZE} /dev/zero; touch written"

Start = Callable[..., "subprocess.Popen[bytes]"]


@pytest.fixture
def start(command: CommandLine) -> Iterator[Start]:
    """Starts `fw` with these words; whatever is left of it ends with the test."""
    started: list[subprocess.Popen[bytes]] = []

    def start_fw(*words: str) -> subprocess.Popen[bytes]:
        process = subprocess.Popen(
            [sys.executable, "-m", "factorywager", *words],
            env=command.env,
            cwd=command.directory,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            start_new_session=True,
        )
        started.append(process)
        return process

    yield start_fw
    for process in started:
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGKILL)
        process.communicate(timeout=WAIT_TIMEOUT)


def _declare_script(command: CommandLine, kind: str, script: str) -> None:
    (command.directory / "factorywager.toml").write_text(_PROJECT.format(kind=kind))
    (command.directory / "script").write_text(_USE_TUNNEL + script)
    command.fw("allow")


def test_source_command_can_receive_signals_when_run_watch_reruns_it(command, start):
    _declare_script(command, "command", "cat value")
    (command.directory / "value").write_text("first")
    (command.directory / "more.env").touch()
    process = start("run", "--watch", "--env-file", "more.env", "sh", "-c", 'echo "$TOKEN"; exec sleep 600')
    assert line(process) == b"first\n"

    (command.directory / "draft").write_text("second")
    (command.directory / "draft").rename(command.directory / "value")
    (command.directory / "more.env").write_text("# changed\n")

    assert b"warning" not in line(process, b"second\n")


@pytest.mark.parametrize("options", [[], ["--link"]], ids=["pipe", "link"])
def test_source_command_can_receive_signals_when_env_file_runs_it(command, start, options):
    _declare_script(command, "command", "echo made-up")
    process = start("project", "env-file", "served.env", *options)

    assert b"Serving" in line(process)
    assert (command.directory / "served.env").read_text() == "TOKEN=made-up\n"


def test_lease_script_can_receive_signals_when_run_renews_the_lease(command, start):
    _declare_script(command, "lease", _LEND)

    start("run", "sleep", "600")

    eventually((command.directory / "renewed").exists, "the lease is renewed")


def _start_unread(command: CommandLine, start: Start, script: str) -> tuple[subprocess.Popen[bytes], int]:
    """Return `fw run --mask` and its command's process ID, once there is more output than our pipe holds."""
    (command.directory / "factorywager.toml").write_text('[project]\nname = "shop"\n[secrets.TOKEN]\n')
    command.fw("set TOKEN", stdin="made-up-1")
    process = start("run", "--mask", "sh", "-c", script)
    app = int(line(process))
    eventually((command.directory / "written").exists, "the command has written its output")
    return process, app


@pytest.mark.parametrize(
    "name", ["SIGTERM", pytest.param("SIGINT", marks=pytest.mark.long), pytest.param("SIGHUP", marks=pytest.mark.long)]
)
def test_a_masked_run_can_be_terminated_if_its_reader_is_stalled(command, start, name):
    process, _ = _start_unread(command, start, f"{_WRITE}; exec sleep 600")

    process.send_signal(signal.Signals[name])

    assert process.wait(WAIT_TIMEOUT) == -signal.Signals[name]


@pytest.mark.long
def test_a_masked_run_can_be_terminated_after_its_command_has_exited(command, start):
    process, app = _start_unread(command, start, _WRITE)
    eventually(lambda: not os.path.exists(f"/proc/{app}"), "the command is collected")

    process.terminate()

    assert process.wait(WAIT_TIMEOUT) == -signal.SIGTERM


@pytest.mark.long
@pytest.mark.parametrize(
    ("trap", "is_sent_to_fw", "status"),
    [("exit 0", True, 0), ("-", False, -signal.SIGTERM)],
    ids=["the command handles the signal", "only the command is terminated"],
)
def test_masked_run_delivers_all_output_to_a_slow_reader_after_the_command_gets_sigterm(
    command, start, trap, is_sent_to_fw, status
):
    script = f"trap '{trap}' TERM; {_WRITE}; while :; do sleep 0.1; done"
    process, app = _start_unread(command, start, script)

    os.kill(process.pid if is_sent_to_fw else app, signal.SIGTERM)
    eventually(lambda: not lives(app), "the command has ended")
    with suppress(subprocess.TimeoutExpired):
        process.wait(4)  # longer than a terminated `fw` waits for its reader

    assert len(process.communicate(timeout=WAIT_TIMEOUT)[0]) == _OUTPUT_SIZE
    assert process.returncode == status
