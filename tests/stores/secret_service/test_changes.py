"""A store forgets an entry when another program changes it: nothing stale is ever read."""

import pytest

from factorywager.errors import AmbiguousError, InteractionNotAllowedError, TooLongError, UnreadableWarning
from harness.caller import Caller
from harness.servers.gnome_keyring import GnomeKeyring
from harness.servers.raw_service import RawService, bun_attributes

from .verbs import SERVICE

pytestmark = pytest.mark.external

ENTRY = bun_attributes(SERVICE, "token")


@pytest.fixture
def raw(filled: GnomeKeyring):
    with filled.raw() as raw:
        yield raw


@pytest.fixture
def known(raw: RawService, secrets: Caller) -> Caller:
    """A facade that has read the entry before, by every way of reading."""
    for _ in range(2):
        assert secrets.get(SERVICE, "token") == "one"
        assert secrets.get_many(SERVICE) == {"token": "one"}
        assert secrets.get_many(SERVICE, ["token"]) == {"token": "one"}
        assert secrets.exists(SERVICE, "token") is True
    return secrets


def _reads(secrets: Caller) -> tuple[object, ...]:
    return (
        secrets.get(SERVICE, "token"),
        secrets.get_many(SERVICE).get("token"),
        secrets.get_many(SERVICE, ["token"]).get("token"),
    )


def test_reads_see_a_value_replaced_by_another_program(known: Caller, raw: RawService) -> None:
    for turn in range(20):
        raw.create(ENTRY, f"turn {turn}".encode(), replace=True)
        assert _reads(known) == (f"turn {turn}",) * 3


def test_reads_see_an_item_deleted_by_another_program(known: Caller, raw: RawService) -> None:
    (item,) = raw.search(ENTRY)
    raw.delete(item)
    assert _reads(known) == (None,) * 3
    assert known.exists(SERVICE, "token") is False
    assert known.delete(SERVICE, "token") is False


@pytest.mark.long
def test_reads_see_an_item_deleted_and_recreated_by_another_program(known: Caller, raw: RawService) -> None:
    for turn in range(20):
        for item in raw.search(ENTRY):
            raw.delete(item)
        raw.create(ENTRY, f"turn {turn}".encode())
        assert _reads(known) == (f"turn {turn}",) * 3


def test_reads_see_a_previously_missing_entry_once_it_is_created(known: Caller, raw: RawService) -> None:
    for _ in range(2):
        assert known.get(SERVICE, "later") is None
        assert known.get_many(SERVICE, ["later"]) == {}
    raw.create(bun_attributes(SERVICE, "later"), b"here")
    assert known.get(SERVICE, "later") == "here"
    assert known.get_many(SERVICE, ["later"]) == {"later": "here"}


def test_get_raises_ambiguous_error_after_another_program_adds_a_duplicate_item(known: Caller, raw: RawService) -> None:
    raw.create({**ENTRY, "extra": "1"}, b"other")
    with pytest.raises(AmbiguousError):
        known.get(SERVICE, "token")
    raw.create(bun_attributes(SERVICE, "other"), b"two")
    for names in (["token", "other", "absent"], None):
        with pytest.warns(UnreadableWarning, match=f"{SERVICE}/token"):
            found = known.get_many(SERVICE, names)
        assert found == {"other": "two"}
        with pytest.raises(AmbiguousError, match=f"secret-service: {SERVICE}/token"):
            found["token"]


def test_new_item_in_the_default_collection_takes_precedence(known: Caller, raw: RawService) -> None:
    other = raw.create_collection("Other", "pw")
    raw.create(bun_attributes(SERVICE, "elsewhere"), b"old", collection=other)
    assert known.get(SERVICE, "elsewhere") == "old"
    raw.create(bun_attributes(SERVICE, "elsewhere"), b"new")
    assert known.get(SERVICE, "elsewhere") == "new"


def test_reads_follow_the_default_alias_to_another_collection(known: Caller, raw: RawService) -> None:
    other = raw.create_collection("Other", "pw")
    raw.create(ENTRY, b"two", collection=other)
    assert known.get(SERVICE, "token") == "one"
    raw.set_default(other)
    assert _reads(known) == ("two",) * 3


def test_reads_see_an_item_renamed_by_another_program(known: Caller, raw: RawService) -> None:
    (item,) = raw.search(ENTRY)
    raw.set_attributes(item, bun_attributes(SERVICE, "renamed"))
    assert _reads(known) == (None,) * 3
    assert known.get(SERVICE, "renamed") == "one"


def test_reads_fail_while_the_collection_is_locked_and_work_after_unlock(
    known: Caller, filled: GnomeKeyring, raw: RawService
) -> None:
    for _ in range(3):
        filled.lock()
        for read in (
            lambda: known.get(SERVICE, "token"),
            lambda: known.get_many(SERVICE),
            lambda: known.get_many(SERVICE, ["token"]),
        ):
            with pytest.raises(InteractionNotAllowedError):
                read()
        filled.unlock_without_prompt()
        assert _reads(known) == ("one",) * 3


def test_cached_item_paths_are_dropped_after_a_daemon_restart(
    known: Caller, filled: GnomeKeyring, raw: RawService
) -> None:
    """Item paths are numbers that start again, so paths from the old daemon now refer to other items."""
    filled.restart()
    with filled.raw() as fresh:
        for item in fresh.search(ENTRY):
            fresh.delete(item)
        fresh.create(bun_attributes(SERVICE, "first"), b"stranger")
        fresh.create(ENTRY, b"two")
    assert _reads(known) == ("two",) * 3
    assert known.get(SERVICE, "first") == "stranger"


@pytest.mark.long
def test_two_facades_see_each_others_changes(known: Caller, open_secrets) -> None:
    other = open_secrets("secret-service", interactive=False)
    for turn in range(10):
        other.set(SERVICE, "token", f"turn {turn}")
        assert _reads(known) == (f"turn {turn}",) * 3
        known.delete(SERVICE, "token")
        assert _reads(other) == (None,) * 3
        known.set(SERVICE, "token", f"again {turn}")
        assert _reads(other) == (f"again {turn}",) * 3


@pytest.mark.long
def test_set_raises_too_long_error_for_a_value_over_the_d_bus_size_limit(filled: GnomeKeyring, secrets: Caller) -> None:
    """It was an error of the connection, with the advice to try again."""
    with pytest.raises(TooLongError, match="64 MiB"):
        secrets.set(SERVICE, "large", "x" * (1 << 26))
    assert secrets.get(SERVICE, "token") == "one"
