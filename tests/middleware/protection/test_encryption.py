"""Reading and writing protected entries through the chain."""

from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from pathlib import Path

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import (
    ArgumentValueError,
    CanceledError,
    CorruptError,
    InteractionNotAllowedError,
    LockedError,
    UnavailableError,
)
from factorywager.flow.blocking import run
from factorywager.middleware.stack import Unlocker
from factorywager.model import Ref, Secret
from factorywager.operations import Operations, checked
from factorywager.operations.dry_run import DryRunOperations
from factorywager.stores.store import Options
from factorywager.stores.vault.store import VaultStore
from harness.protection import create_key, make_unlocker, protect, read_stored, reveal

SERVICE = "com.example.shop"
KEY, OTHER, PLAIN = Ref(SERVICE, "key"), Ref("com.example.other", "other"), Ref(SERVICE, "plain")
VALUE = "made-up-value-0123456789"


@pytest.fixture
def store(tmp_path: Path) -> Iterator[VaultStore]:
    store = VaultStore(tmp_path / "vault")
    protect(store, *KEY, VALUE)
    yield store
    store.close()


def test_reads_of_a_locked_protected_secret_raise_instead_of_returning_ciphertext(store: VaultStore) -> None:
    operations = Operations(store)
    run(operations.set(PLAIN, Secret(VALUE)))
    for flow in (
        operations.get(KEY),
        operations.get_many(SERVICE),
        operations.get_version(KEY, 1),
        operations.get_or_create(KEY, lambda: Secret("new")),
    ):
        with pytest.raises(LockedError) as raised:
            run(flow)
        assert raised.value.is_protected
        assert raised.value.name == "key"
    found = run(operations.get_readable(SERVICE))
    assert (list(found), list(found.unreadable)) == (["plain"], ["key"])
    assert run(operations.find_protected(SERVICE)) == ["key"]
    assert read_stored(store, *KEY).startswith("fw-protected:1:")


def test_cached_get_of_a_locked_protected_secret_raises_instead_of_returning_ciphertext(store: VaultStore) -> None:
    with Secrets(store, cache=60) as secrets:
        for _ in range(2):
            with pytest.raises(LockedError):
                secrets.get(*KEY)


def test_one_prompt_names_every_announced_protected_entry(store: VaultStore) -> None:
    protect(store, *OTHER, "second")
    prompts: list[Sequence[Ref]] = []
    operations = Operations(store, unlocker=make_unlocker(prompts))
    run(operations.set(PLAIN, Secret(VALUE)))
    operations.unlocker.expected_refs += [PLAIN, OTHER, Ref(SERVICE, "absent")]
    assert run(operations.get_many(SERVICE))["key"].reveal() == VALUE
    assert run(operations.require(OTHER)).reveal() == "second"
    assert prompts == [[KEY, OTHER]]
    with pytest.raises(LockedError):
        run(operations.locked().get(KEY))


@pytest.mark.parametrize(
    ("failure", "raised"), [(CanceledError, CanceledError), (InteractionNotAllowedError, LockedError)]
)
def test_a_failed_prompt_is_not_repeated(store: VaultStore, failure: type, raised: type) -> None:
    prompts = []

    def ask(record, refs):
        prompts.append(refs)
        raise failure("no")

    operations = Operations(store, unlocker=Unlocker(ask))
    for _ in range(2):
        with pytest.raises(raised):
            run(operations.get(KEY))
    assert len(prompts) == 1


def test_writes_stay_protected_without_a_prompt(store: VaultStore) -> None:
    operations, expires = Operations(store), datetime(2100, 1, 1, tzinfo=UTC)
    run(operations.set_many(SERVICE, {"key": Secret("second"), "plain": Secret("readable")}))
    assert (reveal(store, *KEY), read_stored(store, *PLAIN)) == ("second", "readable")
    run(checked.overwrite(operations, KEY, Secret("third"), Options(expires)))
    run(DryRunOperations(store).set(KEY, Secret("dry run")))
    value = run(Operations(store, unlocker=make_unlocker()).require(KEY))
    assert (value.reveal(), value.expires) == ("third", expires)
    for version in run(operations.versions(KEY)):
        assert run(operations.stored().get_version(KEY, version.number)).reveal().startswith("fw-protected:")
    run(checked.create(operations.protecting(), OTHER, Secret("copy")))
    assert run(operations.find_protected(OTHER.service)) == ["other"]


def test_ciphertext_of_a_protected_secret_is_rejected_under_a_different_name(store: VaultStore) -> None:
    operations, stored = Operations(store), read_stored(store, *KEY)
    with pytest.raises(ArgumentValueError, match="encrypted form"):
        run(operations.set(PLAIN, Secret(stored)))
    run(operations.stored().set(PLAIN, Secret(stored)))
    with pytest.raises(CorruptError, match="another secret"):
        reveal(store, *PLAIN)


def test_newer_and_damaged_values_are_rejected(store: VaultStore) -> None:
    operations, stored = Operations(store).stored(), read_stored(store, *KEY)
    for text, error in (
        (stored.replace(":1:", ":2:"), UnavailableError),
        (stored[:-8], CorruptError),
        ("fw-protected:", CorruptError),
    ):
        run(operations.set(KEY, Secret(text)))
        with pytest.raises(error):
            reveal(store, *KEY)


def test_without_its_key_a_protected_entry_is_not_overwritten(store: VaultStore) -> None:
    run(Operations(store).internally("test").delete(create_key(store).ref))
    with pytest.raises(CorruptError, match="missing"):
        run(Operations(store).set(KEY, Secret("readable")))


def test_restore_rejects_a_plaintext_version_of_a_protected_secret(store: VaultStore) -> None:
    run(Operations(store).set(PLAIN, Secret(VALUE)))
    protect(store, *PLAIN, VALUE)
    with pytest.raises(ArgumentValueError, match="version 1 is not"):
        run(Operations(store).restore(PLAIN, 1))
