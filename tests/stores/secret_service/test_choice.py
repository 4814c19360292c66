"""``auto`` takes the vault only where the OS store is absent: a bus that is busy, or not ours, is an error.

And the choice is made once, however many ask at the same time.
"""

import asyncio
import os
import shutil
import socket
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from factorywager import AsyncSecrets, Secrets
from factorywager.errors import (
    AccessDeniedError,
    DeadlineError,
    FactoryWagerError,
    FallbackWarning,
    PlatformError,
    StoreError,
    UnavailableError,
)
from harness.caller import Caller
from harness.servers.bus import Bus
from harness.servers.gnome_keyring import GnomeKeyring
from harness.timing import DEADLINE, GRACE, under

from .verbs import SERVICE

pytestmark = pytest.mark.external

FACADES = pytest.mark.parametrize("facade", ["blocking", "asyncio"])


@pytest.fixture
def listener(bus: Bus, monkeypatch: pytest.MonkeyPatch) -> Iterator[socket.socket]:
    """A session bus that accepts no connection yet."""
    path = bus.directory / "busy"
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(path))
        monkeypatch.setenv("DBUS_SESSION_BUS_ADDRESS", f"unix:path={path}")
        yield listener


def _refused(secrets: Caller, kind: type[StoreError], vault: str) -> StoreError:
    """The error of a read and of a write; neither may make a vault."""
    with pytest.raises(kind):
        secrets.get(SERVICE, "token")
    with pytest.raises(kind) as caught:
        secrets.set(SERVICE, "token", "two")
    assert not Path(vault).exists()
    return caught.value


def test_auto_store_times_out_instead_of_falling_back_if_the_bus_socket_backlog_is_full(
    bus: Bus, listener: socket.socket, open_secrets: Callable[..., Caller]
) -> None:
    listener.listen(0)
    waiting = [socket.socket(socket.AF_UNIX) for _ in range(3)]
    for each in waiting:
        each.setblocking(False)
        each.connect_ex(listener.getsockname())
    with under(2 * DEADLINE + GRACE):
        secrets = open_secrets("auto", interactive=False, timeout=DEADLINE)
        _refused(secrets, DeadlineError, bus.variables["FACTORYWAGER_HOME"])
    for each in waiting:
        each.close()


def test_auto_does_not_fall_back_if_the_bus_closes_the_connection(
    bus: Bus, listener: socket.socket, open_secrets: Callable[..., Caller]
) -> None:
    listener.listen(5)

    def hang_up() -> None:
        for _ in range(2):
            listener.accept()[0].close()

    thread = threading.Thread(target=hang_up, daemon=True)
    thread.start()
    _refused(open_secrets("auto", interactive=False), UnavailableError, bus.variables["FACTORYWAGER_HOME"])
    thread.join(60)


_AS_NOBODY = """
import os, sys, warnings
sys.path.insert(0, sys.argv[1])
import apsw, cryptography.hazmat.primitives.ciphers, encodings.idna
from factorywager import Secrets
from factorywager.errors import FactoryWagerError
from harness.modules import import_all
import_all()
# now, because the interpreter's own files may be closed to that user
os.setgroups([]); os.setgid(65534); os.setuid(65534)
warnings.simplefilter("error")
for call in (lambda s: s.get("com.example", "n"), lambda s: s.set("com.example", "n", "made-up")):
    try:
        call(Secrets("auto", interactive=False))
        print("served")
    except FactoryWagerError as error:
        print(type(error).__name__, error.hint and "without sudo" in error.hint)
"""


@pytest.mark.long
@pytest.mark.skipif(os.name == "nt" or os.geteuid() != 0, reason="only root can become another user")
@pytest.mark.parametrize("mode", [0o755, 0o700])
@pytest.mark.parametrize("by", ["DBUS_SESSION_BUS_ADDRESS", "XDG_RUNTIME_DIR"])
def test_auto_does_not_fall_back_if_the_bus_belongs_to_another_user(
    filled: GnomeKeyring, tmp_path: Path, mode: int, by: str
) -> None:
    """With 0755 the bus answers, and rejects the user; with 0700 the socket cannot be reached."""
    bus = filled.bus
    home = Path("/tmp") / f"fw-nobody-{os.getpid()}"
    home.mkdir()
    os.chown(home, 65534, 65534)
    socket_path = bus.address.partition("path=")[2].partition(",")[0]
    runtime = bus.directory / "runtime"
    runtime.mkdir()
    (runtime / "bus").symlink_to(socket_path)
    bus.directory.chmod(mode)
    value = bus.address if by == "DBUS_SESSION_BUS_ADDRESS" else str(runtime)
    env = {"PATH": os.environ["PATH"], "HOME": str(home), by: value}
    try:
        done = subprocess.run(
            [sys.executable, "-c", _AS_NOBODY, str(Path(__file__).parents[2])],
            env=env,
            capture_output=True,
            text=True,
            timeout=280,  # it may have to compile every module
        )
        assert done.stdout.splitlines() == ["AccessDeniedError True"] * 2, done.stderr
        assert not list(home.rglob("vault*"))
    finally:
        shutil.rmtree(home)


def test_daemon_that_fails_to_start_is_not_treated_as_absent() -> None:
    from factorywager.stores.secret_service.translate import translate

    def absent(name: str) -> bool:
        error = translate(f"org.freedesktop.DBus.Error.{name}", "")
        assert isinstance(error, UnavailableError)
        return error.absent

    assert absent("ServiceUnknown")
    assert absent("Spawn.ServiceNotFound")
    assert not absent("Spawn.ChildExited")
    assert not absent("Spawn.ForkFailed")
    assert not absent("Disconnected")


# --- no descriptor left ----------------------------------------------------------------------------------


_WITHOUT_DESCRIPTORS = """
import asyncio, os, resource, sys, warnings
warnings.simplefilter("error")
from factorywager import AsyncSecrets, Secrets
from factorywager.errors import FactoryWagerError

def blocking():
    return Secrets("auto", interactive=False).get("com.example", "n")

loop = asyncio.new_event_loop()
def in_asyncio():
    return loop.run_until_complete(AsyncSecrets("auto", interactive=False).get("com.example", "n"))

assert blocking() is in_asyncio() is None  # every module is imported
resource.setrlimit(resource.RLIMIT_NOFILE, (64, 64))
held = []
while True:
    try:
        held.append(os.open("/dev/null", os.O_RDONLY))
    except OSError:
        break
for call in (blocking, in_asyncio):
    try:
        print(call())
    except FactoryWagerError as error:
        print(type(error).__name__, "too many open files" in str(error))
os.closerange(held[0], held[-1] + 1)
print(blocking())
"""


@pytest.mark.long
def test_auto_does_not_fall_back_if_file_descriptors_run_out(filled: GnomeKeyring) -> None:
    done = subprocess.run(
        [sys.executable, "-c", _WITHOUT_DESCRIPTORS], env=filled.bus.env, capture_output=True, text=True, timeout=60
    )
    assert done.stdout.splitlines() == ["PlatformError True", "PlatformError True", "None"], done.stderr


# --- the vault -------------------------------------------------------------------------------------------


def test_operations_raise_unavailable_if_the_directory_of_an_open_vault_disappears(
    tmp_path: Path, open_secrets: Callable[..., Caller]
) -> None:
    from factorywager.stores.vault.store import VaultStore

    home = tmp_path / "volume" / "vault"
    secrets = open_secrets(VaultStore(home), interactive=False)
    secrets.set(SERVICE, "token", "one")
    home.parent.rename(tmp_path / "unmounted")
    for call in (
        lambda: secrets.get(SERVICE, "token"),
        lambda: secrets.exists(SERVICE, "token"),
        lambda: secrets.get_many(SERVICE),
        lambda: secrets.list(),
        lambda: secrets.delete(SERVICE, "token"),
        lambda: secrets.set(SERVICE, "token", "two"),
        lambda: secrets.versions(SERVICE, "token"),
    ):
        with pytest.raises(UnavailableError, match="disappeared") as caught:
            call()
        assert caught.value.hint
        assert not home.exists()
    (tmp_path / "unmounted").rename(home.parent)
    assert secrets.get(SERVICE, "token") == "one"


# --- once ------------------------------------------------------------------------------------------------


def _connections(bus: Bus) -> int:
    """The number of connections to the bus, with the one that asks."""
    from harness.servers.bus import _BUS, call

    connection = bus.connect()
    try:
        return sum(name.startswith(":") for name in call(connection, _BUS, "ListNames")[0])
    finally:
        connection.close()


@pytest.mark.parametrize("store", ["auto", "secret-service"])
@pytest.mark.parametrize("cache", [None, 60])
def test_many_first_reads_in_asyncio_open_one_connection(filled: GnomeKeyring, store: str, cache: float | None) -> None:
    before = _connections(filled.bus)

    async def main() -> int:
        async with AsyncSecrets(store, interactive=False, cache=cache) as secrets:
            assert await asyncio.gather(*(secrets.get(SERVICE, "token") for _ in range(300))) == ["one"] * 300
            return _connections(filled.bus)

    assert asyncio.run(main()) == before + (1 if cache is None else 2)  # a cache listens on a connection of its own


@pytest.mark.long
def test_many_first_reads_in_threads_open_one_connection(filled: GnomeKeyring) -> None:
    before = _connections(filled.bus)
    secrets = Secrets("auto", interactive=False)
    together = threading.Barrier(50)
    values: list[str | None] = []

    def read() -> None:
        together.wait(60)
        values.append(secrets.get(SERVICE, "token"))

    threads = [threading.Thread(target=read, daemon=True) for _ in range(50)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(60)
    assert values == ["one"] * 50
    assert _connections(filled.bus) == before + 1
    secrets.close()


@pytest.mark.long
def test_two_thousand_first_reads_need_few_descriptors(filled: GnomeKeyring) -> None:
    import resource

    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (256, hard))
    try:

        async def main() -> set[str | None]:
            async with AsyncSecrets("auto", interactive=False) as secrets:
                return set(await asyncio.gather(*(secrets.get(SERVICE, "token") for _ in range(2000))))

        assert asyncio.run(main()) == {"one"}
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))


@FACADES
def test_concurrent_first_reads_emit_one_warning_about_the_fallback_to_the_vault(
    bus: Bus, facade: str, recwarn: pytest.WarningsRecorder
) -> None:
    import warnings

    warnings.simplefilter("always")
    if facade == "asyncio":

        async def main() -> list[str | None]:
            async with AsyncSecrets("auto", interactive=False) as secrets:
                return await asyncio.gather(*(secrets.get(SERVICE, "token") for _ in range(100)))

        assert asyncio.run(main()) == [None] * 100
    else:
        secrets = Secrets("auto", interactive=False)
        threads = [threading.Thread(target=secrets.get, args=(SERVICE, "token"), daemon=True) for _ in range(30)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join(60)
    assert sum(one.category is FallbackWarning for one in recwarn) == 1


def test_canceling_the_task_that_selects_the_store_does_not_fail_others(filled: GnomeKeyring) -> None:
    async def main() -> list[object]:
        secrets = AsyncSecrets("auto", interactive=False, timeout=60)
        filled.freeze()
        tasks = [asyncio.ensure_future(secrets.get(SERVICE, "token")) for _ in range(10)]
        for _ in range(10):
            await asyncio.sleep(0)
        for task in tasks[:5]:  # the first of them decides
            task.cancel()
        await asyncio.gather(*tasks[:5], return_exceptions=True)
        filled.thaw()
        values = await asyncio.gather(*tasks[5:])
        await secrets.aclose()
        return values

    with under(50):  # before the timeout
        assert asyncio.run(main()) == ["one"] * 5


def test_timeout_of_the_caller_that_selects_the_store_does_not_fail_others(filled: GnomeKeyring) -> None:
    """The caller that selects the store has the shorter deadline. The choice is shared, the deadline is not."""
    from factorywager.stores.registry import open_store

    choice = open_store()
    hasty = Secrets(choice, interactive=False, timeout=DEADLINE)
    patient = Secrets(choice, interactive=False, timeout=60)
    outcome: list[object] = []
    filled.freeze()
    given_up = threading.Event()

    def give_up() -> None:
        try:
            hasty.get(SERVICE, "token")
        except FactoryWagerError as error:
            outcome.append(error.code)
        given_up.set()

    first = threading.Thread(target=give_up, daemon=True)
    second = threading.Thread(target=lambda: outcome.append(patient.get(SERVICE, "token")), daemon=True)
    first.start()
    second.start()
    assert given_up.wait(60)
    filled.thaw()
    second.join(60)
    assert outcome == ["ERR_SECRETS_TIMEOUT", "one"]
    patient.close()


def test_bus_connection_errno_maps_to_access_denied_platform_or_unavailable_error() -> None:
    from factorywager.system.bus.connection import make_unreachable_error

    for number, kind in ((13, AccessDeniedError), (1, AccessDeniedError), (24, PlatformError), (11, PlatformError)):
        error = make_unreachable_error(OSError(number, os.strerror(number)))
        assert type(error) is kind
        assert error.hint
    for number in (2, 20, 111):
        error = make_unreachable_error(OSError(number, os.strerror(number)))
        assert isinstance(error, UnavailableError)
        assert error.absent


@pytest.mark.parametrize("name", ["ä", "a b", "100%", "日本", "under_score"])
def test_client_connects_to_a_bus_whose_socket_path_is_percent_encoded(
    bus: Bus, name: str, open_secrets: Callable[..., Caller], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Percent-encoded, as dbus-daemon prints it; the other tools of the desktop accept it."""
    from urllib.parse import quote

    socket_path = bus.address.partition("path=")[2].partition(",")[0].replace("%5f", "_")
    (bus.directory / name).symlink_to(socket_path)
    address = f"unix:path={bus.directory}/{quote(name)}"
    subprocess.run(
        [
            "dbus-send",
            f"--bus={address}",
            "--print-reply",
            "--dest=org.freedesktop.DBus",
            "/",
            "org.freedesktop.DBus.GetId",
        ],
        check=True,
        capture_output=True,
    )
    monkeypatch.setenv("DBUS_SESSION_BUS_ADDRESS", address)
    with pytest.raises(UnavailableError, match="no keyring service is running"):
        open_secrets("secret-service", interactive=False).get(SERVICE, "token")
