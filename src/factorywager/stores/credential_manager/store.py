"""`CredentialManagerStore`: entries in Windows Credential Manager, exactly as Bun writes them (semantics §2)."""

import os
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING, Final

from factorywager.errors import ArgumentValueError, ConflictError, CorruptError, TooLongError
from factorywager.flow import Deadline, Flow, Work
from factorywager.model import Foreign, Info, Ref, Secret
from factorywager.stores.store import Option, Options, Terms
lazy from factorywager.model.partial_values import PartialValues
lazy from factorywager.stores.snapshots import SnapshotWatch

from . import advapi, entry
from .translate import STORE, translate
lazy from .examine import examine
lazy from .foreign import delete_foreign, list_foreign, read_foreign

if TYPE_CHECKING:
    from factorywager.stores.abilities import Diagnosis, Watch
    from factorywager.stores.snapshots import Snapshot


type Infos = list[Info]  # inside the class, `list` is a method
type ForeignEntries = list[Foreign]

_PERSISTENCE: Final = {"local": advapi.LOCAL_MACHINE, "enterprise": advapi.ENTERPRISE}


def _read_persist(value: object) -> str:
    if not isinstance(value, str) or value not in _PERSISTENCE:
        raise ArgumentValueError("invalid persist option: expected 'local' or 'enterprise'")
    return value


# On this machine only, or roaming with the user (CREDENTIALW, member Persist).
PERSIST: Final = Option("persist", "enterprise", _read_persist)

_ENTRY_ERRORS: Final = (ConflictError, CorruptError, TooLongError)  # errors that concern a single entry

_NO_LOGON_SESSION: Final = 1312  # ERROR_NO_SUCH_LOGON_SESSION

# Held for every call. Windows can confirm a write or a deletion and not apply it, if any other call overlaps with it,
# even a read of another credential (oven-sh/bun#42263). Reentrant, because a finalizer or signal handler may read too.
_lock: Final = threading.RLock()


class CredentialManagerStore:
    """Stores secrets as the current user's Windows credentials. Nothing stays open between calls."""

    name = STORE
    lasting = True
    longest_value = advapi.MAX_BLOB_SIZE
    shares_places = True
    options = (PERSIST,)

    # --- the store ----------------------------------------------------------------------------

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        return _run_on_worker(lambda: _read(ref), terms)

    def set(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[None]:
        persistence = _PERSISTENCE[PERSIST.of(options)]

        def act() -> None:
            self.check_limits(ref, value)
            with value.bytes as view, _borrow_credential(ref) as before:
                comment = "" if before is not None and before.comment else None
                advapi.write(entry.format_target(ref), ref.name, view, persistence, comment)

        return _run_on_worker(act, terms)

    def delete(self, ref: Ref, terms: Terms) -> Flow[bool]:
        def act() -> bool:
            with _borrow_credential(ref) as credential:
                return credential is not None and advapi.delete(entry.format_target(ref))

        return _run_on_worker(act, terms)

    def close(self) -> None:
        pass

    def reach(self, terms: Terms) -> Flow[str]:
        """Ask what this logon session can keep; raises `UnavailableError` if it can keep nothing."""

        def act() -> str:
            if advapi.get_max_persistence() < advapi.LOCAL_MACHINE:
                raise translate(_NO_LOGON_SESSION)
            return "Windows Credential Manager is available in this logon session"

        return _run_on_worker(act, terms)

    # --- abilities ----------------------------------------------------------------------------

    def check_limits(self, ref: Ref, value: Secret) -> None:
        with value.bytes as view:
            entry.check_length(view)
        entry.format_target(ref)

    def exists(self, ref: Ref, terms: Terms) -> Flow[bool]:
        def act() -> bool:
            with _borrow_credential(ref) as credential:
                return credential is not None

        return _run_on_worker(act, terms)

    def get_many(self, service: str, names: Sequence[str] | None, terms: Terms) -> Flow[PartialValues[Secret]]:
        """One call for a whole service; for some names, one call each, all on one worker thread."""

        def act() -> PartialValues[Secret]:
            values: PartialValues[Secret] = PartialValues()

            def add(name: str, read: Callable[[], Secret | None]) -> None:
                try:
                    value = read()
                except _ENTRY_ERRORS as error:
                    values.unreadable[name] = error
                    return
                if value is not None:
                    values[name] = value

            if names is None:
                with _enumerate_entries(service) as credentials:
                    for ref, credential in credentials.items():
                        add(ref.name, partial(entry.take_value, credential))
            else:
                for name in names:
                    add(name, partial(_read, Ref(service, name)))
            return values

        return _run_on_worker(act, terms)

    def check_writable(self, service: str, values: Mapping[str, Secret], terms: Terms) -> Flow[None]:
        def act() -> None:
            for name, value in values.items():
                self.check_limits(Ref(service, name), value)
                with _borrow_credential(Ref(service, name)):
                    pass

        return _run_on_worker(act, terms)

    def watch(self, service: str | None, terms: Terms) -> Flow[Watch]:
        """Poll, because Windows does not report changes. Each poll reads all credentials, then wipes their values."""
        key = os.urandom(16)  # so that a fingerprint reveals nothing about the value

        def act() -> Snapshot:
            with _enumerate_entries(service) as credentials:
                return {ref: credential.fingerprint(key) for ref, credential in credentials.items()}

        def look() -> Flow[Snapshot]:
            return _run_on_worker(act, Terms(Deadline(terms.deadline.seconds), terms.interactive))

        watch = SnapshotWatch(self.name, look)
        yield from watch.start()
        return watch

    def examine(self, terms: Terms) -> Flow[list[Diagnosis]]:
        return examine(self.reach(terms), self.list(None, terms))

    def list(self, service: str | None, terms: Terms) -> Flow[Infos]:
        def act() -> Infos:
            with _enumerate_entries(service) as credentials:
                return [
                    Info(ref.service, ref.name, STORE, modified=entry.convert_filetime(credential.written))
                    for ref, credential in sorted(credentials.items(), key=lambda pair: pair[0])
                ]

        return _run_on_worker(act, terms)

    # --- entries of other programs -----------------------------------------------------------------------

    def list_foreign(self, service: str | None, terms: Terms) -> Flow[ForeignEntries]:
        return _run_on_worker(lambda: list_foreign(service), terms)

    def get_foreign(self, wanted: Foreign, terms: Terms) -> Flow[Secret | None]:
        return _run_on_worker(lambda: read_foreign(wanted), terms)

    def delete_foreign(self, wanted: Foreign, terms: Terms) -> Flow[bool]:
        return _run_on_worker(lambda: delete_foreign(wanted), terms)


def _run_on_worker[T](function: Callable[[], T], terms: Terms) -> Flow[T]:
    """``function`` as a flow, on a worker thread in asyncio: each call waits for the local security authority."""

    def act() -> T:
        if terms.deadline.passed:
            raise terms.deadline.error("could not reach Windows Credential Manager", unsent=True)
        remaining = terms.deadline.remaining()
        if not _lock.acquire(timeout=-1 if remaining is None else remaining):
            raise terms.deadline.error("another thread is still using Windows Credential Manager", unsent=True)
        try:
            return function()
        finally:
            _lock.release()

    result: T = yield Work(act, terms.deadline)
    return result


def _read(ref: Ref) -> Secret | None:
    with _borrow_credential(ref) as credential:
        return None if credential is None else entry.take_value(credential)


@contextmanager
def _borrow_credential(ref: Ref) -> Iterator[advapi.Credential | None]:
    """Yield the entry's credential, or ``None`` if it does not exist.

    Raises:
        ConflictError: another entry has the same target.
        TooLongError: Windows cannot hold such an entry.
    """
    target = entry.format_target(ref)
    with advapi.read(target) as credential:
        if credential is not None:
            entry.check_owner(credential, ref)
        yield credential


@contextmanager
def _enumerate_entries(service: str | None) -> Iterator[dict[Ref, advapi.Credential]]:
    """The credentials that are entries, of one service or of all."""
    with advapi.enumerate_credentials(entry.format_pattern(service)) as credentials:
        decoded = ((entry.decode_ref(credential), credential) for credential in credentials)
        yield {ref: credential for ref, credential in decoded if ref is not None and service in (None, ref.service)}
