"""Set up `Rotations` for a command, also for the team file beside the command's store."""

from __future__ import annotations

import os
import time
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING

from ....cli.secrets.team_changes import get_team_copy_updater
from ....cli.terminal.secret_input import read_secret
from ....errors import FactoryWagerError
from ....model import Ref
from ..drivers import make
from ..rotations import Rotations
from .host_question import HostQuestion
from .team_mirror import TeamMirror, TeamStores, is_team_selected

if TYPE_CHECKING:
    from collections.abc import Callable

    from ....cli.session import Session
    from ....flow import Flow
    from ....model import Secret
    from ..driver import Driver, Means
    from ..host_guard import HostGuard


def open_rotations(session: Session) -> Rotations:
    """Return the rotations of the command's store. The caller closes them."""
    ask = partial(read_secret, session, None)
    guard = session.get_cached(HostQuestion).guard
    if is_team_selected(session):
        return open_team_rotations(session, ask, guard)
    mirror = None if get_team_copy_updater(session) is None else TeamMirror(session, in_team=False)
    now = int(time.time())
    return Rotations(
        session.operations, make, os.environ, now, ask=ask, mirror=mirror, guard=guard, is_foreign=session.is_foreign
    )


def open_team_rotations(
    session: Session, ask: Callable[[str], Secret] | None = None, guard: HostGuard | None = None
) -> Rotations:
    """Return the rotations of the team file, whichever store the command has. The caller closes them."""
    stores = session.get_cached(TeamStores)
    mirror = TeamMirror(session, in_team=True)
    return Rotations(
        stores.team, partial(_make_driver, stores), os.environ, int(time.time()), ask=ask, mirror=mirror, guard=guard
    )


def _make_driver(stores: TeamStores, name: str, means: Means) -> Flow[Driver]:
    """Admin credentials are often not shared with the team, so they may come from the user's own store."""
    admin = means.options.get("admin")
    if isinstance(admin, str) and stores.own is not None:
        ref = Ref.of(means.ref.service, admin)
        with suppress(FactoryWagerError):  # the driver reports that they are missing
            if not (yield from stores.team.exists(ref)) and (yield from stores.own.exists(ref)):
                means = means._replace(operations=stores.own)
    return (yield from make(name, means))
