"""When a read prompts for a key, what the prompt names, and what happens if it fails."""

import time
from collections.abc import Sequence

import pytest

from factorywager.errors import (
    AccessDeniedError,
    CanceledError,
    CorruptError,
    InteractionNotAllowedError,
    LockedError,
    SecretReleasedError,
    UnavailableError,
)
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.formats.age.keys import PrivateKey
from factorywager.middleware.protection.envelope import Envelope, encrypt_value
from factorywager.middleware.protection.keys import IDENTITY, KeyRecord, UnlockOption
from factorywager.middleware.stack import Unlocker
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.stores.memory import MemoryStore
from factorywager.stores.store import Options, Terms

KEY, NEWER_KEY = PrivateKey(b"a" * 32), PrivateKey(b"b" * 32)
ONE, TWO, PLAIN, ELSEWHERE = Ref("shop", "one"), Ref("shop", "two"), Ref("shop", "plain"), Ref("blog", "one")
TERMS = Terms(Deadline(None), False)


class Keyring(MemoryStore):
    """Has `KEY`, three secrets that it protects, and one that it does not. Each value is its secret's name."""

    name = "vault"

    def __init__(self) -> None:
        super().__init__()
        self.denied: list[Ref] = []
        self.returned: list[Secret] = []
        self.add_key(KEY)
        self.put(PLAIN, Secret("plain"))
        for ref in (ONE, TWO, ELSEWHERE):
            self.protect(ref, KEY)

    def put(self, ref: Ref, value: Secret) -> None:
        run(self.set(ref, value, TERMS, Options()))

    def protect(self, ref: Ref, key: PrivateKey) -> None:
        self.put(ref, encrypt_value(key.public, ref, Secret(ref.name)))

    def add_key(self, key: PrivateKey, *retired: PrivateKey, created: int = 1) -> None:
        record = KeyRecord.create(key, [UnlockOption(IDENTITY, b"", {})], retired)._replace(created=created)
        self.put(record.ref, record.encode())

    def get(self, ref, terms):
        if ref in self.denied:
            raise AccessDeniedError("denied")
        return (yield from super().get(ref, terms))

    def get_many(self, service, names, terms):
        if any(ref.service == service for ref in self.denied):
            raise AccessDeniedError("denied")
        values = yield from super().get_many(service, names, terms)
        self.returned += values.values()
        return values


class KeyringWithoutBulkReads(Keyring):
    @property
    def get_many(self):
        raise AttributeError("get_many")


class User:
    """Fails with each of the errors in turn, and then gives the key. ``prompts`` has what each prompt named."""

    def __init__(self, *errors: Exception) -> None:
        self.errors = list(errors)
        self.prompts: list[Sequence[Ref]] = []
        self.unlocker = Unlocker(self.answer)

    def answer(self, record: KeyRecord, refs: Sequence[Ref]) -> PrivateKey:
        self.prompts.append(refs)
        if self.errors:
            raise self.errors.pop(0)
        return KEY if record.public == KEY.public else NEWER_KEY

    def read(self, store: Keyring, ref: Ref) -> str:
        return run(Operations(store, unlocker=self.unlocker).require(ref)).reveal()


@pytest.fixture
def store() -> Keyring:
    return Keyring()


def test_the_library_prompts_again_after_a_failure(store: Keyring) -> None:
    user = User(CanceledError("canceled"))
    user.unlocker.may_retry = True
    with pytest.raises(CanceledError) as raised:
        user.read(store, ONE)
    assert raised.value.is_protected
    assert (raised.value.store, raised.value.service, raised.value.name) == ("vault", *ONE)
    assert (user.read(store, ONE), user.read(store, TWO)) == ("one", "two")
    assert user.prompts == [[ONE], [ONE]]


@pytest.mark.parametrize(("hint", "expected"), [("install pinentry", "install pinentry"), (None, "in a terminal")])
def test_a_secret_stays_locked_if_nobody_can_answer(store: Keyring, hint: str | None, expected: str) -> None:
    with pytest.raises(LockedError, match="is protected") as raised:
        User(InteractionNotAllowedError("no terminal", hint=hint)).read(store, ONE)
    assert raised.value.is_protected
    assert expected in raised.value.hint


def test_locked_error_without_an_unlocker_suggests_fw_get_or_fw_run(store: Keyring) -> None:
    with pytest.raises(LockedError) as raised:
        run(Operations(store).get(ONE))
    assert "`fw get` or `fw run`" in raised.value.hint


@pytest.mark.parametrize("make_store", [Keyring, KeyringWithoutBulkReads])
def test_unlock_prompt_lists_each_expected_protected_secret_once_and_skips_inaccessible_ones(
    make_store: type[Keyring],
) -> None:
    store, user, denied = make_store(), User(), Ref("shop", "denied")
    store.protect(denied, KEY)
    store.denied = [denied]
    user.unlocker.expected_refs += [ELSEWHERE, PLAIN, denied, Ref("shop", "absent"), TWO, ONE, TWO]
    assert user.read(store, ONE) == "one"
    assert user.prompts == [[ONE, ELSEWHERE, TWO]]


@pytest.mark.parametrize("error", [CorruptError("a damaged manifest"), PermissionError()], ids=repr)
def test_unlock_prompt_appears_even_if_an_expect_refs_callback_raises(store: Keyring, error: Exception) -> None:
    def fail() -> list[Ref]:
        raise error

    user = User()
    for find in (lambda: [TWO], fail, lambda: [PLAIN, ELSEWHERE]):
        user.unlocker.expect_refs(find)
    assert user.read(store, ONE) == "one"
    assert user.prompts == [[ONE, TWO, ELSEWHERE]]


def test_values_that_were_read_only_for_the_prompt_are_wiped(store: Keyring) -> None:
    user = User()
    user.unlocker.expected_refs += [PLAIN]
    user.read(store, ONE)
    assert [is_wiped(value) for value in store.returned] == [True]


def is_wiped(value: Secret) -> bool:
    try:
        value.reveal()
    except SecretReleasedError:
        return True
    return False


def test_a_canceled_bulk_read_wipes_what_it_has_read(store: Keyring) -> None:
    user = User(CanceledError("canceled"))
    with pytest.raises(CanceledError):
        run(Operations(store, unlocker=user.unlocker).get_readable("shop", ["plain", "one", "two"]))
    assert user.prompts == [[ONE, TWO]]
    assert is_wiped(store.returned[0])


@pytest.mark.parametrize(
    ("stored", "error"), [("fw-protected:1:damaged", CorruptError), ("fw-protected:2:newer", UnavailableError)]
)
def test_unreadable_protected_value_leaves_the_others_readable(store: Keyring, stored: str, error: type) -> None:
    store.put(ONE, Secret(stored))
    values = run(Operations(store, unlocker=User().unlocker).get_readable("shop"))
    assert {name: value.reveal() for name, value in values.items()} == {"plain": "plain", "two": "two"}
    assert {name: type(error) for name, error in values.unreadable.items()} == {"one": error}


def test_a_replaced_key_needs_no_prompt_of_its_own(store: Keyring) -> None:
    store.add_key(NEWER_KEY, KEY)
    store.protect(TWO, NEWER_KEY)
    user = User()
    assert (user.read(store, ONE), user.read(store, TWO)) == ("one", "two")
    assert user.prompts == [[ONE]]


def test_each_computers_key_has_its_own_prompt(store: Keyring) -> None:
    store.add_key(NEWER_KEY, created=2)
    store.protect(TWO, NEWER_KEY)
    user = User()
    assert [user.read(store, ref) for ref in (ONE, TWO, ELSEWHERE)] == ["one", "two", "one"]
    assert user.prompts == [[ONE], [TWO]]


def test_set_many_reuses_an_entry_s_protection_key_but_uses_the_newest_for_a_damaged_entry(store: Keyring) -> None:
    store.add_key(NEWER_KEY, created=2)
    store.put(TWO, Secret("fw-protected:1:damaged"))
    values = {name: Secret("changed") for name in ("one", "two", "plain")}
    run(Operations(store).protecting().set_many("shop", values))
    for ref, key in ((ONE, KEY), (TWO, NEWER_KEY), (PLAIN, NEWER_KEY)):
        assert Envelope.parse(run(store.get(ref, TERMS))).decrypt(key, ref).reveal() == "changed"


def test_set_refuses_to_overwrite_a_protected_value_in_a_newer_format(store: Keyring) -> None:
    store.put(ONE, Secret("fw-protected:2:newer"))
    with pytest.raises(UnavailableError):
        run(Operations(store).set(ONE, Secret("changed")))
    assert run(store.get(ONE, TERMS)).reveal() == "fw-protected:2:newer"


def test_time_at_the_prompt_does_not_count_towards_the_deadline(
    store: Keyring, monkeypatch: pytest.MonkeyPatch
) -> None:
    now = [float(round(time.monotonic()))]  # a fraction could be rounded when the deadline adds its seconds
    monkeypatch.setattr(time, "monotonic", lambda: now[0])
    monkeypatch.setattr("factorywager.flow.request._pauses", [])  # this pause ends in the future
    deadline = Deadline(30)

    def answer_slowly(record: KeyRecord, refs: Sequence[Ref]) -> PrivateKey:
        now[0] += 60
        return KEY

    run(Operations(store, unlocker=Unlocker(answer_slowly)).require(ONE))
    assert not deadline.passed


@pytest.mark.parametrize("errors", [[], [CanceledError("canceled")]], ids=["answered", "canceled"])
def test_reads_at_the_same_time_share_one_prompt(store: Keyring, errors: list[Exception]) -> None:
    user = User(*errors)
    operations = Operations(store, unlocker=user.unlocker)
    flows = [operations.require(ONE), operations.require(TWO)]
    requests = [next(flow) for flow in flows]  # both are about to prompt, since this store never waits
    for request in requests:
        request.perform()
    for flow in flows:
        with pytest.raises(CanceledError if errors else StopIteration):
            next(flow)
    assert user.prompts == [[ONE]]
