"""Copy a secret to another name, service or store.

The secret's history and expiry date are copied too, if the target store supports them.

TARGET is a name or a reference such as `fw://SERVICE/NAME`. With `--to-service` or `--to-store`, omit TARGET to keep
the same name. If the target already has a different value, you are asked before it is replaced; `--yes` skips the
question. In a project, a TARGET such as NEW_TOKEN becomes a variable, as with `fw set`.
"""

from typing import TYPE_CHECKING

from factorywager.cli.entries.naming import resolve_for_reading
from factorywager.cli.intent import Intent
from factorywager.cli.results import Result
from factorywager.cli.session import Session

from .relocation import RelocationOptions, relocate_secret

if TYPE_CHECKING:
    from .documents import RelocationResult


class Options(RelocationOptions):
    def get_intent(self) -> Intent:
        return Intent(names_secrets=True, chooses_value=True)


def run(session: Session, options: Options) -> Result[RelocationResult]:
    return relocate_secret(session, options, resolve_for_reading(session, options.name))
