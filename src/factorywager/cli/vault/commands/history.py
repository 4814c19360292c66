"""List the versions of a secret in the vault, without their values.

This is a deprecated alias for `fw history --store vault`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...history.commands import history
from ...results import Result
from ...session import Session

if TYPE_CHECKING:
    from ...documents import Version

Options = history.Options


def run(session: Session, options: history.Options) -> Result[list[Version]]:
    session.settings = session.settings.under(store="vault")
    return history.run(session, options)
