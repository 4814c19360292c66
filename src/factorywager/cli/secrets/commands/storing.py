"""Read and store one value, for `set` and `store-token`."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from ....model import Secret
from ....model.ref import describe_store
from ....stores.store import Options as StoreOptions
from ...options import ConfirmedOptions
from ...results import Result
from ...session import Session
from ...terminal.secret_input import read_secret
from ..labels import label_secret
from ..naming import find_project, find_variable

if TYPE_CHECKING:
    from datetime import datetime

    from ....model import Ref
    from ...documents import StoreResult
    from ..team_offer import TeamOffer


def read_value(session: Session, given: str | None, ref: Ref) -> Secret:
    name = find_variable(session, ref) or ref.name
    value = read_secret(session, given, f"Value for {name}")
    if given in (None, "-") and os.isatty(0):
        from ...terminal.pasted_values import warn_of_pasted_extras

        warn_of_pasted_extras(session.output, name, value)
    return value


def store_value(
    session: Session,
    options: ConfirmedOptions,
    ref: Ref,
    given: str | Secret | None,
    expires: datetime | None = None,
    offer: TeamOffer | None = None,
) -> Result[StoreResult]:
    """Store one value, wherever it comes from."""
    value = given if isinstance(given, Secret) else read_value(session, given, ref)
    has_manifest = find_project(session, ref.service) is not None
    if has_manifest:
        from ..declaration_rules import warn_of_invalid_value

        warn_of_invalid_value(session, ref, value)
    if offer is None or not offer.ask(value, expires):
        session.confirm_replacing({ref: value})
    operations = session.operations.declared() if session.in_project or has_manifest else session.operations
    if offer is None or not offer.is_team_only:
        session.run(operations.set(ref, value, StoreOptions(expires=expires)))
    return Result(
        lambda: {
            "service": ref.service,
            "name": ref.name,
            "store": session.store,
            "stored": not options.dry_run,
            "dry_run": options.dry_run,
        },
        note=f"{options.past_or_would('stored', 'store').capitalize()} {label_secret(session, ref)} in "
        f"{describe_store(session.store)}.",
    )
