"""Check that an import changes no value: compare the planned files beforehand, and what `run` delivers afterwards."""

import os
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.errors import ConflictError, LockedError, NotFoundError
from factorywager.formats import dotenv
from factorywager.migration.checkout import open_resolver
from factorywager.model.dangerous_variables import is_dangerous
from factorywager.project.delivery import list_deliverable
from factorywager.project.dotenv.checks.option_lines import describe_ignored_lines
from factorywager.project.dotenv.delivery.deliver import deliver, expect_entries
from factorywager.project.dotenv.forms import encode_value
from factorywager.project.dotenv.grouping import group_warnings
from factorywager.project.dotenv.layout import DotenvLayout
from factorywager.project.dotenv.request import DeliveryRequest
from factorywager.project.dotenv.syntax.lines import index_lines
from factorywager.project.nested_runs.inheritance import InheritedEnvironment
from factorywager.project.outcome import ValueOutcome, ValueStatus, reveal_and_wipe, wipe_outcomes
from factorywager.system.files.reading import decode_file_text

from .entry_names import UNREAD_VALUE
from .targets import find_project

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.operations import Operations
    from factorywager.project.project import Project

    from .planning import FolderPlan, SecretMove
    from .reading import ImportFile


def check_contents(plan: FolderPlan) -> None:
    """Parse each changed file, with its secrets in the environment, and compare every variable with the original.

    Raises:
        ConflictError: one differs.
    """
    for file in plan.files:
        new_content = plan.contents.get(file.source.path or "")
        if new_content is None:
            continue
        moves = [move for move in plan.moves if move.file is file]
        if changed := _list_changed_variables(file, moves, new_content):
            raise ConflictError(
                f"moving the secrets would change the value of {changed[0]} in {file.display_path}; "
                "nothing was imported",
                hint=f"move {changed[0]} below the variables that it is built from, or exclude those with --except",
            )


def _list_changed_variables(file: ImportFile, moves: Sequence[SecretMove], new_content: bytes) -> list[str]:
    """Return the variables for which a file's new content gives another value under `run` than its old one."""
    # `run` already passes the secrets of earlier imports, also in the variables that their references name.
    old_lines = index_lines(decode_file_text(file.source.raw))
    earlier_secrets = {move.found.key: move.delivered_value for move in moves if not move.is_new}
    environment = dict(earlier_secrets)
    for name, value in earlier_secrets.items():
        line = old_lines.get(name)
        if line is not None and line.form == "reference":
            environment[line.text] = value

    before = earlier_secrets | {parsed.key: parsed.value for parsed in file.source.values}
    # A line such as URL=${HOST}/api was expanded with this process's variables, so read it again with those of `run`.
    if b"${" in file.source.raw:
        before |= dotenv.read_values(file.source.raw, file.display_path, environment, lenient=True)

    # After the import, `run` passes the new secrets too.
    for move in moves:
        environment[move.variable] = before[move.found.key]
    after = {**environment, **dotenv.read_values(new_content, file.display_path, environment, lenient=True)}
    return [name for name, value in before.items() if after.get(name) != value]


def check_delivery(
    operations: Operations, folder: str, plan: FolderPlan | None, profiles: Sequence[str], warn: Callable[[str], None]
) -> Flow[None]:
    """Work out what `run` delivers in a folder, and compare it with the values that the files had.

    Raises:
        ConflictError: a value differs, or `run` would fail.
    """
    moves = [] if plan is None else [move for move in plan.moves if move.is_new or move.replacement]
    missing: dict[str, None] = {}
    for mode in dict.fromkeys([None, *(move.file.mode for move in moves if not move.is_reference)]):
        try:
            selected = [mode] if mode else profiles
            delivered, hidden, absent = yield from _simulate_delivery(operations, folder, selected, warn)
        except LockedError as error:
            if not error.is_protected:
                raise
            warn("did not check what `fw run` gives your app, because that needs a protected secret")
            continue

        missing |= dict.fromkeys(absent)
        for move in moves:
            is_due = move.file.mode == mode or (mode is None and move.is_reference)
            if (
                plan is not None
                and is_due
                and move.found.key not in hidden
                and not _is_delivered(plan, move, delivered)
            ):
                raise ConflictError(
                    f"`fw run` would not give {move.found.key} the same value as {move.file.display_path} does",
                    hint=f"check its declaration in factorywager.toml, or add `--except {move.found.key}`",
                )

    if missing:
        warn(f"`fw run` still needs a value for {', '.join(missing)}; run `fw setup`")


def check_stored(
    operations: Operations, folder: str, profiles: Sequence[str], values: Mapping[str, str], warn: Callable[[str], None]
) -> Flow[None]:
    """Resolve variables that no dotenv loader reads, and compare them with the values of their file.

    Raises:
        ConflictError: a value differs.
    """
    project = find_project(folder, profiles)
    assert project is not None  # its manifest was just written
    if project.manifest.needs_reason and operations.caller.reason is None:
        return

    resolver = open_resolver(operations.unprompted(), project)
    try:
        # without `fw allow`, those that can redirect a program are not resolved
        outcomes = yield from resolver.resolve_all([name for name in values if not is_dangerous(name)])
    finally:
        resolver.close()

    resolved = reveal_and_wipe(outcomes)
    for name, outcome in outcomes.items():
        if outcome.status is ValueStatus.MISSING_OPTIONAL and not values[name]:
            warn(f"{name} is empty, so `fw run` leaves it unset in the profile {project.manifest.profiles[-1]}")
        elif outcome.is_protected or name in resolver.differing_from_team:
            continue  # the write itself was verified
        elif outcome.status is ValueStatus.FAILED:
            warn(f"`fw run` cannot provide {name} yet; run `fw check` to see why")
        elif resolved.get(name) != values[name]:
            raise ConflictError(
                f"`fw run` would not give {name} the same value as sops does",
                hint=f"check its declaration in factorywager.toml, or add `--except {name}`",
            )


def _simulate_delivery(
    operations: Operations, folder: str, profiles: Sequence[str], warn: Callable[[str], None]
) -> Flow[tuple[dict[str, str], Collection[str], list[str]]]:
    """The variables for a caller that sets none, the declarations that cannot be checked so, and the missing ones."""
    project = find_project(folder, profiles)
    assert project is not None  # its manifest was just written
    manifest = project.manifest
    # A profile that requires a reason gives no values without one, so nothing can be checked.
    if manifest.needs_reason and operations.caller.reason is None:
        return {}, manifest.declarations, []

    warnings: list[str] = []
    resolver = open_resolver(operations, project)
    resolver.destination = "host"  # so that a profile inherits, as from the plaintext files that this is compared with
    try:
        imported = {name for name in list_deliverable(manifest, "run") if name in resolver.dotenv.layout_by_variable}
        # Each secret is checked in its own folder, and all apps together at the root.
        parent_variables = _list_parent_variables(project)
        request = DeliveryRequest({}, warnings.append, may_deliver=lambda name: name not in parent_variables)
        request = request._replace(includes_members=project.directory == project.root, with_settings=False)
        expect_entries(resolver, request)
        outcomes = yield from resolver.resolve_all(list_deliverable(manifest, "run"))

        # A protected secret is not read, and the team's value wins over one that it has replaced. Neither can be
        # compared with its line, but both were verified when they were written.
        protected = {name for name, outcome in outcomes.items() if outcome.is_protected}
        checkable = imported.difference(protected, resolver.differing_from_team)

        # A variable that the user's shell sets is not missing in a real `fw run`.
        shell_variables = InheritedEnvironment(os.environ, project).caller_variables
        missing: list[str] = []

        def require(required: Mapping[str, ValueOutcome]) -> None:
            unresolved = [name for name, outcome in required.items() if outcome.status is ValueStatus.MISSING_REQUIRED]
            missing.extend(name for name in unresolved if name not in shell_variables)
            with suppress(NotFoundError):  # it was missing before the import, too
                resolver.require({name: required[name] for name in required if name in checkable}, is_for_run=False)

        own = {
            name: outcomes[name] for name in outcomes if outcomes[name].value is None or name not in parent_variables
        }
        try:
            delivery = yield from deliver(resolver, request, own, require=require)
        finally:
            wipe_outcomes(outcomes)
        for layout in resolver.dotenv.layouts:
            warnings += describe_ignored_lines(layout, layout.loaders, delivery.variables)
    finally:
        resolver.close()

    for warning in group_warnings(warnings):
        warn(warning)
    return dict(delivery.variables), manifest.declarations.keys() - checkable, missing


def _list_parent_variables(project: Project) -> set[str]:
    """Return the variables that were imported in the folders above a project's own."""
    names: set[str] = set()
    for table in project.manifest.dotenvs:
        if table.directory != project.directory:
            names.update(table.variables)
    return names


def _is_delivered(plan: FolderPlan, move: SecretMove, variables: dict[str, str]) -> bool:
    name = move.found.key
    declared = plan.target.declarations.get(name)
    if not move.is_new and (move.delivered_value == UNREAD_VALUE or (declared is not None and declared.expand)):
        return True  # there is nothing to compare with, or this import may have changed one of its parts
    if move.is_reference:
        loaders = DotenvLayout(plan.table, plan.target.folder).loaders
        return variables.get(move.variable) == encode_value(loaders, move.delivered_value, preload=False)
    is_overridden = any(
        candidate.name == name and candidate.file.path == move.file.path + ".local" for candidate in plan.skipped
    )
    return move.is_shadowed or is_overridden or variables.get(name) == move.delivered_value
