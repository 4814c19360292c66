"""Sets up the overview for a command: of this directory's project, or of every service."""

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import TYPE_CHECKING, Final

from factorywager.cli.entries.hints import create_hint_builder
from factorywager.cli.entries.labels import label_service
from factorywager.cli.project import current

from .builder import OverviewBuilder, OverviewScope

if TYPE_CHECKING:
    from factorywager.cli.session import Session

DEFAULT_UNUSED_SECONDS: Final = 90 * 86_400  # seconds


def create_overview_builder(
    session: Session,
    *,
    everywhere: bool | None = False,
    unused: int = DEFAULT_UNUSED_SECONDS,
    paths: Sequence[str] = (),
    services: Sequence[str] | None = None,
) -> OverviewBuilder:
    """Create an `OverviewBuilder` for the session's store and project.

    Args:
        everywhere, paths: as in `OverviewScope`.
        unused: seconds.
        services: in the place of the session's own.

    Raises:
        ArgumentValueError: the manifest is not valid.
    """
    subject = OverviewScope(
        operations=session.operations,
        services=session.services if services is None else services,
        service=session.options.service,
        everywhere=everywhere,
        resolver=partial(current.resolver, session),
        another=session.open_store,
        unused=timedelta(seconds=unused),
        paths=paths,
        option=session.store_option,
        store=session.settings.named_store,
        in_project=not session.has_named_service,
        hints=create_hint_builder(session, may_change_folder=session.command != "ui"),  # which runs the commands itself
        label_service=partial(label_service, session),
        is_in_manifest=lambda service: any(guard.covers(service) for guard in session.guards),
    )
    return OverviewBuilder(subject, datetime.now(UTC))
