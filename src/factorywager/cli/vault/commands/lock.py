"""Lock the vault, so that the next command asks for the passphrase.

This removes the vault's key from the kernel keyring.
"""

from typing import TYPE_CHECKING

from factorywager.cli.options import DryRunOptions
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.vault import current

from .status import make_status_result

if TYPE_CHECKING:
    from .documents import VaultStatus


class Options(DryRunOptions):
    pass


def run(session: Session, options: Options) -> Result[VaultStatus]:
    forgotten = session.run(current.vault(session).lock())
    status = session.run(current.vault(session).status())
    note = (
        f"{options.past_or_would('locked', 'lock').capitalize()} the vault."
        if forgotten
        else "The vault is already locked."
    )
    return make_status_result(status, note)
