"""`fw integrate python`."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ....cli.session import Session
    from ..setup.states import IntegrationState


def list_states(session: Session) -> list[IntegrationState]:
    return []
