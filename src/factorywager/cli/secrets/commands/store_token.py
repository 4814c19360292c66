"""Store an API token as the secret `tier-api-token`.

Omit TOKEN to type it at a hidden prompt or to pipe it in. A different token is replaced as with `fw set`.
"""

from typing import TYPE_CHECKING

from factorywager.cli.entries.naming import resolve_fixed_name
from factorywager.cli.intent import Intent
from factorywager.cli.options import ConfirmedOptions, optional
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.model import standard_names

from .storing import store_value

if TYPE_CHECKING:
    from factorywager.cli.documents import StoreResult


class Options(ConfirmedOptions):
    token: str | None = optional("TOKEN", "the token; - reads standard input")

    def get_intent(self) -> Intent:
        return Intent(prefers_shared_service=True)


def run(session: Session, options: Options) -> Result[StoreResult]:
    ref = resolve_fixed_name(session, standard_names.API_TOKEN)
    return store_value(session, options, ref, options.token)
