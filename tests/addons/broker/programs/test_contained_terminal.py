"""Signals, the terminal and job control work in the sandbox as they do outside."""

import os
import shlex
import signal
import subprocess
import sys
from collections.abc import Sequence

import pytest

from harness.brokered import BrokerProject
from harness.parts import require
from harness.process import WAIT_TIMEOUT
from harness.terminal import Terminal

pytestmark = [pytest.mark.long, pytest.mark.skipif(sys.platform != "linux", reason="only Linux has bubblewrap")]

_MODES = pytest.mark.parametrize("options", [(), ("--mask",)], ids=["plain", "masked"])
_HANDLERS = r"""$| = 1;
$SIG{$_} = sub { print "got $_[0]\n"; exit 7 } for qw(INT TERM HUP QUIT);
$SIG{WINCH} = sub { print "size ", `stty size < /dev/tty` };
print "waiting\n"; sleep 1 while 1"""


def _argv(shop: BrokerProject, *command: str, options: Sequence[str] = ()) -> list[str]:
    require("bwrap", "perl")
    shop.env["PYTHONPATH"] = os.pathsep.join(filter(None, sys.path))
    return [sys.executable, "-m", "harness.brokered", *shop.words(*command, options=["--contain", *options])]


def _at_terminal(shop: BrokerProject, argv: Sequence[str]) -> Terminal:
    return Terminal(argv, env={**shop.env, "PS1": "outer> "}, directory=shop.directory, size=(80, 24))


@_MODES
def test_window_size_and_ctrl_c_reach_the_command(shop: BrokerProject, options: Sequence[str]) -> None:
    terminal = _at_terminal(shop, _argv(shop, "perl", "-e", _HANDLERS, options=options))
    terminal.expect("waiting")
    terminal.resize(100, 30)
    terminal.expect("size 30 100")
    terminal.type("\x03")
    assert terminal.end() == 7
    assert terminal.screen.count("got INT") == 1


@_MODES
def test_ctrl_c_ends_the_script_around_the_command(shop: BrokerProject, options: Sequence[str]) -> None:
    line = shlex.join(_argv(shop, "sh", "-c", "echo asking; read -r line", options=options))
    terminal = _at_terminal(shop, ["/bin/bash", "-c", f"{line}; echo DEPLOYED"])
    terminal.expect("asking")
    terminal.type("\x03")
    assert terminal.end() == -signal.SIGINT


@pytest.mark.parametrize("send", [os.kill, os.killpg])
@pytest.mark.parametrize("name", ["TERM", "HUP"])
def test_a_signal_reaches_the_commands_handler(shop: BrokerProject, name: str, send) -> None:
    argv = _argv(shop, "perl", "-e", _HANDLERS)
    with subprocess.Popen(argv, stdout=subprocess.PIPE, env=shop.env, cwd=shop.directory, process_group=0) as process:
        assert process.stdout.readline() == b"waiting\n"
        send(process.pid, getattr(signal, f"SIG{name}"))
        assert process.communicate(timeout=WAIT_TIMEOUT)[0] == f"got {name}\n".encode()
        assert process.returncode == 7


def test_a_command_that_signals_its_group_kills_only_itself(shop: BrokerProject) -> None:
    line = f"{shlex.join(_argv(shop, 'sh', '-c', 'kill -KILL 0'))}; echo $?"
    done = subprocess.run(
        ["sh", "-c", line], capture_output=True, env=shop.env, cwd=shop.directory, process_group=0, timeout=WAIT_TIMEOUT
    )
    assert done.stdout == b"137\n"


@_MODES
def test_ctrl_z_suspends_the_command_and_fg_resumes_it(shop: BrokerProject, options: Sequence[str]) -> None:
    (shop.directory / "ask").write_text('echo asking; read -r line; echo "read $line"')
    line = shlex.join(_argv(shop, "sh", "ask", options=options))
    terminal = _at_terminal(shop, ["/bin/bash", "--norc", "-i"])
    terminal.type(f"{line}\n")
    terminal.expect("asking")
    terminal.type("\x1a")
    terminal.expect("Stopped")
    terminal.type("fg; exit\n")
    terminal.expect("sh ask")
    terminal.type("this\n")
    terminal.expect("read this")
    assert terminal.end() == 0


def test_shell_in_the_sandbox_has_job_control_and_returns_the_terminal_when_killed(shop: BrokerProject) -> None:
    line = shlex.join(_argv(shop, "env", "PS1=inner> ", "bash", "--norc", "-i"))
    terminal = _at_terminal(shop, ["/bin/sh", "-c", f'{line}; echo asking; read -r line; echo "read $line"'])
    terminal.expect("inner> ")
    terminal.type("tty && perl -le '$| = 1; print 6 * 7 * 1001; <STDIN>'\n")
    terminal.expect("42042")
    terminal.type("\x1a")
    terminal.expect("Stopped")
    terminal.type("kill -KILL $$\n")
    terminal.expect("asking")
    terminal.type("this\n")
    terminal.expect("read this")
    assert terminal.end() == 0


def test_a_command_in_a_pipeline_can_prompt_on_the_terminal(shop: BrokerProject) -> None:
    line = shlex.join(_argv(shop, "sh", "-c", 'echo asking; read -r line < /dev/tty; echo "read $line"'))
    terminal = _at_terminal(shop, ["/bin/sh", "-c", f"true | {line} | cat"])
    terminal.expect("asking")
    terminal.type("this\n")
    terminal.expect("read this")
    assert terminal.end() == 0


@pytest.mark.smoke
def test_sandboxed_command_cannot_inject_terminal_input_with_ioctl(shop: BrokerProject) -> None:
    script = (
        r"""for (0x5412, 0x541C) { $key = "x"; print ioctl(STDIN, $_, $key) ? "typed\n" : "errno ${\($! + 0)}\n" }"""
    )
    terminal = _at_terminal(shop, _argv(shop, "perl", "-e", script))
    assert terminal.end() == 0
    assert terminal.screen.endswith("errno 1\nerrno 1\n")


@pytest.mark.smoke
def test_sandboxed_command_has_the_same_capabilities_and_namespaces_as_bubblewrap(shop: BrokerProject) -> None:
    require("bwrap")
    script = "for p in 2 $$; do grep -E '^(Cap|NoNewPrivs|[UG]id)' /proc/$p/status; readlink /proc/$p/ns/*; echo; done"
    done = shop.behind("sh", "-c", script, options=["--contain"])
    keeper, command = done.out.decode().strip().split("\n\n")
    assert command == keeper
    assert "CapBnd:\t0000000000000000\n" in command
    assert "mnt:[" in command


def test_bubblewraps_own_processes_have_no_terminal(shop: BrokerProject) -> None:
    terminal = _at_terminal(shop, _argv(shop, "cut", "-d", " ", "-f", "7", "/proc/1/stat", "/proc/2/stat"))
    assert terminal.end() == 0
    assert terminal.screen.endswith("\n0\n0\n")
