"""The vault of the current command."""

from typing import TYPE_CHECKING

from factorywager.errors import ArgumentValueError
from factorywager.model.ref import describe_store
lazy from factorywager.stores.vault.home import VaultDirectory

lazy from .passphrases import make_passphrase_reader
lazy from .vault import VaultOperations

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.operations import Operations
    from factorywager.stores.vault.store import VaultStore


def report_created(session: Session, vault: VaultStore, path: str) -> None:
    """Report that a first `set` has made the vault, and how it is opened."""
    mode, file = vault.access.keys.pin.default_mode().value, session.settings.vault_passphrase_file
    openers = {"passphrase": "your passphrase file", "sealed": "a key in the keyring"}
    opener = openers.get(mode, "a key file")
    session.output.note(f"Created a vault in {path}, protected by {opener}.")
    if file and mode == "passphrase":
        make_passphrase_reader(session, file)().wipe()  # warns if it is weak


def check_store_is_vault(session: Session) -> None:
    """Tell the user of `fw store lock` and its siblings that they act on the vault, if their store is another one.

    Raises:
        ArgumentValueError: the store has no such action, and there is no vault that could be meant instead.
    """
    action = session.command.removeprefix("vault ")
    if action in ("init", "backup", "restore") or (store := session.store) == "vault":
        return
    has_vault = VaultDirectory(settings=session.settings).header_identity() is not None
    if session.options.store is None and (has_vault or action in ("status", "repair")):
        session.output.note(f"You use {describe_store(store)}, but `fw store {action}` applies only to the vault.")
        return
    raise ArgumentValueError(
        f"{describe_store(store)} has no `{action}` action; only the vault has one",
        hint="manage this store with its own tools; run `fw doctor` to check that fw can reach it",
    )


def operations(session: Session) -> Operations:
    """The vault's entries, for the commands that are about it, whatever store was chosen."""
    return session.get_cached(_operations)


def _operations(session: Session) -> Operations:
    if session.options.store not in (None, "vault"):
        session.output.warning("--store has no effect: this command always uses the vault")
    session.settings = session.settings.under(store="vault")
    return session.wrap_store(session.make_vault(session.settings))


def vault(session: Session) -> VaultOperations:
    """The vault itself."""
    return VaultOperations(operations(session))
