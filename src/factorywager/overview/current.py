"""Sets up the overview for a command: of this directory's project, or of every service."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import TYPE_CHECKING, Final

from ..project import current
from .gathering import Gathering, Subject

if TYPE_CHECKING:
    from ..cli.session import Session

UNUSED: Final = 90 * 86_400  # seconds


def gathering(
    session: Session,
    *,
    everywhere: bool | None = False,
    unused: int = UNUSED,
    paths: Sequence[str] = (),
    services: Sequence[str] | None = None,
) -> Gathering:
    """
    Args:
        everywhere, paths: as in `Subject`.
        unused: seconds.
        services: in the place of the session's own.

    Raises:
        ArgumentValueError: the project's file is not valid.
    """
    subject = Subject(
        session.operations,
        session.own if services is None else services,
        session.options.service,
        everywhere,
        partial(current.resolver, session),
        session.another,
        timedelta(seconds=unused),
        paths,
        session.store_option,
        session.settings.named_store,
        not session.has_named_service,
    )
    return Gathering(subject, datetime.now(UTC))
