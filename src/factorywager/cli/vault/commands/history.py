"""List the versions of a secret in the vault, without their values.

This is a deprecated alias for `fw secret history --store vault`.
"""

from __future__ import annotations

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
    session.settings = session.settings.under(store="vault")
    return list_versions(session, options.name)
