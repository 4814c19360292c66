"""Open the team file for the current command."""

from typing import TYPE_CHECKING

from factorywager.errors import ArgumentValueError

lazy from .team import TeamOperations

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.operations import Operations


def team(session: Session) -> TeamOperations:
    """The team, with its members and their access.

    Raises:
        ArgumentValueError: ``--store`` names another store.
    """
    return TeamOperations(session.get_cached(_operations))


def name_team_store(session: Session) -> str:
    """The team file as ``--store`` names it."""
    return session.settings.store if session.settings.store.partition("://")[0] == "team" else "team"


def _operations(session: Session) -> Operations:
    """The file's entries, whatever store the environment names."""
    named = name_team_store(session)
    if session.options.store not in (None, named):
        raise ArgumentValueError(
            "`fw team` commands only work on a team file, but --store selects another store",
            hint="remove --store, or use --store team://PATH",
        )
    return session.open_store(named)
