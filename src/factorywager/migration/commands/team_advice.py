"""Advice on values that only the team file has, or only the user."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from factorywager.cli.changes.team_changes import get_team_copy_updater
from factorywager.cli.team.team import TeamOperations
from factorywager.errors import FactoryWagerError, join_hint
from factorywager.model import Ref
from factorywager.project.team.file import MANUAL_SETUP_HINT, TeamFileIndex, find_in_team_file
from factorywager.stores.team.file import STORE

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.migration.importing.planning import FolderPlan
    from factorywager.project.manifest.compiled import Manifest


def report_unshared(session: Session, plan: FolderPlan) -> None:
    """Say what an import's new declarations mean for the other members and CI."""
    names = ", ".join(plan.unshared)
    if plan.is_personal:
        session.output.note(f"Declared {names} as optional, because the team has no value.")
        updater = get_team_copy_updater(session)
        for move in plan.moves:
            if updater is not None and move.found.key in plan.unshared:
                updater.keep_personal(Ref(plan.target.get_profile_service(move.file.mode), move.entry))
    else:
        session.output.warning(
            f"the manifest now requires {names}, which your teammates and CI lack; share it with `fw team push`, or "
            "give its declaration `required = false`"
        )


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
