"""Files in memory, for a user who is not root: only root can open the descriptors of a process that leaves no dump."""

import os
import subprocess
import sys

import pytest

from harness.command_line import CommandLine
from harness.parts import node_home, require
from harness.process import WAIT_TIMEOUT
from harness.servers.guarded_server import GuardedServer

pytestmark = [pytest.mark.external]
pytestmark += [pytest.mark.skipif(sys.platform != "linux", reason="only Linux has files in memory")]

_VALUE = "made_up_7Qb2aZ93kQ"
_PROJECT = '[project]\nname = "com.example.shop"\n[secrets.KEY]\n'


@pytest.fixture
def project(command: CommandLine) -> CommandLine:
    (command.directory / "factorywager.toml").write_text(f'{_PROJECT}as = {{ file = "key" }}\n')
    command.fw("set --service com.example.shop key", stdin=_VALUE)
    return command


def _as_a_user(command: CommandLine, script: str) -> str:
    return _without_tracing(command, ["sh", "-c", script, sys.executable])


def _without_tracing(command: CommandLine, argv: list[str]) -> str:
    """What a program prints.  Root lacks the right to trace other processes there, as every other user does."""
    less = [*require("setpriv"), "--bounding-set", "-sys_ptrace"] if os.geteuid() == 0 else []
    done = subprocess.run(
        [*less, *argv],
        env=command.env, cwd=command.directory, stdin=subprocess.DEVNULL, capture_output=True, text=True,
        timeout=WAIT_TIMEOUT, check=False,
    )  # fmt: skip
    return done.stdout + done.stderr


@pytest.mark.parametrize("option", ["", "--watch", "--files memory"])
def test_a_non_root_command_can_read_its_secret_file(project: CommandLine, option: str) -> None:
    assert _as_a_user(project, f"""$0 -m factorywager run {option} sh -c 'cat "$KEY"'""") == _VALUE


def test_a_non_root_command_cannot_read_the_memory_or_environment_of_run(project: CommandLine) -> None:
    project.env["ONLY_OF_RUN"] = "here"
    look = 'head -c 0 /proc/$PPID/mem 2>&- || echo closed; grep -c ONLY_OF_RUN "${KEY%/fd/*}/environ"'
    assert _as_a_user(project, f"$0 -m factorywager run --files memory sh -c '{look}'") == "closed\n0\n"


def test_non_root_program_can_read_the_symlink_that_env_file_serves(project: CommandLine) -> None:
    (project.directory / "factorywager.toml").write_text(_PROJECT)
    serve = "sh -c 'echo $$; exec $0 -m factorywager env-file .env --link 2>&1' $0"
    assert _as_a_user(project, f"{serve} | (read pid; read note; cat .env; kill $pid)") == f"KEY={_VALUE}\n"
    assert not (project.directory / ".env").is_symlink()


@pytest.mark.long
@pytest.mark.parametrize("option", ["", "--mask"])
def test_npm_run_by_a_non_root_user_gets_its_registry_token(project: CommandLine, option: str) -> None:
    (project.directory / "factorywager.toml").unlink()
    node_home()
    project.env["PATH"] = f"{os.path.dirname(sys.executable)}{os.pathsep}{project.env['PATH']}"
    server = GuardedServer(lambda _: b'{"username":"alice"}')
    try:
        project.env[f"npm_config_//127.0.0.1:{server.port}/:_authToken"] = "fw://com.example.shop/key"
        words = [
            "factorywager",
            "run",
            *option.split(),
            "npm",
            "whoami",
            "--no-update-notifier",
            "--registry",
            server.url,
        ]
        assert _without_tracing(project, words) == "alice\n"
        assert set(server.said) == {f"Bearer {_VALUE}"}
    finally:
        server.stop()
