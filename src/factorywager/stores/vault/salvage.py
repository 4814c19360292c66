"""Repair the damaged pages of a vault's database, or recover the rows that are still readable."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Any, NamedTuple

from factorywager.errors import BestPracticeWarning, CorruptError, StoreError, warn
from factorywager.flow import Deadline, Flow, Work
from factorywager.flow.fork_guard import fork_guard
from factorywager.flow.progress import OnProgress, Progress
from factorywager.model import Ref
from factorywager.model.locked import LockedBuffer

from .engine import BusyHandler, VaultEngine, import_apsw
from .pages import PAGE_SIZE, DamagedDatabase, repair_page
from .translate import translate
from .wire import ValueCipher, derive_database_key

if TYPE_CHECKING:
    from factorywager.stores.store import Terms

    from .access import VaultAccess
    from .home import CurrentHeader

# The table's first page. It is the third table of a new file, after the schema and the map of its pages.
_VERSIONS_ROOT_PAGE = 5
# Stop guessing nonces after this many failures (our choice): in another vault's file, every page fails. `recover_rows`
# has no such limit.
_MAX_FAILED_GUESSES = 3


class LostValue(NamedTuple):
    """An entry whose value is lost.

    Attributes:
        versions: the numbers of previous versions that are still there.
    """

    ref: Ref
    versions: Sequence[int]


class RepairResult(NamedTuple):
    """The result of a repair.

    Attributes:
        entries: the number of entries whose value is intact.
        pages: the number of unrepairable pages. Entries that were entirely on them are missing from ``lost``.
        damaged_folder: the folder that has the damaged files now; ``None`` if nothing had to be moved.
    """

    entries: int
    lost: Sequence[LostValue] = ()
    pages: int = 0
    damaged_folder: str | None = None


class PageFile:
    """A database file, read and written as pages while no other process can write to it."""

    def __init__(self, file: Any) -> None:
        self._file = file
        self.count = -(-file.xFileSize() // PAGE_SIZE)

    def read(self, number: int) -> bytes:
        raw: bytes = self._file.xRead(PAGE_SIZE, (number - 1) * PAGE_SIZE)
        return raw

    def repair(self, key: LockedBuffer, deadline: Deadline) -> int:
        """Repair the pages that have a few wrong bytes, until the deadline. Return how many were repaired."""
        repaired_count = failed_count = 0
        for number in range(1, self.count + 1):
            if deadline.passed:
                break
            raw = self.read(number)
            repaired = (
                repair_page(raw, number, key.view, guess_nonce=failed_count < _MAX_FAILED_GUESSES)
                if len(raw) == PAGE_SIZE
                else None
            )
            if repaired is None:
                failed_count += 1
            elif repaired != raw:
                self._file.xWrite(repaired, (number - 1) * PAGE_SIZE)
                repaired_count += 1

        if repaired_count:
            self._file.xSync(import_apsw().SQLITE_SYNC_FULL)
        return repaired_count


@contextmanager
def lock_page_file(path: str, deadline: Deadline) -> Iterator[PageFile]:
    """The file under the engine's own lock, which needs no page of it to be whole.

    Raises:
        StoreError: it cannot be opened, or another process writes to it.
    """
    apsw, busy, attempts = import_apsw(), BusyHandler(deadline), 0
    with fork_guard:
        try:
            file = apsw.VFSFile("", path, [apsw.SQLITE_OPEN_MAIN_DB | apsw.SQLITE_OPEN_READWRITE, 0])
        except apsw.Error as error:
            raise translate(error, path) from None

        try:
            for level in (apsw.SQLITE_LOCK_SHARED, apsw.SQLITE_LOCK_RESERVED):
                while True:
                    try:
                        file.xLock(level)
                        break
                    except apsw.BusyError:
                        if not busy(attempts):
                            raise
                        attempts += 1
            yield PageFile(file)
        except apsw.Error as error:
            raise translate(error, path) from None
        finally:
            with suppress(apsw.Error):
                file.xUnlock(apsw.SQLITE_LOCK_NONE)
            file.xClose()


def repair_pages(path: str, master: LockedBuffer, deadline: Deadline) -> bool:
    """Repair the pages of a database that have a few wrong bytes. Returns whether any were repaired.

    Args:
        master: its vault's master key.
    """
    key = derive_database_key(master)
    try:
        with lock_page_file(path, deadline) as file:
            pages = file.repair(key, deadline)
    except StoreError:
        return False
    finally:
        key.wipe()
    if pages:
        description = "1 damaged page" if pages == 1 else f"{pages} damaged pages"
        warn(f"repaired {description} in {path}; check this disk for errors", BestPracticeWarning)
    return pages > 0


def repair_current_database(access: VaultAccess, terms: Terms) -> Flow[bool]:
    """Repair the pages of the current database after an operation has failed."""
    home = access.home
    try:
        current: CurrentHeader | None = yield Work(home.read_header, terms.deadline)
        if current is None:
            return False
        path = home.file(current.header.database)
        master: LockedBuffer = yield from access.keys.unwrap_master_key(current.header, terms)
        try:
            is_repaired: bool = yield Work(lambda: repair_pages(path, master, terms.deadline), terms.deadline)
        finally:
            master.wipe()
    except StoreError:
        return False
    return is_repaired


def recover_rows(
    source: DamagedDatabase, old: ValueCipher, engine: VaultEngine, new: ValueCipher, progress: OnProgress
) -> RepairResult:
    """Bring every row that can be read into a new database, in a transaction that is open there.

    A value that opens is the right one, because it is bound to its entry and revision.
    """
    latest = 0
    for done, row in enumerate(source.rows(), 1):
        match row:
            case (str(service), str(name), int(), int(revision), int(), bytes(ciphertext)):
                ref = Ref(service, name)
                try:
                    value = old.decrypt(ref, revision, ciphertext)
                except CorruptError:
                    continue
                ciphertext = new.encrypt(ref, revision, value.view)
                value.wipe()
                engine.execute(
                    "insert into versions values (?, ?, ?, ?, ?, ?) on conflict do update set"
                    " revision = excluded.revision, written = excluded.written, sealed = excluded.sealed"
                    " where excluded.revision > revision",
                    (*row[:5], ciphertext),
                )
                latest = max(latest, revision)
                progress(Progress("recovering secrets", done, max(done, source.count)))
            case (str(), str(), int(), int(), int() | None, int(revision)):
                engine.execute(
                    "insert into entries values (?, ?, ?, ?, ?, ?) on conflict do update set"
                    " created = excluded.created, modified = excluded.modified, expires = excluded.expires,"
                    " revision = excluded.revision"
                    " where excluded.revision > revision",
                    row,
                )
                latest = max(latest, revision)
            case (str(), int(revision)):
                latest = max(latest, revision)
    engine.execute("update vault set revision = ?", (latest + 1,))

    # Of an entry whose own row is lost, the last value is the current one, unless that may be lost as well.
    current_revision = "0" if source.may_lack_rows(_VERSIONS_ROOT_PAGE) else "revision"
    engine.execute(
        "insert into entries select service, name, (select min(written) from versions o where o.service = v.service"  # noqa: S608 - one of two words
        f" and o.name = v.name), written, null, {current_revision} from versions v where (service, name) not in"
        " (select service, name from entries) and number = (select max(number) from versions o"
        " where o.service = v.service and o.name = v.name)"
    )

    lost = find_lost_entries(engine)
    return RepairResult(
        int(engine.fetch_value("select count(*) from entries")) - len(lost), lost, source.lost_page_count
    )


def find_lost_entries(engine: VaultEngine) -> list[LostValue]:
    """The entries of a vault that have no value."""
    return [
        LostValue(Ref(service, name), [int(number) for number in (numbers or "").split(",") if number])
        for service, name, numbers in engine.execute(
            "select service, name, (select group_concat(number) from versions v"
            " where v.service = e.service and v.name = e.name) from entries e"
            " where not exists (select 1 from versions v"
            " where v.service = e.service and v.name = e.name and v.revision = e.revision) order by service, name"
        )
    ]
