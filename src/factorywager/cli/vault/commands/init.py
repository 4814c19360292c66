"""Create the vault, and choose how its key is protected.

key-file     a file that only you can read: protects against other users, but not against software running as you
passphrase   derived from a passphrase that you type, or that is read from FACTORYWAGER_VAULT_PASSPHRASE_FILE
sealed       an entry in the system keyring

--move-projects moves your projects' secrets from the system keyring into a sealed vault, so that macOS shows one dialog
after a Python update instead of one for each secret. Other secrets stay in the keyring, where Bun reads them.
"""

from typing import TYPE_CHECKING, Final

from factorywager.cli.intent import Intent
from factorywager.cli.options import DryRunOptions, flag, option
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.vault import current
from factorywager.cli.vault.passphrases import make_passphrase_prompt
from factorywager.errors import ArgumentValueError
from factorywager.stores.vault.wire import Mode

from .status import make_status_result
lazy from .move_projects import move_projects

if TYPE_CHECKING:
    from .documents import VaultStatus

MODES: Final = tuple(str(mode) for mode in Mode)


class Options(DryRunOptions):
    mode: str | None = option(
        "--mode", "MODE", "key-file, passphrase or sealed (default: the configured mode, or key-file)", choices=MODES
    )
    move_projects: bool = flag("--move-projects", help="keep your projects' secrets in a sealed vault from now on")
    undo: bool = flag("--undo", help="with --move-projects: move them back to the keyring")
    yes: bool = flag("--yes", "-y", help="with --move-projects: do not ask for confirmation")

    def get_intent(self) -> Intent:
        return Intent(checks_itself=True)


def run(session: Session, options: Options) -> Result[VaultStatus]:
    if options.move_projects:
        return move_projects(session, options)
    if options.undo:
        raise ArgumentValueError("--undo needs --move-projects", hint="run `fw store init --move-projects --undo`")
    mode = Mode(options.mode) if options.mode else session.make_vault(session.settings).access.keys.pin.default_mode()
    status = session.run(current.vault(session).init(mode, make_passphrase_prompt(session)))
    return make_status_result(
        status,
        f"{options.past_or_would('created', 'create').capitalize()} a vault in {status.path} (key mode: {mode}).",
    )
