"""List a secret's current version and up to nine previous versions, without their values.

Use `fw get NAME --version VERSION` to print a version, `fw secret diff` to compare two, and `fw secret restore` to roll
back. The vault records every change. In the system keyring, only changes made by FactoryWager are recorded.
"""

from typing import TYPE_CHECKING

from factorywager.cli.history.versions import list_versions
from factorywager.cli.options import CommonOptions, argument
from factorywager.cli.results import Result
from factorywager.cli.session import Session

if TYPE_CHECKING:
    from factorywager.cli.documents import Version


class Options(CommonOptions):
    name: str = argument("NAME", "name of the secret")


def run(session: Session, options: Options) -> Result[list[Version]]:
    return list_versions(session, options.name)
