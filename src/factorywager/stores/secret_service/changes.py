"""`SignalStamps`: detects changes by listening to the daemon's signals on a separate connection and thread.

Reading a cached value therefore never touches a socket, in either blocking or asyncio programs.
"""

import weakref
from functools import partial
from itertools import count

from factorywager.errors import StoreError
from factorywager.flow import Deadline
from factorywager.flow.threads import start_daemon_thread
from factorywager.stores.abilities import Stamp
from factorywager.system.bus.blocking import BlockingBus
from factorywager.system.bus.opening import batch_first_calls
from factorywager.system.bus.wire import conversation as dbus
from factorywager.system.bus.wire.conversation import Subscription

from . import messages as api
from .translate import check_reply

_stamps = count(1)  # shared by all: a later connection must not repeat an earlier one's stamp


class SignalStamps:
    """Changes its stamp on every change signal. The stamp is ``None`` once the connection has closed.

    Signals from any sender count: a forged one costs a read and nothing else.

    Attributes:
        stamp: as in `Stamps`.
    """

    def __init__(self, bus: BlockingBus, signals: Subscription) -> None:
        self.stamp: Stamp | None = next(_stamps)
        self._bus = bus
        self._signals = signals
        # the thread must not keep alive what has no other references
        listen = partial(_listen, bus, signals, weakref.ref(self))
        try:
            start_daemon_thread(listen, "signals")
        except RuntimeError:  # no further thread can be started: nothing is heard, so no value may be kept
            self.stamp = None
            bus.close()

    @classmethod
    def start(cls, deadline: Deadline) -> SignalStamps:
        """Connect; the stamps begin now."""
        bus = BlockingBus.connect(deadline)
        signals = bus.router.subscribe(
            lambda signal: api.is_item_signal(signal) or api.is_collection_signal(signal) or api.is_owner_change(signal)
        )
        matches = [dbus.add_match(rule) for rule in (api.ITEM_SIGNALS, api.COLLECTION_SIGNALS, api.OWNER_CHANGED)]
        try:
            for calls in batch_first_calls([dbus.hello(), *matches]):
                for reply in bus.call(calls, deadline):
                    check_reply(reply)
        except BaseException:
            bus.close()
            raise
        return cls(bus, signals)

    def close(self) -> None:
        self._bus.close()

    def __del__(self) -> None:
        bus = self.__dict__.get("_bus")
        if bus is not None:
            bus.close()  # which ends the thread


def _listen(bus: BlockingBus, signals: Subscription, reference: weakref.ref[SignalStamps]) -> None:
    forever = Deadline(None)
    try:
        while True:
            bus.wait_for_signal(signals, forever)
            if (stamps := reference()) is not None:
                stamps.stamp = next(_stamps)
            del stamps
    except StoreError:
        if (stamps := reference()) is not None:
            stamps.stamp = None
