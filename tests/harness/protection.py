"""Protect entries quickly: the real format and keys, with a cheap scrypt work factor and no prompt.

protect(VaultStore(home), "com.example.shop", "stripe-key", "made-up")
operations = Operations(store, unlocker=make_unlocker(prompts := []))
"""

import os
from collections.abc import Sequence

from factorywager.flow.blocking import run
from factorywager.formats.age.keys import Passphrase, PrivateKey
from factorywager.middleware.protection.keys import PASSPHRASE as PASSPHRASE_WAY
from factorywager.middleware.protection.keys import KeyRecord, UnlockOption, read_records
from factorywager.middleware.stack import Unlocker
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.stores.store import Store

PASSPHRASE = "made-up passphrase for tests"


def create_key(store: Store, pinentry: str | None = None) -> KeyRecord:
    """Return the store's key, which `PASSPHRASE` unlocks; it is created if there is none."""
    operations = Operations(store).internally("test").declared()
    if active := run(read_records(store, operations.terms())).active:
        return active[-1]
    key = PrivateKey(os.urandom(32))
    way = UnlockOption.create(PASSPHRASE_WAY, key, Passphrase(PASSPHRASE.encode(), work_factor=2))
    record = KeyRecord.create(key, [way], pinentry=pinentry)
    run(operations.set(record.ref, record.encode()))
    return record


def protect(store: Store, service: str, name: str, value: str | bytes, pinentry: str | None = None) -> None:
    """Store a protected value in a vault or keyring. Previous versions are left as they are."""
    create_key(store, pinentry)
    run(Operations(store, strict=None).protecting().set(Ref(service, name), Secret(value)))


def make_unlocker(prompts: list[Sequence[Ref]] | None = None) -> Unlocker:
    """Return an unlocker that knows `PASSPHRASE`, and appends the entries that each prompt names to ``prompts``."""

    def ask(record: KeyRecord, refs: Sequence[Ref]) -> PrivateKey:
        if prompts is not None:
            prompts.append(refs)
        return record.unlock(record.unlock_options[0], [Passphrase(PASSPHRASE.encode())])

    return Unlocker(ask)


def reveal(store: Store, service: str, name: str) -> str:
    """Return an entry's value, decrypted if it is protected."""
    return run(Operations(store, unlocker=make_unlocker()).require(Ref(service, name))).reveal()


def read_stored(store: Store, service: str, name: str) -> str:
    """Return what the store itself holds for an entry."""
    return run(Operations(store).stored().require(Ref(service, name))).reveal()
