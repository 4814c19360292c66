"""List a secret's current version and up to nine previous versions, without their values.

Use `fw get NAME --version VERSION` to print a version, `fw secret diff` to compare two, and `fw secret restore` to roll
back. The vault records every change. In the system keyring, only changes made by FactoryWager are recorded.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...options import CommonOptions, argument
from ...results import Result
from ...session import Session
from ..versions import list_versions

if TYPE_CHECKING:
    from ...documents import Version


class Options(CommonOptions):
    name: str = argument("NAME", "name of the secret")


def run(session: Session, options: Options) -> Result[list[Version]]:
    return list_versions(session, options.name)
