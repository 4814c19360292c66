"""Name the deployments that lack a value, each with the command that supplies it."""

import os
from contextlib import closing, suppress
from typing import TYPE_CHECKING, Final

from factorywager.errors import FactoryWagerError
from factorywager.model.paths import format_path
from factorywager.model.plurals import join_first
from factorywager.project.manifest.compiled import DEFAULT_PROFILE
from factorywager.project.manifest.deployed_profiles import is_deployed_profile
lazy from factorywager.project.deployment.profile_states import ProfileSurvey
lazy from factorywager.project.dotenv.missing_files import advise_committing
lazy from factorywager.project.hints import HintBuilder

from . import current

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Sequence

    from factorywager.cli.session import Session
    from factorywager.project.deployment.profile_states import ProfileState
    from factorywager.project.resolver import Resolver

_MAX_LINES: Final = 4
_MAX_NAMES: Final = 3  # in a line
_MAX_NAMES_IN_COMMAND: Final = 10


def get_survey(session: Session) -> ProfileSurvey:
    """Return the survey of the current project."""
    return session.get_cached(_create_survey)


def _create_survey(session: Session) -> ProfileSurvey:
    return ProfileSurvey(current.resolver(session))


def describe_deployments(session: Session, folder: Resolver, names: Collection[str] | None = None) -> list[str]:
    """Return a line for each of a folder's deployments that is not selected, and lacks one of these variables.

    Args:
        names: by default, those that the folder declares for the deployment.
    """
    selected = folder.manifest.profiles
    deployments = [name for name in folder.project.profiles if is_deployed_profile(name) and name not in selected]
    if not deployments:
        return []

    def select(resolver: Resolver) -> list[str]:
        return [name for name in list_folder_variables(session, resolver) if names is None or name in names]

    states = session.run(get_survey(session).list_profiles(folder, deployments, select))
    # A job has only its own variables. Without a team, they say nothing about a deployment's.
    return describe_lacking(session, [state for state in states if state.is_shared or not os.environ.get("CI")])


def describe_new_variables(session: Session, directory: str, names: Collection[str]) -> list[str]:
    """Return `describe_deployments` for variables that this command has just declared in a folder."""
    if session.dry_run or session.output.quiet:
        return []
    with suppress(FactoryWagerError):  # the change is done
        project = current.load_project(session, session.settings.profiles, directory)
        with closing(current.create_resolver(session, project)) as folder:
            return describe_deployments(session, folder, names)
    return []


def needs_development(session: Session, directory: str, profile: str) -> bool:
    """Whether a start in a folder stops because the profile lacks a secret that development has."""
    with suppress(FactoryWagerError):  # the start reports it
        project = current.load_project(session, (), directory)
        with closing(current.create_resolver(session, project)) as folder:
            survey = get_survey(session).list_profiles(
                folder, [DEFAULT_PROFILE, profile], lambda resolver: resolver.manifest.declarations
            )
            labels = {
                (state.profile, name): variable.label
                for state in session.run(survey)
                for name, variable in state.variables.items()
            }
        missing = [name for (owner, name), label in labels.items() if owner == profile and label == "missing"]
        return any(labels.get((DEFAULT_PROFILE, name)) in ("set", "not shared") for name in missing)
    return False


def list_folder_variables(session: Session, resolver: Resolver) -> list[str]:
    """Return a resolver's variables; for an app below the current folder, only those that it declares itself."""
    root = current.project(session)
    manifest = resolver.manifest
    if resolver.project.directory == root.directory:
        return list(manifest.declarations)
    # The root may declare a variable only for this profile, in a file that its selected manifest lacks.
    with suppress(FactoryWagerError):
        root = current.load_project(session, manifest.profiles[-1:])
    return resolver.list_own_variables(root.manifest)


def describe_lacking(session: Session, states: Iterable[ProfileState]) -> list[str]:
    """Return a line for each deployment among these profiles that lacks a value."""
    lines = []
    for state in states:
        if not (is_deployed_profile(state.profile) and state.lacking):
            continue
        directory = state.resolver.project.directory
        app = "" if directory == current.project(session).directory else f" in {format_path(directory)}"
        names = join_first(state.lacking, _MAX_NAMES)
        lines.append(f"The profile {state.profile} lacks {names}{app}; {advise_supplying(state, state.lacking)}.")
    return lines


def limit_lines(lines: Sequence[str]) -> Sequence[str]:
    """Shorten the lines of `describe_lacking`. A monorepo may have one for each app and profile."""
    if len(lines) <= _MAX_LINES:
        return lines
    shown = _MAX_LINES - 1
    return [*lines[:shown], f"{len(lines) - shown} more lack a value; run `fw check --profile NAME` to see which."]


def advise_supplying(state: ProfileState, names: Sequence[str], *, pushes_new: bool = False) -> str:
    """Return the clause with the commands that give a profile these variables.

    Args:
        pushes_new: whether to name the push of a newly set value too, which `fw set` offers at a terminal.
    """
    resolver = state.resolver
    inputs = resolver.list_inputs(names)  # which a composed variable needs
    # An app's composed variable may lack one of the root's.
    absent = [name for name in inputs if name in state.variables and not state.variables[name].is_supplied] or inputs

    entered: list[str] = []
    direct: list[str] = []
    pushed: list[str] = []
    files: dict[str, None] = {}
    for name in absent:
        variable = state.variables.get(name)
        if variable is not None and variable.file:
            files[format_path(variable.file)] = None
        elif name in state.unpushable:
            direct.append(name)
        elif variable is not None and variable.may_push:
            pushed.append(name)
        else:
            entered.append(name)
    if pushes_new and resolver.operations.name != "team":
        pushed += entered

    commands = _format_commands(resolver, entered=entered, direct=direct, pushed=pushed)
    who = f"ask a member of {state.profile} to " if state.is_closed else ""
    clauses = [f"{who}run {' and '.join(f'`{command}`' for command in commands)}"] if commands else []
    if files:
        clauses.append(advise_committing(list(files)))
    return "; ".join(clauses)


def _format_commands(resolver: Resolver, *, entered: list[str], direct: list[str], pushed: list[str]) -> list[str]:
    """Return the commands that set variables in the user's store, set them in the team file, and push them."""
    hints = HintBuilder(resolver.settings)
    commands = []
    for group, store in ((entered, None), (direct, "team")):
        if group:
            name = group[0] if len(group) == 1 else "NAME"
            commands.append(hints.format_command("set", name, project=resolver.project, store=store))
    if pushed:
        arguments = pushed if len(pushed) <= _MAX_NAMES_IN_COMMAND else ()
        commands.append(hints.format_command("team push", *arguments, project=resolver.project))
    return commands
