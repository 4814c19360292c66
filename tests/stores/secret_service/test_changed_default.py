"""A write replaces the value that a read gave, in whichever collection, and no other. With the real daemons."""

from collections.abc import Iterator

import pytest

from factorywager import Secrets
from factorywager.errors import AmbiguousError
from harness.servers.gnome_keyring import PASSWORD, GnomeKeyring
from harness.servers.keepassxc import KeePassXC
from harness.servers.kwallet import KWallet
from harness.servers.raw_service import LOGIN, bun_attributes

from .verbs import SERVICE

pytestmark = pytest.mark.external


class TwoCollections:
    """A daemon with two unlocked collections, of which the first is the default."""

    def __init__(self, daemon) -> None:
        self.daemon = daemon
        self.first = daemon.collection
        if isinstance(daemon, KeePassXC):
            self.second = daemon.add_database("other")
        elif isinstance(daemon, KWallet):
            self.second = daemon.add_wallet("other")
            daemon.open_wallet("other")
        else:
            with daemon.raw() as raw:
                self.second = raw.create_collection("other", "pw")
        self.make_default(self.first)

    def make_default(self, collection: str) -> None:
        if isinstance(self.daemon, KeePassXC):
            self.daemon.switch_to(collection.rpartition("/")[2])
        else:
            with self.daemon.raw() as raw:
                raw.set_default(collection)

    def put(self, name: str, value: bytes, collection: str) -> None:
        with self.daemon.raw() as raw:
            raw.create(bun_attributes(SERVICE, name), value, label=f"{SERVICE}/{name}", collection=collection)

    def read_items(self, name: str) -> dict[str, bytes]:
        with self.daemon.raw() as raw:
            return {item.rpartition("/")[0]: raw.value(item) for item in raw.search(bun_attributes(SERVICE, name))}


@pytest.fixture(params=[GnomeKeyring, KWallet, KeePassXC])
def collections(request, bus) -> Iterator[TwoCollections]:
    daemon = request.param(bus).start()
    try:
        yield TwoCollections(daemon)
    finally:
        daemon.stop()


@pytest.mark.long
@pytest.mark.smoke
def test_set_replaces_the_value_that_get_gave_in_every_collection_and_no_other_value(collections):
    first, second = collections.first, collections.second
    with Secrets("secret-service", interactive=False, timeout=60) as secrets:
        collections.put("uncached", b"old", first)
        collections.put("equal", b"old", first)
        collections.put("equal", b"old", second)
        collections.put("different", b"theirs", first)
        collections.put("different", b"old", second)
        secrets.set(SERVICE, "cached", "old")
        assert secrets.get(SERVICE, "cached") == "old"

        collections.make_default(second)
        secrets.set(SERVICE, "cached", "new")
        secrets.set_many(SERVICE, dict.fromkeys(["uncached", "equal", "different", "added"], "new"))
        assert set(secrets.get_many(SERVICE).values()) == {"new"}

        holders = [first] if isinstance(collections.daemon, KeePassXC) else [first, second]
        assert collections.read_items("cached") == dict.fromkeys(holders, b"new")
        assert collections.read_items("uncached") == dict.fromkeys(holders, b"new")
        assert collections.read_items("equal") == {first: b"new", second: b"new"}
        assert collections.read_items("different") == {first: b"theirs", second: b"new"}
        assert collections.read_items("added") == {second: b"new"}


@pytest.mark.long
def test_replaced_value_does_not_come_back_with_the_first_default_collection(collections, command):
    command.fw("set token --store secret-service", stdin="old")
    collections.make_default(collections.second)
    for value in ("newer", "new"):
        command.fw("set token --store secret-service", stdin=value)

    collections.make_default(collections.first)
    assert command.fw("get token --store secret-service").text == "new\n"
    command.fw("secret restore token --store secret-service")
    assert command.fw("get token --store secret-service").text == "newer\n"


@pytest.mark.long
def test_kwallet_has_saved_the_other_wallet_when_set_returns(wallet, secrets):
    collections = TwoCollections(wallet)
    secrets.set(SERVICE, "token", "old")
    collections.make_default(collections.second)
    secrets.set(SERVICE, "token", "new")

    wallet.kill()
    wallet.start()
    wallet.open_wallet("other")
    assert collections.read_items("token") == {collections.first: b"new", collections.second: b"new"}


def test_set_keeps_a_cached_value_that_another_program_has_just_hidden(keyring, secrets):
    collections = TwoCollections(keyring.start())
    collections.put("token", b"theirs", collections.second)
    assert secrets.get(SERVICE, "token") == "theirs"
    collections.put("token", b"old", LOGIN)

    secrets.set(SERVICE, "token", "new")
    assert collections.read_items("token") == {LOGIN: b"new", collections.second: b"theirs"}


def test_set_uses_the_default_collection_if_the_entry_is_locked_elsewhere(keyring, secrets):
    collections = TwoCollections(keyring.start())
    collections.put("token", b"old", collections.second)
    assert secrets.get(SERVICE, "token") == "old"
    keyring.lock(collections.second)

    secrets.set(SERVICE, "token", "new")
    assert secrets.get(SERVICE, "token") == "new"


def test_set_opens_no_dialog_for_an_entry_that_is_only_in_a_locked_collection(keyring, interactive, prompter):
    collections = TwoCollections(keyring.start())
    collections.put("token", b"old", collections.second)
    keyring.lock(collections.second)
    prompter("dismiss")

    interactive.set(SERVICE, "token", "new")
    assert interactive.get(SERVICE, "token") == "new"


def test_set_unlocks_the_default_collection_and_replaces_the_copy_in_another(keyring, interactive, prompter):
    collections = TwoCollections(keyring.start())
    collections.put("token", b"old", LOGIN)
    collections.put("token", b"old", collections.second)
    keyring.lock(LOGIN)
    prompter(f"password:{PASSWORD}")

    interactive.set(SERVICE, "token", "new")
    assert collections.read_items("token") == {LOGIN: b"new", collections.second: b"new"}


def test_set_changes_no_other_collection_if_a_read_was_ambiguous(keyring, secrets):
    collections = TwoCollections(keyring.start())
    with keyring.raw() as raw:
        third = raw.create_collection("third", "pw")
    collections.put("token", b"one", collections.second)
    collections.put("token", b"two", third)
    with pytest.raises(AmbiguousError):
        secrets.get(SERVICE, "token")

    secrets.set(SERVICE, "token", "new")
    assert collections.read_items("token") == {LOGIN: b"new", collections.second: b"one", third: b"two"}


def test_set_writes_nothing_to_a_former_default_collection_without_a_password(keyring, secrets):
    keyring.start_without_password()
    secrets.set(SERVICE, "token", "old")
    with keyring.raw() as raw:
        raw.set_default(raw.create_collection("other", "pw"))

    secrets.set(SERVICE, "token", "made-up-value")
    assert secrets.get(SERVICE, "token") == "made-up-value"
    assert "made-up-value" not in (keyring.bus.home / ".local/share/keyrings/open_eñe.keyring").read_text()
