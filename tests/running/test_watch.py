"""`run --watch`: a command starts again when what it is given changes, and is never lost."""

import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from harness.behaviours import line
from harness.command_line import CommandLine
from harness.process import WAIT_TIMEOUT, eventually, lives
from harness.terminal import at_terminal

pytestmark = pytest.mark.external

_FILE = """
[project]
name = "com.example.shop"
[secrets.API_TOKEN]
[secrets.DB_HOST]
secret = false
default = "localhost"
"""
# says what it has, and how it ends
_PROGRAM = """
import os, select, signal, sys
def end(number, frame):
    os.write(1, f"got {signal.Signals(number).name}\\n".encode())  # `print` cannot interrupt itself
    sys.exit(7)
for name in ("SIGTERM", "SIGINT", "SIGUSR1"):
    signal.signal(getattr(signal, name), end)
print(os.getpid(), *map(os.environ.get, ("API_TOKEN", "DB_HOST", "PLAIN")), flush=True)
while True: select.select([], [], [], 0.05)  # a signal just before a long wait would be heard after it
"""

Start = Callable[..., "subprocess.Popen[bytes]"]


@pytest.fixture
def project(command: CommandLine) -> CommandLine:
    (command.directory / "factorywager.toml").write_text(_FILE)
    (command.directory / "program.py").write_text(_PROGRAM)
    _set(command, "api-token", "made-up-1")
    return command


def _set(command: CommandLine, name: str, value: str) -> None:
    command.fw("set --service com.example.shop", name, "--yes", stdin=value)


def _overwrite(path: Path, text: str) -> None:
    """Edit a file in place. `write_text` would empty it first, and the watcher could take that for the change."""
    with path.open("r+") as file:
        file.write(text.ljust(path.stat().st_size, "\n"))


@pytest.fixture
def start(project: CommandLine) -> Iterator[Start]:
    """Starts `run` with these words; whatever is left of it ends with the test."""
    started: list[subprocess.Popen[bytes]] = []

    def starting(*words: str) -> subprocess.Popen[bytes]:
        process = subprocess.Popen(
            [sys.executable, "-m", "factorywager", "run", *words], env=project.env, cwd=project.directory,
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, stdin=subprocess.DEVNULL, start_new_session=True,
        )  # fmt: skip
        started.append(process)
        return process

    yield starting
    for process in started:
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGKILL)
        process.communicate(timeout=WAIT_TIMEOUT)


def _says(process: subprocess.Popen[bytes]) -> list[str]:
    return line(process).decode().split()


def _ends(process: subprocess.Popen[bytes]) -> tuple[int, str]:
    process.send_signal(signal.SIGTERM)
    assert line(process) == b"got SIGTERM\n"
    _, said = process.communicate(timeout=WAIT_TIMEOUT)
    return process.returncode, said.decode()


@pytest.mark.long
@pytest.mark.parametrize("options", [[], ["--mask-with", "*"]], ids=["plain", "masked"])
def test_watch_restarts_the_command_when_the_store_env_file_or_manifest_changes(
    project: CommandLine, start: Start, options: list[str]
) -> None:
    (project.directory / ".env").write_text("PLAIN=a\n")
    process = start("--watch", "--env-file", ".env", *options, sys.executable, "program.py")
    token = (lambda text: "*") if options else (lambda text: text)
    first = _says(process)
    assert first[1:] == [token("made-up-1"), "localhost", "a"]
    _set(project, "api-token", "made-up-2")  # in the store
    assert _says(process) == ["got", "SIGTERM"]
    second = _says(process)
    assert second[1:] == [token("made-up-2"), "localhost", "a"]
    assert second[0] != first[0]
    _overwrite(project.directory / ".env", "PLAIN=b\n")
    assert _says(process) == ["got", "SIGTERM"]
    assert _says(process)[1:] == [token("made-up-2"), "localhost", "b"]
    _overwrite(project.directory / "factorywager.toml", _FILE.replace("localhost", "db.example.com"))
    assert _says(process) == ["got", "SIGTERM"]
    assert _says(process)[1:] == [token("made-up-2"), "db.example.com", "b"]
    status, said = _ends(process)
    assert status == 7  # the command's own
    assert said.count("because its variables changed") == 3


def test_watch_restarts_the_command_when_a_file_source_changes(project: CommandLine, start: Start) -> None:
    source = '[sources.dotenv]\nkind = "file"\npath = ".env"\n[secrets.PLAIN]\nchain = ["dotenv"]\n'
    (project.directory / "factorywager.toml").write_text(_FILE + source)
    (project.directory / ".env").write_text("PLAIN=a\n")
    process = start("--watch", sys.executable, "program.py")
    assert _says(process)[3] == "a"
    _overwrite(project.directory / ".env", "PLAIN=b\n")
    assert _says(process) == ["got", "SIGTERM"]
    assert _says(process)[3] == "b"


def test_an_unrelated_change_or_invalid_manifest_does_not_restart_the_command(
    project: CommandLine, start: Start
) -> None:
    process = start("--watch", sys.executable, "program.py")
    pid = _says(process)[0]
    _set(project, "other", "made-up")  # of no declaration
    _overwrite(project.directory / "factorywager.toml", _FILE + "[secrets.")
    assert process.stderr is not None
    assert b"the command keeps its current values" in process.stderr.readline()
    assert lives(int(pid))
    _overwrite(project.directory / "factorywager.toml", _FILE.replace("localhost", "db.example.com"))
    assert _says(process) == ["got", "SIGTERM"]
    assert _says(process)[1:3] == ["made-up-1", "db.example.com"]


def test_watch_exits_with_the_status_of_a_command_that_exits(project: CommandLine) -> None:
    project.fw("run --watch sh -c", "exit 5", status=5)
    project.fw("run --watch no-such-command", status=127)
    project.fw("run --watch sh -c", "kill -USR1 $$", status=-signal.SIGUSR1)


def test_a_named_command_uses_its_declared_watch_mode_and_signal(project: CommandLine, start: Start) -> None:
    commands = (
        f'[commands]\nweb = {{ run = ["{sys.executable}", "program.py"], watch = "restart", signal = "SIGUSR1" }}\n'
    )
    path = project.directory / "factorywager.toml"
    path.write_text(_FILE + commands)
    project.fw("allow")
    process = start("@web")
    assert _says(process)[1] == "made-up-1"
    _overwrite(path, (_FILE + commands).replace("localhost", "db.example.com"))
    assert process.stderr is not None
    assert (
        b"has changed since you trusted it" in process.stderr.readline()
    )  # a file that has changed must be allowed again
    project.fw("allow")
    assert _says(process) == ["got", "SIGUSR1"]
    assert _says(process)[1:3] == ["made-up-1", "db.example.com"]


@pytest.mark.long
def test_a_command_can_get_a_signal_instead_of_a_restart(project: CommandLine, start: Start) -> None:
    program = (
        "import os, select, signal\n"
        "def say(*_): os.write(1, f\"{os.getpid()} {open(os.environ['API_TOKEN']).read()}\\n\".encode())\n"
        "signal.signal(signal.SIGHUP, say)\n"
        "say()\n"
        "while True: select.select([], [], [], 0.05)\n"
    )
    (project.directory / "program.py").write_text(program)
    (project.directory / "factorywager.toml").write_text(
        _FILE.replace("[secrets.API_TOKEN]", "[secrets.API_TOKEN]\nas = { file = 'token' }")
        + f'[commands]\nweb = {{ run = ["{sys.executable}", "program.py"], watch = "signal" }}\n'
    )
    project.fw("allow")
    for where in ("memory", "folder"):
        process = start("--files", where, "@web")
        pid, value = _says(process)
        _set(project, "api-token", f"new-in-{where}")
        assert _says(process) == [pid, f"new-in-{where}"] != [pid, value]


def test_watch_restarts_the_previous_command_if_the_edited_command_cannot_start(
    project: CommandLine, start: Start
) -> None:
    text = _FILE + f'[commands]\nweb = {{ run = ["{sys.executable}", "program.py"], watch = "restart" }}\n'
    path = project.directory / "factorywager.toml"
    path.write_text(text)
    project.fw("allow")
    process = start("@web")
    _says(process)
    _overwrite(path, text.replace(sys.executable, "no-such-command"))
    project.fw("allow")
    assert _says(process) == ["got", "SIGTERM"]
    assert _says(process)[1] == "made-up-1"
    assert "restarting the previous command" in _ends(process)[1]


def test_watch_rejects_a_pipe_as_env_file(project: CommandLine) -> None:
    fifo = project.directory / "fifo"
    os.mkfifo(fifo)
    refused = project.fw("run --watch --env-file fifo true", status=2)
    assert "not a regular file" in refused.err


def test_killing_run_kills_the_watched_command(project: CommandLine, start: Start) -> None:
    process = start("--watch", sys.executable, "program.py")
    pid = int(_says(process)[0])
    process.kill()
    eventually(lambda: not lives(pid), "the command is killed with run")
    assert not list(Path(project.directory).glob("*.tmp"))


def test_a_replaced_value_stays_masked_after_a_restart(project: CommandLine, start: Start) -> None:
    script = 'printf "$API_TOKEN " >> log; echo $(cat log) $DB_HOST; exec sleep 99'
    process = start("--mask-with", "*", "--watch", "--", "sh", "-c", script)
    assert _says(process) == ["*", "localhost"]
    for count in (2, 3):
        _set(project, "api-token", f"made-up-{count}")
        assert _says(process) == ["*"] * count + ["localhost"]


def test_a_signaled_command_has_its_new_value_masked(project: CommandLine, start: Start) -> None:
    program = (
        "import os, select, signal\n"
        "def say(*_): os.write(1, f\"made-up-1 {open(os.environ['API_TOKEN']).read()}\\n\".encode())\n"
        "signal.signal(signal.SIGHUP, say)\n"
        "say()\n"
        "while True: select.select([], [], [], 0.05)\n"
    )
    (project.directory / "program.py").write_text(program)
    (project.directory / "factorywager.toml").write_text(
        _FILE.replace("[secrets.API_TOKEN]", "[secrets.API_TOKEN]\nas = { file = 'token' }")
        + f'[commands]\nweb = {{ run = ["{sys.executable}", "program.py"], watch = "signal" }}\n'
    )
    project.fw("allow")
    process = start("--mask-with", "*", "@web")
    assert _says(process) == ["*", "*"]
    _set(project, "api-token", "another-example")
    assert _says(process) == ["*", "*"]


def test_a_restart_restores_the_terminal_modes(project: CommandLine) -> None:
    script = "if [ $API_TOKEN = made-up-1 ]; then stty -echo -icanon; fi; echo started; read answer"
    terminal = at_terminal(project, "run", "--watch", "--", "sh", "-c", script)
    terminal.expect("started\n")
    assert not terminal.echoes

    _set(project, "api-token", "made-up-2")
    terminal.expect("its variables changed")
    terminal.expect("started\n")
    modes = terminal.echoes, terminal.edits
    terminal.type("\n")
    assert terminal.end() == 0
    assert modes == (True, True)
