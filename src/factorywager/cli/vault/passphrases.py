"""Read a new vault passphrase from the configured file, or prompt for it."""

from typing import TYPE_CHECKING

lazy from factorywager.stores.vault.passphrase_file import read_passphrase_file

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.model import Secret
    from factorywager.stores.vault.keys import PassphrasePrompt


def make_passphrase_prompt(session: Session) -> PassphrasePrompt | None:
    """Reads a new passphrase from its file, or prompts for it, twice; ``None`` if nothing may be asked."""
    path = session.settings.vault_passphrase_file
    if path:
        return make_passphrase_reader(session, path)
    if not session.interactive:
        return None
    return lambda: warn_if_weak(session, session.prompts.new_secret("New passphrase"))


def make_passphrase_reader(session: Session, path: str) -> PassphrasePrompt:
    """Reads a new passphrase from a file."""

    def read() -> Secret:
        return warn_if_weak(session, read_passphrase_file(path))

    return read


def warn_if_weak(session: Session, passphrase: Secret, subject: str = "the vault's files") -> Secret:
    """The passphrase, with a warning if it can be guessed.

    Args:
        subject: what it protects.
    """
    # NIST SP 800-63B 5.1.1.2: at least eight characters
    if 0 < len(passphrase) < 8:
        session.output.warning(
            f"this passphrase is short, so anyone with a copy of {subject} could guess it; use several words"
        )
    return passphrase
