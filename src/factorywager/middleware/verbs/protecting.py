"""Keep protected entries protected when they are written.

``middleware/protection/`` is imported only if a value has to be encrypted.
"""

import os
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from factorywager.errors import (
    AccessDeniedError,
    ArgumentValueError,
    ConflictError,
    CorruptError,
    StoreError,
    UnavailableError,
)
from factorywager.model import Ref, Secret
from factorywager.model.home import default_vault_directory
from factorywager.model.ref import PROTECTION_SERVICE, is_reserved
from factorywager.model.secret import find_protected, is_protected
from factorywager.stores.provider import is_system_keyring
lazy from factorywager.middleware.protection.encryption import encrypt_values, warn_of_lost_protection
lazy from factorywager.system.files.private import create_private, make_private_directory

from . import list_entries

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.middleware import BaseOperations
    from factorywager.stores.store import Store, Terms

_UNREADABLE: Final = (AccessDeniedError, ConflictError, CorruptError)  # such a value can still be replaced


def can_protect(store: str) -> bool:
    """Return whether `fw protect` supports a store."""
    return store == "vault" or is_system_keyring(store)


def read_protected(
    store: Store, terms: Terms, service: str, names: Sequence[str] | None, unreadable: list[str] | None = None
) -> Flow[dict[str, Secret]]:
    """Return the stored forms of the protected entries among ``names``, or in the whole service.

    Args:
        unreadable: gets the names of the entries that were skipped, because they cannot be read.
    """
    values: dict[str, Secret] = {}
    if (names is None or len(names) > 1) and hasattr(store, "get_many"):
        values = yield from store.get_many(service, names, terms)
    else:
        if names is None:
            names = [info.name for info in (yield from list_entries(store, terms, service))]
        for name in names:
            try:
                if (value := (yield from store.get(Ref(service, name), terms))) is not None:
                    values[name] = value
            except _UNREADABLE:
                if unreadable is not None:
                    unreadable.append(name)

    protected = {name: values.pop(name) for name in find_protected(values)}
    for value in values.values():
        value.wipe()
    return protected


def encrypt_if_protected(
    operations: BaseOperations, terms: Terms, service: str, values: Mapping[str, Secret]
) -> Flow[Mapping[str, Secret]]:
    """Return what to write for these values: their stored forms if the entries are protected, else themselves."""
    store = operations.store.chosen
    assert store is not None
    if is_reserved(service):
        if service == PROTECTION_SERVICE and not operations.caller.rehearsing:
            mark_has_protected(store.name)
        return values
    # Every read would take a value with the prefix for a protected secret, and try to decrypt it.
    already_encrypted = find_protected(values)
    if already_encrypted and not operations.uses_stored_form:
        raise ArgumentValueError(
            "the value is the encrypted form of a protected secret",
            hint="use `fw secret copy` to copy a protected secret",
        )
    if already_encrypted and not operations.caller.rehearsing:
        mark_has_protected(store.name)
    if operations.protection_override is False or not (
        operations.protection_override or _may_have_protected(operations, store.name)
    ):
        return values
    if not can_protect(store.name):
        raise ArgumentValueError(f"the {store.name} store does not support protected secrets")
    plain = [name for name in values if name not in already_encrypted]
    existing = (yield from _read_replaced(operations, store, terms, service, plain)) if plain else {}
    names_to_encrypt = plain if operations.protection_override else existing
    to_encrypt = {name: values[name] for name in names_to_encrypt}
    if not to_encrypt:
        return values
    encrypted = yield from encrypt_values(store, terms, service, to_encrypt, existing)
    for name, stored in encrypted.items():
        operations.encrypted_hashes[Ref(service, name)] = (hash(stored), hash(to_encrypt[name]))
    return {**values, **encrypted}


def _read_replaced(
    operations: BaseOperations, store: Store, terms: Terms, service: str, names: Sequence[str]
) -> Flow[dict[str, Secret]]:
    """Like `read_protected`, for entries that are about to be written. Warn of those that cannot be read."""
    unreadable: list[str] = []
    protected = yield from read_protected(store, terms, service, names, unreadable)
    if unreadable and not operations.protection_override:
        yield from warn_of_lost_protection(store, terms, [Ref(service, name) for name in unreadable])
    return protected


def check_restore(operations: BaseOperations, store: Store, terms: Terms, ref: Ref, number: int) -> Flow[None]:
    """Reject restoring a readable version of a protected entry, which an interrupted `fw protect` can leave behind."""
    if not (_may_have_protected(operations, store.name) and hasattr(store, "get_version")):
        return
    if (yield from read_protected(store, terms, ref.service, [ref.name])):
        value = yield from store.get_version(ref, number, terms)
        if value is not None and not is_protected(value):
            value.wipe()
            raise ArgumentValueError(
                f"the secret is protected, but version {number} is not",
                hint="run `fw protect NAME` again to delete its readable versions",
            )


def _may_have_protected(operations: BaseOperations, store: str) -> bool:
    """Whether to read an entry before writing it.

    That costs a round trip to a keyring, so the library does it only if `mark_has_protected` has marked that keyring.
    """
    if store == "vault":
        return True
    if not is_system_keyring(store):
        return False
    try:
        return operations.caller.command is not None or os.path.exists(_locate_mark(store))
    except UnavailableError:  # there is no home directory
        return True


def mark_has_protected(store: str) -> None:
    """Record that a keyring has protected entries."""
    if is_system_keyring(store):
        with suppress(OSError, StoreError):  # it exists, or the home directory is read-only
            make_private_directory(default_vault_directory())
            create_private(_locate_mark(store), b"")


def _locate_mark(store: str) -> str:
    return f"{default_vault_directory()}{os.sep}protected-{store}"
