"""`env-file`: a dotenv reader gets the current values from the named pipe or the link, and never hangs."""

import os
import signal
import stat
import subprocess
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from factorywager.errors import PlatformError
from harness.command_line import CommandLine
from harness.parts import node_home, require, require_package
from harness.process import WAIT_TIMEOUT, eventually

pytestmark = pytest.mark.external

_VALUE = "made up: $x #1"
# what is in `.env` as `init` declares it; while that is the pipe, nothing is looked for there
_FILE = """[project]
name = "com.example.p"
[sources.dotenv]
kind = "file"
path = ".env"
[secrets.A]
[secrets.B]
secret = false
chain = ["store", "env", "dotenv"]
default = "b"
[secrets.C]
deliver = "get"
required = false
"""


@pytest.fixture
def project(command: CommandLine) -> CommandLine:
    (command.directory / "factorywager.toml").write_text(_FILE)
    _set(command, _VALUE)
    return command


def _set(command: CommandLine, value: str) -> None:
    command.fw("set --service com.example.p a --yes", stdin=value)


@pytest.fixture
def served(project: CommandLine, request: pytest.FixtureRequest) -> Iterator[subprocess.Popen[str]]:
    """With the options that a test names."""
    process = subprocess.Popen(
        [sys.executable, "-m", "factorywager", "env-file", ".env", *getattr(request, "param", ())],
        env=project.env, cwd=project.directory,
        stderr=subprocess.PIPE, text=True, start_new_session=True,
    )  # fmt: skip
    try:
        assert process.stderr is not None
        assert "press Ctrl-C to stop" in process.stderr.readline()
        yield process
    finally:
        process.kill()
        process.communicate(timeout=WAIT_TIMEOUT)


def _read(project: CommandLine, *argv: str | Path, env: dict[str, str] | None = None) -> str:
    done = subprocess.run(
        argv, cwd=project.directory, env={**project.env, **(env or {})}, capture_output=True, text=True,
        timeout=WAIT_TIMEOUT, check=False,
    )  # fmt: skip
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_each_read_of_the_served_env_file_returns_the_current_values(
    project: CommandLine, served: subprocess.Popen[str]
) -> None:
    path = project.directory / ".env"
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    assert path.read_text() == f"A='{_VALUE}'\nB=b\n"
    _set(project, "new")
    assert path.read_text() == "A=new\nB=b\n"
    (project.directory / "factorywager.toml").write_text(_FILE.replace('"b"', '"c"'))
    assert path.read_text() == "A=new\nB=c\n"
    readers = []
    for _ in range(5):
        inode = path.stat().st_ino
        readers.append(path.open())
        eventually(lambda: path.stat().st_ino != inode, "the next reader has a pipe of its own")  # noqa: B023
    for reader in reversed(readers):
        with reader:
            assert reader.read() == "A=new\nB=c\n"


@pytest.mark.long
def test_shells_python_and_node_can_read_the_env_file(project: CommandLine, served: subprocess.Popen[str]) -> None:
    require("bash", "dash", "docker")
    require_package("pydantic_settings")
    for shell in ("bash", "dash"):
        assert _read(project, shell, "-c", '. ./.env; echo "$A,$B"') == f"{_VALUE},b\n"
    python = "from dotenv import dotenv_values; print(dotenv_values('.env')['A'])"
    assert _read(project, sys.executable, "-c", python) == f"{_VALUE}\n"
    settings = (
        "from pydantic_settings import BaseSettings\n"
        "class S(BaseSettings, env_file='.env', extra='ignore'): a: str\n"
        "print(S().a)"
    )
    assert _read(project, sys.executable, "-c", settings) == f"{_VALUE}\n"
    node = node_home() / "bin/node"
    assert _read(project, node, "--env-file=.env", "-p", "process.env.A") == f"{_VALUE}\n"


def test_a_reader_gets_an_error_comment_if_a_value_is_missing(
    project: CommandLine, served: subprocess.Popen[str]
) -> None:
    project.fw("delete --service com.example.p a --yes")
    assert (project.directory / ".env").read_text().startswith("# FactoryWager could not")
    assert served.stderr is not None
    assert "cannot provide values to a process that opened" in served.stderr.readline()


def test_env_file_warns_of_an_unportable_value_only_once_across_several_reads(
    project: CommandLine, served: subprocess.Popen[str]
) -> None:
    _set(project, "it's $x")  # which only some readers understand
    for _ in range(3):
        assert (project.directory / ".env").read_text().startswith("A=")
    served.terminate()
    assert served.communicate(timeout=WAIT_TIMEOUT)[1].count("A: ") == 1


needs_memory_files = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has files in memory")
linked = pytest.mark.parametrize("served", [["--link"]], indirect=True, ids=["link"])


@linked
@needs_memory_files
def test_the_linked_file_is_read_only_and_updates_when_values_change(
    project: CommandLine, served: subprocess.Popen[str]
) -> None:
    path = project.directory / ".env"
    assert path.is_file()  # what passes over a pipe asks this
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    assert path.read_text() == f"A='{_VALUE}'\nB=b\n"
    with pytest.raises(PermissionError), path.open("a") as file:
        file.write("C=d\n")
    _set(project, "new")
    eventually(lambda: path.read_text() == "A=new\nB=b\n", "a value of the store is new")
    (project.directory / "factorywager.toml").write_text(_FILE.replace('"b"', '"c"'))
    eventually(lambda: path.read_text() == "A=new\nB=c\n", "a value of the project's file is new")


@linked
@needs_memory_files
def test_bun_loads_the_env_file_automatically_if_it_is_served_as_a_symlink(
    project: CommandLine, served: subprocess.Popen[str]
) -> None:
    (bun,) = require("bun")
    assert _read(project, bun, "-p", "process.env.B") == "b\n"


@linked
@needs_memory_files
def test_a_file_that_replaced_the_link_is_kept_on_exit(project: CommandLine, served: subprocess.Popen[str]) -> None:
    path = project.directory / ".env"
    (project.directory / "draft").write_text("A=mine\n")
    (project.directory / "draft").rename(path)
    served.terminate()
    assert served.wait(WAIT_TIMEOUT) == 0
    assert path.read_text() == "A=mine\n"


@pytest.mark.parametrize(
    "served", [[], pytest.param(["--link"], marks=needs_memory_files)], indirect=True, ids=["pipe", "link"]
)
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGKILL])
def test_a_signal_removes_the_env_file_and_unblocks_its_readers(
    project: CommandLine, served: subprocess.Popen[str], number: int
) -> None:
    path = project.directory / ".env"
    served.send_signal(signal.SIGSTOP)  # a reader that nobody answers any more
    reader = subprocess.Popen(["cat", ".env"], cwd=project.directory, stdout=subprocess.PIPE)
    served.send_signal(number)
    served.send_signal(signal.SIGCONT)
    served.wait(WAIT_TIMEOUT)
    assert served.returncode == (0 if number != signal.SIGKILL else -signal.SIGKILL)
    reader.communicate(timeout=WAIT_TIMEOUT)
    eventually(lambda: not os.path.lexists(path), "the pipe is removed")
    assert sorted(each.name for each in project.directory.iterdir()) == ["factorywager.toml"]


@pytest.mark.skipif(sys.platform != "linux", reason="/proc is Linux's")
def test_env_file_fails_and_removes_the_pipe_if_its_helper_is_killed(
    project: CommandLine, served: subprocess.Popen[str]
) -> None:
    """The process that waits for readers was killed, for want of memory."""
    waiting = []
    for path in Path("/proc").glob("[0-9]*/stat"):
        with suppress(OSError):  # it has ended
            _, parent, _, session, *_ = path.read_text().rpartition(")")[2].split()
            if int(parent) == int(session) == served.pid:  # the one that removes the pipe has a session of its own
                waiting.append(int(path.parent.name))
    (door,) = waiting
    os.kill(door, signal.SIGKILL)
    assert served.wait(WAIT_TIMEOUT) == PlatformError.exit_status
    assert not (project.directory / ".env").exists()


def test_env_file_rejects_an_existing_or_git_tracked_path(project: CommandLine) -> None:
    path = project.directory / ".env"
    path.write_text("mine")
    project.fw("env-file .env", status=12)
    assert path.read_text() == "mine"
    project.git("init -q")
    project.git("add .env")
    path.unlink()
    refused = project.fw("env-file .env", status=12)
    assert ".env is tracked by git" in refused.err
    os.mkfifo(project.directory / "pipe")
    assert "another `fw project env-file` is using the pipe" in project.fw("env-file pipe", status=12).err


def test_env_file_creates_no_pipe_if_a_value_is_missing(project: CommandLine) -> None:
    project.fw("delete --service com.example.p a --yes")
    project.fw("env-file .env", status=3)
    assert not os.path.lexists(project.directory / ".env")


@pytest.mark.parametrize(
    ("served", "text"),
    [(["--only", "B"], "B=b\n"), (["--except", "B", "--format", "dotenv-expand"], "A='made up: \\$x #1'\n")],
    indirect=["served"],
)
def test_env_file_serves_only_the_selected_variables(
    project: CommandLine, served: subprocess.Popen[str], text: str
) -> None:
    assert (project.directory / ".env").read_text() == text
