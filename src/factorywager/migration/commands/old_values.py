"""Warn before an import or its undo brings back a value that the team has replaced, or that is exposed."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from ...cli.project import current
from ...errors import FactoryWagerError
from ...model import Ref, Secret
from ...model.paths import format_path
from ..importing.cautions import join_names
from ..write_back import read_line_entries

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ...cli.session import Session
    from ..plan import MigrationStep
    from ..write_back import FileWithPlaceholders


def label_step(service: str, step: MigrationStep) -> str:
    """Return a step's variable, with its profile or app if it has one."""
    place = service.partition("/")[2]
    return f"{step.found.key} ({place})" if place else step.found.key


def warn_of_old_values(session: Session, conflicts: Mapping[str, Sequence[MigrationStep]]) -> None:
    """Compare the values of these steps, by service, with those that the team has had."""
    replaced: list[str] = []
    exposed: list[str] = []
    for service, steps in conflicts.items():
        with suppress(FactoryWagerError):  # a user who is no member cannot tell
            if current.team_manifest(session) is not None:
                values = {label_step(service, step): (step.name, step.value) for step in steps}
                _compare_with_team(session, service, values, replaced, exposed)
    if replaced:
        session.output.warning(f"the team has replaced the imported value of {join_names(replaced)}")
    if exposed:
        session.output.warning(f"a removed member or an outsider knows the imported value of {join_names(exposed)}")


def warn_of_old_lines(session: Session, files: Iterable[FileWithPlaceholders]) -> None:
    """Compare the values in these files, as an undo leaves them, with those that the team has had."""
    for file in files:
        replaced: list[str] = []
        exposed: list[str] = []
        with suppress(FactoryWagerError):  # a user who is no member cannot tell
            if current.team_manifest(session) is not None:
                _compare_lines(session, file, replaced, exposed)
        path = format_path(file.path)
        if replaced:
            session.output.warning(f"the team has replaced the value of {join_names(replaced)} in {path}")
        if exposed:
            session.output.warning(
                f"a removed member or an outsider knows the value of {join_names(exposed)} in {path}"
            )


def _compare_lines(session: Session, file: FileWithPlaceholders, replaced: list[str], exposed: list[str]) -> None:
    """Add a dotenv file's variables to ``replaced`` and ``exposed``."""
    by_service: dict[str, dict[str, tuple[str, Secret]]] = {}
    for name, (ref, value) in read_line_entries(file).items():
        by_service.setdefault(ref.service, {})[name] = (ref.name, value)
    for service, values in by_service.items():
        _compare_with_team(session, service, values, replaced, exposed)


def _compare_with_team(
    session: Session, service: str, entries: Mapping[str, tuple[str, Secret]], replaced: list[str], exposed: list[str]
) -> None:
    """Add labels to ``replaced`` and ``exposed``.

    Args:
        entries: by label, the name of an entry and the value to compare.
    """
    from ...cli.secrets.team_changes import get_team_copy_updater
    from ...project.team.checkout import find_exposed_values, find_replaced_values

    updater = get_team_copy_updater(session)
    copies = None if updater is None else updater.find_copies(service)
    if updater is None or copies is None:
        return
    values: dict[Ref, Secret] = {}
    labels: dict[Ref, str] = {}
    for label, (name, value) in entries.items():
        pair = copies.find_pair(Ref(service, name), in_team=updater.in_team)
        if pair is not None:
            values[pair.team] = value
            labels[pair.team] = label
    replaced += sorted(labels[ref] for ref in session.run(find_replaced_values(copies.team, values)))
    exposed += sorted(labels[ref] for ref in session.run(find_exposed_values(copies.team, values)))
