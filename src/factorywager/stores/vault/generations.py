"""Create, rekey and repair a vault: build a new generation beside the current one, then switch atomically.

Each time, a single call on one thread builds the database, commits, and cleans up after a failure. So a caller that
gives up (a canceled task, Ctrl-C) can neither commit later nor remove what was committed.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from factorywager.errors import CorruptError, StoreError
from factorywager.flow import Deadline, Flow, Work
from factorywager.flow.progress import OnProgress, ignore_progress
from factorywager.model.locked import LockedBuffer

from . import header_copies, salvage, strays
from .access import ReopenNeeded, VaultAccess
from .engine import VaultEngine
from .entries import VaultEntries
from .home import CurrentHeader, VaultDirectory
from .keys import PassphrasePrompt
from .pages import DamagedDatabase
from .salvage import RepairResult
from .wire import Mode, ValueCipher, VaultHeader, derive_database_key, new_identity, random_key, wrap

if TYPE_CHECKING:
    from factorywager.stores.store import Terms


def create(access: VaultAccess, mode: Mode, terms: Terms, ask: PassphrasePrompt | None = None) -> Flow[bool]:
    """Make a vault, and open it; ``False`` if another process was faster.

    Args:
        ask: returns the passphrase of passphrase mode.
    """
    home = access.home
    yield Work(home.ensure_exists, terms.deadline)
    access.keys.pin.check_new(mode)
    draft_header, key = yield from access.keys.make_header_and_key(new_identity(), mode, terms, ask, old_header=None)
    header, master = yield from _prepare_generation(access, draft_header, key, terms, must_be_new=False)
    failed = False

    def work() -> bool:
        nonlocal failed
        try:
            _make_database(home, header, master, terms.deadline).close()
            first = home.commit_first(header)
        except BaseException:
            failed = _discard_generation(home, header)
            raise
        if not first:
            home.remove_generation(header.generation)
        return first

    try:
        first: bool = yield Work(work, terms.deadline)
    except StoreError:
        if failed:
            yield from access.keys.remove_uncommitted_key(header, terms)
        raise
    if not first:
        yield from access.keys.remove_uncommitted_key(header, terms)
        return False
    access.keys.pin.record_change(mode)
    yield from _open_committed(access, header, master, terms)
    return True


def rekey(
    access: VaultAccess,
    mode: Mode | None,
    terms: Terms,
    ask: PassphrasePrompt | None = None,
    key_file: str | None = None,
    progress: OnProgress = ignore_progress,
) -> Flow[None]:
    """Change the vault's master key, and re-encrypt every page and value; the old key then opens nothing.

    Args:
        mode: where the new key is kept; ``None`` for the current mode.
        ask: returns the new passphrase of passphrase mode.
        key_file: where the new key file will be; see `VaultKeys.make_header_and_key`.
        progress: called after each value, on the thread that encrypts them.

    Raises:
        ReopenNeeded: there has never been a vault.
        ConflictError: the new key would be the current one, or one that exists already.
    """
    while True:
        old_header = yield from _open_current_header(access, terms)
        yield Work(lambda: strays.reject_conflicting_copies(access.home, old_header), terms.deadline)  # noqa: B023
        new_mode = mode or old_header.mode
        draft_header, key = yield from access.keys.make_header_and_key(
            old_header.vault, new_mode, terms, ask, key_file=key_file, old_header=old_header
        )
        header, master = yield from _prepare_generation(access, draft_header, key, terms, must_be_new=True)
        failed = False

        def work() -> list[VaultHeader]:
            nonlocal failed
            try:
                return _copy_and_commit(access, old_header, header, master, terms.deadline, progress)  # noqa: B023
            except BaseException:
                failed = _discard_generation(access.home, header)  # noqa: B023
                raise

        try:
            stale: list[VaultHeader] = yield Work(work, terms.deadline)
        except ReopenNeeded:  # another process has rekeyed it first
            yield from access.keys.remove_uncommitted_key(header, terms)
            continue
        except StoreError:
            # Unless the thread has ended and failed, it may still commit (asyncio's deadline): that key must stay.
            if failed:
                yield from access.keys.remove_uncommitted_key(header, terms)
            raise
        for old in stale:
            yield from access.keys.remove(old, terms)
        access.keys.pin.record_change(new_mode)
        yield from _open_committed(access, header, master, terms)
        return


def repair(
    access: VaultAccess, terms: Terms, progress: OnProgress = ignore_progress, *, dry_run: bool = False
) -> Flow[RepairResult]:
    """Save what can be read of a damaged vault; the damaged files are moved aside.  The way it is opened stays.

    Args:
        dry_run: only report what would be saved.

    Raises:
        ReopenNeeded: there has never been a vault.
        StoreError: nothing can be saved, because the vault cannot be opened.
    """
    while True:
        current: CurrentHeader | None = yield Work(access.home.read_header, terms.deadline)
        if current is None:
            raise ReopenNeeded
        key, master = yield from access.keys.open_with_wrapping_key(current.header, terms)
        try:
            return (
                yield from _repair_generation(access, current.header, key, master, terms, progress, dry_run=dry_run)
            )
        except ReopenNeeded:  # another process has rekeyed it meanwhile
            continue
        finally:
            key.wipe()
            master.wipe()


def _repair_generation(
    access: VaultAccess,
    old_header: VaultHeader,
    key: LockedBuffer,
    master: LockedBuffer,
    terms: Terms,
    progress: OnProgress,
    *,
    dry_run: bool,
) -> Flow[RepairResult]:
    home = access.home
    if dry_run:
        summary = yield from _summarize_if_intact(access, old_header, master, terms)
        return summary or (
            yield Work(lambda: _dry_run_repair(home, old_header, master, terms.deadline), terms.deadline)
        )
    access.close()
    yield Work(lambda: salvage.repair_pages(home.file(old_header.database), master, terms.deadline), terms.deadline)
    summary = yield from _summarize_if_intact(access, old_header, master, terms)
    if summary is not None:
        yield from header_copies.repair_copy(access, old_header, terms)
        return summary
    identity = new_identity()
    key_file = (
        f"vault-{identity}.key" if old_header.key_file == f"vault-{old_header.generation}.key" else old_header.key_file
    )
    draft_header = old_header._replace(generation=identity, key_file=key_file)
    # the same master key: what else it opens, as `ValueCipher.derive_records_key` does, must not be lost too
    header, new_master = yield from _prepare_generation(
        access, draft_header, key, terms, must_be_new=False, master=_copy_key(master)
    )

    failed = False

    def work() -> RepairResult:
        nonlocal failed
        try:
            return _rebuild(access, old_header, master, header, new_master, terms.deadline, progress)
        except BaseException:
            failed = _discard_generation(home, header)
            raise

    try:
        saved: RepairResult = yield Work(work, terms.deadline)
    except StoreError, ReopenNeeded:
        if failed:  # see `rekey`
            yield from access.keys.remove(header, terms)  # an external key file is still in use
        raise
    if old_header.mode is Mode.PASSPHRASE:
        # In the other modes the key stays, for the files that were moved.
        yield from access.keys.remove(old_header, terms)
    yield from _open_committed(access, header, new_master, terms)
    return saved


def _copy_key(key: LockedBuffer) -> LockedBuffer:
    copy = LockedBuffer(len(key.view))
    copy.view[:] = key.view
    return copy


def _summarize_if_intact(
    access: VaultAccess, header: VaultHeader, master: LockedBuffer, terms: Terms
) -> Flow[RepairResult | None]:
    """The contents of a vault that needs no repair; ``None`` if it needs one.

    Raises:
        ReopenNeeded: it has another header now.
    """

    def summarize() -> RepairResult | None:
        with access.borrow(terms.deadline) as opened:
            if any(opened.entries.list_damage()):
                return None
            lost = opened.entries.list_lost()
            return RepairResult(opened.entries.count() - len(lost), lost)

    current: CurrentHeader | None = yield Work(access.home.read_header, terms.deadline)
    if current is None or current.header != header:
        raise ReopenNeeded
    try:
        if not (yield from access.adopt(current, _copy_key(master), terms)):
            raise ReopenNeeded
        summary: RepairResult | None = yield Work(summarize, terms.deadline)
    except CorruptError:
        return None
    return summary


def _rebuild(
    access: VaultAccess,
    old_header: VaultHeader,
    old_master: LockedBuffer,
    header: VaultHeader,
    master: LockedBuffer,
    deadline: Deadline,
    progress: OnProgress,
) -> RepairResult:
    """Copy the readable rows into the new generation and commit it, while writes to the old one are blocked."""
    home = access.home
    access.close()
    with _open_pages(home, old_header, old_master, deadline) as database:
        current = home.read_header()
        if current is None or current.header != old_header:
            raise ReopenNeeded

        engine = _make_database(home, header, master, deadline)
        try:
            with engine.writing():
                ciphers = ValueCipher(old_header.vault, old_master), ValueCipher(header.vault, master)
                saved = salvage.recover_rows(database, ciphers[0], engine, ciphers[1], progress)
        finally:
            engine.close()
        home.commit_replacement(header, old_header)

    for name in (old_header.database, f"vault-{old_header.generation}.key", header_copies.format_copy_name(old_header)):
        header_copies.set_aside(home, name)
    home.remove_generation(old_header.generation)
    return saved._replace(damaged_folder=header_copies.find_damaged_folder(home))


def _dry_run_repair(
    home: VaultDirectory, header: VaultHeader, master: LockedBuffer, deadline: Deadline
) -> RepairResult:
    cipher = ValueCipher(header.vault, master)
    with _open_pages(home, header, master, deadline) as database:
        engine = VaultEngine.in_memory(header.vault)
        try:
            with engine.writing():
                return salvage.recover_rows(database, cipher, engine, cipher, ignore_progress)
        finally:
            engine.close()


@contextmanager
def _open_pages(
    home: VaultDirectory, header: VaultHeader, master: LockedBuffer, deadline: Deadline
) -> Iterator[DamagedDatabase]:
    """The pages of a vault's database, which may be missing; no process writes to it meanwhile."""
    key = derive_database_key(master)
    try:
        if home.has(header.database):
            with salvage.lock_page_file(home.file(header.database), deadline) as file:
                yield DamagedDatabase(file.read, file.count, key)
        else:
            yield DamagedDatabase(lambda _: b"", 0, key)
    finally:
        key.wipe()


def _open_current_header(access: VaultAccess, terms: Terms) -> Flow[VaultHeader]:
    """Open the vault, so that it can be copied, and return its current header."""

    def work() -> VaultHeader:
        with access.borrow(terms.deadline) as opened:
            return opened.header

    while True:
        if not (yield from access.open(terms, is_rekeying=True)):
            raise ReopenNeeded
        try:
            header: VaultHeader = yield Work(work, terms.deadline)
        except ReopenNeeded:  # another process has rekeyed it since it was opened
            continue
        return header


def _prepare_generation(
    access: VaultAccess,
    draft_header: VaultHeader,
    key: LockedBuffer,
    terms: Terms,
    *,
    must_be_new: bool,
    master: LockedBuffer | None = None,
) -> Flow[tuple[VaultHeader, LockedBuffer]]:
    """Write a new generation's proposed header and its key, and wipe the key. Return the header and master key.

    Args:
        master: by default a new one.
    """
    try:
        master = master or random_key()
        header = wrap(draft_header, key, master)

        # The proposal first: if this process is killed, it shows the next rekey which key to remove.
        yield Work(lambda: access.home.propose_header(header), terms.deadline)
        try:
            yield from access.keys.save_key(header, key, terms, must_be_new=must_be_new)
            store = access.keys.os_store() if header.mode is Mode.SEALED else None
            spare = yield from header_copies.build_spare_key(store, header, key, terms)
            yield Work(lambda: header_copies.write(access.home, header, spare, proposed=True), terms.deadline)
        except BaseException:
            _discard_generation(access.home, header)
            raise
        return header, master
    finally:
        key.wipe()


def _make_database(home: VaultDirectory, header: VaultHeader, master: LockedBuffer, deadline: Deadline) -> VaultEngine:
    key = derive_database_key(master)
    try:
        return VaultEngine.create(home.file(header.database), key, header.vault, deadline)
    finally:
        key.wipe()


def _copy_and_commit(
    access: VaultAccess,
    before: VaultHeader,
    header: VaultHeader,
    master: LockedBuffer,
    deadline: Deadline,
    progress: OnProgress,
) -> list[VaultHeader]:
    """Copy everything into the new generation and commit it, while writes to the old one are blocked.

    Returns:
        The headers of the generations that were removed.
    """
    home = access.home
    with access.writing(deadline) as opened:
        if opened.header != before:
            raise ReopenNeeded
        # Before the commit: another process that is rekeying needs the lock held here, and will get `ReopenNeeded`.
        stale = strays.remove_stale_generations(home, before, header)

        engine = _make_database(home, header, master, deadline)
        try:
            with engine.writing():
                opened.entries.copy_to(VaultEntries(engine, ValueCipher(header.vault, master)), progress)
        finally:
            engine.close()
        home.commit_replacement(header, before)

    access.close()
    home.remove_generation(before.generation)
    return [before, *stale]


def _discard_generation(home: VaultDirectory, header: VaultHeader) -> bool:
    """Remove a generation unless it is the current one: an interrupt may come right after the commit.

    Returns:
        Whether it is removed, so that its key opens nothing.
    """
    try:
        current = home.read_header()
    except StoreError:
        return False  # the next rekey removes it
    if current is not None and current.header.generation == header.generation:
        return False
    home.remove_generation(header.generation)
    return True


def _open_committed(access: VaultAccess, header: VaultHeader, master: LockedBuffer, terms: Terms) -> Flow[None]:
    """Open the vault that was just committed with its key, so that the user is not asked for a passphrase again."""
    current = yield Work(access.home.read_header, terms.deadline)
    if current is not None and current.header == header:
        yield from access.adopt(current, master, terms)
    else:  # another process has rekeyed it since
        master.wipe()
