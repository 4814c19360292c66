"""The basic requests that a flow yields to its driver, and the `Deadline` that limits them."""

import time
from collections.abc import Callable, Generator
from typing import Any, Final
lazy import asyncio
lazy from queue import Empty, SimpleQueue

from factorywager.errors import DeadlineError

lazy from .threads import start_daemon_thread
lazy from .workers import run_in_worker

# Seconds.  poll(2) takes 24 days at most, a lock 292 years, and a float can be infinite.
MAX_TIMEOUT: Final = 1_000_000.0

DIALOG_SECONDS: Final = 120.0  # to notice a dialog and type a password; a caller's own timeout replaces it
_MIN_DIALOG_SECONDS: Final = 0.1  # seconds; nobody answers faster


class _DefaultTimeout(float):
    """A timeout in seconds, marked as the default rather than the caller's choice."""


DEFAULT_TIMEOUT: Final[float] = _DefaultTimeout(30)

_pauses: Final[list[list[float]]] = []  # the start and end of each, in order; the end is infinite while it lasts


class pause_deadlines:  # noqa: N801 - used like a function
    """A context manager that pauses all existing deadlines while the user answers a prompt."""

    def __enter__(self) -> None:
        self._span = [time.monotonic(), float("inf")]
        _pauses.append(self._span)

    def __exit__(self, *exception: object) -> None:
        self._span[1] = time.monotonic()


class wait_for_dialog:  # noqa: N801 - used like a function
    """A context manager for a call that may show a keyring dialog. Time spent in an answered dialog does not count.

    It yields the deadline for that call: `DIALOG_SECONDS`, or the whole timeout if the caller has chosen one.
    """

    def __init__(self, deadline: Deadline, may_prompt: bool) -> None:
        self._deadline = deadline
        self._is_paused = may_prompt and not deadline.passed

    def __enter__(self) -> Deadline:
        if not self._is_paused:
            return self._deadline
        self._span = [time.monotonic(), float("inf")]
        _pauses.append(self._span)
        seconds = self._deadline.seconds
        return Deadline(DIALOG_SECONDS if isinstance(seconds, _DefaultTimeout) else seconds)

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        if self._is_paused:
            self._span[1] = time.monotonic()
            if isinstance(error, DeadlineError) or self._span[1] - self._span[0] < _MIN_DIALOG_SECONDS:
                _pauses.remove(self._span)


class Deadline:
    """A moment on the monotonic clock, after which an operation stops waiting.

    Args:
        seconds: from now; ``None`` for no limit, which only ``watch`` should have.  More than `MAX_TIMEOUT` is not a
            limit.
    """

    __slots__ = ("_at", "_start", "seconds")

    def __init__(self, seconds: float | None) -> None:
        self.seconds = seconds
        self._start = start = time.monotonic()
        self._at = None if seconds is None or seconds > MAX_TIMEOUT else start + seconds

    def remaining(self) -> float | None:
        """The seconds left, never below zero; ``None`` for no limit."""
        return None if self._at is None else max(0.0, self._at - (self._now() if _pauses else time.monotonic()))

    def to_timeout(self) -> float | None:
        """`remaining`, as the timeout of a further operation. What is left of the default is a default too."""
        left = self.remaining()
        return _DefaultTimeout(left or 0) if isinstance(self.seconds, _DefaultTimeout) else left

    def _now(self) -> float:
        """The monotonic clock, without the pauses that began after this deadline was set."""
        now = time.monotonic()
        counted = self._start
        paused = 0.0
        for start, end in tuple(_pauses):
            if start >= self._start and min(end, now) > counted:  # pauses of several threads overlap
                paused += min(end, now) - max(start, counted)
                counted = min(end, now)
        return now - paused

    def latest(self, other: Deadline) -> Deadline:
        """The later of the two."""
        if self._at is None or (other._at is not None and other._at <= self._at):
            return self
        return other

    @property
    def passed(self) -> bool:
        return self._at is not None and (self._now() if _pauses else time.monotonic()) >= self._at

    def error(self, what: str, *, hint: str | None = None, unsent: bool = False) -> DeadlineError:
        """Create the timeout error. ``what`` starts its message: ``"the store did not answer"``.

        Args:
            unsent: see `DeadlineError`.
        """
        seconds = self.seconds or 0
        error = DeadlineError(
            f"{what} within {round(seconds, 2) or seconds:g} s",
            hint=hint or "increase the timeout (timeout=), or run `fw doctor`",
        )
        error.unsent = unsent
        return error


class Request[T]:
    """Something that a flow waits for. Each subclass has a blocking and an asyncio implementation."""

    __slots__ = ()

    def perform(self) -> T:
        """Perform the request on this thread, blocking until it is done."""
        raise NotImplementedError

    async def perform_async(self) -> T:
        """Perform the request without blocking the event loop."""
        raise NotImplementedError


# What an operation is: yields requests, is sent their results, returns a T.
type Flow[T] = Generator[Request[Any], Any, T]


class Work[T](Request[T]):
    """A call that blocks for a while (a file, a database, an OS function): in asyncio it goes to a worker thread.

    The call itself must be bounded (a busy timeout, a socket timeout): a thread cannot be stopped.

    Args:
        deadline: how long an asyncio caller waits.
        what: the start of the timeout message.
    """

    __slots__ = ("_deadline", "_function", "_what")

    def __init__(self, function: Callable[[], T], deadline: Deadline, what: str = "the store did not respond") -> None:
        self._function = function
        self._deadline = deadline
        self._what = what

    def perform(self) -> T:
        return self._function()

    async def perform_async(self) -> T:
        return await run_in_worker(self._function, self._deadline, self._what)


class Abandonable[T](Work[T]):
    """A blocking call with no timeout of its own, such as an OS function that may wait for the user.

    The blocking driver runs it on a thread too, and both drivers abandon that thread at the deadline: the call's
    result, or its error, is dropped.
    """

    __slots__ = ()

    def perform(self) -> T:
        outcome: SimpleQueue[tuple[T | None, BaseException | None]] = SimpleQueue()

        def task() -> None:
            try:
                outcome.put((self._function(), None))
            except BaseException as error:  # noqa: BLE001 - the flow decides what to do with it
                outcome.put((None, error))

        start_daemon_thread(task, "call")
        try:
            result, error = outcome.get(timeout=self._deadline.remaining())
        except Empty:
            raise self._deadline.error(self._what) from None
        if error is not None:
            raise error
        return result  # type: ignore[return-value]  # None only where T is None


class Pause(Request[None]):
    """Sleep between retries. Do not use it in place of waiting for an event."""

    __slots__ = ("_seconds",)

    def __init__(self, seconds: float) -> None:
        self._seconds = seconds

    def perform(self) -> None:
        time.sleep(self._seconds)

    async def perform_async(self) -> None:
        await asyncio.sleep(self._seconds)
