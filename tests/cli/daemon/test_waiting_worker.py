"""The waiting worker has a session with GNOME Keyring; whatever happens meanwhile, a command's result is right."""

import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from jeepney import DBusAddress, HeaderFields, Message, MessageFlag, new_method_call

from harness.process import WAIT_TIMEOUT, eventually
from harness.servers.bus import Bus
from harness.servers.daemon import Daemon
from harness.servers.gnome_keyring import GnomeKeyring
from harness.servers.keepassxc import KeePassXC
from harness.servers.kwallet import KWallet
from harness.servers.raw_service import bun_attributes

from .conftest import Ready

pytestmark = pytest.mark.external

SERVICE = "com.example.app"
SHOW = ("run", "--", "printenv", "API_KEY")

_MONITORING = DBusAddress("/org/freedesktop/DBus", "org.freedesktop.DBus", "org.freedesktop.DBus.Monitoring")

# A worker gives the keyring 0.2 seconds, which a busy machine can exceed.
_LONGER_TIMEOUT = """
import sys
if "serve" in sys.orig_argv:
    from factorywager.stores.secret_service import early_connection
    early_connection._TIMEOUT = 60
"""


class Monitor:
    """Reads the messages on a bus in their order. A client is known by its unique bus name."""

    def __init__(self, bus: Bus) -> None:
        self._bus = bus
        self._connection = bus.connect()
        self._connection.send_and_get_reply(new_method_call(_MONITORING, "BecomeMonitor", "asu", ([], 0)))

    def close(self) -> None:
        self._connection.close()

    def wait_for_session(self) -> str:
        """Return the next client that opens a session, once the keyring has replied."""
        call = next(message for message in self._receive() if _get_member(message) == "OpenSession")
        client = call.header.fields[HeaderFields.sender]
        reply = {HeaderFields.destination: client, HeaderFields.reply_serial: call.header.serial}
        next(message for message in self._receive() if reply.items() <= message.header.fields.items())
        return client

    def list_callers(self, *methods: str) -> set[str]:
        """Return the clients that have called one of these methods since the last look."""
        with self._bus.connect() as other:
            other.send_and_get_reply(new_method_call(_MONITORING, "EndOfRecording"))
        callers = set()
        for message in self._receive():
            if _get_member(message) == "EndOfRecording":
                break
            if _get_member(message) in methods:
                callers.add(message.header.fields[HeaderFields.sender])
        return callers

    def list_keyring_calls(self) -> list[Message]:
        """Return the calls to the keyring of the next client that opens a session, up to that one."""
        calls = []
        for message in self._receive():
            if message.header.fields.get(HeaderFields.destination) == "org.freedesktop.secrets":
                calls.append(message)
            if _get_member(message) == "OpenSession":
                break
        client = calls[-1].header.fields[HeaderFields.sender]
        return [call for call in calls if call.header.fields[HeaderFields.sender] == client]

    def wait_for_read(self) -> str:
        """Return the next client that reads a value."""
        call = next(message for message in self._receive() if _get_member(message) in ("GetSecret", "GetSecrets"))
        return call.header.fields[HeaderFields.sender]

    def _receive(self) -> Iterator[Message]:
        while True:
            yield self._connection.receive(timeout=WAIT_TIMEOUT)


def _get_member(message: Message) -> str | None:
    return message.header.fields.get(HeaderFields.member)


def store_value(keyring: Daemon, value: str) -> None:
    with keyring.raw() as raw:
        raw.create(bun_attributes(SERVICE, "api-key"), value.encode(), replace=True)


@pytest.fixture
def cleanup(bus: Bus) -> Iterator[ExitStack]:
    """Stops what a test has started, before its bus ends."""
    with ExitStack() as stack:
        yield stack


@pytest.fixture
def user(programs: Path, tmp_path: Path, bus: Bus, cleanup: ExitStack) -> Ready:
    """A project with one secret, without a keyring or a daemon."""
    made = Ready(tmp_path, programs)
    cleanup.callback(made.stop)
    site = tmp_path / "site"
    site.mkdir()
    (site / "sitecustomize.py").write_text(_LONGER_TIMEOUT)
    made.env["PYTHONPATH"] += f"{os.pathsep}{site}"
    made.env |= {"DBUS_SESSION_BUS_ADDRESS": bus.address, "HOME": str(bus.home), "FACTORYWAGER_INTERACTIVE": "0"}
    (made.directory / "factorywager.toml").write_text(f'[project]\nname = "{SERVICE}"\n[secrets.API_KEY]\n')
    return made


@pytest.fixture
def monitor(bus: Bus, cleanup: ExitStack) -> Monitor:
    made = Monitor(bus)
    cleanup.callback(made.close)
    return made


@pytest.fixture
def waiting(user: Ready, keyring: GnomeKeyring, monitor: Monitor) -> str:
    """The bus name of the waiting worker, whose session is open. A look at ``user.servers`` would replace it."""
    store_value(keyring.start(), "made-up-old")
    user.plain.fw(*SHOW)  # caches the manifest, which a worker may not do
    user.start()
    monitor.list_callers()
    assert user.served.fw(*SHOW).out == b"made-up-old\n"
    reader = monitor.wait_for_read()
    while (client := monitor.wait_for_session()) == reader:
        pass
    return client


def test_waiting_worker_reads_nothing_until_a_command_uses_its_session(
    user: Ready, waiting: str, monitor: Monitor
) -> None:
    assert monitor.list_callers("SearchItems", "GetSecret", "GetSecrets") == set()
    done = user.served.fw(*SHOW)
    assert monitor.wait_for_read() == waiting
    assert done == user.plain.fw(*SHOW)


@pytest.mark.usefixtures("waiting")
def test_waiting_worker_does_not_let_the_bus_start_a_keyring(user: Ready, monitor: Monitor) -> None:
    user.served.fw(*SHOW)
    calls = monitor.list_keyring_calls()
    assert [_get_member(call) for call in calls] == ["ReadAlias", "OpenSession"]
    assert all(call.header.flags & MessageFlag.no_auto_start for call in calls)


def test_changed_value_is_read_in_a_new_session(
    user: Ready, waiting: str, keyring: GnomeKeyring, monitor: Monitor
) -> None:
    store_value(keyring, "made-up-new")
    done = user.served.fw(*SHOW)
    assert done.out == b"made-up-new\n"
    assert monitor.wait_for_read() != waiting
    assert done == user.plain.fw(*SHOW)


@pytest.mark.usefixtures("waiting")
def test_locked_keyring_gives_the_plain_programs_error_until_it_is_unlocked(user: Ready, keyring: GnomeKeyring) -> None:
    keyring.lock()
    done = user.fw(*SHOW, status=8)
    assert done.out == b""
    assert done == user.plain.fw(*SHOW, status=8)
    keyring.unlock_without_prompt()
    assert user.served.fw(*SHOW).out == b"made-up-old\n"


@pytest.mark.usefixtures("waiting")
def test_command_is_served_after_the_keyring_has_restarted(user: Ready, keyring: GnomeKeyring) -> None:
    keyring.restart()
    store_value(keyring, "made-up-new")
    done = user.served.fw(*SHOW)
    assert done.out == b"made-up-new\n"
    assert done == user.plain.fw(*SHOW)


@pytest.mark.long
@pytest.mark.usefixtures("waiting")
def test_stopped_keyring_gives_the_plain_programs_error_until_it_is_back(user: Ready, keyring: GnomeKeyring) -> None:
    keyring.kill()
    done = user.fw(*SHOW, status=None)
    assert done.status != 0
    assert done == user.plain.fw(*SHOW, status=done.status)
    keyring.start()
    assert user.served.fw(*SHOW).out == b"made-up-old\n"


def test_upgrade_ends_the_waiting_worker_and_its_session(user: Ready, waiting: str, bus: Bus, tmp_path: Path) -> None:
    (tmp_path / "site/factorywager-99.0.0.dist-info").mkdir()
    calls = user.plain_calls
    done = user.fw(*SHOW)
    assert user.plain_calls == calls + 1
    assert done == user.plain.fw(*SHOW)
    eventually(lambda: bus.owner(waiting) is None, "the end of the session")


@pytest.mark.usefixtures("waiting")
def test_caller_on_another_bus_gets_the_value_of_its_own_keyring(user: Ready, cleanup: ExitStack) -> None:
    other_bus = Bus()
    cleanup.callback(other_bus.stop)
    other_keyring = GnomeKeyring(other_bus)
    cleanup.callback(other_keyring.stop)
    store_value(other_keyring.start(), "made-up-other")
    env = {"DBUS_SESSION_BUS_ADDRESS": other_bus.address}
    done = user.served.fw(*SHOW, env=env)
    assert done.out == b"made-up-other\n"
    assert done == user.plain.fw(*SHOW, env=env)


@pytest.mark.long
@pytest.mark.usefixtures("waiting")
def test_caller_without_a_bus_address_does_not_get_the_workers(user: Ready) -> None:
    del user.env["DBUS_SESSION_BUS_ADDRESS"]
    done = user.fw(*SHOW, status=None)
    assert done.out == b""
    assert done == user.plain.fw(*SHOW, status=done.status)


@pytest.mark.parametrize("provider", [KWallet, pytest.param(KeePassXC, marks=pytest.mark.long)])
def test_other_keyrings_get_no_session_in_advance_and_give_a_changed_value(
    user: Ready, bus: Bus, monitor: Monitor, cleanup: ExitStack, provider: Callable[[Bus], Daemon]
) -> None:
    """They show their clients to the user."""
    keyring = provider(bus)
    cleanup.callback(keyring.stop)
    keyring.start()
    user.plain.fw("set API_KEY", stdin="made-up-old")
    user.plain.fw(*SHOW)
    user.start()
    monitor.list_callers()
    assert user.served.fw(*SHOW).out == b"made-up-old\n"
    user.plain.fw("set API_KEY", stdin="made-up-new")
    done = user.served.fw(*SHOW)
    assert done.out == b"made-up-new\n"
    assert done == user.plain.fw(*SHOW)
    user.fw("hook bash")  # its worker has had the time to open a session
    assert len(monitor.list_callers("OpenSession")) == 4  # one for each command that has used the keyring
