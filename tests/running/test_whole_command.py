"""`run --watch` ends everything that the command started, and Ctrl-C ends the script around `run`."""

import os
import shlex
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress

import pytest

from harness.behaviours import line
from harness.command_line import ON_A_MAC, CommandLine
from harness.parts import require
from harness.process import WAIT_TIMEOUT, lives
from harness.servers.ports import free_ports
from harness.terminal import Terminal

pytestmark = [pytest.mark.external, pytest.mark.skipif(sys.platform != "linux", reason="the tests read /proc")]

_FW = (sys.executable, "-m", "factorywager")
# it holds its port for a moment after SIGTERM, so a restart that does not wait fails
_SERVER = """
const server = require("http").createServer().listen(+process.env.PORT, "127.0.0.1", () =>
  console.log(process.pid + " " + process.env.API_TOKEN))
process.on("SIGTERM", () => setTimeout(() => process.exit(), 300))
"""

Start = Callable[..., "subprocess.Popen[bytes]"]


@pytest.fixture
def shop(command: CommandLine) -> CommandLine:
    (command.directory / "factorywager.toml").write_text('[project]\nname = "shop"\n[secrets.API_TOKEN]\n')
    command.fw("set API_TOKEN", stdin="made-up-1")
    return command


@pytest.fixture
def start(shop: CommandLine) -> Iterator[Start]:
    started: list[subprocess.Popen[bytes]] = []

    def start_process(*argv: str) -> subprocess.Popen[bytes]:
        process = subprocess.Popen(
            argv, env=shop.env, cwd=shop.directory, stdout=subprocess.PIPE, stdin=subprocess.DEVNULL, bufsize=0,
            start_new_session=True,
        )  # fmt: skip
        started.append(process)
        return process

    yield start_process
    for process in started:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.communicate(timeout=WAIT_TIMEOUT)


def _change(shop: CommandLine) -> None:
    shop.fw("set API_TOKEN", stdin="made-up-2")


@pytest.mark.long
@pytest.mark.parametrize("fw", [pytest.param(_FW, marks=pytest.mark.smoke), ON_A_MAC], ids=["linux", "mac"])
def test_watch_kills_the_server_under_npm_on_restart_and_on_sigterm(
    shop: CommandLine, start: Start, fw: Sequence[str]
) -> None:
    npm, dash = require("npm", "dash")
    (port,) = free_ports(1)
    shop.env |= {"PORT": str(port), "npm_config_update_notifier": "false"}
    if fw is ON_A_MAC:
        shop.env["FACTORYWAGER_STORE"] = "vault"
    (shop.directory / "server.js").write_text(_SERVER)
    (shop.directory / "package.json").write_text('{"scripts": {"dev": "node server.js; true"}}')
    process = start(*fw, "run", "--watch", "--", npm, "run", "--silent", f"--script-shell={dash}", "dev")
    first, _ = line(process).split()
    _change(shop)
    second, token = line(process).split()
    assert token == b"made-up-2"
    assert not lives(int(first))
    process.terminate()
    process.wait(WAIT_TIMEOUT)
    assert not lives(int(second))


@pytest.mark.parametrize("job", ["sleep 600", "env -i sleep 600", "timeout 600 sleep 600"])
def test_watch_restart_kills_an_orphaned_background_process_of_the_command(
    shop: CommandLine, start: Start, job: str
) -> None:
    process = start(*_FW, "run", "--watch", "sh", "-c", f"({job} & echo $!); exec sleep 600")
    first = int(line(process))
    _change(shop)
    second = int(line(process))
    assert not lives(first)
    process.terminate()
    process.wait(WAIT_TIMEOUT)
    assert not lives(second)


def test_watch_restart_does_not_kill_sibling_processes_or_detached_daemons(shop: CommandLine, start: Start) -> None:
    daemon = "setsid sh -c 'echo $$; exec sleep 600 > /dev/null' & wait"
    run = shlex.join([*_FW, "run", "--watch", "sh", "-c", f'[ "$API_TOKEN" = made-up-2 ] && exit; {daemon}'])
    process = start("sh", "-c", f"sleep 600 > /dev/null & echo $!; exec {run}")
    others = [int(line(process)), int(line(process))]
    try:
        _change(shop)
        assert process.wait(WAIT_TIMEOUT) == 0
        assert all(map(lives, others))
    finally:
        os.kill(others[1], signal.SIGKILL)


def test_watch_restarts_a_script_that_kills_its_process_group_on_sigterm(shop: CommandLine, start: Start) -> None:
    script = "trap 'trap - TERM; kill 0' TERM; sleep 600 & echo $API_TOKEN; wait"
    process = start(*_FW, "run", "--watch", "sh", "-c", script)
    line(process)
    _change(shop)
    assert line(process) == b"made-up-2\n"


def _start_script(shop: CommandLine, shell: str, *words: str) -> Terminal:
    script = f"{shlex.join([*_FW, 'run', *words])}; echo DEPLOYED"
    return Terminal([*require(shell), "-c", script], env=shop.env, directory=shop.directory)


@pytest.mark.long
@pytest.mark.parametrize("options", [(), ("--mask",)], ids=["plain", "masked"])
def test_a_watched_command_reads_the_terminal_and_ctrl_c_ends_its_jobs(shop: CommandLine, options) -> None:
    script = 'nohup sleep 600 > /dev/null 2>&1 & echo $! > pid; echo asking; read -r a; echo "got $a"; read -r a'
    terminal = _start_script(shop, "bash", "--watch", *options, "sh", "-c", script)
    terminal.expect("asking")
    terminal.type("this\n")
    terminal.expect("got this")
    terminal.type("\x03")
    assert terminal.end() == -signal.SIGINT
    assert not lives(int((shop.directory / "pid").read_text()))


@pytest.mark.parametrize(
    ("shell", "inner"), [("bash", ()), ("dash", ()), ("bash", (*_FW, "run", "--mask"))], ids=["bash", "dash", "nested"]
)
def test_ctrl_c_during_run_mask_also_ends_the_calling_shell_script(
    shop: CommandLine, shell: str, inner: Sequence[str]
) -> None:
    terminal = _start_script(shop, shell, "--mask", *inner, "sh", "-c", 'read -r a; echo "got $a"; read -r a')
    terminal.type("this\n")
    terminal.expect("got this")
    terminal.type("\x03")
    assert terminal.end() == -signal.SIGINT
    assert "DEPLOYED" not in terminal.screen


def test_ctrl_c_that_the_command_reads_as_a_key_does_not_end_the_script(shop: CommandLine) -> None:
    terminal = _start_script(shop, "dash", "--mask", "sh", "-c", "stty raw; echo asking; head -c 1 > /dev/null")
    terminal.expect("asking")
    terminal.type("\x03")
    assert terminal.end() == 0
    assert "DEPLOYED" in terminal.screen


_LATE_SUPERVISOR = """
import os
from factorywager.cli.main import program
from factorywager.system.supervision.supervisor import Supervisor

poll = Supervisor._poll_status
Supervisor._poll_status = lambda self: os.waitid(os.P_PID, self._child, os.WEXITED | os.WNOWAIT) and poll(self)
program()
"""


def test_ctrl_c_ends_the_script_around_run_even_if_the_command_dies_before_fw_sees_sigint(shop):
    """On a busy machine, fw can see the command's status before its own signal."""
    job = "nohup sleep 600 > /dev/null 2>&1 & echo $! > pid; echo asking; read -r a"
    line = shlex.join([sys.executable, "-c", _LATE_SUPERVISOR, "run", "--watch", "sh", "-c", job])
    terminal = Terminal([*require("bash"), "-c", f"{line}; echo DEPLOYED"], env=shop.env, directory=shop.directory)
    terminal.expect("asking")
    terminal.type("\x03")
    assert terminal.end() == -signal.SIGINT
    assert not lives(int((shop.directory / "pid").read_text()))
