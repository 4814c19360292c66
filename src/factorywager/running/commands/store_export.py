"""Export the whole store and this project's secrets to another password manager.

`--format bitwarden`, `1password` and `keepass` write a file to import there, and `--format pass` inserts the secrets
using `pass`. If some secrets cannot be exported, they are listed and the exit status is 22.
"""

from typing import TYPE_CHECKING

from factorywager.cli.options import option
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.running.exports.managers import MANAGER_FORMATS

from . import export
from .export_all import export_all

if TYPE_CHECKING:
    from .documents import ExportedAll


class Options(export.Options):
    EXCLUSIVE = ()

    format: str = option("--format", "FORMAT", ", ".join(MANAGER_FORMATS), choices=tuple(MANAGER_FORMATS), default="")
    all = True
    secrets = False
    unset = False
    scope = None
    only = ()
    besides = ()

    def get_equivalent_command(self) -> str:
        return "export"


def run(session: Session, options: Options) -> Result[dict[str, str] | ExportedAll]:
    return export_all(session, options)
