"""`VaultAccess`: opens the vault on first use and after a rekey or a fork, and serializes access between threads."""

import os
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from functools import partial
from typing import TYPE_CHECKING

from factorywager.errors import AuthenticationError, CorruptError, NotFoundError, StoreError, UnavailableError
from factorywager.flow import Deadline, Flow, Lock, NonReentrantMutex, Work, forks
from factorywager.flow.fork_guard import fork_guard
from factorywager.model.locked import LockedBuffer
from factorywager.model.named_tuple import NamedTuple

from .engine import VaultEngine
from .entries import VaultEntries
from .home import CurrentHeader, FileIdentity, VaultDirectory
from .keys import VaultKeys
from .translate import REPAIR_HINT
from .wire import STORE, ValueCipher, VaultHeader, derive_database_key
lazy from .header_copies import add_missing_copy, restore_header
lazy from .salvage import repair_current_database

if TYPE_CHECKING:
    from factorywager.stores.abilities import Stamp
    from factorywager.stores.store import Terms


class ReopenNeeded(Exception):  # noqa: N818 - not a failure: the caller opens the vault again and continues
    """The vault is not open in this process, or another generation has replaced the open one."""


class OpenVault(NamedTuple):
    """An open vault, and the files it was opened with: the header's, and the database's device and inode."""

    header: VaultHeader
    identity: FileIdentity | None
    file: tuple[int, int]
    engine: VaultEngine
    entries: VaultEntries


class VaultAccess:
    """Opens a vault, and gives one thread at a time access to it.

    Attributes:
        home: the vault's directory.
        keys: provides the master key.
    """

    def __init__(self, home: VaultDirectory, keys: VaultKeys) -> None:
        self.home = home
        self.keys = keys
        self._was_opened = False  # whether a vault has been open here since the last `close`
        self._reset()
        forks.reset_in_child(self)

    def _reset(self) -> None:
        self._opened: OpenVault | None = None
        self._open_count = 0
        self._checked_generation = ""  # the generation whose copy was looked for
        self._header_needing_copy: VaultHeader | None = None
        self._lock = NonReentrantMutex("the vault")
        self._opening = Lock("the vault, which another thread is opening,")

    @property
    def is_open(self) -> bool:
        """Whether this process holds the vault open."""
        return self._opened is not None

    # --- as flows -----------------------------------------------------------------------------

    def read[T](self, action: Callable[[VaultEntries], T], terms: Terms, absent: T) -> Flow[T]:
        """The result of ``action``; ``absent`` if there has never been a vault."""
        try:
            return (yield from self._run(self.borrow, action, terms))
        except ReopenNeeded:
            return absent

    def write[T](self, action: Callable[[VaultEntries], T], terms: Terms) -> Flow[T]:
        """The result of ``action``, which runs in one transaction.

        Raises:
            ReopenNeeded: there has never been a vault.
        """
        result = yield from self._run(self.writing, action, terms)
        if self._header_needing_copy is not None:
            header, self._header_needing_copy = self._header_needing_copy, None
            yield from add_missing_copy(self, header, terms)
        return result

    def _run[T](
        self,
        context: Callable[[Deadline], AbstractContextManager[OpenVault]],
        action: Callable[[VaultEntries], T],
        terms: Terms,
    ) -> Flow[T]:
        def work() -> T:
            with context(terms.deadline) as opened:
                return action(opened.entries)

        repaired = False
        while True:
            try:
                try:
                    result: T = yield Work(work, terms.deadline)
                    return result
                except ReopenNeeded:
                    if not (yield from self.open(terms)):
                        raise
            except CorruptError as error:
                # an error with another hint concerns a single value or the header
                if repaired or error.hint != REPAIR_HINT or not (yield from repair_current_database(self, terms)):
                    raise
                repaired = True

    def open(self, terms: Terms, *, is_rekeying: bool = False) -> Flow[bool]:
        """Open the current generation of the vault. Return ``False`` if there has never been a vault.

        Args:
            is_rekeying: see `VaultKeys.unwrap_master_key`.

        Raises:
            UnavailableError: there was one, open here, and it has vanished (an unmounted volume): its entries are not
                missing, and a new vault must not take its place.
        """
        openings = self._open_count
        yield self._opening.acquire(terms.deadline)
        try:
            if self._open_count != openings and self._opened is not None and not is_rekeying:
                return True  # another caller has opened it meanwhile, perhaps the first of a thousand

            while True:
                was_opened = self._was_opened
                current: CurrentHeader | None = yield Work(self.home.read_header, terms.deadline)
                if current is None:
                    if self._was_opened and not was_opened:
                        continue  # another caller has made it since
                    if was_opened:
                        raise UnavailableError.for_now(
                            f"the vault in {self.home.path} disappeared while it was open",
                            hint="mount its directory again, or restore it from a backup",
                            store=STORE,
                        )
                    return False

                opened = self._opened
                if opened is not None and self._is_current(opened):
                    return True
                if opened is not None and opened.identity == current.identity:
                    yield Work(partial(self.home.check_identity, opened.identity), terms.deadline)

                try:
                    master: LockedBuffer = yield from self.keys.unwrap_master_key(
                        current.header, terms, is_rekeying=is_rekeying
                    )
                except NotFoundError, AuthenticationError:
                    # a rekey at this moment removes the key that the header named
                    if (yield Work(self.home.header_identity, terms.deadline)) == current.identity:
                        raise
                    continue
                if (yield from self.adopt(current, master, terms)):
                    return True
        finally:
            self._opening.release()

    def adopt(self, current: CurrentHeader, master: LockedBuffer, terms: Terms) -> Flow[bool]:
        """Open the database with a master key, which is wiped; ``False`` if the vault was rekeyed meanwhile."""

        def work() -> bool:
            try:
                opened = open_database(self.home, current, master, terms.deadline)
                if current.damaged:
                    opened = opened._replace(identity=restore_header(self.home, current, opened.engine))
            except (FileNotFoundError, StoreError) as error:
                if self.home.header_identity() != current.identity:
                    return False  # a rekey was removing the old generation's files
                if isinstance(error, StoreError):
                    raise
                raise CorruptError(
                    f"{self.home.file(current.header.database)} is missing",
                    hint=REPAIR_HINT,
                    store=STORE,
                ) from None
            finally:
                master.wipe()
            with self._exclusive(terms.deadline):
                before, self._opened = self._opened, opened
                self._was_opened = True
                self._open_count += 1
                if before is not None:
                    before.engine.close()
            return True

        is_adopted: bool = yield Work(work, terms.deadline)
        return is_adopted

    # --- on the thread that works -------------------------------------------------------------

    def _is_current(self, opened: OpenVault) -> bool:
        """Return whether an open vault's files are still the ones at their paths.

        A restore or sync tool may replace the database, which leaves the open one unlinked.
        """
        try:
            file_stat = os.stat(opened.engine.path)
        except OSError:
            return False
        is_same = opened.file == (file_stat.st_dev, file_stat.st_ino) and opened.identity == self.home.header_identity()
        return is_same and not opened.engine.was_garbage_collected

    @contextmanager
    def borrow(self, deadline: Deadline) -> Iterator[OpenVault]:
        """The open vault, for this thread only.

        Raises:
            ReopenNeeded: it must be opened (again) first.
            DeadlineError: another thread did not return it in time.
        """
        with self._exclusive(deadline):
            opened = self._opened
            if opened is None or not self._is_current(opened):
                raise ReopenNeeded
            opened.engine.set_deadline(deadline)
            yield opened

    @contextmanager
    def writing(self, deadline: Deadline) -> Iterator[OpenVault]:
        """Borrow the current vault inside a write transaction, whose lock also blocks a rekey."""
        with self.borrow(deadline) as opened, opened.engine.writing():
            if not self._is_current(opened):
                raise ReopenNeeded
            generation = opened.header.generation
            if self._checked_generation != generation:
                self._checked_generation = generation
                # left by a rekey that was killed before it replaced this generation
                self.home.discard(f"vault-{generation}.header")
                if not self.home.has(f"vault-{generation}.copy"):
                    self._header_needing_copy = opened.header
            yield opened

    def stamp(self) -> Stamp | None:
        """Return a stamp that changes with every write by any process; ``None`` if reading it would block."""
        lock = self._lock
        if not lock.try_take():
            return None

        entered = fork_guard.try_enter()
        try:
            opened = self._opened
            if not entered or opened is None or not self._is_current(opened):
                return None
            opened.engine.set_deadline(Deadline(0))  # not even for a writer that is committing
            # Each connection counts from its own start, so the stamps of two must differ.
            return (self._open_count, *opened.engine.read_change_counters())
        except StoreError:
            return None
        finally:
            if entered:
                fork_guard.leave()
            lock.release()

    def close(self) -> None:
        """Close the connection and wipe the keys; the next use opens the vault again."""
        with self._exclusive(Deadline(None)):
            opened, self._opened = self._opened, None
            self._was_opened = False
            if opened is not None:
                opened.engine.close()

    @contextmanager
    def _exclusive(self, deadline: Deadline) -> Iterator[None]:
        if deadline.passed:
            raise deadline.error("the vault did not open", unsent=True)
        lock = self._lock
        if not lock.take(deadline):
            raise deadline.error("the vault did not become available", unsent=True)

        try:
            # Take the lock first, so that a thread that is waiting for it does not delay a fork.
            if not fork_guard.enter(deadline):
                raise deadline.error("a fork of this process did not finish", unsent=True)
            try:
                yield
            finally:
                fork_guard.leave()
        finally:
            lock.release()

    def after_fork(self) -> None:
        """Reset the state in a forked child: the connection is the parent's, and a thread of the parent may hold the
        lock."""
        self._reset()


def open_database(home: VaultDirectory, current: CurrentHeader, master: LockedBuffer, deadline: Deadline) -> OpenVault:
    """Open the database of a header.

    Raises:
        FileNotFoundError: there is none.
    """
    header, identity, _ = current
    path, file = home.file(header.database), (0, 0)
    with suppress(OSError):  # it is reported below
        file_stat = os.stat(path)  # before opening, so that a file that replaces it is not mistaken for it
        file = file_stat.st_dev, file_stat.st_ino
    key = derive_database_key(master)
    try:
        engine = VaultEngine.open(path, key, header.vault, deadline)
    finally:
        key.wipe()
    return OpenVault(header, identity, file, engine, VaultEntries(engine, ValueCipher(header.vault, master)))
