"""Another program on the same bus cannot reply in place of the Secret Service."""

import asyncio
import threading
from collections.abc import Callable, Iterator

import pytest
from jeepney import HeaderFields, Message, MessageType, new_error, new_method_return, new_signal
from jeepney.io.blocking import DBusConnection
from jeepney.wrappers import DBusAddress, new_method_call

from factorywager.flow import Deadline
from factorywager.stores.secret_service import messages as api
from factorywager.system.bus.asynchronous import AsyncBus
from factorywager.system.bus.blocking import BlockingBus
from factorywager.system.bus.wire import conversation as dbus
from factorywager.system.bus.wire.message import MethodCall
from harness.process import WAIT_TIMEOUT
from harness.servers.bus import Bus, call

pytestmark = pytest.mark.external

_BUS = DBusAddress("/org/freedesktop/DBus", "org.freedesktop.DBus", "org.freedesktop.DBus")
_NAME_IS_OURS = 1


@pytest.fixture
def daemon(bus: Bus, monkeypatch: pytest.MonkeyPatch) -> Iterator[DBusConnection]:
    """A connection that owns the secret service's name."""
    bus.enter(monkeypatch)
    with bus.connect() as connection:
        assert call(connection, _BUS, "RequestName", "su", (api.BUS_NAME, 4)) == (_NAME_IS_OURS,)
        yield connection


def _forge(hostile: DBusConnection, victim: str, serial: int, signature: str, body: tuple[object, ...]) -> None:
    """Send an unrequested reply, and return once the bus has passed it on."""
    made = new_method_return(_asked(victim, serial), signature, body)
    hostile.send(made)
    call(hostile, _BUS, "GetId")  # the bus keeps the order


def _asked(victim: str, serial: int) -> Message:
    question = new_method_call(_BUS, "GetId")
    question.header.fields[HeaderFields.sender] = victim
    question.header.serial = serial
    return question


def _serve(bus: Bus, daemon: DBusConnection) -> Callable[[], None]:
    """Let a hostile program answer each search before the daemon does."""

    def work() -> None:
        with bus.connect() as hostile:
            while True:
                message = daemon.receive(timeout=WAIT_TIMEOUT)
                if message.header.message_type is not MessageType.method_call:
                    continue
                fields = message.header.fields
                if fields[HeaderFields.member] == "SearchItems":
                    victim = fields[HeaderFields.sender]
                    _forge(hostile, victim, message.header.serial, "aoao", (["/forged"], []))
                    daemon.send(new_method_return(message, "aoao", (["/true"], [])))
                    return
                daemon.send(new_method_return(message, "o", ("/",)))

    thread = threading.Thread(target=work, daemon=True)
    thread.start()
    return lambda: thread.join(WAIT_TIMEOUT)


def _calls(bus: BlockingBus | AsyncBus) -> list[list[MethodCall]]:
    return [
        [dbus.hello(), dbus.add_match(api.OWNER_CHANGED), bus.router.trust_name_owner(api.BUS_NAME), api.greeting()]
    ]


def test_the_blocking_client_ignores_a_forged_reply(bus: Bus, daemon: DBusConnection) -> None:
    done = _serve(bus, daemon)
    connection = BlockingBus.connect(Deadline(WAIT_TIMEOUT))
    for calls in _calls(connection):
        connection.call(calls, Deadline(WAIT_TIMEOUT))
    (reply,) = connection.call([api.search({})], Deadline(WAIT_TIMEOUT))
    connection.close()
    done()
    assert reply.body == (["/true"], [])


def test_the_asyncio_client_ignores_a_forged_reply(bus: Bus, daemon: DBusConnection) -> None:
    async def main() -> object:
        connection = await AsyncBus.connect(Deadline(WAIT_TIMEOUT))
        for calls in _calls(connection):
            await connection.call(calls, Deadline(WAIT_TIMEOUT))
        (reply,) = await connection.call([api.search({})], Deadline(WAIT_TIMEOUT))
        connection.close()
        return reply.body

    done = _serve(bus, daemon)
    assert asyncio.run(main()) == (["/true"], [])
    done()


def test_an_error_without_a_sender_is_accepted_as_from_the_bus() -> None:
    """As from Flatpak's proxy, which stands in the bus's place and lets nobody else's message pass without one."""
    router = dbus.Router()
    _, exchange = router.send([router.trust_name_owner(api.BUS_NAME), api.greeting()])
    for serial in (1, 2):
        made = new_error(_asked(":1.1", serial), "org.freedesktop.DBus.Error.ServiceUnknown")
        router.receive(made.serialise(serial))
    assert [dbus.error_name(reply) for reply in exchange.result()] == ["org.freedesktop.DBus.Error.ServiceUnknown"] * 2


def test_replies_of_a_daemon_that_starts_late_are_accepted(bus: Bus, monkeypatch: pytest.MonkeyPatch) -> None:
    """The order after an activation: the bus reports the owner by a signal, because the name had none when it was
    asked."""
    bus.enter(monkeypatch)
    connection = BlockingBus.connect(Deadline(WAIT_TIMEOUT))
    owner = connection.router.trust_name_owner(api.BUS_NAME)
    _, _, reply = connection.call([dbus.hello(), dbus.add_match(api.OWNER_CHANGED), owner], Deadline(WAIT_TIMEOUT))
    assert dbus.error_name(reply) == "org.freedesktop.DBus.Error.NameHasNoOwner"
    with bus.connect() as daemon:
        assert call(daemon, _BUS, "RequestName", "su", (api.BUS_NAME, 4)) == (_NAME_IS_OURS,)
        done = _serve(bus, daemon)
        (reply,) = connection.call([api.search({})], Deadline(WAIT_TIMEOUT))
        done()
    connection.close()
    assert reply.body == (["/true"], [])


def test_client_ignores_a_name_owner_changed_signal_not_sent_by_the_bus(bus: Bus, daemon: DBusConnection) -> None:
    connection = BlockingBus.connect(Deadline(WAIT_TIMEOUT))
    heard = connection.router.subscribe(api.is_owner_change)
    hello, *_ = connection.call(
        [dbus.hello(), dbus.add_match(api.OWNER_CHANGED), connection.router.trust_name_owner(api.BUS_NAME)],
        Deadline(WAIT_TIMEOUT),
    )
    with bus.connect() as hostile:
        emitter = DBusAddress("/org/freedesktop/DBus", interface="org.freedesktop.DBus")
        signal = new_signal(emitter, "NameOwnerChanged", "sss", (api.BUS_NAME, "", hostile.unique_name))
        signal.header.fields[HeaderFields.destination] = hello.body[0]
        hostile.send(signal)
        call(hostile, _BUS, "GetId")
        connection.call([dbus.ping()], Deadline(WAIT_TIMEOUT))
        assert not heard.ready
        done = _serve(bus, daemon)
        (reply,) = connection.call([api.search({})], Deadline(WAIT_TIMEOUT))
        done()
    connection.close()
    assert reply.body == (["/true"], [])
