"""The name under which `rotate` and `revoke` show a secret."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from ...errors import FactoryWagerError
from ...project.naming import declared

if TYPE_CHECKING:
    from ...cli.session import Session
    from ...model import Ref


def label_secret(session: Session, ref: Ref) -> str:
    """The variable, if the current project declares one for this secret; otherwise ``SERVICE/NAME``."""
    with suppress(FactoryWagerError):  # a broken manifest must not hide the result of a rotation
        if ref.service == session.service and (declaration := declared(session, ref.name)) is not None:
            return declaration.variable if declaration.entry == ref.name else str(ref)
    return str(ref)
