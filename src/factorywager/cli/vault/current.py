"""The vault of the current command."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ...operations import Operations
    from ...stores.vault.store import VaultStore
    from ..session import Session
    from .vault import VaultOperations


def report_created(session: Session, vault: VaultStore, path: str) -> None:
    """Report that a first `set` has made the vault, and how it is opened."""
    mode, file = vault.access.keys.pin.mode().value, session.settings.vault_passphrase_file
    openers = {"passphrase": "your passphrase file", "sealed": "a key in the keyring"}
    opener = openers.get(mode, "a key file")
    session.output.note(f"created a vault in {path}, protected by {opener} (run `fw vault rekey` to change this)")
    if file and mode == "passphrase":
        from .passphrases import make_passphrase_reader

        make_passphrase_reader(session, file)().wipe()  # warns if it is weak


def operations(session: Session) -> Operations:
    """The vault's entries, for the commands that are about it, whatever store was chosen."""
    return session.get_cached(_operations)


def _operations(session: Session) -> Operations:
    if session.options.store not in (None, "vault"):
        session.output.warning("--store has no effect: this command always uses the vault")
    session.settings = session.settings.under(store="vault")
    return session.operations_on(session.make_vault(session.settings))


def vault(session: Session) -> VaultOperations:
    """The vault itself."""
    from .vault import VaultOperations

    return VaultOperations(operations(session))
