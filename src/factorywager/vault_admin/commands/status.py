"""Show the vault's location, key mode and lock state, without prompting."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...cli.options import CommonOptions
from ...cli.results import Result, Table
from ...cli.session import Session
from .. import current

if TYPE_CHECKING:
    from ...stores.vault.admin import Status
    from .documents import VaultStatus


class Options(CommonOptions):
    pass


def run(session: Session, options: Options) -> Result[VaultStatus]:
    status = session.run(current.vault(session).status())
    rows = [(field, _cell(value)) for field, value in document(status).items()]
    return Result(lambda: document(status), table=Table(("FIELD", "VALUE"), rows))


def changed(status: Status, note: str) -> Result[VaultStatus]:
    """The result of a command that changed the vault: what the vault is like now."""
    return Result(lambda: document(status), note=note)


def document(status: Status) -> VaultStatus:
    return {
        "path": status.path,
        "exists": status.exists,
        "mode": None if status.mode is None else status.mode.value,
        "locked": status.locked,
        "seconds_left": None if status.seconds_left is None else round(status.seconds_left),
        "entries": status.entries,
        "size": status.size,
        "format": status.format,
        "id": status.vault_id,
    }


def _cell(value: object) -> str:
    if value is None:
        return "-"
    if isinstance(value, bool):
        return "yes" if value else "no"
    return str(value)
