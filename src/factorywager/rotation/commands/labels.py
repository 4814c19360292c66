"""The name under which `rotate` and `revoke` show a secret."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...project.naming import find_declared_variable

if TYPE_CHECKING:
    from ...cli.session import Session
    from ...model import Ref


def label_secret(session: Session, ref: Ref) -> str:
    """The variable, if the current project declares one for this secret; otherwise ``SERVICE/NAME``."""
    return find_declared_variable(session, ref) or str(ref)
