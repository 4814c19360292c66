"""Warn if an import or its undo brings back a value that the team has replaced, or that is exposed."""

from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.cli.project import current
from factorywager.errors import FactoryWagerError
from factorywager.migration.importing.cautions import join_names
from factorywager.migration.write_back import read_line_entries
from factorywager.model import Ref, Secret
from factorywager.model.paths import format_path
lazy from factorywager.cli.changes.team_changes import find_outdated_copies, get_team_copy_updater
lazy from factorywager.project.team.checkout import find_exposed_values, find_replaced_values

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from factorywager.cli.session import Session
    from factorywager.migration.plan import MigrationPlan, MigrationStep
    from factorywager.migration.write_back import FileWithPlaceholders


def label_step(service: str, step: MigrationStep) -> str:
    """Return a step's variable, with its profile or app if it has one."""
    place = service.partition("/")[2]
    return f"{step.found.key} ({place})" if place else step.found.key


def warn_of_old_values(session: Session, conflicts: Mapping[str, Sequence[MigrationStep]]) -> None:
    """Compare the values of these steps, by service, with those that the team has had."""
    values = {
        label_step(service, step): (Ref(service, step.name), step.value)
        for service, steps in conflicts.items()
        for step in steps
    }
    _warn_of_values(session, values, "the imported value of", "")


def describe_switched_values(session: Session, plans: Iterable[MigrationPlan]) -> str | None:
    """Return a warning if the app follows the team after these migrations, because their values are outdated copies."""
    labels = {}
    for plan in plans:
        for step in plan.steps:
            # A dry run can judge only a value that the store has already.
            if step.state == "unchanged" or (step.needs_write and not session.dry_run):
                labels[Ref(plan.service, step.name)] = label_step(plan.service, step)

    # This records which of the written values are outdated.
    session.finish_changes()
    outdated = find_outdated_copies(session, labels)
    names = [label for ref, label in labels.items() if ref in outdated]
    if not names:
        return None
    return f"your app will get the team's value of {join_names(names)}, not the older one that was imported"


def warn_of_old_lines(session: Session, files: Iterable[FileWithPlaceholders]) -> None:
    """Compare the values in these files, as an undo leaves them, with those that the team has had."""
    for file in files:
        with suppress(FactoryWagerError):  # the file cannot be parsed
            values = read_line_entries(file)
            try:
                _warn_of_values(session, values, "the value of", f" in {format_path(file.path)}")
            finally:
                for _, value in values.values():
                    value.wipe()


def _warn_of_values(session: Session, values: Mapping[str, tuple[Ref, Secret]], subject: str, place: str) -> None:
    """Warn once of the replaced values, and once of the exposed ones.

    Args:
        values: by label, an entry and the value to compare.
    """
    by_service: dict[str, dict[str, tuple[Ref, Secret]]] = {}
    for label, (ref, value) in values.items():
        by_service.setdefault(ref.service, {})[label] = (ref, value)
    replaced: list[str] = []
    exposed: list[str] = []
    for service, entries in by_service.items():
        with suppress(FactoryWagerError):  # a user who is no member cannot tell
            if current.team_manifest(session) is not None:
                _compare_with_team(session, service, entries, replaced, exposed)
    if replaced:
        session.output.warning(f"the team has replaced {subject} {join_names(replaced)}{place}")
    if exposed:
        session.output.warning(f"a removed member or an outsider knows {subject} {join_names(exposed)}{place}")


def _compare_with_team(
    session: Session, service: str, entries: Mapping[str, tuple[Ref, Secret]], replaced: list[str], exposed: list[str]
) -> None:
    """Add the labels of one service's entries to ``replaced`` and ``exposed``."""
    updater = get_team_copy_updater(session)
    if updater is None or (copies := updater.find_copies(service)) is None:
        return
    values: dict[Ref, Secret] = {}
    labels: dict[Ref, str] = {}
    for label, (ref, value) in entries.items():
        pair = copies.find_pair(ref, in_team=updater.in_team)
        if pair is not None:
            values[pair.team] = value
            labels[pair.team] = label
    replaced += sorted(labels[ref] for ref in session.run(find_replaced_values(copies.team, values)))
    exposed += sorted(labels[ref] for ref in session.run(find_exposed_values(copies.team, values)))
