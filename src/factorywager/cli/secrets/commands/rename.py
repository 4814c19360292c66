"""Rename a secret, or move it to another service or store, with its history and expiry date.

TARGET is a name or a reference such as `fw://SERVICE/NAME`. You can omit it with `--to-service` or `--to-store`.

The new secret is written and verified before the old one is deleted. If the command is interrupted, both may exist;
run it again to finish.

In a project, a TARGET such as NEW_TOKEN renames the variable in every profile, in factorywager.toml and in the dotenv
files. At a terminal, it asks to do so for the team too. In a script, the other profiles keep the old name as well,
until the command is repeated for them. If a profile's value cannot move, nothing changes. If TARGET has a value
already, only the selected profile's is replaced. For any other TARGET, you get a warning if the manifest, or a file
edited by `fw secret migrate`, still uses the old name.
"""

from typing import TYPE_CHECKING

from factorywager.cli.entries.naming import resolve_for_changing
from factorywager.cli.intent import Intent
from factorywager.cli.results import Result
from factorywager.cli.session import Session

from .relocation import RelocationOptions, relocate_secret

if TYPE_CHECKING:
    from .documents import RelocationResult


class Options(RelocationOptions):
    def get_intent(self) -> Intent:
        return Intent(cause="move", names_secrets=True)


def run(session: Session, options: Options) -> Result[RelocationResult]:
    return relocate_secret(session, options, resolve_for_changing(session, options.name), is_move=True)
