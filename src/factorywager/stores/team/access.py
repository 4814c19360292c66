"""`TeamAccess`: a team's file, opened with this user's identity, and written by one process at a time."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Final, TypeVar

from ...errors import (
    AccessDeniedError,
    AuthenticationError,
    BestPracticeWarning,
    ConflictError,
    CorruptError,
    LockedError,
    NotFoundError,
    UnavailableError,
    warn,
)
from ...flow import Flow, Lock, Work, forks
from ...flow.late import once_ended
from ...model import Ref, Secret
from ...model.locked import LockedBuffer
from ...model.ref import TEAM, typed
from ..store import PLAIN, Store, Terms
from . import place
from .file import (
    FILE,
    STORE,
    Book,
    Names,
    damage,
    decode,
    encode,
    names_in,
    unenclosed,
)
from .identity import IDENTITY, TeamIdentity, needs_plugin, read_team_identities
from .opened import OpenTeam, enveloped

if TYPE_CHECKING:
    from contextlib import ExitStack

    from ...model.settings import Settings
    from ..choice import Choice

T = TypeVar("T")

_EARLIER: Final = "is an old version from before a member was removed"


class TeamAccess:
    """Finds, decrypts and locks a team file.

    Args:
        where: see `storage.find`.
        keeper: selects the store that holds this user's identity and the ID of the last team key that they saw.
    """

    def __init__(self, where: str, settings: Settings, keeper: Callable[[], Choice]) -> None:
        self._where = where
        self._settings = settings
        self._make_keeper = keeper
        self._keeper: Choice | None = None
        self._opened: tuple[tuple[bytes, ...], Mapping[str, LockedBuffer], str] | None = None
        self._parsed: tuple[bytes, Book] | None = None  # the file as it was last read, still encrypted
        self._seen: str | None = None  # the name of the key that this user's store remembers
        self.after_fork()
        forks.reset_in_child(self)

    @property
    def path(self) -> str:
        """The path of the file, which may not be there yet."""
        return place.find(self._where)

    @property
    def exists(self) -> bool:
        """Whether there is a file."""
        return os.path.lexists(self.path)

    def mentions(self, names: Iterable[Names], terms: Terms) -> Flow[bool]:
        """Whether the file has lines about any of these entries, which can be seen without a key.

        Raises:
            UnavailableError: there is no file.
        """
        _, book = yield from self._read_book(self.path, terms)
        return bool(book.damaged) or not book.lines.keys().isdisjoint(names)

    def read(self, terms: Terms) -> Flow[OpenTeam]:
        """The file, opened.

        Raises:
            UnavailableError: there is none.
            AccessDeniedError: this user is not a member.
            AuthenticationError: the team's key does not follow from the one that this user has seen.
        """
        path = self.path
        raw, book = yield from self._read_book(path, terms)
        if self._opened is None or self._opened[0] != book.envelopes:
            identities = yield from self.identities(terms)
            keys, public = yield Work(lambda: _keys(book, identities), terms.deadline)
            self._seen = yield from self._recalled(_of_team(path), terms)
            if self._is_earlier(keys):
                before = (yield from self._recalled(_before(path), terms)) or ""
                if next(iter(keys)) not in before.split():
                    raise _strange_key(path)
                warn(f"{path} {_EARLIER}; that member could have modified it", BestPracticeWarning)
            self._opened = book.envelopes, keys, public
        return OpenTeam(raw, book, *self._opened[1:])

    def write(self, change: Callable[[OpenTeam], tuple[Book, T]], terms: Terms, *, rehearses: bool = False) -> Flow[T]:
        """Change the file in one step, while no other process does.

        Args:
            change: returns the new contents, and what this returns.
            rehearses: refuse what writing would refuse, and write nothing.
        """
        path = self.path
        if rehearses:
            opened = yield from self._latest(path, terms)
            yield Work(lambda: place.rehearse(path), terms.deadline)
            return change(opened)[1]
        held = yield from self._locked(path, terms)
        try:
            opened = yield from self._latest(path, terms)
            yield from self._remember(path, opened, terms)
            book, result = change(opened)
            if book is not opened.book:
                if len(book.envelopes) > 1:  # two branches have each added a member
                    members = opened.members().values()
                    # Only a change of members may run the plugins that the file names.
                    if not any(needs_plugin(key) for line in members for key in line.publics):
                        book = enveloped(book, opened.keys.values(), members)
                yield Work(lambda: place.replace(path, opened.raw, encode(book)), terms.deadline)
        finally:
            once_ended(held.close)
            self._writing.release()
        return result

    def repair(self, committed: bytes | None, terms: Terms) -> Flow[list[str]]:
        """Take what is damaged from an earlier state of the file; what is lost in both goes.

        Args:
            committed: that state; ``None`` if there is none.

        Returns:
            What is lost.

        Raises:
            CorruptError: neither has the team's keys.
        """
        path = self.path
        held = yield from self._locked(path, terms)
        try:
            if committed is not None and not self.exists:
                yield Work(lambda: place.replace(path, None, committed), terms.deadline)
            raw: bytes = yield Work(lambda: place.read(path), terms.deadline)
            book, earlier = _as_far_as_read(raw), _as_far_as_read(committed or b"")
            identities = yield from self.identities(terms)
            try:
                keys, public = _keys(book, identities)
            except CorruptError:
                book = book._replace(envelopes=earlier.envelopes)
                try:
                    keys, public = _keys(book, identities)
                except CorruptError:
                    raise CorruptError(
                        f"no readable keys in {path} or in its last committed version",
                        hint=f"look for an intact version with `git log -p {FILE}`, or ask another member for their "
                        f"copy",
                        store=STORE,
                    ) from None
            present = OpenTeam(raw, book, keys, public)
            whole = {names: lines for names, lines in book.lines.items() if present.is_whole(lines)}
            before = {names: lines for names, lines in earlier.lines.items() if present.is_whole(lines)}
            unread = {number: raw for number, raw in book.damaged.items() if raw and not raw.startswith(b'{"keys"')}
            about = {number: names_in(raw) for number, raw in unread.items()}
            lost = ["/".join(each) for each in {*book.lines, *about.values()} - before.keys() - whole.keys() if each]
            back = before.keys() - whole.keys() - {*about.values()}
            lost += [f"line {number}" for number, names in about.items() if names is None][len(back) :]
            mended = Book(book.envelopes, before | whole)
            yield Work(lambda: place.replace(path, raw, encode(mended)), terms.deadline)
        finally:
            once_ended(held.close)
            self._writing.release()
        self.forget()
        return lost

    def create(self, book: Book, terms: Terms) -> Flow[None]:
        """Make the file.

        Raises:
            ConflictError: there is one.
        """
        path = self.path
        held = yield from self._locked(path, terms)
        try:
            # first: once there is a team, this is not done again
            yield Work(lambda: place.have_merged(path), terms.deadline)
            yield Work(lambda: place.replace(path, None, encode(book)), terms.deadline)
        finally:
            once_ended(held.close)
            self._writing.release()

    def remember(self, terms: Terms) -> Flow[None]:
        """Save the current team key's ID in the user's store. From now on, only that key and its successors are
        trusted.
        """
        yield from self._remember(self.path, (yield from self.read(terms)), terms)

    def identities(self, terms: Terms, make: Callable[[], Secret] | None = None) -> Flow[Sequence[TeamIdentity]]:
        """This user's identities; there is at least one.

        Args:
            make: makes one, which is stored, if there is none.

        Raises:
            NotFoundError: there is none.
        """
        file = self._settings.team_identity_file
        if file:
            found: Sequence[TeamIdentity] = yield Work(
                lambda: read_team_identities(place.private_key(file), file, may_prompt=terms.interactive),
                terms.deadline,
            )
            return found
        store = yield from self._store(terms)
        key = yield from store.get(IDENTITY, terms)
        if key is None and make is not None:
            yield from store.set(IDENTITY, make(), terms, PLAIN)
            key = yield from store.get(IDENTITY, terms)
        if key is None:
            raise NotFoundError(
                "you do not have a team key yet",
                hint="run `fw team key` to create one, then ask a member to add you with `fw team add`",
                store=STORE,
            )
        return read_team_identities(key, f"the secret {IDENTITY} in the {store.name} store", may_prompt=False)

    def own(self, ref: Ref, terms: Terms) -> Flow[tuple[Store, Ref]]:
        """Return the store and entry that hold the key for this user's records about the team's secrets.

        It is kept in the user's own store. In the team file it would be missing on another branch, and a rotation's
        undo data would be lost with it.
        """
        opened = yield from self.read(terms)
        first = list(opened.keys)[-1]  # which stays the same when a member leaves
        return (yield from self._store(terms)), Ref(TEAM, f"{first}/{ref.name}")

    def after_fork(self) -> None:
        """Forget the parent's keys, and replace the lock, which a thread of the parent may hold."""
        self.forget()
        self._writing = Lock("the team file")

    def forget(self) -> None:
        """Forget the keys; the next operation obtains them again."""
        self._opened = None  # a buffer wipes itself at its last use

    def close(self) -> None:
        """Forget the keys, and close the store that keeps the identity."""
        self.forget()
        if self._keeper is not None:
            self._keeper.close()

    def _read_book(self, path: str, terms: Terms) -> Flow[tuple[bytes, Book]]:
        """Read the file, and parse it if it has changed."""
        raw: bytes = yield Work(lambda: place.read(path), terms.deadline)
        parsed = self._parsed
        if parsed is None or parsed[0] != raw:
            parsed = self._parsed = raw, decode(raw)
        return parsed

    def _locked(self, path: str, terms: Terms) -> Flow[ExitStack]:
        """Acquire the write lock: first within this process, where waiters are woken, then between processes."""
        yield self._writing.acquire(terms.deadline)
        try:
            return (yield from place.locked(path, terms.deadline))
        except BaseException:
            self._writing.release()
            raise

    def _latest(self, path: str, terms: Terms) -> Flow[OpenTeam]:
        """The file, opened to change it.

        Raises:
            ConflictError: a member has left since, and could read what is stored there.
        """
        opened = yield from self.read(terms)
        if self._is_earlier(opened.keys):
            raise ConflictError(
                f"{path} {_EARLIER}; that member could read anything you store in it",
                hint=f"get the current version with `git checkout BRANCH -- {FILE}`; to keep using this one, run `fw "
                f"delete --internal {typed(_of_team(path))}`",
                store=STORE,
            )
        return opened

    def _is_earlier(self, keys: Mapping[str, LockedBuffer]) -> bool:
        """Whether the key that this user has seen last is not among these."""
        return self._seen is not None and self._seen not in keys

    def _remember(self, path: str, opened: OpenTeam, terms: Terms) -> Flow[None]:
        present, *before = opened.keys
        if self._settings.team_identity_file or self._seen == present:
            return  # a machine without a store of its own, or nothing new
        store = yield from self._store(terms)
        if before:
            yield from store.set(_before(path), Secret(" ".join(before)), terms, PLAIN)
        yield from store.set(_of_team(path), Secret(present), terms, PLAIN)
        self._seen = present

    def _recalled(self, ref: Ref, terms: Terms) -> Flow[str | None]:
        """What this user's store remembers of the team."""
        if self._settings.team_identity_file:
            return None
        store = yield from self._store(terms)
        found = yield from store.get(ref, terms)
        return None if found is None else found.reveal()

    def _store(self, terms: Terms) -> Flow[Store]:
        if self._keeper is None:
            self._keeper = self._make_keeper()
        return (yield from self._keeper.choose(terms))


def _as_far_as_read(raw: bytes) -> Book:
    """The contents of a file, which may be empty or another one after a crash."""
    try:
        return decode(raw)
    except CorruptError:
        return Book((), {})


def _keys(book: Book, identities: Sequence[TeamIdentity]) -> tuple[Mapping[str, LockedBuffer], str]:
    """The team's keys, by name, the present one first; and the public key of the identity that opens them."""
    texts = []
    error: CorruptError | LockedError | UnavailableError | None = None
    for envelope in book.envelopes:
        for identity in sorted(identities, key=lambda each: each.is_plugin):
            try:
                text = identity.open(envelope)
            except (CorruptError, LockedError, UnavailableError) as failure:  # the last two are a plugin's
                error = failure
                continue
            if text is not None:
                texts.append((text, identity.public))
                break
    if not texts:
        if book.damaged or not book.envelopes:
            where = f"line {min(book.damaged)} of {FILE} is damaged" if book.damaged else f"{FILE} contains no keys"
            error = error or damage(where)
        if error is not None:
            raise error
        device = ", or your key's device is not connected" if any(each.is_plugin for each in identities) else ""
        raise AccessDeniedError(
            f"you are not a member of this team{device}",
            hint="run `fw team key` to print your public key, then ask a member to add you with `fw team add`",
            store=STORE,
        )
    found = sorted(((unenclosed(text), public) for text, public in texts), key=lambda each: len(each[0]))
    if any(not keys.keys() <= found[-1][0].keys() for keys, _ in found):
        raise CorruptError(
            f"{FILE} contains two conflicting team keys",
            hint="this happens when two branches each remove a member. Keep one branch's file (`git checkout "
            "--ours`), remove the other member again, then set any secrets that the other branch changed",
            store=STORE,
        )
    return found[-1]


def _of_team(path: str) -> Ref:
    return Ref(TEAM, path.encode(errors="backslashreplace").decode())


def _before(path: str) -> Ref:
    """Names the keys that the team had before the one in the entry `_of_team`."""
    ref = _of_team(path)
    return Ref(TEAM, f"{ref.name} before")


def _strange_key(path: str) -> AuthenticationError:
    return AuthenticationError(
        "the team key is not derived from the one you used before, so the team file may have been replaced",
        hint=f"check with your teammates; to trust the new file, run `fw delete --internal {typed(_of_team(path))}`",
        store=STORE,
    )
