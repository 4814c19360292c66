"""The vault of the current command, and the prompt for its passphrase."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...model import Secret

if TYPE_CHECKING:
    from ...operations import Operations
    from ...stores.vault.store import VaultStore
    from ..session import Session
    from .vault import VaultOperations


def ask_passphrase(session: Session) -> Secret:
    """The vault's passphrase: typed once, however often the vault is opened."""
    return Secret(session.get_cached(_prompt_passphrase).secret.bytes)


def report_created(session: Session, vault: VaultStore, path: str) -> None:
    """Report that a first `set` has made the vault, and how it is opened."""
    mode, file = vault.access.keys.pin.mode().value, session.settings.vault_passphrase_file
    openers = {"passphrase": "your passphrase file", "sealed": "a key in the keyring"}
    opener = openers.get(mode, "a key file")
    session.output.note(f"created a vault in {path}, protected by {opener} (run `fw vault rekey` to change this)")
    if file and mode == "passphrase":
        from .commands.passphrases import make_passphrase_reader

        make_passphrase_reader(session, file)().wipe()  # warns if it is weak


class _CachedPassphrase:
    """A passphrase, wiped when the run ends."""

    def __init__(self, secret: Secret) -> None:
        self.secret = secret

    def close(self) -> None:
        self.secret.wipe()


def _prompt_passphrase(session: Session) -> _CachedPassphrase:
    return _CachedPassphrase(session.prompts.secret("Vault passphrase"))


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
