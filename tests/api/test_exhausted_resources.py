"""The library when file descriptors, threads, memory or modules are unavailable."""

import asyncio
import gc
import os
import subprocess
import sys
import threading
from collections.abc import Callable
from pathlib import Path
from textwrap import dedent

import pytest

from factorywager import AsyncSecrets, Secrets
from factorywager.stores.vault.store import VaultStore
from factorywager.testing import FakeSecretService
from harness.stores import enter_bus

pytestmark = [pytest.mark.external]
pytestmark += [pytest.mark.skipif(sys.platform == "win32", reason="limits are set by the resource module")]

SERVICE = "com.example.ending"


def _run(program: str, home: Path) -> list[str]:
    """What a program prints whose vault has one entry; its standard error must stay empty."""
    with Secrets(VaultStore(home)) as secrets:
        secrets.set(SERVICE, "token", "one")
    env = {"PATH": os.environ["PATH"], "FACTORYWAGER_HOME": str(home), "FACTORYWAGER_STORE": "vault"}
    preamble = f"""
from factorywager.blocking import secrets
SERVICE = {SERVICE!r}

def attempt(call, *args):
    try:
        return call(*args)
    except Exception as error:
        return f"{{type(error).__name__}}: {{error}}"
"""
    done = subprocess.run([sys.executable, "-c", preamble + program], env=env, capture_output=True, timeout=60)
    assert done.returncode == 0
    assert done.stderr == b""
    return done.stdout.decode().splitlines()


_AT_THE_END = """
import sys

class Last:
    def __init__(self, call):
        self.call, self.attempt, self.print = call, attempt, print

    def __del__(self):  # called when the interpreter has cleared its list of modules
        self.print(self.attempt(self.call, SERVICE, "token"))
"""


def test_finalizer_at_exit_can_read_a_previously_read_secret(tmp_path: Path) -> None:
    read = f'{_AT_THE_END}\nsecrets.get(SERVICE, "token")\nsys.modules["last"] = Last(secrets.get)'
    assert _run(read, tmp_path / "vault") == ["one"]


@pytest.mark.parametrize("verb", ["get", "delete", "exists", "safe_get"])
def test_first_library_call_during_interpreter_shutdown_raises_unavailable_error(verb: str, tmp_path: Path) -> None:
    (said,) = _run(f'{_AT_THE_END}\nsys.modules["last"] = Last(secrets.{verb})', tmp_path / "vault")
    assert said.startswith("UnavailableError: ")
    assert "Python is shutting down" in said


def test_a_subinterpreter_gets_a_hint_about_mod_wsgi(tmp_path: Path) -> None:
    """As mod_wsgi begins one for each application: the packages of the stores can be used in one of them."""
    said = _run(
        """
try:
    import _interpreters as interpreters
except ImportError:
    import _xxsubinterpreters as interpreters
secrets.get(SERVICE, "token")
second = interpreters.create()
interpreters.run_string(second, f'''
import os
from factorywager.blocking import HybridConfig, Secrets
from factorywager.errors import UnavailableError, UnreadableWarning
import warnings
warnings.simplefilter("ignore", UnreadableWarning)
os.environ["TOKEN"] = "two"
print(HybridConfig(service={SERVICE!r}).resolve("token"), Secrets().safe_get({SERVICE!r}, "token"))
try:
    Secrets().get({SERVICE!r}, "token")
except UnavailableError as error:
    print(error.hint)
''')
interpreters.destroy(second)
""",
        tmp_path / "vault",
    )
    assert said == ["two None", "under mod_wsgi, set `WSGIApplicationGroup %{GLOBAL}`"]


@pytest.mark.parametrize("store", ["vault", "secret-service"])
def test_finalizer_in_a_reference_cycle_can_set_and_get(
    store: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest
) -> None:
    """As a client that keeps its token when it ends.  The collector has ended the connection and its keys by then."""
    if store == "secret-service":
        enter_bus(request.getfixturevalue)
    monkeypatch.setenv("FACTORYWAGER_HOME", str(tmp_path))
    read: list[str | None] = []

    class Client:
        def __init__(self, secrets: Secrets) -> None:
            self.secrets, self.itself = secrets, self

        def __del__(self) -> None:
            self.secrets.set(SERVICE, "token", "two")
            read.append(self.secrets.get(SERVICE, "token"))

    Secrets(store).set(SERVICE, "token", "one")
    secrets = Secrets(store)
    secrets.get(SERVICE, "token")
    gc.collect()  # the older objects of a cycle are ended first
    Client(secrets)
    del secrets
    gc.collect()
    assert [*read, Secrets(store).get(SERVICE, "token")] == ["two", "two"]


_KEPT = {
    "a secret": "Secret('made up')",
    "a lease": "(lease := Secrets().lease(SERVICE, 'token')), lease.__enter__()",
    "a store": "(secrets := Secrets()), secrets.get(SERVICE, 'token')",
    "a cache": "(secrets := Secrets(cache=60)), secrets.get(SERVICE, 'token')",
    "changes": "(secrets := Secrets()), secrets.watch(SERVICE)",
    "a loop's store": "(secrets := AsyncSecrets(cache=60)), asyncio.run(secrets.get(SERVICE, 'token'))",
}


@pytest.mark.parametrize("kept", _KEPT)
@pytest.mark.parametrize("store", ["vault", "secret-service"])
def test_a_store_alive_at_exit_prints_no_errors(
    store: str, kept: str, tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    """A module of Python's own, which is cleared later than ours, holds it: as frameworks do with what they reload."""
    if store == "secret-service":
        enter_bus(request.getfixturevalue)
    program = f"""
        import asyncio, threading
        from factorywager import AsyncSecrets, Secret
        from factorywager.blocking import Secrets
        SERVICE = {SERVICE!r}
        Secrets().set(SERVICE, "token", "one")
        threading.kept = {_KEPT[kept]}
    """
    env = {**os.environ, "FACTORYWAGER_HOME": str(tmp_path), "FACTORYWAGER_STORE": store}
    done = subprocess.run([sys.executable, "-c", dedent(program)], env=env, capture_output=True, text=True, timeout=60)
    assert done.returncode == 0
    assert done.stderr == ""


_STOP_TIMER_THREADS = """
import threading
stopped = threading.Semaphore(0)

# as Python stops a daemon thread at exit, with the locks that it holds
def stop_where_it_waits(frame, event, function):
    if event == "c_call" and function.__name__ == "acquire":
        stopped.release()
        threading.Event().wait()

threading.setprofile(stop_where_it_waits)
"""


def test_exit_does_not_wait_for_the_cache_s_timer_thread(tmp_path: Path) -> None:
    program = f"""{_STOP_TIMER_THREADS}
from factorywager.blocking import Secrets
threading.kept = Secrets(cache=60)
print(threading.kept.get(SERVICE, "token"))
stopped.acquire()
"""
    assert _run(program, tmp_path / "vault") == ["one"]


def test_finalizer_at_exit_can_read_through_a_cache(tmp_path: Path) -> None:
    program = f"""{_AT_THE_END}
from factorywager.blocking import Secrets
with Secrets(cache=60) as earlier:
    earlier.get(SERVICE, "token")  # imports the modules
cached = Secrets(cache=60)
cached.get(SERVICE, "absent")  # opens the store, but starts no timer
sys.modules["last"] = Last(cached.get)
"""
    assert _run(program, tmp_path / "vault") == ["one"]


# The last collection comes after Python has removed `open` from the builtins.
_IN_A_CYCLE = 'sys.modules["last"].cycle = sys.modules["last"]'


def test_finalizer_at_exit_can_be_the_first_to_fill_a_cache(tmp_path: Path) -> None:
    program = f"""{_AT_THE_END}
from factorywager.blocking import Secrets
with Secrets(cache=60) as earlier:
    earlier.get(SERVICE, "token")  # imports the modules
cached = Secrets(cache=60)
cached.get(SERVICE, "absent")
sys.modules["last"] = Last(cached.get)
{_IN_A_CYCLE}
"""
    assert _run(program, tmp_path / "vault") == ["one"]


@pytest.mark.parametrize("action", ["open(os.devnull)", "yield request"])
def test_finalizer_at_exit_gets_an_error_if_it_needs_a_file_or_a_program(tmp_path: Path, action: str) -> None:
    program = f"""{_AT_THE_END}
import os
from factorywager.flow import Deadline, blocking
from factorywager.system.processes import Command, RunProcess

def flow():
    request = RunProcess(Command([sys.executable, "-Sc", ""], {{}}), Deadline(30))
    {action}
    yield from ()

blocking.run(flow())
sys.modules["last"] = Last(lambda *_: blocking.run(flow()))
{_IN_A_CYCLE}
"""
    (said,) = _run(program, tmp_path / "vault")
    assert said.startswith("UnavailableError: ")
    assert "Python is shutting down" in said


@pytest.mark.parametrize("name", ["stdin", "stderr"])
def test_get_works_if_sys_stdin_or_stderr_was_deleted(name: str, tmp_path: Path) -> None:
    program = f'import sys\ndel sys.{name}\nprint(attempt(secrets.get, SERVICE, "token"))'
    assert _run(program, tmp_path / "vault") == ["one"]


_NO_FILES = """
import os, resource
resource.setrlimit(resource.RLIMIT_NOFILE, (64, 64))

def full(call, *args):
    taken = []
    try:
        while True:
            taken.append(os.open(os.devnull, os.O_RDONLY))
    except OSError:
        pass
    try:
        return attempt(call, *args)
    finally:
        for each in taken:
            os.close(each)
"""


def test_calls_report_descriptor_exhaustion_and_recover_afterwards(tmp_path: Path) -> None:
    """Also the first call of its kind, which still has modules to import."""
    program = f"""{_NO_FILES}
print(full(secrets.get, SERVICE, "token"))
print(secrets.get(SERVICE, "token"))
print(full(secrets.get_many, SERVICE))
print(full(secrets.set, SERVICE, "other", "two"))
print(secrets.get_many(SERVICE))
"""
    first, read, several, written, left = _run(program, tmp_path / "vault")
    assert (read, left) == ("one", "{'token': 'one'}")
    for said in (first, several, written):
        assert said.startswith("PlatformError: ")
        assert "too many open files" in said


@pytest.fixture
def no_threads(monkeypatch: pytest.MonkeyPatch) -> Callable[[], None]:
    """From its call on, no thread can be started, as beyond RLIMIT_NPROC."""

    def refuse(self: threading.Thread) -> None:
        raise RuntimeError("can't start new thread")

    return lambda: monkeypatch.setattr(threading.Thread, "start", refuse)


def test_async_api_works_if_no_thread_can_be_started(no_threads: Callable[[], None], tmp_path: Path) -> None:
    """More calls than there are workers: none may be left waiting for a thread that never began."""
    from factorywager.flow import workers

    workers._reset()
    no_threads()

    async def read() -> None:
        async with AsyncSecrets(VaultStore(tmp_path / "vault"), timeout=60) as secrets:
            for number in range(12):
                await secrets.set(SERVICE, "token", str(number))
                assert await secrets.get(SERVICE, "token") == str(number)

    asyncio.run(read())


@pytest.mark.parametrize("store", ["vault", "secret-service"])
def test_cache_is_bypassed_if_no_thread_can_be_started(
    store: str, no_threads: Callable[[], None], fake_secret_service: Callable[..., FakeSecretService]
) -> None:
    fake_secret_service()
    with Secrets(store, service=SERVICE, interactive=False, cache=60) as secrets:
        secrets.set("token", "one")
        no_threads()
        assert [secrets.get("token") for _ in range(3)] == ["one"] * 3
        assert secrets.operations.cache is not None
        assert secrets.operations.cache.take_counts() == {}


def test_secret_raises_memory_error_when_out_of_memory() -> None:
    program = """
import resource
from factorywager import Secret
value = b"x" * (100 << 20)
resource.setrlimit(resource.RLIMIT_AS, (150 << 20, 150 << 20))
try:
    Secret(value)
except MemoryError:
    print("no memory")
"""
    assert subprocess.run([sys.executable, "-c", program], capture_output=True, timeout=60).stdout == b"no memory\n"
