"""`get_or_create`: create a value once, and give every caller the one that was stored.

The threads and tasks of a process take a lock, so the second finds what the first has stored. Processes do not wait for
each other's ``make``, which may run a program; they settle the race when they store. A store that implements `Creates`
does that atomically. For other stores, one user's processes on one machine store under a file lock, so only separate
machines can still overwrite each other's value.
"""

import os
from collections.abc import Callable
from contextlib import suppress
from threading import get_ident
from typing import TYPE_CHECKING, Any, Final
lazy import asyncio

from factorywager.errors import AccessDeniedError, ArgumentValueError, PlatformError, StorageFullError
from factorywager.flow import Deadline, Flow, Lock, Request, Work
from factorywager.flow.abandoned_calls import run_after_abandoned_calls
from factorywager.model import Ref, Secret
from factorywager.model.home import state_directory
from factorywager.stores.abilities import Creates
from factorywager.stores.store import PLAIN, Store, Terms, check_value
lazy from factorywager.middleware.best_practices import check_best_practices
lazy from factorywager.system.files import lock
lazy from factorywager.system.files.private import make_private_directory

lazy from .protecting import encrypt_if_protected

if TYPE_CHECKING:
    from factorywager.middleware import BaseOperations
    from factorywager.system.files.lock import FileLock

_TRIES: Final = 5  # to create an entry that others delete in the same moment


def get_or_create(
    store: Store, terms: Terms, ref: Ref, make: Callable[[], Secret | Request[Secret]], operations: BaseOperations
) -> Flow[Secret]:
    """Return the entry's value, creating and storing it first if there is none.

    Args:
        make: returns the value, or the request that does.
    """
    key = (store.name, ref)
    while True:
        value = yield from store.get(ref, terms)
        if value is not None:
            return value

        creation_lock = _creation_locks.setdefault(key, _CreationLock())
        is_acquired = yield _AcquireCreationLock(creation_lock, terms.deadline)
        try:
            if is_acquired:
                if _creation_locks.get(key) is not creation_lock:  # it was made meanwhile
                    continue
                value = yield from store.get(ref, terms)
            if value is None:
                value = yield from _make_and_store(store, terms, ref, make, operations)
            if is_acquired:
                del _creation_locks[key]
            return value
        finally:
            if is_acquired:
                creation_lock.release()


def _make_and_store(
    store: Store, terms: Terms, ref: Ref, make: Callable[[], Secret | Request[Secret]], operations: BaseOperations
) -> Flow[Secret]:
    """Make the value, store it unless there is one by now, and return what is stored."""
    result = make()
    value: Secret = result if isinstance(result, Secret) else (yield result)
    # What was made, at a server perhaps, must not be lost because that took long.
    terms = Terms(Deadline(terms.deadline.seconds), terms.interactive)
    try:
        if value.empty:
            raise ArgumentValueError("Expected 'make' to return a value that is not empty")
        check_value(store, value)
        check_best_practices(ref, value, operations.strict)
        encoded = (yield from encrypt_if_protected(operations, terms, ref.service, {ref.name: value}))[ref.name]
        for _ in range(_TRIES):
            if isinstance(store, Creates):
                yield from store.create(ref, encoded, terms, PLAIN)
            else:
                yield from _create_if_absent(store, terms, ref, encoded)
            stored = yield from store.get(ref, terms)
            if stored is not None:
                return stored
    finally:
        value.wipe()
    raise PlatformError(
        f"the secret was created {_TRIES} times, but disappeared each time", hint="stop the process that is deleting it"
    )


# --- within a process -----------------------------------------------------------------------


class _CreationLock:
    """Lets one caller at a time make an entry's value.

    Attributes:
        thread, task: the current holder; ``task`` is ``None`` for a thread without an event loop.
    """

    def __init__(self) -> None:
        self.lock = Lock("the lock for creating this secret")
        self.thread: int | None = None
        self.task: Any = None

    def release(self) -> None:
        self.thread = self.task = None
        self.lock.release()


_creation_locks: Final[dict[tuple[str, Ref], _CreationLock]] = {}  # of values that are being made, or could not be


class _AcquireCreationLock(Request[bool]):
    """Acquire a `_CreationLock`. Returns ``False`` on re-entry, from ``make`` or a signal handler."""

    __slots__ = ("_creation_lock", "_deadline")

    def __init__(self, creation_lock: _CreationLock, deadline: Deadline) -> None:
        self._creation_lock = creation_lock
        self._deadline = deadline

    def perform(self) -> bool:
        creation_lock, thread_id = self._creation_lock, get_ident()
        # This is also true if another task of this thread's loop has the lock; that task cannot run meanwhile.
        if creation_lock.thread == thread_id:
            return False
        creation_lock.lock.acquire(self._deadline).perform()
        creation_lock.thread = thread_id
        return True

    async def perform_async(self) -> bool:
        creation_lock, thread_id, task = self._creation_lock, get_ident(), asyncio.current_task()
        if creation_lock.thread == thread_id and creation_lock.task in (None, task):
            return False
        await creation_lock.lock.acquire(self._deadline).perform_async()
        creation_lock.thread, creation_lock.task = thread_id, task
        return True


# --- between processes ----------------------------------------------------------------------


def _create_if_absent(store: Store, terms: Terms, ref: Ref, value: Secret) -> Flow[None]:
    """Store the value if the entry is absent, where the store itself cannot do that as one step."""
    file_lock: FileLock | None = None
    with suppress(AccessDeniedError, PlatformError, StorageFullError):  # a home that cannot be written to
        file_lock = yield from _acquire_file_lock(terms)
    try:
        existing = yield from store.get(ref, terms)
        if existing is None:
            yield from store.set(ref, value, terms, PLAIN)
        else:
            existing.wipe()
    finally:
        if file_lock is not None:
            run_after_abandoned_calls(file_lock.close)


def _acquire_file_lock(terms: Terms) -> Flow[FileLock | None]:
    directory = state_directory()
    if directory is None:
        return None
    yield Work(lambda: make_private_directory(directory), terms.deadline)
    return (
        yield from lock.acquire(
            f"{directory}{os.sep}creating",
            terms.deadline,
            busy_message="another process did not finish creating a secret",
            hint="check whether a keyring prompt is waiting for input",
        )
    )
