"""`VaultEngine`: the encrypted database file, its one connection, and its transactions.

SQLite with SQLite3 Multiple Ciphers; why these settings: docs/adr/0002-vault-engine.md.
"""

import os
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Any
lazy import ctypes
lazy import random
lazy from pathlib import Path

from factorywager.errors import CorruptError, StoreError, UnavailableError
from factorywager.flow import Deadline, forks
from factorywager.flow.fork_guard import fork_guard
from factorywager.model.locked import LockedBuffer
from factorywager.system.files.private import check_private, create_private
lazy from factorywager.model.installation import format_replace_hint
lazy from factorywager.model.stored_format import StoredFormat

from .translate import REPAIR_HINT, VAULT_FILE_ERRORS, translate
from .wire import STORE

if TYPE_CHECKING:
    import apsw

type Row = tuple[Any, ...]

_APPLICATION_ID = 0x66775661  # "fwVa"
_SCHEMA_VERSION = 1

_MAX_BACKOFF = 0.005  # seconds between two tries for a lock

_SCHEMA = """
create table vault (identity text not null, revision integer not null) strict;
create table entries (
    service text not null, name text not null,
    created integer not null, modified integer not null, expires integer,
    revision integer not null,
    primary key (service, name)
) without rowid, strict;
create table versions (
    service text not null, name text not null, number integer not null,
    revision integer not null, written integer not null, sealed blob not null,
    primary key (service, name, number)
) without rowid, strict;
"""


class VaultEngine:
    """A connection to the vault's database. Use it from one thread at a time, and never in a forked child.

    Attributes:
        was_garbage_collected: whether its finalizer has run; another object's `__del__` may still try to use it.

    Raises (every method): the engine's errors, converted by `translate`.
    """

    def __init__(self, path: str, key: LockedBuffer | None, deadline: Deadline) -> None:
        self.path = path
        self._owns_connection = False  # whether there is a connection, and it is this process's
        self.was_garbage_collected = False
        self._busy = BusyHandler(deadline)
        forks.reset_in_child(self)
        with fork_guard:
            self._connect(key)

    def _connect(self, key: LockedBuffer | None) -> None:
        if fork_guard.forked_in_section:
            raise UnavailableError.for_now(
                "this process was forked during a vault operation, so it cannot use the vault",
                hint="use multiprocessing's forkserver or spawn start method, or exec a new program after forking",
                store=STORE,
            )

        while _unclosed:
            _unclosed.pop().close(True)
        self._connection = _connect(self.path)
        self._owns_connection = True
        self._connection.set_busy_handler(self._busy)

        try:
            # `can_cache`: apsw keeps statements for reuse, and this one holds the key.
            # A raw key skips the engine's own derivation; `derive_database_key` has derived it.
            if key is not None:
                self._connection.execute("pragma cipher='chacha20'")
                self._connection.execute(f"pragma key='raw:{key.view.hex()}'", can_cache=False)
            # Fetch all rows: apsw runs a statement only when the rows of the one before it are fetched.
            self._connection.execute(
                "pragma journal_mode=truncate; pragma synchronous=full; pragma secure_delete=on;"
                "pragma fullfsync=on; pragma checkpoint_fullfsync=on;"  # for macOS, see `flush_file`
                "pragma temp_store=memory; pragma trusted_schema=off; pragma cell_size_check=on"
            ).fetchall()
        except import_apsw().Error as error:
            raise self._translate(error) from None

    @classmethod
    def create(cls, path: str, key: LockedBuffer, identity: str, deadline: Deadline) -> VaultEngine:
        """Make the file, which must not exist, and its tables."""
        import_apsw()  # while there is nothing to clean up
        try:
            create_private(path, b"", VAULT_FILE_ERRORS)  # SQLite would make it 0644; its journal copies the mode
        except FileExistsError as error:
            raise translate(error, path) from None
        return cls._initialize(path, key, identity, deadline)

    @classmethod
    def in_memory(cls, identity: str) -> VaultEngine:
        """Create an unencrypted in-memory database with the same tables."""
        return cls._initialize(":memory:", None, identity, Deadline(None))

    @classmethod
    def _initialize(cls, path: str, key: LockedBuffer | None, identity: str, deadline: Deadline) -> VaultEngine:
        with fork_guard:
            engine = cls(path, key, deadline)
            engine.execute("pragma auto_vacuum=full")  # before the first table, or not at all
            with engine.writing():
                engine.execute(_SCHEMA)
                engine.execute("insert into vault values (?, 0)", (identity,))
                engine.execute(f"pragma application_id={_APPLICATION_ID}; pragma user_version={_SCHEMA_VERSION}")
            return engine

    @classmethod
    def open(cls, path: str, key: LockedBuffer, identity: str, deadline: Deadline) -> VaultEngine:
        """Open the file of the vault ``identity``.

        Raises:
            FileNotFoundError: there is none.
            CorruptError: it is damaged, or belongs to another vault.
            UnavailableError: a later version made it.
        """
        check_private(path, VAULT_FILE_ERRORS)
        for companion in (f"{path}-journal", f"{path}-wal"):  # SQLite opens these too, and would wait at a named pipe
            with suppress(FileNotFoundError):
                check_private(companion, VAULT_FILE_ERRORS)
        with fork_guard:
            return cls(path, key, deadline)._verify(identity)

    def _verify(self, identity: str) -> VaultEngine:
        try:
            # An empty file opens as a new database with any key; only our own marks show that it is a vault.
            ids = self.fetch_value("pragma application_id"), self.fetch_value("pragma user_version")
            if ids != (_APPLICATION_ID, _SCHEMA_VERSION):
                if ids[0] == _APPLICATION_ID and ids[1] > _SCHEMA_VERSION:
                    StoredFormat("the vault's database", _SCHEMA_VERSION).check_version(ids[1], STORE)
                raise CorruptError(f"{self.path} is not a vault database", hint=REPAIR_HINT, store=STORE)
            if self.fetch_value("select identity from vault") != identity:
                raise CorruptError(f"{self.path} belongs to a different vault", hint=REPAIR_HINT, store=STORE)
        except BaseException:
            self.close()
            raise
        return self

    def set_deadline(self, deadline: Deadline) -> None:
        """From now on, wait until ``deadline`` for locks that other processes hold."""
        self._busy.deadline = deadline

    def execute(self, sql: str, values: Row = ()) -> list[Row]:
        if not self._owns_connection:
            raise _make_forked_error()
        try:
            return self._connection.execute(sql, values).fetchall()
        except import_apsw().Error as error:
            raise self._translate(error) from None

    def fetch_value(self, sql: str, values: Row = ()) -> Any:
        """The first column of the first row, or ``None``."""
        rows = self.execute(sql, values)
        return rows[0][0] if rows else None

    def read_change_counters(self) -> tuple[int, int]:
        """Two counts, of which one changes with every commit, by this connection or another.

        ``data_version`` counts what others commit (it reads SQLite's change counter), ``total_changes`` our own rows.
        """
        return int(self.fetch_value("pragma data_version")), self._connection.total_changes()

    @contextmanager
    def writing(self) -> Iterator[None]:
        """One transaction, the only writer from its start; committed at the end of the block, or rolled back."""
        self._rollback()  # Ctrl-C may have come before the block of an earlier one
        try:
            # Nothing is locked while this waits for another process, so a fork need not wait for it (`BusyHandler`).
            self._busy.allows_fork = True
            try:
                self.execute("begin immediate")
            finally:
                self._busy.allows_fork = False
            yield
            self.execute("commit")
        except BaseException:
            self._rollback()
            raise

    @contextmanager
    def reading(self) -> Iterator[None]:
        """Run a read transaction, so that all reads in the block see the same state."""
        self._rollback()  # see `writing`
        try:
            self.execute("begin")
            yield
        finally:
            self._rollback()

    def list_damage(self) -> Iterable[str]:
        """The defects of the file.  All of it is read, and every page is authenticated as it is read.

        ``auto_vacuum`` leaves no free pages, so every page belongs to a table and is visited.
        """
        return [str(row[0]) for row in self.execute("pragma integrity_check") if row[0] != "ok"]

    def close(self) -> None:
        if self._owns_connection:
            with fork_guard:
                self._connection.close(True)  # True: a forced close raises nothing

    def after_fork(self) -> None:
        """Leave the connection as it is in a forked child, because it is the parent process's.

        Closing it, or letting Python collect it, would roll back on disk what the parent is writing.
        """
        if self._owns_connection:
            self._owns_connection = False
            _leak(self._connection)

    def __del__(self) -> None:
        self.was_garbage_collected = True
        try:
            if self._owns_connection and fork_guard.try_enter():  # at any moment, on any thread: it must not wait
                self._connection.close(True)
                fork_guard.leave()
            elif self._owns_connection:
                _unclosed.append(self._connection)
        except AttributeError, TypeError:  # the interpreter ends, and has cleared the modules
            return

    def _rollback(self) -> None:
        if self._owns_connection and self._connection.in_transaction:
            with suppress(Exception):  # the error to report is the one that made the transaction fail
                self._connection.execute("rollback")

    def _translate(self, error: apsw.Error) -> StoreError:
        return translate(error, self.path, self._connection.system_errno)


class BusyHandler:
    """Decides whether to try again for a lock.

    SQLite's own busy timeout pauses for up to 100 ms (sqliteDefaultBusyCallback), which starves a process while others
    write without a break.
    """

    def __init__(self, deadline: Deadline) -> None:
        self.deadline = deadline
        self.allows_fork = False  # whether this process may fork while it waits

    def __call__(self, attempts: int) -> bool:
        if self.deadline.passed:
            return False
        # soon, because a commit takes less than a millisecond, and not all processes at the same moment
        pause = min(_MAX_BACKOFF, 0.0002 * (attempts + 1)) * (0.5 + random.random())  # noqa: S311
        if not (self.allows_fork and fork_guard.is_outermost):
            time.sleep(pause)
            return True
        process = os.getpid()
        fork_guard.leave()
        try:
            time.sleep(pause)
        finally:
            fork_guard.enter()
        return os.getpid() == process  # else a signal handler forked, and this is the child


# Connections that were collected while another thread was about to fork; the next one to be made closes them.
_unclosed: list[apsw.Connection] = []


def _leak(connection: apsw.Connection) -> None:
    """Let Python never collect a connection."""
    ctypes.pythonapi.Py_IncRef(ctypes.py_object(connection))


def _leak_unclosed() -> None:
    while _unclosed:
        _leak(_unclosed.pop())


def _prepare_for_fork() -> None:
    """Import what `_leak` needs: it takes 1.4 ms, which only a program that forks pays."""
    import ctypes  # noqa: F401, PLC0415 - before the fork


forks.call_before_fork(_prepare_for_fork)
forks.call_in_child(_leak_unclosed)


def _make_forked_error() -> UnavailableError:
    return UnavailableError.for_now(
        "this operation was started in the parent process, before the fork", hint="retry the call", store=STORE
    )


def _connect(path: str) -> apsw.Connection:
    apsw = import_apsw()
    try:
        # NOFOLLOW: a symbolic link in the file's place must not lead elsewhere.
        flags = apsw.SQLITE_OPEN_READWRITE | apsw.SQLITE_OPEN_NOFOLLOW
        try:
            return apsw.Connection(path, flags=flags)  # type: ignore[no-any-return]
        except UnicodeEncodeError:  # the path is not UTF-8, and only a URI can have such bytes
            uri = Path(path).absolute().as_uri()
            return apsw.Connection(uri, flags=flags | apsw.SQLITE_OPEN_URI)  # type: ignore[no-any-return]
    except apsw.Error as error:
        raise translate(error, path) from None


def import_apsw() -> Any:
    """The engine's module.

    Raises:
        UnavailableError: it is not installed, or cannot encrypt.
    """
    try:
        import apsw  # noqa: PLC0415 - its absence is handled
    except ImportError:
        apsw = None  # type: ignore[assignment]
    # Plain `apsw` has the same module name, and would write everything unencrypted, without an error.
    if not hasattr(apsw, "mc_version"):
        raise UnavailableError(
            "the vault requires the apsw-sqlite3mc package, which is not installed"
            if apsw is None
            else "the installed apsw package does not support encryption",
            hint=format_replace_hint("apsw", "apsw-sqlite3mc"),
            store=STORE,
        )
    return apsw
