"""A hint for values that are missing from a project but are in its team file."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from ...cli.team.team import TeamOperations
from ...errors import FactoryWagerError, join_hint
from ...project.team.file import MANUAL_SETUP_HINT, TeamFileIndex, find_in_team_file
from ...stores.team.file import STORE

if TYPE_CHECKING:
    from ...cli.session import Session
    from ...project.manifest.compiled import Manifest


def suggest_team_file(session: Session, manifest: Manifest, missing: Sequence[str]) -> str | None:
    """Explain how to get these variables from the team file; ``None`` if it has none or is already used."""
    available = [] if manifest.reads_team else find_in_team_file(manifest, missing)
    if not available:
        return None
    has = f"the team file {TeamFileIndex('').name_file(manifest.services[0])} contains {', '.join(available)}"
    operations = session.open_store(STORE)
    operations.interactive = False  # a search for values never prompts
    try:
        session.run(TeamOperations(operations).status())
    except FactoryWagerError as error:
        return f"{has}, but you cannot read it yet: {join_hint(error)}"
    finally:
        operations.close()
    return f"{has}; to use it, {MANUAL_SETUP_HINT}"
