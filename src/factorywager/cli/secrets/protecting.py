"""Protect an entry, and delete the readable copies that FactoryWager has kept of it.

The ciphertext is written first, and the readable versions are deleted last. If the command is interrupted, a second
run uses those versions to find the remaining copies.
"""

from collections.abc import Mapping, Sequence
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Final, NamedTuple, cast

from factorywager.errors import ArgumentValueError, ConflictError, PlatformError
from factorywager.flow import Flow
from factorywager.model import Info, Ref, Secret
from factorywager.model.operation import Verb
from factorywager.model.reference import holds_reference
from factorywager.model.secret import is_protected
from factorywager.operations import Operations, leaks
from factorywager.operations.checked import overwrite
from factorywager.project.team.chosen_versions import record_current_version
from factorywager.project.team.known_copies import update_copy_date
from factorywager.stores.abilities import Former
from factorywager.stores.full_entry import FullEntry, TransfersFullEntries
from factorywager.stores.store import Options, Store, Terms

from .purging import delete_undo_records, find_undo_records, rekey_history

if TYPE_CHECKING:
    from factorywager.middleware.history.store import HistoryStore

_ATTEMPTS: Final = 3  # against another program that keeps writing the entry

# A restore must take the new form of a value for the later one, also in a keyring that keeps whole seconds.
_DATE_OFFSET: Final = timedelta(seconds=1)


class ProtectionPlan(NamedTuple):
    """What protecting an entry deletes.

    Attributes:
        value: the stored form of its current value.
        plaintext_values: its unencrypted values, including the current one.
        runs: the IDs of the imports, rotations, … that can no longer be undone, by journal kind.
        is_leaked: whether a leak record, which has a fingerprint of the value, is deleted.
    """

    ref: Ref
    value: Secret
    plaintext_values: Sequence[Secret]
    runs: Mapping[str, Sequence[str]]
    is_leaked: bool

    @property
    def version_count(self) -> int:
        """The number of readable previous versions."""
        return len(self.plaintext_values) - (not is_protected(self.value))


def plan_protection(operations: Operations, ref: Ref) -> Flow[ProtectionPlan]:
    """Work out what protecting an entry would delete.

    Raises:
        NotFoundError: there is no such entry.
        ArgumentValueError: it is a reference.
        ConflictError: an unfinished import or rotation still needs its value.
    """
    operations = operations.stored()
    value = yield from operations.require(ref)
    if holds_reference(value):
        raise operations.error(
            ArgumentValueError,
            "this secret is a reference to another one",
            ref,
            hint="protect the secret that it refers to instead",
        )

    readable = [
        version.value for version in (yield from _read_previous(operations, ref)) if not is_protected(version.value)
    ]
    readable += [] if is_protected(value) else [value]
    if not readable:  # 1.4.0 left the undo data of integrations behind
        return ProtectionPlan(ref, value, (), (yield from find_undo_records(operations, ref, ())), is_leaked=False)

    is_leaked = any(leak.ref == ref and not leak.is_revoked for leak in (yield from leaks.list_leaks(operations)))
    return ProtectionPlan(ref, value, readable, (yield from find_undo_records(operations, ref, readable)), is_leaked)


def protect_entry(operations: Operations, plan: ProtectionPlan) -> Flow[None]:
    """Encrypt an entry's value, and delete its readable versions, undo records and leak records."""
    operations, ref = operations.stored().declared(), plan.ref
    if plan.runs and not is_protected(plan.value):
        yield from operations.administer(
            Verb.SET, lambda store, terms: _save_value_to_history(store, terms, plan), *ref
        )
    written = yield from _encrypt_value(operations, ref)

    previous = yield from _read_previous(operations, ref)
    if readable := [
        *plan.plaintext_values,
        *(version.value for version in previous if not is_protected(version.value)),
    ]:
        yield from delete_undo_records(operations, ref, readable)
        yield from leaks.delete_leak_records(operations, ref)
        if written is None and previous and not is_protected(previous[-1].value):  # an interrupted run encrypted it
            written = previous[-1].written
        yield from _drop_versions(operations, ref, readable, written)
        if not all(is_protected(version.value) for version in (yield from _read_previous(operations, ref))):
            raise operations.error(
                PlatformError, "some readable versions could not be removed", ref, hint="run `fw protect` on it again"
            )
    elif plan.runs:
        yield from delete_undo_records(operations, ref, ())

    yield from rekey_history(operations)


def rewrite_entry(operations: Operations, ref: Ref, old: Secret, new: Secret) -> Flow[None]:
    """Replace one stored form of an entry's value with another. Its dates stay, and it gets no additional version."""
    operations = operations.stored().declared()
    info = yield from _find_info(operations, ref)
    if (yield from operations.require(ref)) != old:
        raise _make_changed_error(operations, ref)
    yield from overwrite(operations.unprotecting(), ref, new, Options(info and info.expires))
    yield from _drop_versions(operations, ref, [old], info and info.modified)


def _encrypt_value(operations: Operations, ref: Ref) -> Flow[datetime | None]:
    """Write the ciphertext and read it back; returns the date of the value, or ``None`` if it was protected already."""
    info = yield from _find_info(operations, ref)
    value = yield from operations.require(ref)
    if is_protected(value):
        return None
    for _ in range(_ATTEMPTS):
        before = yield from _read_previous(operations, ref)
        yield from overwrite(operations.protecting(), ref, value, Options(info and info.expires))
        after = yield from _read_previous(operations, ref)
        if after == before or after[-1].value == value or is_protected(after[-1].value):
            return info and info.modified
        value = after[-1].value  # another program stored it after the read above
    raise _make_changed_error(operations, ref)


def _save_value_to_history(store: Store, terms: Terms, plan: ProtectionPlan) -> Flow[None]:
    """Put the value into a keyring's history even if that is turned off, so that a second run can search for it."""
    if not isinstance(store, TransfersFullEntries):
        history_store = cast("HistoryStore", store)
        if not any(value == plan.value for _, _, value in (yield from history_store.former(*_split(plan.ref), terms))):
            yield from history_store.inherit(plan.ref, [Former(plan.value, None)], None, terms)


def _split(ref: Ref) -> tuple[str, list[str]]:
    return ref.service, [ref.name]


def _drop_versions(operations: Operations, ref: Ref, values: Sequence[Secret], written: datetime | None) -> Flow[None]:
    """Delete the previous versions that have these values or are damaged, and date the current one."""
    date = written and min(written + _DATE_OFFSET, datetime.now(UTC))

    def decide(entry: FullEntry | None, _: FullEntry) -> FullEntry | None:
        if entry is None or entry.current is None:
            return None
        present = Former(entry.current.value, date or entry.current.written)
        return entry._replace(
            current=present, former=[version for version in entry.former if version.value not in values]
        )

    def drop(store: Store, terms: Terms) -> Flow[None]:
        if isinstance(store, TransfersFullEntries):
            yield from store.merge_entries([FullEntry(ref, None)], decide, terms)
            return
        history_store = cast("HistoryStore", store)
        if date is not None:
            yield from history_store.backdate(ref, date, terms)
        previous_versions = yield from history_store.former(*_split(ref), terms)
        kept = [
            Former(value, version.written) for _, version, value in previous_versions if value and value not in values
        ]
        if len(kept) < len(previous_versions):
            yield from history_store.arrange(ref, kept, terms)

    yield from operations.administer(Verb.SET, drop, *ref)
    if written is not None and (info := (yield from _find_info(operations, ref))) and info.modified is not None:
        update_copy_date(operations.name, ref, written, info.modified)
        yield from record_current_version(operations, ref)


def _read_previous(operations: Operations, ref: Ref) -> Flow[list[Former]]:
    """Return the stored forms of an entry's previous versions, the oldest first."""

    def read(store: Store, terms: Terms) -> Flow[list[Former]]:
        previous_versions = yield from cast("HistoryStore", store).former(*_split(ref), terms)
        return [Former(value, version.written) for _, version, value in previous_versions if value is not None]

    return operations.administer(Verb.GET_VERSION, read, *ref)


def _find_info(operations: Operations, ref: Ref) -> Flow[Info | None]:
    return next((info for info in (yield from operations.list(ref.service)) if info.name == ref.name), None)


def _make_changed_error(operations: Operations, ref: Ref) -> ConflictError:
    return operations.error(ConflictError, "the secret was changed by another process", ref, hint="try again")
