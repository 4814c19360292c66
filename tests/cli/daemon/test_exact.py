"""Cases in which a daemon could change a result: plugins, slow readers, time limits, large input, and warnings."""

import fcntl
import os
import signal
import subprocess
import sys
import termios
import time
from pathlib import Path

import pytest

from harness.process import WAIT_TIMEOUT, eventually
from harness.servers.bus import Bus
from harness.servers.gnome_keyring import GnomeKeyring
from harness.terminal import Terminal

from .conftest import Ready

pytestmark = pytest.mark.long

_PROVIDER = """
import os
from pathlib import Path
from factorywager import Secret
from factorywager.flow import Work

FOLDER = Path(os.environ.get("DIRECTORY_STORE", os.path.expanduser("~/dev")))

class Store:
    name = "directory"
    def get(self, ref, terms):
        return (yield Work(lambda: Secret((FOLDER / ref.name).read_bytes()), terms.deadline))
    def set(self, ref, value, terms, options):
        yield from ()
    def delete(self, ref, terms):
        yield from ()
    def close(self):
        pass

class Provider:
    name = scheme = "directory"
    summary = "plain files"
    platforms = ()
    def open(self, settings):
        return Store()
"""
_LARGE = b"made-up-" * 8750  # more than a pipe holds
_PLAIN = {"FACTORYWAGER_READY": "0"}


def test_plugin_that_reads_a_variable_on_import_bypasses_the_daemon(fresh: Ready, tmp_path: Path) -> None:
    metadata = tmp_path / "site/directory_store-1.0.dist-info"
    metadata.mkdir(parents=True)
    (metadata / "METADATA").write_text("Name: directory-store\nVersion: 1.0\n")
    (metadata / "entry_points.txt").write_text("[factorywager.stores]\ndirectory = directory_store:Provider\n")
    (tmp_path / "site/directory_store.py").write_text(_PROVIDER)
    fresh.env["PYTHONPATH"] += f"{os.pathsep}{tmp_path / 'site'}"
    fresh.env["PYTHONDONTWRITEBYTECODE"] = "1"  # a new __pycache__ would look like an installation
    for stage in ("dev", "prod"):
        (fresh.home / stage).mkdir()
        (fresh.home / stage / "key").write_text(f"made-up-{stage}")
    fresh.start()
    for stage in ("prod", "prod", "prod", "dev"):
        env = {"DIRECTORY_STORE": str(fresh.home / stage)}
        assert fresh.fw("get --store directory key", env=env).out == f"made-up-{stage}\n".encode()
    fresh.refused.fw("get --store directory key")
    assert fresh.served.fw("get token").out == b"made-up-value\n"


@pytest.mark.parametrize("name", ["LD_PRELOAD", "LD_AUDIT"])
def test_get_bypasses_the_daemon_if_ld_preload_or_ld_audit_is_set(fresh: Ready, name: str) -> None:
    """An injected library reads its own variables when it is loaded, as libfaketime reads FAKETIME."""
    os.kill(fresh.start(), signal.SIGKILL)
    eventually(lambda: not fresh.servers, "the end of the server")
    (path,) = fresh.runtime.glob("factorywager/ready-*[!k]")
    fresh.env[name] = "libm.so.6"  # also for the server, so that nothing else tells the two apart
    with subprocess.Popen([fresh.programs / "factorywager-plain", "serve", path], env=fresh.env) as server:
        try:
            eventually(lambda: fresh.servers, "a server")
            assert fresh.refused.fw("get token").out == b"made-up-value\n"
        finally:
            server.kill()


def _count_unread(pipe: int) -> int:
    return int.from_bytes(fcntl.ioctl(pipe, termios.FIONREAD, bytes(4)), sys.byteorder)


@pytest.mark.parametrize("env", [{}, _PLAIN], ids=["daemon", "plain"])
def test_get_writes_the_whole_value_to_a_full_nonblocking_pipe(ready: Ready, env: dict[str, str]) -> None:
    ready.plain.fw("set large", stdin=_LARGE)
    calls = ready.plain_calls
    reading, writing = os.pipe()
    os.set_blocking(writing, False)
    size = fcntl.fcntl(writing, fcntl.F_SETPIPE_SZ, 4096)
    client = subprocess.Popen(["fw", "get", "large"], stdout=writing, env={**ready.env, **env}, cwd=ready.directory)
    os.close(writing)
    with open(reading, "rb") as pipe:
        eventually(lambda: _count_unread(reading) == size, "a full pipe")
        assert pipe.read() == _LARGE + b"\n"
    assert client.wait(WAIT_TIMEOUT) == 0
    assert ready.plain_calls == calls + len(env)


def test_get_fails_at_a_file_size_limit_with_and_without_the_daemon(fresh: Ready) -> None:
    fresh.plain.fw("set large", stdin=_LARGE)
    limited = ["prlimit", "--fsize=4096"]
    fresh.env["PYTHONDONTWRITEBYTECODE"] = "1"  # Python would keep a truncated .pyc, which breaks later tests
    fresh.run_program(*limited, "fw", "get", "token")
    eventually(lambda: fresh.servers, "a server")
    results = []
    for env in ({}, _PLAIN):
        done = fresh.run_program(*limited, "sh", "-c", "fw get large --color always > out", env=env, status=16)
        results.append((done, (fresh.directory / "out").read_bytes()))
    assert results[0] == results[1]
    assert results[0][1] == _LARGE[:4096]
    assert fresh.plain_calls == 4  # two `set`, the first `get`, and the one without the daemon


def _read_wait(ready: Ready, *words: str) -> int:
    """Run the client; return the milliseconds that it waited for the daemon, which it caps at its own limit."""
    return int(ready.fw(*words, env={"SHOW_WAIT": "1"}, status=1).err.removeprefix("--waited="))


@pytest.mark.parametrize("limit", [("--timeout", "1"), ("--timeout=1",)])
def test_client_waits_for_a_suspended_daemon_no_longer_than_the_timeout_option(
    fresh: Ready, limit: tuple[str, ...]
) -> None:
    os.kill(fresh.start(), signal.SIGSTOP)
    fresh.fw("get token", *limit)  # a waiting worker may answer this one
    assert _read_wait(fresh, "get", "token", *limit) <= 1000
    assert fresh.refused.fw("get token", *limit).out == b"made-up-value\n"


def test_time_spent_waiting_for_the_daemon_is_deducted_from_the_timeout_if_the_keyring_hangs(
    fresh: Ready, bus: Bus, keyring: GnomeKeyring
) -> None:
    """The client waits 5 s for the daemon, and the plain program deducts that from the timeout."""
    keyring.start()
    fresh.env |= {"DBUS_SESSION_BUS_ADDRESS": bus.address, "FACTORYWAGER_STORE": "secret-service"}
    fresh.plain.fw("set token", stdin="made-up-value")
    fresh.start()
    assert fresh.served.fw("get token").out == b"made-up-value\n"
    keyring.freeze()
    words = ("get", "token", "--timeout", "3600")
    assert 0 < _read_wait(fresh, *words) <= 5000
    begun = time.monotonic()
    done = fresh.run_program("factorywager-plain", "--waited=3597000", "fw", *words, status=11)
    assert time.monotonic() - begun >= 3
    assert "within 3600 s" in done.err


def test_oversized_helper_input_gives_the_same_error_as_without_the_daemon(ready: Ready) -> None:
    """`wc` counts what is left, so both have read equally much."""
    line = "head -c 20000000 /dev/zero | { git-credential-factorywager get; echo $?; wc -c; }"
    done, plain = ready.run_program("sh", "-c", line), ready.plain.run_program("sh", "-c", line)
    assert (done.out.split()[0], done.err) == (plain.out.split()[0], plain.err)
    assert int(done.out.split()[1]) > 17_000_000


def test_helper_times_out_on_unclosed_stdin_with_and_without_the_daemon(ready: Ready) -> None:
    results = []
    for env in ({}, _PLAIN):
        reading, writing = os.pipe()
        os.write(writing, b"protocol=https\n")
        line = ["fw", "helper", "git", "--timeout", "1", "get"]
        done = subprocess.run(line, stdin=reading, capture_output=True, env={**ready.env, **env}, timeout=25)
        results.append((done.returncode, done.stdout, done.stderr))
        os.close(reading)
        os.close(writing)
    assert results[0] == results[1]
    assert b"was not closed within 1 s" in results[0][2]


def test_run_repeats_the_dotenv_override_warning_at_a_terminal_but_not_in_a_script(fresh: Ready) -> None:
    """A script sees it once; a person at a terminal sees it each time."""
    (fresh.directory / "factorywager.toml").write_text('[project]\nname = "shop"\n[secrets.API_TOKEN]\n')
    fresh.plain.fw("set API_TOKEN", stdin="made-up-token")
    (fresh.directory / ".env").write_text("API_TOKEN=made-up-outdated\n")
    assert "warning" in fresh.plain.fw("run true").err
    fresh.start()
    assert fresh.served.fw("run true").err == ""
    terminal = Terminal([str(fresh.programs / "fw"), "run", "true"], env=fresh.env, directory=fresh.directory)
    assert terminal.end() == 0
    assert "warning" in terminal.screen


def test_client_binary_copied_elsewhere_finds_the_python_cli_on_the_path(fresh: Ready) -> None:
    copy = fresh.home / "fw"
    copy.write_bytes((fresh.programs / "fw").read_bytes())
    copy.chmod(0o755)
    assert fresh.run_program(str(copy), "get", "token", env=_PLAIN).out == b"made-up-value\n"
