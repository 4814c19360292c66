"""Whatever happens to the daemon, a command gives the same result as without one."""

import os
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.process import eventually
from harness.runner import Result

from .conftest import Ready


@pytest.mark.long
def test_one_daemon_answers_a_hundred_concurrent_clients(ready: Ready) -> None:
    with ThreadPoolExecutor(100) as pool:
        answers = list(pool.map(lambda _: ready.fw("get token"), range(100)))
    assert {(done.out, done.err) for done in answers} == {(b"made-up-value\n", "")}
    assert len(ready.servers) == 1


@pytest.mark.long
def test_get_succeeds_if_the_daemon_is_killed_during_the_call(fresh: Ready) -> None:
    for _ in range(3):
        server = fresh.start()
        client = fresh.begin("get", "token")
        os.kill(server, signal.SIGKILL)
        assert client.communicate() == (b"made-up-value\n", b"")
        assert client.returncode == 0
        eventually(lambda killed=server: killed not in fresh.servers, "the end of its last worker")


@pytest.mark.long
def test_get_succeeds_if_the_daemon_is_suspended(fresh: Ready) -> None:
    server = fresh.start()
    os.kill(server, signal.SIGSTOP)
    for _ in range(2):  # a worker may be there for the first
        assert fresh.fw("get token") == Result(0, b"made-up-value\n", "")


@pytest.mark.long
def test_daemon_exits_when_a_package_is_installed(fresh: Ready) -> None:
    folder = fresh.home.parent / "site"
    folder.mkdir()
    fresh.env["PYTHONPATH"] = f"{folder}{os.pathsep}{fresh.env['PYTHONPATH']}"
    server = fresh.start()
    fresh.served.fw("get token")
    (folder / "another.py").write_text("")
    calls = fresh.plain_calls
    assert fresh.fw("get token").out == b"made-up-value\n"
    assert fresh.plain_calls == calls + 1
    eventually(lambda: server not in fresh.servers, "the end of the server")  # another one may be there already
    assert fresh.start() != server


@pytest.mark.external
@pytest.mark.parametrize("place", ["/dev/null", "{}/missing", "missing", "{}/long" + "/a" * 50, ""])
def test_get_succeeds_if_the_runtime_directory_is_unusable(fresh: Ready, place: str) -> None:
    directory = place.format(fresh.runtime)
    done = fresh.fw("get token", env={"XDG_RUNTIME_DIR": directory})
    assert done.out == b"made-up-value\n"
    assert done.err == ""
    assert list(fresh.runtime.iterdir()) == []


@pytest.mark.long
def test_get_fails_on_a_full_disk_with_and_without_the_daemon(ready: Ready) -> None:
    line = ["sh", "-c", "fw get token > /dev/full"]
    run = [
        subprocess.run(line, env={**ready.env, **env}, capture_output=True) for env in ({}, {"FACTORYWAGER_READY": "0"})
    ]
    assert run[0].returncode == run[1].returncode != 0
    assert run[0].stderr == run[1].stderr != b""


@pytest.mark.long
def test_idle_daemon_exits_and_removes_its_socket(fresh: Ready) -> None:
    path = fresh.runtime / "factorywager" / "ready-1"
    code = "import sys; from factorywager.cli.daemon.server import serve; serve(sys.argv[1], idle=0.1)"
    assert subprocess.run([sys.executable, "-c", code, path], env=fresh.env, timeout=60).returncode == 0
    assert [each.name for each in path.parent.iterdir()] == ["ready-1.lock"]
