"""The option ``--profile`` of `team add` and `team remove`."""

from typing import TYPE_CHECKING

from factorywager.cli.options import DryRunOptions, ProjectOptions
from factorywager.cli.project.current import project

from . import current

if TYPE_CHECKING:
    from factorywager.cli.session import Session


class MemberOptions(DryRunOptions, ProjectOptions):
    """The options of commands that change a team's members. They check ``--profile`` themselves."""


def select_profile(session: Session) -> str | None:
    """The profile that the user has typed, never FACTORYWAGER_PROFILE; ``None`` for the whole team.

    A restricted profile need not be in this folder's manifest: in a monorepo, only one app may have it.
    """
    typed = session.options.profile
    if typed is None:
        return None
    team = session.run(current.team(session).status())
    if not team.profiles and team.older is None:
        if typed:
            project(session)  # which rejects an unknown profile
        session.output.warning(
            "--profile has no effect, because no profile is restricted: this applies to the whole team; "
            "to give a profile its own members, run `fw team restrict PROFILE MEMBER`"
        )
    return typed
