"""Warn if a command has stored a value that a removed team member, or an outsider of its profile, knows."""

from typing import TYPE_CHECKING

from factorywager.cli.entries.hints import get_hint_builder
from factorywager.cli.entries.labels import label_secret
from factorywager.project.team.copies import find_exposed_in_store

from .team_changes import get_team_copy_updater

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from factorywager.cli.session import Session
    from factorywager.model import Ref


def warn_of_exposed_values(session: Session, changes: Mapping[tuple[str, Ref], bool]) -> bool:
    """Warn of the written entries that have such a value now, and return whether there are any.

    Args:
        changes: see `ChangeLog.entries`.
    """
    updater = None if session.dry_run else get_team_copy_updater(session)
    if updater is None:
        return False
    copies = updater.copies
    exposed: set[Ref] = set()
    for operations in (copies.own, copies.team):
        written = [ref for (store, ref), is_deleted in changes.items() if store == operations.name and not is_deleted]
        exposed |= session.run(find_exposed_in_store(copies.team, operations, written))
    warn_of_exposed_entries(session, exposed)
    return bool(exposed)


def warn_of_exposed_entries(session: Session, exposed: Collection[Ref]) -> None:
    """Warn of entries that have such a value, or are about to get one."""
    if exposed:
        names = ", ".join(label_secret(session, ref) for ref in sorted(exposed))
        command = get_hint_builder(session).format_store_command("rotate", "--exposed")
        session.output.warning(
            f"a removed team member or an outsider knows this value of {names}; to replace it, also on your hosts, "
            f"run `{command}`"
        )
