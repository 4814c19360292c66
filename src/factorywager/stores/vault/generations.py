"""Create, rekey and repair a vault: build a new generation beside the current one, then switch atomically.

Each time, a single call on one thread builds the database, commits, and cleans up after a failure. So a caller that
gives up (a canceled task, Ctrl-C) can neither commit later nor remove what was committed.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from ...errors import CorruptError, StoreError
from ...flow import Deadline, Flow, Work
from ...flow.progress import OnProgress, ignore
from ...model.locked import LockedBuffer
from . import copies, salvage, strays
from .access import Moved, VaultAccess
from .engine import VaultEngine
from .entries import Entries
from .home import Home, InForce
from .keys import Ask
from .pages import DamagedDatabase
from .salvage import Saved
from .wire import Header, Mode, Sealer, database_key, new_identity, random_key, wrap

if TYPE_CHECKING:
    from ..store import Terms


def create(access: VaultAccess, mode: Mode, terms: Terms, ask: Ask | None = None) -> Flow[bool]:
    """Make a vault, and open it; ``False`` if another process was faster.

    Args:
        ask: returns the passphrase of passphrase mode.
    """
    home = access.home
    yield Work(home.prepare, terms.deadline)
    access.keys.pin.check_new(mode)
    blank, key = yield from access.keys.make(new_identity(), mode, terms, ask, after=None)
    header, master = yield from _forge(access, blank, key, terms, made=False)
    failed = False

    def work() -> bool:
        nonlocal failed
        try:
            _make_database(home, header, master, terms.deadline).close()
            first = home.commit_first(header)
        except BaseException:
            failed = _withdraw(home, header)
            raise
        if not first:
            home.remove(header.generation)
        return first

    try:
        first: bool = yield Work(work, terms.deadline)
    except StoreError:
        if failed:
            yield from access.keys.withdraw(header, terms)
        raise
    if not first:
        yield from access.keys.withdraw(header, terms)
        return False
    access.keys.pin.changed(mode)
    yield from _adopt(access, header, master, terms)
    return True


def rekey(
    access: VaultAccess,
    mode: Mode | None,
    terms: Terms,
    ask: Ask | None = None,
    key_file: str | None = None,
    progress: OnProgress = ignore,
) -> Flow[None]:
    """Change the vault's master key, and encrypt every page and value anew; the old key then opens nothing.

    Args:
        mode: where the new key is kept; ``None`` for the present mode.
        ask: returns the new passphrase of passphrase mode.
        key_file: where the new key file will be; see `VaultKeys.make`.
        progress: called after each value, on the thread that encrypts them.

    Raises:
        Moved: there has never been a vault.
        ConflictError: the new key would be the present one, or one that exists already.
    """
    while True:
        before = yield from _in_force(access, terms)
        yield Work(lambda: strays.refuse(access.home, before), terms.deadline)  # noqa: B023
        into = mode or before.mode
        blank, key = yield from access.keys.make(before.vault, into, terms, ask, key_file=key_file, after=before)
        header, master = yield from _forge(access, blank, key, terms, made=True)
        failed = False

        def work() -> list[Header]:
            nonlocal failed
            try:
                return _replace(access, before, header, master, terms.deadline, progress)  # noqa: B023
            except BaseException:
                failed = _withdraw(access.home, header)  # noqa: B023
                raise

        try:
            stale: list[Header] = yield Work(work, terms.deadline)
        except Moved:  # another process has rekeyed it first
            yield from access.keys.withdraw(header, terms)
            continue
        except StoreError:
            # Unless the thread has ended and failed, it may still commit (asyncio's deadline): that key must stay.
            if failed:
                yield from access.keys.withdraw(header, terms)
            raise
        for old in stale:
            yield from access.keys.remove(old, terms)
        access.keys.pin.changed(into)
        yield from _adopt(access, header, master, terms)
        return


def repair(
    access: VaultAccess, terms: Terms, progress: OnProgress = ignore, *, rehearsing: bool = False
) -> Flow[Saved]:
    """Save what can be read of a damaged vault; the damaged files are moved aside.  The way it is opened stays.

    Args:
        rehearsing: find out only.

    Raises:
        Moved: there has never been a vault.
        StoreError: nothing can be saved, because the vault cannot be opened.
    """
    while True:
        in_force: InForce | None = yield Work(access.home.read, terms.deadline)
        if in_force is None:
            raise Moved
        key, master = yield from access.keys.both(in_force.header, terms)
        try:
            return (yield from _repaired(access, in_force.header, key, master, terms, progress, rehearsing=rehearsing))
        except Moved:  # another process has rekeyed it meanwhile
            continue
        finally:
            key.wipe()
            master.wipe()


def _repaired(
    access: VaultAccess,
    before: Header,
    key: LockedBuffer,
    master: LockedBuffer,
    terms: Terms,
    progress: OnProgress,
    *,
    rehearsing: bool,
) -> Flow[Saved]:
    home = access.home
    if rehearsing:
        found = yield from _examined(access, before, master, terms)
        return found or (yield Work(lambda: _rehearse_repair(home, before, master, terms.deadline), terms.deadline))
    access.close()
    yield Work(lambda: salvage.mend(home.file(before.database), master, terms.deadline), terms.deadline)
    found = yield from _examined(access, before, master, terms)
    if found is not None:
        yield from copies.renew(access, before, terms)
        return found
    identity = new_identity()
    own = f"vault-{identity}.key" if before.key_file == f"vault-{before.generation}.key" else before.key_file
    blank = before._replace(generation=identity, key_file=own)
    # the same master key: what else it opens, as `Sealer.own_key` does, must not be lost too
    header, fresh = yield from _forge(access, blank, key, terms, made=False, master=_copied(master))

    failed = False

    def work() -> Saved:
        nonlocal failed
        try:
            return _rebuild(access, before, master, header, fresh, terms.deadline, progress)
        except BaseException:
            failed = _withdraw(home, header)
            raise

    try:
        saved: Saved = yield Work(work, terms.deadline)
    except (StoreError, Moved):
        if failed:  # see `rekey`
            yield from access.keys.withdraw(header, terms)
        raise
    if before.mode is Mode.PASSPHRASE:
        yield from access.keys.remove(before, terms)  # in the other modes the key stays, for the files that were moved
    yield from _adopt(access, header, fresh, terms)
    return saved


def _copied(key: LockedBuffer) -> LockedBuffer:
    copy = LockedBuffer(len(key.view))
    copy.view[:] = key.view
    return copy


def _examined(access: VaultAccess, header: Header, master: LockedBuffer, terms: Terms) -> Flow[Saved | None]:
    """The contents of a vault that needs no repair; ``None`` if it needs one.

    Raises:
        Moved: it has another header now.
    """

    def look() -> Saved | None:
        with access.lent(terms.deadline) as opened:
            if any(opened.entries.damage()):
                return None
            lost = opened.entries.lost()
            return Saved(opened.entries.count() - len(lost), lost)

    in_force: InForce | None = yield Work(access.home.read, terms.deadline)
    if in_force is None or in_force.header != header:
        raise Moved
    try:
        if not (yield from access.adopt(in_force, _copied(master), terms)):
            raise Moved
        found: Saved | None = yield Work(look, terms.deadline)
    except CorruptError:
        return None
    return found


def _rebuild(
    access: VaultAccess,
    before: Header,
    old: LockedBuffer,
    header: Header,
    master: LockedBuffer,
    deadline: Deadline,
    progress: OnProgress,
) -> Saved:
    """Bring what can be read into the new generation, and put that in force, while no process writes to the old one."""
    home = access.home
    access.close()
    with _pages(home, before, old, deadline) as database:
        in_force = home.read()
        if in_force is None or in_force.header != before:
            raise Moved
        engine = _make_database(home, header, master, deadline)
        try:
            with engine.writing():
                sealers = Sealer(before.vault, old), Sealer(header.vault, master)
                saved = salvage.save(database, sealers[0], engine, sealers[1], progress)
        finally:
            engine.close()
        home.commit_over(header, before)
    for name in (before.database, f"vault-{before.generation}.key", copies.name_of(before)):
        copies.set_aside(home, name)
    home.remove(before.generation)
    return saved._replace(aside=copies.aside(home))


def _rehearse_repair(home: Home, header: Header, master: LockedBuffer, deadline: Deadline) -> Saved:
    sealer = Sealer(header.vault, master)
    with _pages(home, header, master, deadline) as database:
        engine = VaultEngine.in_memory(header.vault)
        try:
            with engine.writing():
                return salvage.save(database, sealer, engine, sealer, ignore)
        finally:
            engine.close()


@contextmanager
def _pages(home: Home, header: Header, master: LockedBuffer, deadline: Deadline) -> Iterator[DamagedDatabase]:
    """The pages of a vault's database, which may be missing; no process writes to it meanwhile."""
    key = database_key(master)
    try:
        if home.has(header.database):
            with salvage.held(home.file(header.database), deadline) as file:
                yield DamagedDatabase(file.read, file.count, key)
        else:
            yield DamagedDatabase(lambda _: b"", 0, key)
    finally:
        key.wipe()


def _in_force(access: VaultAccess, terms: Terms) -> Flow[Header]:
    """The header in force, of a vault that is open here and can therefore be copied."""

    def work() -> Header:
        with access.lent(terms.deadline) as opened:
            return opened.header

    while True:
        if not (yield from access.open(terms, moving=True)):
            raise Moved
        try:
            header: Header = yield Work(work, terms.deadline)
        except Moved:  # another process has rekeyed it since it was opened
            continue
        return header


def _forge(
    access: VaultAccess,
    blank: Header,
    key: LockedBuffer,
    terms: Terms,
    *,
    made: bool,
    master: LockedBuffer | None = None,
) -> Flow[tuple[Header, LockedBuffer]]:
    """A new generation's header and master key; its proposed header and its key, which is wiped, are on disk.

    Args:
        master: by default a new one.
    """
    try:
        master = master or random_key()
        header = wrap(blank, key, master)
        # The proposal first: if this process is killed, it shows the next rekey which key to remove.
        yield Work(lambda: access.home.propose(header), terms.deadline)
        try:
            yield from access.keys.store(header, key, terms, made=made)
            store = access.keys.os_store() if header.mode is Mode.SEALED else None
            spare = yield from copies.spare_key(store, header, key, terms)
            yield Work(lambda: copies.write(access.home, header, spare, proposed=True), terms.deadline)
        except BaseException:
            _withdraw(access.home, header)
            raise
        return header, master
    finally:
        key.wipe()


def _make_database(home: Home, header: Header, master: LockedBuffer, deadline: Deadline) -> VaultEngine:
    key = database_key(master)
    try:
        return VaultEngine.create(home.file(header.database), key, header.vault, deadline)
    finally:
        key.wipe()


def _replace(
    access: VaultAccess, before: Header, header: Header, master: LockedBuffer, deadline: Deadline, progress: OnProgress
) -> list[Header]:
    """Copy everything to the new generation and put it in force, while no process can write to the old one.

    Returns:
        The headers of the generations that were removed.
    """
    home = access.home
    with access.writing(deadline) as opened:
        if opened.header != before:
            raise Moved
        # Before the commit: another process that is rekeying needs the lock held here, and will get `Moved`.
        stale = strays.sweep(home, before, header)
        engine = _make_database(home, header, master, deadline)
        try:
            with engine.writing():
                opened.entries.copy_to(Entries(engine, Sealer(header.vault, master)), progress)
        finally:
            engine.close()
        home.commit_over(header, before)
    access.close()
    home.remove(before.generation)
    return [before, *stale]


def _withdraw(home: Home, header: Header) -> bool:
    """Remove a generation unless it is in force: an interrupt may come right after the commit.

    Returns:
        Whether it is removed, so that its key opens nothing.
    """
    try:
        in_force = home.read()
    except StoreError:
        return False  # the next rekey removes it
    if in_force is not None and in_force.header.generation == header.generation:
        return False
    home.remove(header.generation)
    return True


def _adopt(access: VaultAccess, header: Header, master: LockedBuffer, terms: Terms) -> Flow[None]:
    """Open the vault that was just committed with its key, so that the user is not asked for a passphrase again."""
    in_force = yield Work(access.home.read, terms.deadline)
    if in_force is not None and in_force.header == header:
        yield from access.adopt(in_force, master, terms)
    else:  # another process has rekeyed it since
        master.wipe()
