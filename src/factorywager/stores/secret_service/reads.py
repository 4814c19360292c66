"""`ReadBatcher`: combines concurrent reads of items whose paths are known into one `GetSecrets` call.

Fifty tasks that each read a secret make one round trip. A batch collects the reads of one event loop iteration or,
among threads, those that arrive during the previous call. Two readers of one item share its reply, unless the call has
already been sent: that reply may predate a change that the second reader knows about.
"""

import threading
from itertools import batched
from typing import TYPE_CHECKING, Any
lazy import asyncio

from factorywager.errors import DeadlineError, LockedError, StoreError, again
from factorywager.flow import Deadline, Request
from factorywager.system.bus.connection import NO_RESPONSE_MESSAGE, Bus
from factorywager.system.bus.wire.message import MethodCall
from factorywager.system.bus.wire.received import IncomingMessage
lazy from factorywager.flow.wakeup import Wakeup

from . import messages as api
from .translate import StaleSessionError, VanishedError, check_reply

if TYPE_CHECKING:
    from factorywager.system.bus.asynchronous import AsyncBus

# Secrets in one reply: 128 MiB, the largest message (D-Bus Specification), if each has a mebibyte.
MAX_SECRETS_PER_CALL = 128

# Tasks that continue in one turn of the loop, each decrypting its value: together some milliseconds.  Our choice.
_MAX_WAKEUPS_PER_ITERATION = 200


class PendingRead:
    """One item that is being read, for every reader that asked before the call was sent.

    Attributes:
        settled: whether the outcome is known.
        outcome: the ciphertext; ``None`` if the daemon returned none (locked, or gone); or the error.
        wakeups: of the asyncio tasks that wait.
    """

    __slots__ = ("outcome", "path", "settled", "wakeups")

    def __init__(self, path: str) -> None:
        self.path = path
        self.settled = False
        self.outcome: api.EncryptedValue | Exception | None = None
        self.wakeups: list[Wakeup] = []

    def settle(self, outcome: api.EncryptedValue | Exception | None) -> None:
        self.settled = True
        self.outcome = outcome

    def result(self) -> api.EncryptedValue | None:
        if isinstance(self.outcome, Exception):
            raise again(self.outcome)
        return self.outcome


class ReadBatcher:
    """Queues one connection's reads, and sends them in batches."""

    def __init__(self, bus: Bus, session: str) -> None:
        self._bus = bus
        self._session = session
        self._waiting: dict[str, PendingRead] = {}
        self._lock = threading.RLock()  # entered by itself, because entering the condition takes twice as long
        self._condition = threading.Condition(self._lock)
        self._waiting_threads = 0  # threads that wait for the call under way
        self._calling = False
        self._tasks: set[asyncio.Task[None]] = set()
        self._until = Deadline(0)  # the latest deadline of the tasks that wait

    def read_on_thread(self, path: str, deadline: Deadline) -> api.EncryptedValue | None:
        """Read an item. If no call is in progress, this thread makes one for all waiting readers."""
        with self._lock:
            pending = self._join(path)
            while self._calling and not pending.settled:
                self._wait(deadline)
            if pending.settled:
                return pending.result()

            # Again: the thread that sent it may have run out of time before the reply.
            pending = self._waiting.setdefault(path, pending)
            batch, self._waiting = self._waiting, {}
            self._calling = True

        try:
            self._settle(batch, self._bus.call(self._build_calls(batch), deadline))
        except DeadlineError:
            raise  # only this thread's deadline has passed: the next thread repeats the call
        except StoreError as error:
            for queued in batch.values():
                queued.settle(error)
        finally:
            with self._lock:
                self._calling = False
                if self._waiting_threads:
                    self._condition.notify_all()
        return pending.result()

    def _wait(self, deadline: Deadline) -> None:
        self._waiting_threads += 1
        try:
            if not self._condition.wait(deadline.remaining()):
                raise deadline.error(NO_RESPONSE_MESSAGE)
        finally:
            self._waiting_threads -= 1

    async def read_on_loop(self, path: str, deadline: Deadline) -> api.EncryptedValue | None:
        """Read an item. The first reader in a loop iteration schedules one call for all readers in it."""
        loop = asyncio.get_running_loop()
        if not self._waiting:
            self._until = deadline
            loop.call_soon(self._send_batches, loop)
        self._until = self._until.latest(deadline)
        pending = self._join(path)
        wakeup = Wakeup(loop)
        pending.wakeups.append(wakeup)
        await wakeup.wait(deadline, NO_RESPONSE_MESSAGE)
        return pending.result()

    def _send_batches(self, loop: asyncio.AbstractEventLoop) -> None:
        waiting, self._waiting = list(self._waiting.items()), {}
        # Each call by itself, so that the values of one are decrypted while the daemon works on the next.
        for batch in batched(waiting, MAX_SECRETS_PER_CALL, strict=False):
            call = _BatchCall(self, loop, dict(batch), self._until)
            if call.bus.can_send(1):
                call.send()
            else:
                task = loop.create_task(call.send_in_turn())
                self._tasks.add(task)  # the loop itself holds tasks only weakly
                task.add_done_callback(self._tasks.discard)

    def _join(self, path: str) -> PendingRead:
        return self._waiting.setdefault(path, PendingRead(path))

    def _build_calls(self, batch: dict[str, PendingRead]) -> list[MethodCall]:
        paths = list(batch)
        if len(paths) == 1:
            return [api.get_secret(paths[0], self._session)]
        return [api.get_secrets(batch, self._session) for batch in batched(paths, MAX_SECRETS_PER_CALL, strict=False)]

    def _settle(self, batch: dict[str, PendingRead], replies: list[IncomingMessage]) -> None:
        encrypted: dict[str, api.EncryptedValue] = {}
        failure: Exception | None = None
        for reply in replies:
            try:
                checked = check_reply(reply)
                encrypted |= (
                    api.parse_secrets(checked) if len(batch) > 1 else dict.fromkeys(batch, api.parse_secret(checked))
                )
            except LockedError, VanishedError:
                continue
            except (StaleSessionError, StoreError) as error:
                failure = error
        for path, pending in batch.items():
            pending.settle(encrypted.get(path, failure))


class _BatchCall:
    """One call on an event loop, for a batch of reads. It avoids a task, which would take two more loop iterations."""

    def __init__(
        self, reads: ReadBatcher, loop: asyncio.AbstractEventLoop, batch: dict[str, PendingRead], deadline: Deadline
    ) -> None:
        self.bus: AsyncBus = reads._bus  # type: ignore[assignment]  # the one of a loop
        self._reads = reads
        self._loop = loop
        self._batch = batch
        self._deadline = deadline
        self._alarm: asyncio.TimerHandle | None = None

    async def send_in_turn(self) -> None:
        try:
            await self.bus.wait_for_turn(1, self._deadline)
        except StoreError as error:
            self._fail(error)
        else:
            self.send()

    def send(self) -> None:
        try:
            exchange = self._exchange = self.bus.send(self._reads._build_calls(self._batch))
        except StoreError as error:
            self._fail(error)
            return
        if exchange.settled:  # the connection ended
            self._answer()
            return
        exchange.on_settled = self._answer
        remaining = self._deadline.remaining()
        if remaining is not None:
            # each reader has a deadline of its own; this one only makes room for other calls
            self._alarm = self._loop.call_later(remaining, self.bus.forget, exchange)

    def _answer(self) -> None:
        if self._alarm is not None:
            self._alarm.cancel()
        try:
            self._reads._settle(self._batch, self._exchange.result())
        except StoreError as error:
            self._fail(error)
        else:
            self._wake([wakeup for pending in self._batch.values() for wakeup in pending.wakeups])
        self.bus.forget(self._exchange)

    def _fail(self, error: StoreError) -> None:
        for pending in self._batch.values():
            pending.settle(error)
        self._wake([wakeup for pending in self._batch.values() for wakeup in pending.wakeups])

    def _wake(self, wakeups: list[Wakeup]) -> None:
        for wakeup in wakeups[:_MAX_WAKEUPS_PER_ITERATION]:
            wakeup.wake()
        if len(wakeups) > _MAX_WAKEUPS_PER_ITERATION:
            self._loop.call_soon(self._wake, wakeups[_MAX_WAKEUPS_PER_ITERATION:])  # let other tasks run


# ``EncryptedValue | None``; a type as a string would be compiled: see `model.named_tuple`
class ReadItem(Request[Any]):
    """One item's encrypted value; ``None`` if the daemon returns none.

    Raises:
        StaleSessionError, StoreError: the call failed, for all of its readers.
    """

    __slots__ = ("_deadline", "_path", "_reads")

    def __init__(self, reads: ReadBatcher, path: str, deadline: Deadline) -> None:
        self._reads = reads
        self._path = path
        self._deadline = deadline

    def perform(self) -> api.EncryptedValue | None:
        return self._reads.read_on_thread(self._path, self._deadline)

    async def perform_async(self) -> api.EncryptedValue | None:
        return await self._reads.read_on_loop(self._path, self._deadline)
