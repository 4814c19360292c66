"""Create the vault, and choose how its key is protected.

key-file     a file that only you can read: protects against other users, but not against software running as you
passphrase   derived from a passphrase that you type, or that is read from FACTORYWAGER_VAULT_PASSPHRASE_FILE
sealed       an entry in the system keyring
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ...cli.options import RehearsedOptions, option
from ...cli.results import Result
from ...cli.session import Session
from ...stores.vault.wire import Mode
from .. import current
from .passphrases import new_passphrase
from .status import changed

if TYPE_CHECKING:
    from .documents import VaultStatus

MODES: Final = tuple(str(mode) for mode in Mode)


class Options(RehearsedOptions):
    mode: str | None = option(
        "--mode", "MODE", "key-file, passphrase or sealed (default: the configured mode, or key-file)", choices=MODES
    )


def run(session: Session, options: Options) -> Result[VaultStatus]:
    mode = Mode(options.mode) if options.mode else session.make_vault(session.settings).access.keys.pin.mode()
    status = session.run(current.vault(session).init(mode, new_passphrase(session)))
    return changed(status, f"{options.done('created', 'create')} a vault in {status.path} (key mode: {mode})")
