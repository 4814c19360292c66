"""Encrypt and decrypt protected values for the middleware, which imports this module on first use."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from factorywager.errors import (
    CorruptError,
    FactoryWagerError,
    InteractionNotAllowedError,
    LockedError,
    StoreError,
    UnavailableError,
    UnreadableWarning,
    warn_and_continue,
)
from factorywager.flow import Deadline, Flow, Work
from factorywager.flow.request import pause_deadlines
from factorywager.model import Ref, Secret
from factorywager.model.reference import format_reference
from factorywager.model.secret import is_protected

from .envelope import Envelope, encrypt_value
from .keys import KeyRecord, read_records

if TYPE_CHECKING:
    from factorywager.formats.age.keys import PrivateKey
    from factorywager.middleware.stack import Unlocker
    from factorywager.model.partial_values import PartialValues
    from factorywager.stores.store import Store, Terms


def encrypt_values(
    store: Store, terms: Terms, service: str, values: Mapping[str, Secret], existing: Mapping[str, Secret]
) -> Flow[dict[str, Secret]]:
    """Return the stored forms of values.

    Args:
        existing: the stored forms that they replace. An entry keeps its key, so that its passphrase stays the same.
    """
    records = yield from read_records(store, terms)
    encrypted = {}
    for name, value in values.items():
        key_id = None
        if name in existing:
            with suppress(CorruptError):  # a damaged value can be replaced
                key_id = Envelope.parse(existing[name]).key_id
        encrypted[name] = encrypt_value(records.find(key_id).public, Ref(service, name), value)
    return encrypted


def warn_of_lost_protection(store: Store, terms: Terms, refs: Sequence[Ref]) -> Flow[None]:
    """Warn that these unreadable entries are replaced without protection. Only the value shows whether one had it."""
    # Nothing was ever protected in a store without a key. If even the keys are unreadable, that is unknown.
    with suppress(StoreError):
        records = yield from read_records(store, terms)
        if not records.active and not records.damaged:
            return

    for ref in refs:
        message = (
            f"the old value of {ref} cannot be read, so the new one is not protected; "
            f"if the old one was, run `fw protect {format_reference(ref)}`"
        )
        warn_and_continue(UnreadableWarning(message))


def decrypt_value(
    unlocker: Unlocker, store: Store, terms: Terms, ref: Ref, stored: Secret, others: Sequence[Ref] = ()
) -> Flow[Secret]:
    """Return the value of a stored form.

    Args:
        others: more entries to name if there is a prompt.
    """
    try:
        envelope = Envelope.parse(stored)
        key = unlocker.keys.get(envelope.key_id)
        if key is None:
            key = yield from _unlock_key(unlocker, store, terms, envelope.key_id, [ref, *others])
        value = envelope.decrypt(key, ref)
    except StoreError as error:
        error.store, error.service, error.name = store.name, *ref
        raise
    value.expires = stored.expires
    return value


def decrypt_several(
    unlocker: Unlocker, store: Store, terms: Terms, service: str, values: PartialValues[Secret], names: Sequence[str]
) -> Flow[None]:
    """Replace the stored forms of ``names`` with their values, or move them to ``unreadable``."""
    stored = {name: values.pop(name) for name in names}
    refs = [Ref(service, name) for name in names]
    try:
        for ref in refs:
            try:
                values[ref.name] = yield from decrypt_value(unlocker, store, terms, ref, stored[ref.name], refs)
            except (LockedError, CorruptError, UnavailableError) as error:
                values.unreadable[ref.name] = error
    except BaseException:
        for value in values.values():
            value.wipe()
        raise


def _unlock_key(unlocker: Unlocker, store: Store, terms: Terms, key_id: str, refs: Sequence[Ref]) -> Flow[PrivateKey]:
    if unlocker.ask is None:
        raise _make_locked_error("run `fw get` or `fw run` in a terminal to unlock it")

    if unlocker.may_retry:
        unlocker.failure = None
    if unlocker.failure is None:
        record = (yield from read_records(store, terms)).find(key_id)
        protected_refs = yield from _add_expected_refs(unlocker, store, terms, refs)
        with pause_deadlines():
            yield Work(partial(_ask_once, unlocker, record, protected_refs), Deadline(None))

    if key_id in unlocker.keys:
        return unlocker.keys[key_id]
    failure = unlocker.failure
    if failure is None or isinstance(failure, InteractionNotAllowedError):
        raise _make_locked_error((failure and failure.hint) or "run the command in a terminal to unlock it")
    raise failure


def _ask_once(unlocker: Unlocker, record: KeyRecord, refs: Sequence[Ref]) -> None:
    """Prompt, unless another thread or task has done so meanwhile."""
    with unlocker.prompt_lock:
        if unlocker.ask is not None and unlocker.failure is None and record.key_id not in unlocker.keys:
            try:
                unlocker.keys |= record.list_keys(unlocker.ask(record, refs))
            except FactoryWagerError as error:
                error.is_protected = True
                unlocker.failure = error


def _add_expected_refs(unlocker: Unlocker, store: Store, terms: Terms, refs: Sequence[Ref]) -> Flow[list[Ref]]:
    """Return ``refs`` and the protected entries that the command has announced."""
    protected_refs = dict.fromkeys(refs)
    announced = [*unlocker.expected_refs]
    for find in unlocker.ref_finders:
        with suppress(FactoryWagerError, OSError):  # reported when the command gets there
            announced += find()

    names_by_service: dict[str, list[str]] = {}
    for ref in dict.fromkeys(announced):
        names_by_service.setdefault(ref.service, []).append(ref.name)

    protected: set[Ref] = set()
    for service, names in names_by_service.items():
        protected.update(Ref(service, name) for name in (yield from _list_protected(store, terms, service, names)))
    protected_refs |= dict.fromkeys(ref for ref in announced if ref in protected)
    return list(protected_refs)


def _list_protected(store: Store, terms: Terms, service: str, names: Sequence[str]) -> Flow[list[str]]:
    """Return those of the names that are protected. An error is reported when the command reads the entry."""
    values: dict[str, Secret] = {}
    unread = names
    if hasattr(store, "get_many"):
        with suppress(StoreError):
            values = yield from store.get_many(service, names, terms)
            unread = ()
    for name in unread:
        with suppress(StoreError):
            if (value := (yield from store.get(Ref(service, name), terms))) is not None:
                values[name] = value
    protected = [name for name, value in values.items() if is_protected(value)]
    for value in values.values():
        value.wipe()
    return protected


def _make_locked_error(hint: str) -> LockedError:
    error = LockedError("this secret is protected", hint=hint)
    error.is_protected = True
    return error
