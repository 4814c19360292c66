"""Lock the vault, so that the next command asks for the passphrase.

This removes the vault's key from the kernel keyring.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...options import DryRunOptions
from ...results import Result
from ...session import Session
from .. import current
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
