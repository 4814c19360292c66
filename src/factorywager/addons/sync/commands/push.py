"""Share your new and changed secrets with the team.

Copies the project's secrets from your store to `factorywager.team`. Commit that file afterwards. Without NAME, it
pushes every declared secret that you added or changed. A value that a teammate has changed is kept and reported,
unless you pass its name with `--force`. A personal value, or one that the profile only inherits, needs its name too.

It lists the changes and asks for confirmation. In a script, pass the names, or run `fw allow` once and add `--yes`.
At a monorepo's root it covers the apps too, but `--yes` alone shares none of their new secrets.
"""

from typing import TYPE_CHECKING

from factorywager.addons.sync.one_way import Transfer
from factorywager.cli.intent import Intent
from factorywager.cli.options import flag
from factorywager.cli.results import Result
from factorywager.cli.session import Session

from .team_transfer import TransferOptions, transfer_secrets

if TYPE_CHECKING:
    from .documents import TeamTransferred


class Options(TransferOptions):
    force: bool = flag("--force", help="overwrite the team's value even if a teammate changed it (requires NAME)")
    prune: bool = flag("--prune", help="delete the team's value if you deleted yours (requires NAME)")

    def get_intent(self) -> Intent:
        return Intent(names_secrets=bool(self.names), chooses_value=True)


def run(session: Session, options: Options) -> Result[TeamTransferred]:
    return transfer_secrets(session, options, Transfer(True, bool(options.names), options.force, options.prune))
