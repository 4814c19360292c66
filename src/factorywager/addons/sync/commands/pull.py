"""Update your store with the team's secrets.

Copies the project's secrets from `factorywager.team` to your store. It does not run git, so run `git pull` first.
Without NAME, it pulls every declared secret that a teammate added or changed. A value that you have changed is kept
and reported, unless you pass its name with `--force`.

It lists the changes and asks for confirmation. In a script, pass the names, or run `fw allow` once. You do not have to
pull before `fw run`, which reads the team file directly.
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
    force: bool = flag("--force", help="overwrite your value even if you changed it (requires NAME)")
    prune: bool = flag("--prune", help="delete your value if the team deleted theirs (requires NAME)")

    def get_intent(self) -> Intent:
        return Intent(names_secrets=bool(self.names))


def run(session: Session, options: Options) -> Result[TeamTransferred]:
    return transfer_secrets(session, options, Transfer(False, bool(options.names), options.force, options.prune))
