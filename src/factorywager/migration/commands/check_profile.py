"""The part of `fw check` for a selected profile: what a deployment's clone lacks, and what the profile inherits."""

from typing import TYPE_CHECKING, Final

from factorywager.cli.project.lacking_profiles import advise_supplying, describe_deployments, get_survey
from factorywager.errors import CorruptError, NotFoundError
from factorywager.model.plurals import join_first
from factorywager.project.manifest.deployed_profiles import is_deployed_profile
from factorywager.project.outcome import ValueStatus
from factorywager.project.requirement import describe_problem
lazy from factorywager.project.inventory import take_inventory
lazy from factorywager.project.team.profile_keys import has_profile_key

from .app_errors import is_about_store

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from factorywager.cli.session import Session
    from factorywager.errors import FactoryWagerError
    from factorywager.project.deployment.profile_states import ProfileState
    from factorywager.project.outcome import ValueOutcome
    from factorywager.project.resolver import Resolver

FAILING_STATUSES: Final = ("missing_required", "would_generate", "invalid", "failed")


def check_clone(session: Session, resolver: Resolver, outcomes: Mapping[str, ValueOutcome]) -> CloneCheck | None:
    """Return what a fresh clone gets for these variables; ``None`` if only this checkout's own start counts."""
    manifest = resolver.manifest
    if not is_deployed_profile(manifest.profiles[-1]):
        return None
    # `--profile default,staging` is for a developer's computer.
    if not all(map(is_deployed_profile, session.settings.profiles)):
        return None
    # A job is a fresh clone, and its variables are meant for it.
    if not resolver.doubts_shell:
        return None
    if _has_store_failed(outcomes):
        return None
    # So is a server, with its own variables and files.
    if manifest.reads_team and session.run(has_profile_key(resolver)):
        return None
    state = session.run(get_survey(session).check_profile(resolver, list(outcomes)))
    return CloneCheck(state, outcomes) if state.is_shared else None


def _has_store_failed(outcomes: Mapping[str, ValueOutcome]) -> bool:
    """Whether the error of a store or a restriction is the whole report. Asking again would only wait again."""
    failed = [outcome for outcome in outcomes.values() if not outcome.is_protected]
    return any(outcome.is_restricted or is_about_store(outcome.error) for outcome in failed)


class CloneCheck:
    """A deployment's variables in a fresh clone.

    Args:
        outcomes: those of a start in this checkout.

    Attributes:
        gaps: the clone's outcomes that replace those, because it gets no usable value and no problem is known yet.
    """

    def __init__(self, state: ProfileState, outcomes: Mapping[str, ValueOutcome]) -> None:
        self._state = state
        self._outcomes = outcomes
        self.gaps = {
            name: variable.gap
            for name, variable in state.variables.items()
            if variable.gap is not None and outcomes[name].state not in FAILING_STATUSES
        }

    def find_error(self) -> FactoryWagerError | None:
        """Return the error for the problems that only the clone has."""
        state = self._state
        problems = [gap for name, gap in self.gaps.items() if state.variables[name].is_lacking]
        groups = state.resolver.manifest.find_violated_groups(self._list_present(), list(self._outcomes))
        grouped = [name for group in groups for name in group.members if name in self.gaps]
        if not problems and not grouped:
            return None

        lines = [describe_problem(problem, with_places=False) for problem in problems]
        message = "\n  ".join([*lines, *map(str, groups)])

        # A merge conflict or a damaged file has its own status and remedy.
        for problem in problems:
            if cause := problem.error:
                return type(cause)(message, hint=cause.hint)

        lacking = [problem.name for problem in problems]
        hint = advise_supplying(state, list(dict.fromkeys([*lacking, *grouped])), pushes_new=True)
        if not grouped and all(problem.is_error for problem in problems):
            return CorruptError(message, hint=hint)

        chain = f'profile.{state.profile}.chain = ["store", "env"]'
        return NotFoundError(message, hint=f"{hint}; or declare `{chain}` for one that its host supplies")

    def _list_present(self) -> list[str]:
        """Return the variables that have a value both here and in the clone."""
        return [name for name, outcome in self._outcomes.items() if outcome.is_present and name not in self.gaps]

    def describe_unshared(self) -> Iterator[str]:
        """Yield a line if the user has stored values that a clone does without."""
        state = self._state
        names = [name for name, variable in state.variables.items() if variable.may_push and not variable.is_lacking]
        if names:
            yield f"A server starts without your {join_first(names)}; to share, {advise_supplying(state, names)}."


def describe_other_profiles(
    session: Session, resolver: Resolver, outcomes: Mapping[str, ValueOutcome], names: Collection[str] | None = None
) -> list[str]:
    """Return a line for each deployment that lacks a value, unless one is selected.

    Args:
        outcomes: those of the selected profile.
        names: the variables to look for, if not all.
    """
    if any(map(is_deployed_profile, session.settings.profiles)) or _has_store_failed(outcomes):
        return []
    return describe_deployments(session, resolver, names)


def describe_withheld(
    resolver: Resolver, outcomes: Mapping[str, ValueOutcome], app: str | None = None
) -> Iterator[str]:
    """Yield a line if a deployment does without secrets that development has. The required ones are problems."""
    names = [
        name
        for name, outcome in outcomes.items()
        if outcome.is_kept_from_profile and outcome.status in (ValueStatus.MISSING_OPTIONAL, ValueStatus.DEFAULTED)
    ]
    if names and not _has_store_failed(outcomes):
        place = f" in {app}" if app else ""
        yield f"The profile {resolver.manifest.profiles[-1]} does without development's {', '.join(names)}{place}."


def find_inherited(session: Session, resolver: Resolver, outcomes: Mapping[str, ValueOutcome]) -> dict[str, str]:
    """The secrets whose stored value belongs to a profile that the selected one inherits from, each with its name."""
    manifest = resolver.manifest
    selected = session.settings.profiles
    parents = [profile for profile in manifest.profiles[:-1] if profile not in selected]
    if not parents:
        return {}
    if any(outcome.is_restricted for outcome in outcomes.values()):
        return {}

    secrets = [name for name, outcome in outcomes.items() if outcome.is_present and outcome.declaration.secret]
    stored = _iter_stored_profiles(session, resolver, secrets)
    return {variable: profile for variable, profile in stored if profile in parents}


def _iter_stored_profiles(session: Session, resolver: Resolver, names: list[str]) -> Iterator[tuple[str, str]]:
    """Yield each variable whose value comes from one of the project's services, with that service's profile."""
    manifest = resolver.manifest
    for place in session.run(take_inventory(resolver, names, everywhere=False)).places:
        if place.is_used and place.ref is not None and place.ref.service in manifest.services:
            yield place.variable, manifest.find_profile(place.ref.service)


def describe_inherited(inherited: Mapping[str, str], app: str | None = None) -> Iterator[str]:
    """Yield a line for each profile in a result of `find_inherited`."""
    place = f" in {app}" if app else ""
    for profile in dict.fromkeys(inherited.values()):
        names = [name for name, parent in inherited.items() if parent == profile]
        yield f"Inherited from the profile {profile}{place}: {join_first(names)}."
