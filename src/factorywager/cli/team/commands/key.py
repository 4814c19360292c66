"""Print your public key, which a member needs to add you to a team.

The first run generates a private key and stores it in your keyring, or in the vault if there is no keyring. To use
an existing age or SSH key instead, set FACTORYWAGER_TEAM_IDENTITY_FILE to its path.
"""

from typing import TYPE_CHECKING

from factorywager.cli.options import DryRunOptions
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.team import current

if TYPE_CHECKING:
    from .documents import TeamKey


class Options(DryRunOptions):
    pass


def run(session: Session, options: Options) -> Result[TeamKey]:
    key = session.run(current.team(session).key())
    return Result(
        lambda: {"key": key, "dry_run": options.dry_run},
        text=key,
        note="Would generate a key." if key is None else (),
    )
