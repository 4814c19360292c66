"""A move or an edit keeps the original unless the result is complete and current."""

from contextlib import closing
from unittest.mock import Mock, patch

import pytest

from factorywager.addons.integrations.setup.files import CONFIGURATION_FILE
from factorywager.blocking import Secrets
from factorywager.cli.secrets.commands import relocation
from factorywager.cli.vault.project_move import ProjectMove
from factorywager.errors import ArgumentValueError, ConflictError, PlatformError, UnavailableError
from factorywager.flow.blocking import run
from factorywager.formats.age.file import MAX_HEADER_SIZE, AgeEncryptor
from factorywager.formats.age.keys import Stanza
from factorywager.migration import adopt
from factorywager.model import Foreign, Ref, Secret
from factorywager.operations import Operations
from factorywager.stores.split import SplitKeyring
from factorywager.stores.store import PLAIN
from factorywager.stores.vault.store import VaultStore
from factorywager.system.age_plugin import AgePlugin
from factorywager.system.files import exchange
from factorywager.system.terminal.input_buffer import MAX_INPUT_SIZE
from harness.protection import create_key, make_unlocker, protect
from migration.workshop import MockKeyring

pytestmark = pytest.mark.external

REF = Ref("local.shop", "key")


@pytest.fixture
def split(tmp_path):
    """A keyring with one project, and an empty vault."""
    keyring = MockKeyring()
    keyring.reach = do_nothing
    Secrets(keyring).set(*REF, "original")
    with closing(SplitKeyring(keyring, VaultStore, str(tmp_path))) as store:
        yield store


def do_nothing(*_):
    yield from ()


def move_to_vault(split):
    run(ProjectMove(split, Operations(split), to_vault=True).move(REF.service))


def test_moving_a_project_fails_if_the_vault_has_a_leftover_value_for_it(split):
    Secrets(split.vault).set(REF.service, "other", "unused")
    with pytest.raises(ConflictError, match="has its own value"):
        move_to_vault(split)
    assert Secrets(split).get(REF.service, "other") is None
    assert Secrets(split).get(*REF) == "original"


def test_moving_a_project_to_the_vault_fails_and_keeps_the_keyring_if_copying_lost_a_secret(split, monkeypatch):
    monkeypatch.setattr(VaultStore, "merge_entries", do_nothing)
    with pytest.raises(PlatformError, match="differs from the original"):
        move_to_vault(split)
    assert Secrets(split).get(*REF) == "original"


def test_moving_a_project_to_the_vault_fails_if_a_secret_is_added_during_the_move(split, monkeypatch):
    def add_secret(_, terms):
        return split.keyring.set(Ref(REF.service, "other"), Secret("newer"), terms, PLAIN)

    monkeypatch.setattr("factorywager.cli.vault.project_move.wait_until_saved", add_secret)
    with pytest.raises(ConflictError, match="changed a secret during the move"):
        move_to_vault(split)
    assert Secrets(split).get(REF.service, "other") == "newer"


def test_rename_keeps_a_value_that_was_stored_meanwhile(ada, monkeypatch):
    write_targets = relocation.write_targets

    def write_and_interfere(session, transfers):
        write_targets(session, transfers)
        with Secrets() as secrets:
            secrets.set(session.service, "old", "newer")

    ada.fw("set old", stdin="original")
    monkeypatch.setattr(relocation, "write_targets", write_and_interfere)
    ada.fw("rename old new", status=ConflictError.exit_status)
    assert [ada.fw("get -n old").text, ada.fw("get -n new").text] == ["newer", "original"]


def test_rename_keeps_the_old_entry_if_its_previous_versions_were_not_copied(ada, monkeypatch):
    ada.fw("set old", stdin="first")
    ada.fw("set old", stdin="second")
    monkeypatch.setattr(VaultStore, "inherit", do_nothing)
    assert "did not save the previous versions" in ada.fw("rename old new", status=17).err
    assert ada.fw("get -n old --version 1").text == "first"


def test_secret_edit_rejects_oversized_text_and_keeps_the_stored_value(ada):
    ada.fw("set key", stdin="original")
    (ada.home / "long").write_text("x" * 2**21)
    done = ada.fw("secret edit key --allow-disk", env={"VISUAL": f"cp {ada.home / 'long'}"}, status=15)
    assert "the text is longer than" in done.err
    assert ada.fw("get -n key").text == "original"


def test_secret_copy_refuses_to_copy_a_reserved_internal_key_into_a_project(ada):
    key = create_key(VaultStore()).ref
    assert "reserved" in ada.fw(f"secret copy {key.name} fw://local.shop/key --service {key.service}", status=2).err
    ada.fw("get fw://local.shop/key", status=3)


def test_adopt_keeps_an_original_whose_protected_copy_has_changed(ada):
    entry = Foreign(service=REF.service, name=REF.name, store="vault", writer="keytar", handle="1")
    adoption = adopt.Adoption(entry, Secret("original"), "unchanged")
    with closing(VaultStore()) as store, patch.object(adopt, "_remove") as remove:
        protect(store, *REF, "original")
        operations = Operations(store, unlocker=make_unlocker())
        run(operations.get(REF))  # the plan unlocks it
        protect(store, *REF, "newer")
        with pytest.raises(ConflictError, match="just stored a different value"):
            run(adopt.apply_adoptions(operations, [adoption], {}, remove=True))
    remove.assert_not_called()


@pytest.mark.parametrize("name", ["fw://team@local.shop/key", "fw://local.shop/key?field=/password"])
def test_set_rejects_a_reference_with_a_store_or_field_and_keeps_the_stored_value(ada, name):
    ada.fw("set fw://local.shop/key", stdin="original")
    assert "expected a plain reference" in ada.fw(f"set {name}", stdin="other", status=2).err
    assert ada.fw("get -n fw://local.shop/key").text == "original"


def test_standard_input_is_not_cut_at_the_size_limit(ada):
    ada.fw("set key", stdin="original")
    assert "standard input is longer than" in ada.fw("set key", stdin="x" * (MAX_INPUT_SIZE + 1), status=15).err
    assert ada.fw("get -n key").text == "original"


def test_file_swap_without_atomic_exchange_raises_conflict_if_the_file_changed(tmp_path, monkeypatch):
    monkeypatch.setattr(exchange, "_exchange", lambda *_: False)
    path = tmp_path / ".env"
    path.write_text("newer")
    draft = exchange.FileDraft(str(path), f"{path}.draft", CONFIGURATION_FILE)
    draft.write(b"ours")
    with pytest.raises(ConflictError):
        draft.swap(b"original")
    assert path.read_text() == "newer"


def test_file_draft_recover_keeps_a_temp_file_that_may_be_the_only_copy_of_the_original(tmp_path):
    path = tmp_path / "draft"
    path.write_text("original")
    draft = exchange.FileDraft(str(tmp_path / ".env"), str(path), CONFIGURATION_FILE)
    with pytest.raises(ConflictError, match="was interrupted"):
        draft.recover(lambda data: data == b"original", lambda data: data == b"ours")
    assert path.read_text() == "original"


@pytest.mark.parametrize("reply", [([], None), ([Stanza(("mock",), b"")], "no device")], ids=["nothing", "error"])
def test_encryption_fails_if_an_age_plugin_returns_no_key(reply):
    with patch.object(AgePlugin, "_run", return_value=reply), pytest.raises(UnavailableError):
        AgeEncryptor([AgePlugin(Mock(plugin="mock"), None)])


def test_encryption_fails_if_the_header_would_be_too_large_to_read():
    recipient = Mock(wrap=lambda _: Stanza(("mock",), bytes(MAX_HEADER_SIZE)))
    with pytest.raises(ArgumentValueError, match="too many recipients"):
        AgeEncryptor([recipient])


def test_unfinished_standard_input_is_not_stored(ada):
    ada.fw("set key", stdin="original")
    with patch("factorywager.cli.terminal.secret_input.read_into", side_effect=[4, None]):  # 4 bytes, then a timeout
        assert "standard input was not closed" in ada.fw("set key", status=11).err
    assert ada.fw("get -n key").text == "original"
