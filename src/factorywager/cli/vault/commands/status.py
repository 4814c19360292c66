"""Show the vault's location, key mode and lock state, without prompting."""

import os
from typing import TYPE_CHECKING, Final

from factorywager.cli.options import CommonOptions
from factorywager.cli.output import STDOUT
from factorywager.cli.results import Result, Table
from factorywager.cli.session import Session
from factorywager.cli.vault import current

if TYPE_CHECKING:
    from factorywager.stores.vault.admin import VaultState

    from .documents import VaultStatus

_LABELS: Final = {
    "mode": "key protection",
    "seconds_left": "seconds until it locks",
    "entries": "entries (including internal records)",
    "size": "size in bytes",
    "format": "file format version",
}


class Options(CommonOptions):
    pass


def run(session: Session, options: Options) -> Result[VaultStatus]:
    status = session.run(current.vault(session).status())
    rows = [(field, _cell(value)) for field, value in build_status_document(status).items()]
    if os.isatty(STDOUT):  # scripts may parse the piped table
        rows = [(_LABELS.get(field, field), cell) for field, cell in rows]
    return Result(lambda: build_status_document(status), table=Table(("FIELD", "VALUE"), rows))


def make_status_result(status: VaultState, note: str) -> Result[VaultStatus]:
    """The result of a command that changed the vault: what the vault is like now."""
    return Result(lambda: build_status_document(status), note=note)


def build_status_document(status: VaultState) -> VaultStatus:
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
