"""Records of leaked and revoked values, identified by their fingerprints.

A leak concerns one value of a secret. It is *open* while the secret still has that value, and is closed by replacing
the value. Scans then search for the old value until it is *revoked*, either by FactoryWager or as reported by the user.
The records are kept in an encrypted vault whose key is in the store, and contain no values.

The record of a protected value also has the fingerprint of its stored form, so it can be compared without a prompt.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeVar

from ..errors import ArgumentValueError, CorruptError, LockedError, UnavailableError
from ..flow import Flow, Work
from ..model import Info, Ref, Secret
from ..model.home import default_home
from ..model.secret import is_protected
from ..model.stored_format import StoredFormat
from ..stores.store import Options, Terms
from ..stores.vault.wire import Mode
from .fingerprints import Fingerprints
from .sealed import KeyStore, directory_of, explained, prepare, vault_of

if TYPE_CHECKING:
    from ..chain import ChainedOperations
    from ..stores.vault.store import VaultStore

ROOM: Final = "leaks"
FORMAT: Final = StoredFormat("a leak record", 1)

REVOKED: Final = "revoked"  # another service of the same vault, with a record for each value, under its fingerprint
REVOKED_FORMAT: Final = StoredFormat("a revocation record", 1)
_KEY: Final = Ref(REVOKED, "key")  # of these fingerprints
_CHECKLIST: Final = Ref("incident", "checklist")  # see rotation/checklist.py
_FIELDS: Final = ("where", "found", "key", "value", "stored", "protection", "set", "revoked")  # of one leak
_MOST_REVOKED: Final = 40  # records of one entry; stores keep 10 of its values

T = TypeVar("T")


class Leak(NamedTuple):
    """A value that others may have seen.

    Attributes:
        where: the place, or the source of the report.
        found: aware, UTC.
        is_open: whether the entry still has it.
        changed: when the entry was last changed; ``None`` if the store keeps no date, or the entry is gone.
        is_revoked: whether it is no longer valid anywhere.
        fingerprint: of the value, and the key of it.
    """

    ref: Ref
    where: str
    found: datetime
    is_open: bool
    changed: datetime | None
    is_revoked: bool = False
    fingerprint: tuple[str, str] = ("", "")

    def is_of(self, value: Secret) -> bool:
        """Whether it is about this value."""
        return _fits(self.fingerprint, value)


class KnownValues(NamedTuple):
    """A store's records of leaked and revoked values.

    Attributes:
        leaks: by entry, the latest of each first.
        fingerprints: make the names in ``revoked``.
        revoked: the fingerprints of revoked values.
    """

    leaks: Sequence[Leak] = ()
    fingerprints: Fingerprints | None = None
    revoked: frozenset[str] = frozenset()

    def is_revoked(self, value: Secret) -> bool:
        """Whether a value is known to be revoked."""
        return self.fingerprints is not None and self.fingerprints.of_value(value) in self.revoked


def note(operations: ChainedOperations, found: Mapping[Ref, str], now: int) -> Flow[None]:
    """Record that others may have seen the present values of these entries, and where.

    An existing record of such a value stays as it is.

    Args:
        now: seconds since 1970.

    .. versionadded:: 1.4
    """

    def write(vault: VaultStore) -> Flow[None]:
        terms = operations.terms()
        yield from _make(vault, terms)
        dates = yield from _dates(operations, {ref.service for ref in found})
        for ref, where in found.items():
            stored = yield from operations.stored().get(ref)
            if stored is None:
                continue
            value = yield from _try_decrypt(operations, ref, stored)
            record = yield from vault.get(_record(ref), terms)
            before = [] if record is None else list(_each(_said(record)))
            if before and (_fits(_fingerprint(before[0]), value) or _fits_stored(before[0], stored)):
                if is_protected(stored) and not is_protected(value):  # both forms are known now
                    said = before[0] | _mark_value(Fingerprints(Secret(before[0]["key"])), value, stored)
                    yield from vault.set(_record(ref), Secret(json.dumps(said)), terms, Options())
                continue
            older = [each for each in before if "revoked" not in each and not _fits(_fingerprint(each), value)]
            prints = Fingerprints()
            said = {
                "format": FORMAT.number,
                "where": where,
                "found": now,
                "key": prints.key().reveal(),
                **_mark_value(prints, value, stored),
                "set": dates.get(ref),
                "before": [_alone(each) for each in older],
            }
            yield from vault.set(_record(ref), Secret(json.dumps(said)), terms, Options())

    return _with_records(operations, write)


def known(operations: ChainedOperations) -> Flow[list[Leak]]:
    """List the leaks by secret, newest first, except those that were already revoked when a later one was recorded.

    The entries' values are read, to see whether they are new; nothing is written.

    .. versionadded:: 1.4
    """
    return list((yield from look(operations)).leaks)


def recorded(operations: ChainedOperations, infos: Iterable[Info]) -> Flow[list[Leak]]:
    """Like `list_leaks`, but without reading values: a secret that was written again counts as replaced.

    Args:
        infos: the entries that there are.

    .. versionadded:: 1.4
    """
    try:
        default_home()
    except UnavailableError:
        return []
    entries = {Ref(info.service, info.name): info.modified for info in infos}

    def read(vault: VaultStore) -> Flow[list[Leak]]:
        found = []
        for ref, said in (yield from _records(vault, operations.terms())):
            modified = entries.get(ref)
            for at, each in enumerate(_each(said)):
                moment = datetime.fromtimestamp(each["found"], UTC)
                then = each.get("set")  # earlier versions did not write it
                is_same = modified is None or (modified <= moment if then is None else modified.timestamp() == then)
                is_open = ref in entries and at == 0 and is_same
                date = None if is_open else modified
                found.append(Leak(ref, each["where"], moment, is_open, date, "revoked" in each, _fingerprint(each)))
        return found

    return (yield from _with_records(operations, read))


def look(operations: ChainedOperations) -> Flow[KnownValues]:
    """Read all leak and revocation records. See `list_leaks`.

    .. versionadded:: 1.4
    """
    try:
        default_home()
    except UnavailableError:  # without a home there are no records
        return KnownValues()

    def read(vault: VaultStore) -> Flow[KnownValues]:
        terms = operations.terms()
        found: list[Leak] = []
        for ref, said in (yield from _records(vault, terms)):
            now = yield from operations.stored().get_readable(ref.service, [ref.name])
            changed = None
            for at, each in enumerate(_each(said)):
                mark = _fingerprint(each)
                is_open = ref.name in now.unreadable or (
                    ref.name in now and (yield from _is_current(operations, ref, now[ref.name], each, is_latest=not at))
                )
                if not is_open and changed is None:
                    infos = yield from operations.list(ref.service)
                    changed = next((info.modified for info in infos if info.name == ref.name), None)
                moment = datetime.fromtimestamp(each["found"], UTC)
                date = None if is_open else changed
                found.append(Leak(ref, each["where"], moment, is_open, date, "revoked" in each, mark))
            for value in now.values():
                value.wipe()
        key = yield from vault.get(_KEY, terms)
        revoked = yield from _revoked(vault, terms)
        return KnownValues(found, None if key is None else Fingerprints(key), frozenset(revoked))

    return (yield from _with_records(operations, read))


def revoke(
    operations: ChainedOperations, ref: Ref, values: Iterable[Secret], now: int, lost: Collection[Leak] = ()
) -> Flow[None]:
    """Record that values of an entry are revoked.

    Args:
        now: seconds since 1970.
        lost: leaks of values that the store does not keep.

    .. versionadded:: 1.4
    """
    values = list(values)

    def write(vault: VaultStore) -> Flow[None]:
        terms = operations.terms()
        yield from _make(vault, terms)
        key = yield from vault.get(_KEY, terms)
        prints = Fingerprints(key)
        if key is None:
            yield from vault.set(_KEY, prints.key(), terms, Options())
        said = json.dumps({"format": REVOKED_FORMAT.number, "entry": ref, "at": now})
        names = [prints.of_value(value) for value in values]
        yield from vault.set_many(REVOKED, {name: Secret(said) for name in names}, terms, Options())
        others = yield from _revoked(vault, terms)
        own = sorted((said["at"], name) for name, said in others.items() if Ref(*said["entry"]) == ref)
        yield from vault.delete_many(REVOKED, [name for _, name in own[:-_MOST_REVOKED]], terms)

        def change(said: dict[str, Any]) -> None:
            mark = _fingerprint(said)
            if any(_fits(mark, value) for value in values) or mark in [leak.fingerprint for leak in lost]:
                said["revoked"] = now

        yield from _change(vault, ref, change, terms)

    return _with_records(operations, write)


def take_back(operations: ChainedOperations, ref: Ref) -> Flow[int]:
    """Remove the records of the latest `revoke` of an entry; returns the number of its values.

    .. versionadded:: 1.4
    """

    def write(vault: VaultStore) -> Flow[int]:
        terms = operations.terms()
        revoked = yield from _revoked(vault, terms)
        own = {name: said["at"] for name, said in revoked.items() if Ref(*said["entry"]) == ref}
        record = yield from vault.get(_record(ref), terms)
        leaked = [each["revoked"] for each in (() if record is None else _each(_said(record))) if "revoked" in each]
        latest = max([*own.values(), *leaked], default=None)
        if latest is None:
            return 0
        names = [name for name, at in own.items() if at == latest]
        yield from vault.delete_many(REVOKED, names, terms)

        def change(said: dict[str, Any]) -> None:
            if said.get("revoked") == latest:
                del said["revoked"]

        yield from _change(vault, ref, change, terms)
        return max(len(names), leaked.count(latest))

    return _with_records(operations, write)


def accept(operations: ChainedOperations, ref: Ref) -> Flow[None]:
    """Forget that the present value of an entry was revoked: it is valid again.

    .. versionadded:: 1.4
    """

    def write(vault: VaultStore) -> Flow[None]:
        terms = operations.terms()
        key = yield from vault.get(_KEY, terms)
        value = None if key is None else (yield from operations.get(ref))
        if value is not None:
            yield from vault.delete_many(REVOKED, [Fingerprints(key).of_value(value)], terms)
            value.wipe()

    return _with_records(operations, write)


def move(operations: ChainedOperations, ref: Ref, there: ChainedOperations, copy: Ref) -> Flow[None]:
    """Move the records of an entry's leaks to the entry that has its values now.

    .. versionadded:: 1.4
    """
    terms = operations.terms()
    record = yield from _with_records(operations, lambda vault: vault.get(_record(ref), terms))
    if record is None:
        return

    said = _said(record)

    def write(vault: VaultStore) -> Flow[None]:
        yield from _make(vault, terms)
        own = yield from vault.get(_record(copy), terms)
        merged = said if own is None else _said(own)
        there = [(each["where"], each["found"]) for each in _each(merged)]
        more = [_alone(each) for each in _each(said) if (each["where"], each["found"]) not in there]
        merged["before"] = [*merged.get("before", ()), *more]
        yield from vault.set(_record(copy), Secret(json.dumps(merged)), terms, Options())

    yield from _with_records(there, write)
    yield from _with_records(operations, lambda vault: vault.delete_many(ROOM, [_record(ref).name], terms))


def forget(operations: ChainedOperations, ref: Ref) -> Flow[None]:
    """Remove the records of an entry."""

    def write(vault: VaultStore) -> Flow[None]:
        terms = operations.terms()
        yield from vault.delete_many(ROOM, [_record(ref).name], terms)
        revoked = yield from _revoked(vault, terms)
        names = [name for name, said in revoked.items() if Ref(*said["entry"]) == ref]
        yield from vault.delete_many(REVOKED, names, terms)

    return _with_records(operations, write)


def read_checklist(operations: ChainedOperations) -> Flow[Secret | None]:
    """Return the record of `rotate --leaked --all`, if there is one."""
    return _with_records(operations, lambda vault: vault.get(_CHECKLIST, operations.terms()))


def write_checklist(operations: ChainedOperations, record: Secret) -> Flow[None]:
    """Replace the record of `rotate --leaked --all`."""

    def write(vault: VaultStore) -> Flow[None]:
        terms = operations.terms()
        yield from _make(vault, terms)
        yield from vault.set(_CHECKLIST, record, terms, Options())

    return _with_records(operations, write)


def _with_records(operations: ChainedOperations, act: Callable[[VaultStore], Flow[T]]) -> Flow[T]:
    """Do something with the records of the store in use."""
    yield from operations.serving(operations.terms())  # which gives the store its name
    keeper = KeyStore(operations)
    vault = vault_of((yield from directory_of(ROOM, keeper, operations.terms())), keeper)
    try:
        with explained("the leak records", vault.home, "you lose the list of leaked secrets"):
            return (yield from act(vault))
    finally:
        vault.close()


def _dates(operations: ChainedOperations, services: Iterable[str]) -> Flow[dict[Ref, float | None]]:
    """When each entry of these services was last changed, in seconds since 1970."""
    found = {}
    for service in services:
        try:
            infos = yield from operations.list(service)
        except ArgumentValueError:  # the store lists nothing
            continue
        for info in infos:
            found[Ref(service, info.name)] = None if info.modified is None else info.modified.timestamp()
    return found


def _make(vault: VaultStore, terms: Terms) -> Flow[None]:
    yield Work(lambda: prepare(vault.home), terms.deadline)
    yield from vault.admin.ensure(Mode.SEALED, terms)


def _records(vault: VaultStore, terms: Terms) -> Flow[list[tuple[Ref, dict[str, Any]]]]:
    """Every record of leaks, with its entry."""
    names = [info.name for info in (yield from vault.list(ROOM, terms))]
    held = yield from vault.get_many(ROOM, names, terms)
    return [(Ref(*json.loads(name)), _said(record)) for name, record in sorted(held.items())]


def _revoked(vault: VaultStore, terms: Terms) -> Flow[dict[str, dict[str, Any]]]:
    """The records of revoked values, by fingerprint."""
    names = [info.name for info in (yield from vault.list(REVOKED, terms)) if info.name != _KEY.name]
    held = yield from vault.get_many(REVOKED, names, terms)
    return {name: _said(record, REVOKED_FORMAT) for name, record in held.items()}


def _change(vault: VaultStore, ref: Ref, change: Callable[[dict[str, Any]], None], terms: Terms) -> Flow[None]:
    """Change the records of each leak of an entry, if there are any."""
    record = yield from vault.get(_record(ref), terms)
    if record is None:
        return
    said = _said(record)
    for each in _each(said):
        change(each)
    yield from vault.set(_record(ref), Secret(json.dumps(said)), terms, Options())


def _said(record: Secret, form: StoredFormat = FORMAT) -> dict[str, Any]:
    """The contents of a record.

    Raises:
        UnavailableError: a later version wrote it.
    """
    said: dict[str, Any] = json.loads(record.reveal())
    form.checked(said.get("format"))
    return said


def _each(said: dict[str, Any]) -> Iterator[dict[str, Any]]:
    """The leaks in a record, the latest first."""
    yield said
    yield from said.get("before", ())


def _alone(said: Mapping[str, Any]) -> dict[str, Any]:
    """One leak of a record, without the others."""
    return {name: said[name] for name in _FIELDS if name in said}


def _fingerprint(said: Mapping[str, Any]) -> tuple[str, str]:
    return str(said["key"]), str(said["value"])


def _fits(fingerprint: tuple[str, str], value: Secret) -> bool:
    return Fingerprints(Secret(fingerprint[0])).of_value(value) == fingerprint[1]


def _try_decrypt(operations: ChainedOperations, ref: Ref, stored: Secret) -> Flow[Secret]:
    """Return the value, or its stored form if decrypting would need a prompt."""
    try:
        return (yield from operations.unprompted().decrypt(ref, stored))
    except (LockedError, CorruptError):
        return stored


def _mark_value(prints: Fingerprints, value: Secret, stored: Secret) -> dict[str, str | None]:
    marks: dict[str, str | None] = {"value": prints.of_value(value)}
    if is_protected(stored):
        marks |= {"stored": prints.of_value(stored), "protection": _find_key_id(stored)}
    return marks


def _fits_stored(said: Mapping[str, Any], stored: Secret) -> bool:
    return "stored" in said and _fits((said["key"], said["stored"]), stored)


def _is_current(
    operations: ChainedOperations, ref: Ref, stored: Secret, said: Mapping[str, Any], *, is_latest: bool
) -> Flow[bool]:
    """Return whether an entry still has a leaked value. If only a prompt could tell, assume that it does."""
    if _fits_stored(said, stored):
        return True
    value = yield from _try_decrypt(operations, ref, stored)
    if not is_protected(value) and said["value"] != said.get("stored"):
        is_same = _fits(_fingerprint(said), value)
        value.wipe()
        return is_same
    is_replaced = is_protected(stored) and said.get("protection", "") == _find_key_id(stored)
    return is_latest and not is_replaced and "revoked" not in said


def _find_key_id(stored: Secret) -> str | None:
    from ..protection.envelope import Envelope

    try:
        return Envelope.parse(stored).key_id
    except CorruptError:
        return None


def _record(ref: Ref) -> Ref:
    return Ref(ROOM, json.dumps(ref))
