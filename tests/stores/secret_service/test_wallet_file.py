"""KWallet writes its file seconds after a change, unless it is told to: by then, the value may be nowhere else."""

from collections.abc import Callable

import pytest
from jeepney import new_method_call

from factorywager.errors import DeadlineError
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.model import Ref
from factorywager.stores.secret_service import conversation
from factorywager.stores.secret_service import kwallet as interface
from factorywager.stores.secret_service.store import SecretServiceStore
from factorywager.stores.store import Terms
from harness.caller import Caller
from harness.command_line import CommandLine
from harness.servers.bus import Bus
from harness.servers.kwallet import ADDRESS, WALLET, KWallet

from .conftest import put
from .verbs import SERVICE

pytestmark = pytest.mark.external


def test_imported_secret_survives_a_kwallet_kill(wallet: KWallet, command: CommandLine) -> None:
    command.env["FACTORYWAGER_STORE"] = "secret-service"
    file = command.directory / ".env"
    file.write_text("API_TOKEN=made-up-secret-17_aZ93kQ\n")
    command.fw("import")
    assert "made-up" not in file.read_text()
    wallet.restart()
    assert command.fw("run -- sh -c", "echo $API_TOKEN").out == b"made-up-secret-17_aZ93kQ\n"
    command.fw("import --undo")
    assert "made-up" in file.read_text()


def test_sealed_vault_key_survives_a_kwallet_kill(wallet: KWallet, command: CommandLine) -> None:
    command.env["FACTORYWAGER_STORE"] = "secret-service"
    command.fw("vault init --mode sealed")
    command.fw("set --store vault token", stdin="made-up")
    wallet.restart()
    assert command.fw("get --store vault token").out == b"made-up\n"


@pytest.mark.parametrize("several", [False, True], ids=["one", "several"])
def test_delete_removes_the_entry_from_kwallets_file_on_disk(wallet: KWallet, several: bool) -> None:
    """It stayed there as an item without attributes, which no search finds."""
    with wallet.raw() as raw:
        put(raw, "token", b"one")
    wallet.save()
    assert wallet.entries() == ["token"]
    store, terms = SecretServiceStore(), Terms(Deadline(60), False)
    run(store.delete_many(SERVICE, ["token"], terms) if several else store.delete(Ref(SERVICE, "token"), terms))
    store.close()
    wallet.restart()
    assert wallet.entries() == []


@pytest.mark.parametrize("wallet", [{"leave_open": False}], indirect=True)
def test_wallet_stays_open_after_a_write(wallet: KWallet, secrets: Caller) -> None:
    """Even if KWallet is configured to close a wallet that no program uses."""
    for value in ("one", "two"):
        secrets.set(SERVICE, "token", value)
        assert wallet.is_open()
        assert secrets.get(SERVICE, "token") == value


def test_write_shows_no_dialog_if_kwallet_prompts_for_each_application(wallet: KWallet, secrets: Caller) -> None:
    wallet.ask_for_each_program()
    secrets.set(SERVICE, "token", "one")
    assert wallet.admits("")  # it would wait behind a dialog
    wallet.restart()
    assert secrets.get(SERVICE, "token") == "one"


@pytest.mark.long
def test_write_waits_for_the_save_while_another_programs_dialog_is_open(
    bus: Bus, wallet: KWallet, secrets: Caller, open_secrets: Callable[..., Caller]
) -> None:
    wallet.ask_for_each_program()
    with bus.connect() as other:
        other.send_and_get_reply(new_method_call(ADDRESS, "openAsync", "sxsb", (WALLET, 0, "another", False)))
        with pytest.raises(DeadlineError):
            open_secrets("secret-service", interactive=False, timeout=2).set(SERVICE, "token", "one")
        secrets.set(SERVICE, "token", "two")
        wallet.restart()
    assert secrets.get(SERVICE, "token") == "two"


def test_set_writes_the_value_again_if_kwallet_restarts_before_saving_it(
    wallet: KWallet, open_secrets: Callable[..., Caller], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The next daemon answers every question about the wallet, and has never seen the value."""
    save = interface.save

    def after_a_kill(*arguments: object) -> object:
        monkeypatch.setattr(conversation, "save", save)
        wallet.restart()
        return save(*arguments)

    monkeypatch.setattr(conversation, "save", after_a_kill)
    secrets = open_secrets("secret-service", interactive=False, timeout=60)
    secrets.set(SERVICE, "token", "one")
    assert interface.save is save
    assert secrets.get(SERVICE, "token") == "one"


@pytest.mark.parametrize("there", ["/modules/kwalletd6", "/ksecretd"])
def test_kwallet_interface_is_found_at_the_paths_of_later_versions(
    bus: Bus, open_secrets: Callable[..., Caller], monkeypatch: pytest.MonkeyPatch, there: str
) -> None:
    """The real kwalletd5 stands in for them: it answers only at the path given in their source."""
    call = interface._call
    moved = {there: ADDRESS.object_path}
    monkeypatch.setattr(interface, "_call", lambda path, *rest: call(moved.get(path, "/nowhere"), *rest))
    wallet = KWallet(bus).start(unlocked=False)
    try:
        wallet._login()
        open_secrets("secret-service", interactive=False, timeout=60).set(SERVICE, "token", "one")  # it is open
        wallet.restart()
        assert wallet.entries() == ["token"]  # it was written
    finally:
        wallet.stop()
