"""Load a program's project with the profiles and the store of the `fw run` that started it."""

import os
from collections.abc import Mapping
from functools import cache

from factorywager.errors import ArgumentValueError
from factorywager.model import __version__
from factorywager.model.named_tuple import NamedTuple
from factorywager.model.settings import DELIVERED_VARIABLE, PROFILE, STORE, Settings
from factorywager.project.manifest.compiled import DEFAULT_PROFILE
from factorywager.project.project import Project, load_project

from .delivery_record import STEP_PREFIX, Choice, VariableOrigin, read_delivery_record
from .inheritance import is_related


class ProgramProject(NamedTuple):
    """A project, the settings that select its profiles and store, and whether those are an outer `fw run`'s."""

    project: Project
    settings: Settings
    is_adopted: bool = False


def load_program_project(directory: str | None, settings: Settings, *, follows_modes: bool = True) -> ProgramProject:
    """Load a project. What the program has not selected itself comes from the outer run.

    Args:
        follows_modes: whether a mode that the run has inferred, such as ``test`` for pytest, selects its profile.
    """

    @cache
    def load_with(*profiles: str) -> Project:
        return load_project(directory, profiles, os.environ, __version__)

    if DELIVERED_VARIABLE not in os.environ or settings.find(PROFILE)[1] == "flag":
        return ProgramProject(load_with(*settings.profiles), settings)

    # Only the manifest tells whether the run was for this project. It usually was, so try its profiles first.
    record = read_delivery_record(os.environ)
    expected = _adopt_choice(record, None, settings, follows_modes)
    try:
        project = load_with(*expected.profiles)
    except ArgumentValueError:
        project = load_with()
    adopted = _adopt_choice(record, project, settings, follows_modes)
    return ProgramProject(load_with(*adopted.profiles), adopted, is_adopted=adopted is not settings)


def _adopt_choice(
    record: Mapping[str, VariableOrigin], project: Project | None, settings: Settings, follows_modes: bool
) -> Settings:
    """Return the settings with the run's choice for a project, or for any project if that is ``None``.

    The record has ``FACTORYWAGER_PROFILE`` or ``FACTORYWAGER_STORE`` if an option of the run has overridden that value.
    """
    choice = _find_choice(record, project)
    if choice is None:
        return settings

    # If the program has set or changed FACTORYWAGER_STORE since the run started it, that wins over the run's --store.
    if choice.store and STORE.variable not in record:
        store = os.environ.get(STORE.variable) or choice.store
    else:
        store = choice.store

    # FACTORYWAGER_PROFILE applies unless --profile has overridden it. The run's store is only for the run's profiles.
    if settings.profiles and PROFILE.variable not in record:
        if store and set(settings.profiles) <= set(choice.profiles):
            return settings.under(store=store)
        return settings

    # An inferred mode, such as `test`, need not be a profile of the project.
    selected = choice.names if follows_modes else choice.profiles
    profiles = [name for name in selected if project is None or name in project.profiles]

    # After `FACTORYWAGER_PROFILE=production fw run --profile default`, the inherited variable must not apply again.
    if settings.profiles and not profiles:
        return settings.under(profile=DEFAULT_PROFILE, store=store)
    return settings.under(profile=",".join(profiles), store=store)


def _find_choice(record: Mapping[str, VariableOrigin], project: Project | None) -> Choice | None:
    """Return what an outer run has used instead of the defaults, if anything."""
    for name, (_, service, text, _) in record.items():
        # An earlier step of a CI job is no outer run.
        if text.startswith(STEP_PREFIX):
            continue
        # An empty text means the defaults. They count as a choice only if they have overridden FACTORYWAGER_PROFILE.
        if not text and name != PROFILE.variable:
            continue
        if project is None or is_related(project, name, service):
            return Choice(text)
    return None
