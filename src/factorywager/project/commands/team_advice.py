"""A hint for values that are missing from a project but are in its team file."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from ...errors import FactoryWagerError
from ...stores.team.file import FILE, STORE
from ...team_admin.team import Teams
from .. import current
from ..team_file import BY_HAND, in_team_file

if TYPE_CHECKING:
    from ...cli.session import Session


def team_advice(session: Session, missing: Sequence[str]) -> str | None:
    """Explain how to get these variables from the team file; ``None`` if it has none or is already used."""
    manifest = current.project(session).manifest
    there = [] if manifest.reads_team else in_team_file(manifest, missing)
    if not there:
        return None
    has = f"the team file {FILE} contains {', '.join(there)}"
    operations = session.another(STORE)
    operations.interactive = False  # a search for values never prompts
    try:
        session.run(Teams(operations).status())
    except FactoryWagerError as error:
        return f"{has}, but you cannot read it yet: {error}{f'; {error.hint}' if error.hint else ''}"
    finally:
        operations.close()
    return f"{has}; to use it, {BY_HAND}"
