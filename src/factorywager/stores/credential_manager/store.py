"""`CredentialManagerStore`: entries in Windows Credential Manager, exactly as Bun writes them (semantics §2)."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING, Final, TypeAlias, TypeVar

from ...errors import ArgumentValueError, ConflictError, CorruptError, TooLongError
from ...flow import Deadline, Flow, Work
from ...model import Foreign, Info, Ref, Secret
from ..abilities import Diagnosis, Watch
from ..store import Option, Options, Terms
from . import advapi, entry
from .translate import STORE, translate

if TYPE_CHECKING:
    from ...model.several import Several
    from ..snapshots import Snapshot

T = TypeVar("T")

Infos: TypeAlias = list[Info]  # inside the class, `list` is a method
Foreigners: TypeAlias = list[Foreign]

_PERSISTENCE: Final = {"local": advapi.LOCAL_MACHINE, "enterprise": advapi.ENTERPRISE}


def _read_persist(value: object) -> str:
    if not isinstance(value, str) or value not in _PERSISTENCE:
        raise ArgumentValueError("invalid persist option: expected 'local' or 'enterprise'")
    return value


# On this machine only, or roaming with the user (CREDENTIALW, member Persist).
PERSIST: Final = Option("persist", "enterprise", _read_persist)

_OF_ONE_ENTRY: Final = (ConflictError, CorruptError, TooLongError)  # errors that concern a single entry

_NO_LOGON_SESSION: Final = 1312  # ERROR_NO_SUCH_LOGON_SESSION


class CredentialManagerStore:
    """The user's own credentials.  Nothing stays open between calls."""

    name = STORE
    lasting = True
    longest_value = advapi.LONGEST_BLOB
    shares_places = True
    options = (PERSIST,)

    # --- the store ----------------------------------------------------------------------------

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        return _work(lambda: _read(ref, terms.deadline), terms)

    def set(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[None]:
        persistence = _PERSISTENCE[PERSIST.of(options)]

        def act() -> None:
            self.check_limits(ref, value)
            with value.bytes as view, _borrowed(ref, terms.deadline) as before:
                comment = "" if before is not None and before.comment else None
                advapi.write(entry.target(ref), ref.name, view, persistence, comment)

        return _work(act, terms)

    def delete(self, ref: Ref, terms: Terms) -> Flow[bool]:
        def act() -> bool:
            with _borrowed(ref, terms.deadline) as credential:
                return credential is not None and advapi.delete(entry.target(ref))

        return _work(act, terms)

    def close(self) -> None:
        pass

    def reach(self, terms: Terms) -> Flow[str]:
        """Ask what this logon session can keep; raises `UnavailableError` if it can keep nothing."""

        def act() -> str:
            if advapi.longest_persistence() < advapi.LOCAL_MACHINE:
                raise translate(_NO_LOGON_SESSION)
            return "Windows Credential Manager is available in this logon session"

        return _work(act, terms)

    # --- abilities ----------------------------------------------------------------------------

    def check_limits(self, ref: Ref, value: Secret) -> None:
        with value.bytes as view:
            entry.check_length(view)
        entry.target(ref)

    def exists(self, ref: Ref, terms: Terms) -> Flow[bool]:
        def act() -> bool:
            with _borrowed(ref, terms.deadline) as credential:
                return credential is not None

        return _work(act, terms)

    def get_many(self, service: str, names: Sequence[str] | None, terms: Terms) -> Flow[Several[Secret]]:
        """One call for a whole service; for some names, one call each, all on one worker thread."""
        from ...model.several import Several

        def act() -> Several[Secret]:
            values: Several[Secret] = Several()

            def add(name: str, read: Callable[[], Secret | None]) -> None:
                try:
                    value = read()
                except _OF_ONE_ENTRY as error:
                    values.unreadable[name] = error
                    return
                if value is not None:
                    values[name] = value

            if names is None:
                with _enumerated(service) as found:
                    for ref, credential in found.items():
                        add(ref.name, partial(entry.value, credential))
            else:
                for name in names:
                    add(name, partial(_read, Ref(service, name), terms.deadline))
            return values

        return _work(act, terms)

    def rehearse(self, service: str, values: Mapping[str, Secret], terms: Terms) -> Flow[None]:
        def act() -> None:
            for name, value in values.items():
                self.check_limits(Ref(service, name), value)
                with _borrowed(Ref(service, name), terms.deadline):
                    pass

        return _work(act, terms)

    def watch(self, service: str | None, terms: Terms) -> Flow[Watch]:
        """Windows signals no changes: every look reads all credentials, values included, and wipes them."""
        import os

        from ..snapshots import SnapshotWatch

        key = os.urandom(16)  # so that a fingerprint reveals nothing about the value

        def act() -> Snapshot:
            with _enumerated(service) as found:
                return {ref: credential.fingerprint(key) for ref, credential in found.items()}

        def look() -> Flow[Snapshot]:
            return _work(act, Terms(Deadline(terms.deadline.seconds), terms.interactive))

        watch = SnapshotWatch(self.name, look)
        yield from watch.start()
        return watch

    def examine(self, terms: Terms) -> Flow[list[Diagnosis]]:
        from .examine import examine

        return examine(self.reach(terms), self.list(None, terms))

    def list(self, service: str | None, terms: Terms) -> Flow[Infos]:
        def act() -> Infos:
            with _enumerated(service) as found:
                return [
                    Info(ref.service, ref.name, STORE, modified=entry.moment(credential.written))
                    for ref, credential in sorted(found.items(), key=lambda pair: pair[0])
                ]

        return _work(act, terms)

    # --- entries of other programs -----------------------------------------------------------------------

    def list_foreign(self, service: str | None, terms: Terms) -> Flow[Foreigners]:
        from .foreign import list_foreign

        return _work(lambda: list_foreign(service), terms)

    def get_foreign(self, wanted: Foreign, terms: Terms) -> Flow[Secret | None]:
        from .foreign import read_foreign

        def act() -> Secret | None:
            with _alone(wanted.handle, terms.deadline):
                return read_foreign(wanted)

        return _work(act, terms)

    def delete_foreign(self, wanted: Foreign, terms: Terms) -> Flow[bool]:
        from .foreign import delete_foreign

        def act() -> bool:
            with _alone(wanted.handle, terms.deadline):
                return delete_foreign(wanted)

        return _work(act, terms)


def _work(function: Callable[[], T], terms: Terms) -> Flow[T]:
    """``function`` as a flow, on a worker thread in asyncio: each call waits for the local security authority."""

    def act() -> T:
        if terms.deadline.passed:
            raise terms.deadline.error("could not reach Windows Credential Manager", unsent=True)
        return function()

    result: T = yield Work(act, terms.deadline)
    return result


def _read(ref: Ref, deadline: Deadline) -> Secret | None:
    with _borrowed(ref, deadline) as credential:
        return None if credential is None else entry.value(credential)


@contextmanager
def _borrowed(ref: Ref, deadline: Deadline) -> Iterator[advapi.Credential | None]:
    """The entry's credential, for this thread alone.

    Raises:
        ConflictError: another entry has the same target.
        TooLongError: Windows cannot hold such an entry.
    """
    target = entry.target(ref)
    with _alone(target, deadline), advapi.read(target) as credential:
        if credential is not None:
            entry.check(credential, ref)
        yield credential


@contextmanager
def _enumerated(service: str | None) -> Iterator[dict[Ref, advapi.Credential]]:
    """The credentials that are entries, of one service or of all."""
    with advapi.enumerate_credentials(entry.pattern(service)) as credentials:
        found = ((entry.ref(credential), credential) for credential in credentials)
        yield {ref: each for ref, each in found if ref is not None and service in (None, ref.service)}


# Windows executes calls on one credential in no fixed order if several threads make them at once (semantics §3).  The
# number of locks is our choice: two entries that share one wait for each other for a moment.
_locks: Final = tuple(threading.Lock() for _ in range(64))


@contextmanager
def _alone(target: str, deadline: Deadline) -> Iterator[None]:
    """A context in which no other thread of this process uses the credential."""
    lock = _locks[hash(target.casefold()) % len(_locks)]
    remaining = deadline.remaining()
    if not lock.acquire(timeout=-1 if remaining is None else remaining):
        raise deadline.error("another thread did not release the secret", unsent=True)
    try:
        yield
    finally:
        lock.release()
