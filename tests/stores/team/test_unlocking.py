"""A member's key file opens the team file, and a hardware key is used only when it must be."""

import os
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from types import SimpleNamespace

import pyrage
import pytest

from factorywager.errors import (
    AccessDeniedError,
    ArgumentValueError,
    CorruptError,
    LockedError,
    NotFoundError,
    UnavailableError,
)
from factorywager.formats.age.keys import Stanza
from factorywager.model import Ref
from factorywager.model.settings import Settings
from factorywager.stores.registry import open_user_store
from factorywager.stores.team.file import decode_team_file, encode_team_file
from factorywager.stores.team.store import TeamStore
from factorywager.system.age_plugin import AgePlugin
from harness.forks import fork, status_of
from harness.mocks.age_plugin_mock import generate_key
from harness.team import SOMEBODY

from .conftest import MAIN_FILE, Member

TOKEN = Ref("com.example.shop", "token")
LIVE = Ref("com.example.shop/production", "token")


@pytest.fixture
def device(monkeypatch: pytest.MonkeyPatch) -> SimpleNamespace:
    """Replaces the plugin's program. It counts its ``runs``, and raises its ``error`` if it has one."""
    device = SimpleNamespace(runs=0, error=None)
    device.identity, device.public = generate_key()

    def wrap(plugin: AgePlugin, key: bytes) -> list[Stanza]:
        device.runs += 1
        return [Stanza(("mock",), key)]

    def unwrap_any(plugin: AgePlugin, stanzas: Sequence[Stanza]) -> bytes | None:
        device.runs += 1
        if device.error is not None:
            raise device.error
        return next((each.body for each in stanzas if each.arguments == ("mock",)), None)

    monkeypatch.setattr(AgePlugin, "find_program", lambda plugin: "age-plugin-mock")
    monkeypatch.setattr(AgePlugin, "wrap", wrap)
    monkeypatch.setattr(AgePlugin, "unwrap_any", unwrap_any)
    return device


@pytest.fixture
def alice(member: Callable[..., Member]) -> Member:
    alice = member()
    alice.init("alice")
    alice.set(TOKEN, "made-up")
    return alice


@pytest.fixture
def key_file(tmp_path: Path) -> Path:
    file = tmp_path / "identity"
    file.touch(0o600)
    return file


@pytest.fixture
def bob(key_file: Path, tmp_path: Path) -> Iterator[Member]:
    """He works on Alice's files, with the keys in `key_file`."""
    bob = Member(tmp_path)
    settings = Settings({"environment": {"FACTORYWAGER_TEAM_IDENTITY_FILE": str(key_file)}})
    bob.store = TeamStore(str(tmp_path), settings, key_store=open_user_store)
    yield bob
    bob.store.close()


def test_team_init_fails_if_the_identity_file_is_missing_or_lacks_its_public_key(bob, key_file, device) -> None:
    key_file.write_text(device.identity.split()[-1])
    with pytest.raises(ArgumentValueError, match="does not contain its public key"):
        bob.init("bob")
    key_file.unlink()
    with pytest.raises(NotFoundError, match="file not found"):
        bob.init("bob")
    assert bob.commit() == {}


def test_open_store_uses_the_new_key_after_the_identity_file_is_replaced(alice, bob, key_file) -> None:
    for name in ("old", "new"):
        key_file.write_text(str(pyrage.x25519.Identity.generate()))
        alice.add(name, bob.key)
        assert bob.team().me == name


def test_identity_file_is_read_once_for_the_main_team_file_and_profile_files(alice, bob, key_file) -> None:
    """It may come from a pipe."""
    key_file.write_text(str(pyrage.x25519.Identity.generate()))
    alice.add("bob", bob.key)
    alice.restrict("production", "bob")
    bob.get(TOKEN)
    key_file.unlink()
    bob.set(LIVE, "made-up-live")


@pytest.mark.skipif(not hasattr(os, "fork"), reason="Windows cannot fork")
def test_a_forked_child_does_not_keep_its_parent_s_keys(alice, bob, key_file) -> None:
    def read_without_key() -> None:
        with pytest.raises(NotFoundError, match="file not found"):
            bob.get(TOKEN)

    key_file.write_text(str(pyrage.x25519.Identity.generate()))
    alice.add("bob", bob.key)
    bob.get(TOKEN)
    key_file.unlink()
    assert status_of(fork(read_without_key)) == 0


def test_hardware_key_is_used_once_per_team_file_until_the_store_is_closed(alice, bob, key_file, device) -> None:
    key_file.write_text(device.identity)
    alice.add("bob", device.public)
    alice.restrict("production", "bob")
    device.runs = 0
    bob.set(TOKEN, "made-up-2")
    bob.set(TOKEN, "made-up-3")
    assert device.runs == 1
    bob.set(LIVE, "made-up-live")
    alice.set(LIVE, "made-up-live-2")
    assert (bob.get(LIVE), device.runs) == ("made-up-live-2", 2)
    bob.store.close()
    assert (bob.get(LIVE), device.runs) == ("made-up-live-2", 4)


def test_reading_the_main_team_file_also_records_changes_to_an_already_unlocked_profile(
    alice, bob, key_file, device
) -> None:
    key_file.write_text(device.identity)
    alice.add("bob", device.public)
    alice.restrict("production", "bob")
    bob.set(LIVE, "made-up-live")
    older = bob.commit()
    alice.set(LIVE, "made-up-live-2")
    alice.set(TOKEN, "made-up-2")
    bob.get(TOKEN)
    bob.check_out(older)
    assert LIVE in bob.find_older(LIVE)


def test_software_key_is_tried_before_a_hardware_key(alice, bob, key_file, device) -> None:
    private = pyrage.x25519.Identity.generate()
    key_file.write_text(f"{device.identity}{private}\n")
    alice.add("bob", f"{device.public}\n{private.to_public()}")
    device.runs = 0
    assert (bob.get(TOKEN), device.runs) == ("made-up", 0)


@pytest.mark.parametrize("error", [LockedError("the PIN is needed"), UnavailableError("the plugin crashed")])
def test_hardware_key_error_is_raised_only_if_no_other_key_works(
    alice, bob, key_file, device, error, monkeypatch
) -> None:
    key_file.write_text(device.identity + generate_key()[0])
    alice.add("bob", device.public)
    device.error = error
    with pytest.raises(type(error), match=error.message):
        bob.get(TOKEN)
    unwrap_any = AgePlugin.unwrap_any

    def fail_with_first_key(plugin: AgePlugin, stanzas: Sequence[Stanza]) -> bytes | None:
        device.error = error if str(plugin) == device.public else None
        return unwrap_any(plugin, stanzas)

    monkeypatch.setattr(AgePlugin, "unwrap_any", fail_with_first_key)
    assert bob.get(TOKEN) == "made-up"


def test_not_a_member_error_mentions_a_disconnected_device_only_for_a_hardware_key(
    alice, bob, key_file, device
) -> None:
    for identity, has_device in ((device.identity, True), (str(pyrage.x25519.Identity.generate()), False)):
        key_file.write_text(identity)
        with pytest.raises(AccessDeniedError, match="not a member of this team") as caught:
            bob.get(TOKEN)
        assert ("not connected" in caught.value.message) == has_device


def test_set_after_merging_two_member_additions_runs_no_age_plugin(alice, device) -> None:
    base = alice.commit()
    alice.add("bob", device.public)
    branch = alice.commit()
    alice.check_out(base)
    alice.add("carol", SOMEBODY)
    alice.check_out(alice.commit(), branch)
    device.runs = 0
    alice.set(TOKEN, "made-up-2")
    assert (alice.get(TOKEN), device.runs) == ("made-up-2", 0)


def test_damaged_team_keys_raise_corrupt_error_instead_of_a_not_a_member_error(alice) -> None:
    contents = decode_team_file(alice.commit()[MAIN_FILE])
    damaged = contents.envelopes[0][:-1]
    for envelopes, message in (((), "contains no keys"), ((damaged,), "keys in factorywager.team are damaged")):
        alice.check_out({MAIN_FILE: encode_team_file(contents._replace(envelopes=envelopes))})
        with pytest.raises(CorruptError, match=message):
            alice.get(TOKEN)
    alice.check_out({MAIN_FILE: encode_team_file(contents._replace(envelopes=(damaged, *contents.envelopes)))})
    assert alice.get(TOKEN) == "made-up"


def test_truncated_keys_line_raises_corrupt_error_for_its_member(alice, member) -> None:
    bob = member()
    base = alice.commit()
    alice.add("bob", bob.key)
    bob.check_out(base, {MAIN_FILE: alice.commit()[MAIN_FILE].replace(b'"check":"', b"")})
    with pytest.raises(CorruptError, match=r"line \d of factorywager.team is damaged"):
        bob.get(TOKEN)
