"""Records of leaked and revoked values, identified by their fingerprints.

A leak concerns one value of a secret. It is *open* while the secret still has that value, and is closed by replacing
the value. Scans then search for the old value until it is *revoked*, either by FactoryWager or as reported by the user.
The records are kept in an encrypted vault whose key is in the store, and contain no values.

The record of a protected value also has the fingerprint of its stored form, so it can be compared without a prompt.
"""

import json
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Final, Literal, NamedTuple

from factorywager.errors import (
    ArgumentValueError,
    BestPracticeWarning,
    CorruptError,
    FactoryWagerError,
    LockedError,
    UnavailableError,
    warn,
)
from factorywager.flow import Flow, Work
from factorywager.model import Info, Ref, Secret
from factorywager.model.home import default_vault_directory
from factorywager.model.secret import is_protected
from factorywager.model.stored_format import StoredFormat
from factorywager.records.fingerprints import Fingerprints
from factorywager.records.vaults import (
    KeyStore,
    explain_vault_errors,
    find_record_directory,
    make_record_directory,
    open_record_vault,
)
from factorywager.stores.store import Options, Terms
from factorywager.stores.vault.wire import Mode
lazy from factorywager.middleware.protection.envelope import Envelope

if TYPE_CHECKING:
    from factorywager.middleware import BaseOperations
    from factorywager.stores.vault.store import VaultStore

RECORD_KIND: Final = "leaks"
FORMAT: Final = StoredFormat("a leak record", 1)

# Another service of the same vault, with a record for each value under its fingerprint.
REVOKED_SERVICE: Final = "revoked"
REVOKED_FORMAT: Final = StoredFormat("a revocation record", 1)
_FINGERPRINT_KEY_REF: Final = Ref(REVOKED_SERVICE, "key")  # of these fingerprints
_CHECKLIST: Final = Ref("incident", "checklist")  # see addons/rotation/checklist.py
_FIELDS: Final = ("where", "found", "key", "value", "stored", "protection", "set", "revoked")  # of one leak
_MAX_REVOKED: Final = 40  # records of one entry; stores keep 10 of its values

type ValueProblem = Literal["has leaked", "was revoked"]


class Leak(NamedTuple):
    """A value that others may have seen.

    Attributes:
        where: where it was found, or who reported it.
        found: when it was found, as a UTC datetime.
        is_current: whether the entry still has it.
        changed: when the entry was last changed; ``None`` if the store keeps no date, or the entry is gone.
        is_revoked: whether it is no longer valid anywhere.
        fingerprint: the key of the fingerprint, and the fingerprint of the value.
    """

    ref: Ref
    where: str
    found: datetime
    is_current: bool
    changed: datetime | None
    is_revoked: bool = False
    fingerprint: tuple[str, str] = ("", "")

    def matches(self, value: Secret) -> bool:
        """Whether it is about this value."""
        return _matches(self.fingerprint, value)


class LeakRecords(NamedTuple):
    """A store's records of leaked and revoked values.

    Attributes:
        leaks: by entry, the latest of each first.
        fingerprints: computes the fingerprints in ``revoked``.
        revoked: the fingerprints of revoked values.
    """

    leaks: Sequence[Leak] = ()
    fingerprints: Fingerprints | None = None
    revoked: frozenset[str] = frozenset()

    def is_revoked(self, value: Secret) -> bool:
        """Whether a value is known to be revoked."""
        return self.fingerprints is not None and self.fingerprints.compute_for_value(value) in self.revoked


def record_leaks(operations: BaseOperations, locations: Mapping[Ref, str], now: int) -> Flow[None]:
    """Record that others may have seen the present values of these entries, and where.

    An existing record of such a value stays as it is.

    Args:
        now: seconds since 1970.
    """

    def write(vault: VaultStore) -> Flow[None]:
        terms = operations.terms()
        yield from _ensure_vault(vault, terms)
        dates = yield from _read_modified_times(operations, {ref.service for ref in locations})

        for ref, where in locations.items():
            stored = yield from operations.stored().get(ref)
            if stored is None:
                continue
            value = yield from _try_decrypt(operations, ref, stored)

            record = yield from vault.get(_record_ref(ref), terms)
            before = [] if record is None else list(_iter_leaks(_parse_record(record)))
            if before and (_matches(_fingerprint(before[0]), value) or _matches_stored(before[0], stored)):
                if is_protected(stored) and not is_protected(value):  # both forms are known now
                    fields = before[0] | _fingerprint_value(Fingerprints(Secret(before[0]["key"])), value, stored)
                    yield from vault.set(_record_ref(ref), Secret(json.dumps(fields)), terms, Options())
                continue

            older = [leak for leak in before if "revoked" not in leak and not _matches(_fingerprint(leak), value)]
            fingerprints = Fingerprints()
            fields = {
                "format": FORMAT.number,
                "where": where,
                "found": now,
                "key": fingerprints.copy_key().reveal(),
                **_fingerprint_value(fingerprints, value, stored),
                "set": dates.get(ref),
                "before": [_strip_history(leak) for leak in older],
            }
            yield from vault.set(_record_ref(ref), Secret(json.dumps(fields)), terms, Options())

    return _with_records(operations, write)


def list_leaks(operations: BaseOperations) -> Flow[list[Leak]]:
    """List the leaks by secret, newest first, except those that were already revoked when a later one was recorded.

    The entries' values are read, to see whether they are new; nothing is written.
    """
    return list((yield from read_leak_records(operations)).leaks)


def list_leaks_from_metadata(operations: BaseOperations, infos: Iterable[Info]) -> Flow[list[Leak]]:
    """Like `list_leaks`, but without reading values: a secret that was written again counts as replaced.

    Args:
        infos: the store's current entries.
    """
    try:
        default_vault_directory()
    except UnavailableError:
        return []
    entries = {Ref(info.service, info.name): info.modified for info in infos}

    def read(vault: VaultStore) -> Flow[list[Leak]]:
        leaks = []
        for ref, fields in (yield from _read_leak_entries(vault, operations.terms())):
            modified = entries.get(ref)
            for index, leak in enumerate(_iter_leaks(fields)):
                moment = datetime.fromtimestamp(leak["found"], UTC)
                recorded_time = leak.get("set")  # earlier versions did not write it
                is_same = modified is None or (
                    modified <= moment if recorded_time is None else modified.timestamp() == recorded_time
                )
                is_current = ref in entries and index == 0 and is_same
                date = None if is_current else modified
                leaks.append(Leak(ref, leak["where"], moment, is_current, date, "revoked" in leak, _fingerprint(leak)))
        return leaks

    return (yield from _with_records(operations, read))


def read_leak_records(operations: BaseOperations) -> Flow[LeakRecords]:
    """Read all leak and revocation records. See `list_leaks`."""
    try:
        default_vault_directory()
    except UnavailableError:  # without a home there are no records
        return LeakRecords()

    def read(vault: VaultStore) -> Flow[LeakRecords]:
        terms = operations.terms()
        leaks: list[Leak] = []
        for ref, fields in (yield from _read_leak_entries(vault, terms)):
            current = yield from operations.stored().get_readable(ref.service, [ref.name])
            changed = None
            for index, leak in enumerate(_iter_leaks(fields)):
                fingerprint = _fingerprint(leak)
                is_current = ref.name in current.unreadable or (
                    ref.name in current
                    and (yield from _is_current(operations, ref, current[ref.name], leak, is_latest=not index))
                )

                if not is_current and changed is None:
                    infos = yield from operations.list(ref.service)
                    changed = next((info.modified for info in infos if info.name == ref.name), None)
                moment = datetime.fromtimestamp(leak["found"], UTC)
                date = None if is_current else changed
                leaks.append(Leak(ref, leak["where"], moment, is_current, date, "revoked" in leak, fingerprint))
            for value in current.values():
                value.wipe()

        key = yield from vault.get(_FINGERPRINT_KEY_REF, terms)
        revoked = yield from _read_revocations(vault, terms)
        return LeakRecords(leaks, None if key is None else Fingerprints(key), frozenset(revoked))

    return (yield from _with_records(operations, read))


def check_stored_value(operations: BaseOperations, ref: Ref, version: int | None = None) -> Flow[ValueProblem | None]:
    """Return what the records have against an entry's current value, or one of its versions. It never prompts.

    A protected value that is locked is recognized by its stored form, which a restore keeps.
    """
    operations = operations.internally("hint")
    records = yield from read_leak_records(operations)
    if records.fingerprints is None and not records.leaks:
        return None
    reader = operations.stored()
    stored = yield from (reader.get(ref) if version is None else reader.get_version(ref, version))
    if stored is None:
        return None

    if is_protected(stored) and (problem := (yield from _check_stored_form(operations, ref, stored, records))):
        return problem

    value = yield from _try_decrypt(operations, ref, stored)
    try:
        if any(leak.matches(value) for leak in records.leaks):
            return "has leaked"
        return "was revoked" if records.is_revoked(value) else None
    finally:
        value.wipe()


def _check_stored_form(
    operations: BaseOperations, ref: Ref, stored: Secret, records: LeakRecords
) -> Flow[ValueProblem | None]:
    def read(vault: VaultStore) -> Flow[ValueProblem | None]:
        terms = operations.terms()
        record = yield from vault.get(_record_ref(ref), terms)
        if record is not None and any(_matches_stored(leak, stored) for leak in _iter_leaks(_parse_record(record))):
            return "has leaked"
        if records.fingerprints is None:
            return None

        form = records.fingerprints.compute_for_value(stored)
        revocations = yield from _read_revocations(vault, terms)
        return "was revoked" if any(form in fields.get("stored", ()) for fields in revocations.values()) else None

    return _with_records(operations, read)


def restore_and_check(operations: BaseOperations, ref: Ref, version: int) -> Flow[None]:
    """Restore a version for the library, and warn if its value is revoked or has leaked."""
    yield from operations.restore(ref, version)
    with suppress(FactoryWagerError):  # the restore itself has succeeded
        if problem := (yield from check_stored_value(operations, ref)):
            warn(f"version {version} of {ref} {problem}; restoring it changes only the store", BestPracticeWarning)


def record_revocation(
    operations: BaseOperations, ref: Ref, values: Iterable[Secret], now: int, lost: Collection[Leak] = ()
) -> Flow[None]:
    """Record that values of an entry are revoked.

    Args:
        now: seconds since 1970.
        lost: leaks of values that the store does not keep.
    """
    values = list(values)

    def write(vault: VaultStore) -> Flow[None]:
        terms = operations.terms()
        yield from _ensure_vault(vault, terms)
        key = yield from vault.get(_FINGERPRINT_KEY_REF, terms)
        fingerprints = Fingerprints(key)
        if key is None:
            yield from vault.set(_FINGERPRINT_KEY_REF, fingerprints.copy_key(), terms, Options())
        forms = yield from _fingerprint_protected_versions(operations, ref, fingerprints)
        common = {"format": REVOKED_FORMAT.number, "entry": ref, "at": now}
        names = [fingerprints.compute_for_value(value) for value in values]
        records = {name: Secret(json.dumps(common | {"stored": forms.get(name, [])})) for name in names}
        yield from vault.set_many(REVOKED_SERVICE, records, terms, Options())
        others = yield from _read_revocations(vault, terms)
        revocations = sorted((fields["at"], name) for name, fields in others.items() if Ref(*fields["entry"]) == ref)
        yield from vault.delete_many(REVOKED_SERVICE, [name for _, name in revocations[:-_MAX_REVOKED]], terms)

        def change(fields: dict[str, Any]) -> None:
            fingerprint = _fingerprint(fields)
            if any(_matches(fingerprint, value) for value in values) or fingerprint in [
                leak.fingerprint for leak in lost
            ]:
                fields["revoked"] = now

        yield from _update_leaks(vault, ref, change, terms)

    return _with_records(operations, write)


def _fingerprint_protected_versions(
    operations: BaseOperations, ref: Ref, fingerprints: Fingerprints
) -> Flow[dict[str, list[str]]]:
    """Return the fingerprints of the stored forms of a protected entry's versions, by those of their values."""
    operations = operations.internally("hint")
    forms: dict[str, list[str]] = {}
    with suppress(FactoryWagerError):  # the revocation must be recorded, even if the history cannot be read
        if not (yield from operations.find_protected(ref.service, [ref.name])):
            return forms
        for version in (yield from operations.versions(ref)):
            stored = yield from operations.stored().get_version(ref, version.number)
            if stored is None:
                continue
            form = fingerprints.compute_for_value(stored)
            value = yield from _try_decrypt(operations, ref, stored)
            forms.setdefault(fingerprints.compute_for_value(value), []).append(form)
            value.wipe()
    return forms


def undo_revocation(operations: BaseOperations, ref: Ref) -> Flow[int]:
    """Remove the records of the latest `record_revocation` of an entry; returns the number of its values."""

    def write(vault: VaultStore) -> Flow[int]:
        terms = operations.terms()
        revoked = yield from _read_revocations(vault, terms)
        revocations = {name: fields["at"] for name, fields in revoked.items() if Ref(*fields["entry"]) == ref}
        record = yield from vault.get(_record_ref(ref), terms)
        leaked = []
        if record is not None:
            leaked = [fields["revoked"] for fields in _iter_leaks(_parse_record(record)) if "revoked" in fields]
        latest = max([*revocations.values(), *leaked], default=None)
        if latest is None:
            return 0
        names = [name for name, revoked_at in revocations.items() if revoked_at == latest]
        yield from vault.delete_many(REVOKED_SERVICE, names, terms)

        def change(fields: dict[str, Any]) -> None:
            if fields.get("revoked") == latest:
                del fields["revoked"]

        yield from _update_leaks(vault, ref, change, terms)
        return max(len(names), leaked.count(latest))

    return _with_records(operations, write)


def clear_revocation(operations: BaseOperations, ref: Ref) -> Flow[None]:
    """Forget that the present value of an entry was revoked: it is valid again."""

    def write(vault: VaultStore) -> Flow[None]:
        terms = operations.terms()
        key = yield from vault.get(_FINGERPRINT_KEY_REF, terms)
        value = None if key is None else (yield from operations.get(ref))
        if value is not None:
            yield from vault.delete_many(REVOKED_SERVICE, [Fingerprints(key).compute_for_value(value)], terms)
            value.wipe()

    return _with_records(operations, write)


def move_leak_records(
    operations: BaseOperations, ref: Ref, target_operations: BaseOperations, target: Ref
) -> Flow[None]:
    """Move the records of an entry's leaks to the entry that has its values now."""
    terms = operations.terms()
    record = yield from _with_records(operations, lambda vault: vault.get(_record_ref(ref), terms))
    if record is None:
        return

    fields = _parse_record(record)

    def write(vault: VaultStore) -> Flow[None]:
        yield from _ensure_vault(vault, terms)
        existing = yield from vault.get(_record_ref(target), terms)
        merged = fields if existing is None else _parse_record(existing)
        recorded = [(leak["where"], leak["found"]) for leak in _iter_leaks(merged)]
        more = [_strip_history(leak) for leak in _iter_leaks(fields) if (leak["where"], leak["found"]) not in recorded]
        merged["before"] = [*merged.get("before", ()), *more]
        yield from vault.set(_record_ref(target), Secret(json.dumps(merged)), terms, Options())

    yield from _with_records(target_operations, write)
    yield from _with_records(operations, lambda vault: vault.delete_many(RECORD_KIND, [_record_ref(ref).name], terms))


def delete_leak_records(operations: BaseOperations, ref: Ref) -> Flow[None]:
    """Remove the records of an entry."""

    def write(vault: VaultStore) -> Flow[None]:
        terms = operations.terms()
        yield from vault.delete_many(RECORD_KIND, [_record_ref(ref).name], terms)
        revoked = yield from _read_revocations(vault, terms)
        names = [name for name, fields in revoked.items() if Ref(*fields["entry"]) == ref]
        yield from vault.delete_many(REVOKED_SERVICE, names, terms)

    return _with_records(operations, write)


def read_checklist(operations: BaseOperations) -> Flow[Secret | None]:
    """Return the record of `rotate --leaked --all`, if there is one."""
    return _with_records(operations, lambda vault: vault.get(_CHECKLIST, operations.terms()))


def write_checklist(operations: BaseOperations, record: Secret) -> Flow[None]:
    """Replace the record of `rotate --leaked --all`."""

    def write(vault: VaultStore) -> Flow[None]:
        terms = operations.terms()
        yield from _ensure_vault(vault, terms)
        yield from vault.set(_CHECKLIST, record, terms, Options())

    return _with_records(operations, write)


def _with_records[T](operations: BaseOperations, action: Callable[[VaultStore], Flow[T]]) -> Flow[T]:
    """Call a function with the vault that holds the leak records of the store in use."""
    yield from operations.serving(operations.terms())  # which gives the store its name
    key_store = KeyStore(operations)
    vault = open_record_vault((yield from find_record_directory(RECORD_KIND, key_store, operations.terms())), key_store)
    try:
        with explain_vault_errors("the leak records", vault.home, "you lose the list of leaked secrets"):
            return (yield from action(vault))
    finally:
        vault.close()


def _read_modified_times(operations: BaseOperations, services: Iterable[str]) -> Flow[dict[Ref, float | None]]:
    """When each entry of these services was last changed, in seconds since 1970."""
    times = {}
    for service in services:
        try:
            infos = yield from operations.list(service)
        except ArgumentValueError:  # the store lists nothing
            continue
        for info in infos:
            times[Ref(service, info.name)] = None if info.modified is None else info.modified.timestamp()
    return times


def _ensure_vault(vault: VaultStore, terms: Terms) -> Flow[None]:
    yield Work(lambda: make_record_directory(vault.home), terms.deadline)
    yield from vault.admin.ensure(Mode.SEALED, terms)


def _read_leak_entries(vault: VaultStore, terms: Terms) -> Flow[list[tuple[Ref, dict[str, Any]]]]:
    """Every record of leaks, with its entry."""
    names = [info.name for info in (yield from vault.list(RECORD_KIND, terms))]
    records = yield from vault.get_many(RECORD_KIND, names, terms)
    return [(Ref(*json.loads(name)), _parse_record(record)) for name, record in sorted(records.items())]


def _read_revocations(vault: VaultStore, terms: Terms) -> Flow[dict[str, dict[str, Any]]]:
    """The records of revoked values, by fingerprint."""
    names = [
        info.name for info in (yield from vault.list(REVOKED_SERVICE, terms)) if info.name != _FINGERPRINT_KEY_REF.name
    ]
    records = yield from vault.get_many(REVOKED_SERVICE, names, terms)
    return {name: _parse_record(record, REVOKED_FORMAT) for name, record in records.items()}


def _update_leaks(vault: VaultStore, ref: Ref, change: Callable[[dict[str, Any]], None], terms: Terms) -> Flow[None]:
    """Change the records of each leak of an entry, if there are any."""
    record = yield from vault.get(_record_ref(ref), terms)
    if record is None:
        return
    fields = _parse_record(record)
    for leak in _iter_leaks(fields):
        change(leak)
    yield from vault.set(_record_ref(ref), Secret(json.dumps(fields)), terms, Options())


def _parse_record(record: Secret, stored_format: StoredFormat = FORMAT) -> dict[str, Any]:
    """The contents of a record.

    Raises:
        UnavailableError: a later version wrote it.
    """
    fields: dict[str, Any] = json.loads(record.reveal())
    stored_format.check_version(fields.get("format"))
    return fields


def _iter_leaks(fields: dict[str, Any]) -> Iterator[dict[str, Any]]:
    """The leaks in a record, the latest first."""
    yield fields
    yield from fields.get("before", ())


def _strip_history(fields: Mapping[str, Any]) -> dict[str, Any]:
    """Return one leak's fields, without the list of earlier leaks."""
    return {name: fields[name] for name in _FIELDS if name in fields}


def _fingerprint(fields: Mapping[str, Any]) -> tuple[str, str]:
    return str(fields["key"]), str(fields["value"])


def _matches(fingerprint: tuple[str, str], value: Secret) -> bool:
    return Fingerprints(Secret(fingerprint[0])).compute_for_value(value) == fingerprint[1]


def _try_decrypt(operations: BaseOperations, ref: Ref, stored: Secret) -> Flow[Secret]:
    """Return the value, or its stored form if decrypting would need a prompt."""
    try:
        return (yield from operations.unprompted().decrypt(ref, stored))
    except LockedError, CorruptError:
        return stored


def _fingerprint_value(fingerprints: Fingerprints, value: Secret, stored: Secret) -> dict[str, str | None]:
    fields: dict[str, str | None] = {"value": fingerprints.compute_for_value(value)}
    if is_protected(stored):
        fields |= {"stored": fingerprints.compute_for_value(stored), "protection": _find_key_id(stored)}
    return fields


def _matches_stored(fields: Mapping[str, Any], stored: Secret) -> bool:
    return "stored" in fields and _matches((fields["key"], fields["stored"]), stored)


def _is_current(
    operations: BaseOperations, ref: Ref, stored: Secret, fields: Mapping[str, Any], *, is_latest: bool
) -> Flow[bool]:
    """Return whether an entry still has a leaked value. If only a prompt could tell, assume that it does."""
    if _matches_stored(fields, stored):
        return True
    value = yield from _try_decrypt(operations, ref, stored)
    if not is_protected(value) and fields["value"] != fields.get("stored"):
        is_same = _matches(_fingerprint(fields), value)
        value.wipe()
        return is_same
    is_replaced = is_protected(stored) and fields.get("protection", "") == _find_key_id(stored)
    return is_latest and not is_replaced and "revoked" not in fields


def _find_key_id(stored: Secret) -> str | None:
    try:
        return Envelope.parse(stored).key_id
    except CorruptError:
        return None


def _record_ref(ref: Ref) -> Ref:
    return Ref(RECORD_KIND, json.dumps(ref))
