"""Which restricted profile `team add` and `team remove` work on."""

from __future__ import annotations

from typing import TYPE_CHECKING

from . import current

if TYPE_CHECKING:
    from ..session import Session


def select_profile(session: Session) -> str | None:
    """The profile that the user has typed, never FACTORYWAGER_PROFILE; ``None`` for the whole team."""
    typed = session.options.profile
    if typed is not None:
        team = session.run(current.team(session).status())
        if not team.profiles and team.older is None:
            session.output.warning(
                "--profile has no effect, because no profile is restricted: this applies to the whole team; "
                "to give a profile its own members, run `fw team restrict PROFILE MEMBER`"
            )
    return typed
