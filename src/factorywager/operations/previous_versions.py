"""Find previous versions that may still be valid: all that are not known to be revoked.

Replacing a value with `set`, `restore` or by hand only changes the store, and revokes nothing. A store that can return
all previous versions at once is asked for all of them. A server needs one request for each, so by default it is only
asked about secrets that have leaked.
"""

from collections.abc import Callable, Collection, Sequence
from typing import NamedTuple

from factorywager.flow import Flow
from factorywager.model import Ref, Secret, Version
from factorywager.model.operation import Verb
from factorywager.model.secret import is_protected
from factorywager.stores.abilities import HasFormer, PreviousVersionRows
from factorywager.stores.store import Store, Terms

from . import Operations
from .leaks import Leak, LeakRecords


class PreviousVersion(NamedTuple):
    """A previous value of an entry.

    Attributes:
        value: ``None`` if the store does not keep it, cannot read it, or it is protected.
        version: ``None`` if the store does not keep it.
        leak: ``None`` if no leak of it is known.
        is_revoked: whether it is known to be revoked.
    """

    ref: Ref
    value: Secret | None
    version: Version | None
    leak: Leak | None
    is_revoked: bool = False


class PreviousVersions(NamedTuple):
    """The previous versions that were found in a store.

    Attributes:
        values: by entry, the oldest first.
        skipped: the entries whose previous versions were not requested from the store.
    """

    values: list[PreviousVersion]
    skipped: set[Ref]


def find_previous_versions(
    operations: Operations,
    refs: Collection[Ref],
    known: LeakRecords,
    *,
    fetch_all: bool = False,
    revoked: bool = False,
    decrypt: bool = False,
) -> Flow[PreviousVersions]:
    """Return the previous versions of these entries that may still be valid.

    Args:
        refs: entries, which may be gone by now.
        known: the records of leaked and revoked values.
        fetch_all: ask a server for all of them, one by one.
        revoked: return the revoked ones too.
        decrypt: return protected values too, which may prompt.
    """
    operations = operations.internally("searched for earlier values").stored()
    # These leaked values have been replaced in the store, but may still be valid.
    leaks = [leak for leak in known.leaks if leak.ref in refs and not leak.is_current and not leak.is_revoked]
    worth_a_request = set(refs) if fetch_all else {leak.ref for leak in leaks}

    versions: list[PreviousVersion] = []
    skipped: set[Ref] = set()
    for service in sorted({ref.service for ref in refs}):
        rows, unread = yield from _read_service(operations, service, refs, worth_a_request)
        skipped |= unread

        for name, version, stored in rows:
            ref = Ref(service, name)
            if stored is None or (is_protected(stored) and not decrypt):
                versions.append(PreviousVersion(ref, value=None, version=version, leak=None))
                continue

            value = (yield from operations.decrypt(ref, stored)) if is_protected(stored) else stored
            leak = _find_leak(leaks, ref, value, stored)
            is_revoked = leak is None and known.is_revoked(value)
            if is_revoked and not revoked:
                value.wipe()
            else:
                versions.append(PreviousVersion(ref, value, version, leak, is_revoked))

    return PreviousVersions([*versions, *_list_unmatched_leaks(leaks, versions)], skipped)


def _read_service(
    operations: Operations, service: str, refs: Collection[Ref], worth_a_request: set[Ref]
) -> Flow[tuple[PreviousVersionRows, set[Ref]]]:
    """Return the previous versions of those entries that are in a service, and the entries that were skipped."""
    in_service = sorted(ref for ref in refs if ref.service == service)
    names = [ref.name for ref in in_service]
    rows = yield from operations.administer(Verb.GET_VERSION, _make_bulk_reader(service, names), service, *names)
    if rows is not None:
        return rows, set()

    # This store needs a request for each version.
    wanted = [ref.name for ref in in_service if ref in worth_a_request]
    wanted_rows = yield from _read_one_by_one(operations, service, wanted)
    return wanted_rows, set(in_service) - worth_a_request


def _find_leak(leaks: Sequence[Leak], ref: Ref, value: Secret, stored: Secret) -> Leak | None:
    """Return the leak of a version. For a protected one, ``value`` is the plaintext and ``stored`` the ciphertext."""
    for leak in leaks:
        if leak.ref == ref and (leak.matches(value) or leak.matches(stored)):
            return leak
    return None


def _list_unmatched_leaks(leaks: Sequence[Leak], versions: Sequence[PreviousVersion]) -> list[PreviousVersion]:
    """Return the leaks whose values the store has not returned. They may be valid all the same."""
    matched = [version.leak for version in versions]
    return [PreviousVersion(leak.ref, value=None, version=None, leak=leak) for leak in leaks if leak not in matched]


def _make_bulk_reader(service: str, names: Sequence[str]) -> Callable[[Store, Terms], Flow[PreviousVersionRows | None]]:
    """Return a function that reads all previous versions at once, or ``None`` if the store cannot."""

    def read(store: Store, terms: Terms) -> Flow[PreviousVersionRows | None]:
        if isinstance(store, HasFormer):
            return (yield from store.former(service, names, terms))
        return None if hasattr(store, "versions") else []

    return read


def _read_one_by_one(operations: Operations, service: str, names: Sequence[str]) -> Flow[PreviousVersionRows]:
    rows: PreviousVersionRows = []
    for name in names:
        ref = Ref(service, name)
        for version in (yield from operations.versions(ref)):
            value = None if version.current else (yield from operations.get_version(ref, version.number))
            if value is not None:
                rows.append((name, version, value))
    return rows
