"""What restricting a profile means for the projects that use a team file: checks, notes and their ``requires``."""

import os
import tomllib
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.cli.project import current
from factorywager.errors import ArgumentValueError, ConflictError, FactoryWagerError, NotFoundError
from factorywager.formats.structured.toml_editing import UneditableTomlError
from factorywager.model import Ref, __version__
from factorywager.model.paths import format_path, identify_path
from factorywager.model.plurals import join_first
from factorywager.project.location import MANIFEST_NAME, PYPROJECT, is_within
from factorywager.project.manifest.compiled import DEFAULT_PROFILE, Manifest
from factorywager.project.manifest.problem import suggest_similar
from factorywager.project.manifest.writing import set_keys
from factorywager.project.manifest_file import ManifestChange, ManifestFile, find_manifest_in
from factorywager.project.project import Project, load_project, parse_version
from factorywager.project.team.entries import list_team_refs
from factorywager.stores.team.profiles import find_profile
from factorywager.system.git import list_files_named
from factorywager.system.repositories import list_search_path

if TYPE_CHECKING:
    from factorywager.cli.session import Session

# The first version that knows restricted profiles. An older one would give its development values to such a profile.
_RESTRICTION_VERSION: Final = "1.6"
# The first one that knows profile keys. An older one cannot read a team file that lists one.
PROFILE_KEY_VERSION: Final = "3.0"


class RestrictionPlan(NamedTuple):
    """The part of a restriction that is outside the team files.

    Attributes:
        changes: make the manifests require a version that knows restricted profiles; none if they do already.
        heirs: the profiles that inherit from the restricted one.
        shared: the variables whose team value is the same entry in every profile, and so is not restricted.
    """

    changes: Sequence[ManifestChange]
    heirs: Sequence[str]
    shared: Sequence[str]


def plan_restriction(session: Session, team_path: str, profile: str) -> RestrictionPlan:
    """Check that a profile can be restricted in every project that uses a team file. Nothing is written.

    Raises:
        ArgumentValueError: there is no such profile, or its secrets are not kept apart from those of other profiles.
        ConflictError: a manifest cannot be changed.
    """
    if profile == DEFAULT_PROFILE:
        raise ArgumentValueError(
            "the default profile cannot be restricted, because every member needs it",
            hint="keep the sensitive values in another profile, as `fw import .env.production` does, and restrict that",
        )

    projects = _list_projects(session, team_path)
    known = list(dict.fromkeys(name for project in projects for name in project.profiles if name != DEFAULT_PROFILE))
    if profile not in known:
        choices = f"choose from: {', '.join(known)}" if known else "create it with `fw import .env.NAME`"
        raise ArgumentValueError(f"unknown profile {profile!r}", hint=suggest_similar(profile, known) or choices)

    heirs: set[str] = set()
    shared: set[str] = set()
    for project in projects:
        if profile in project.profiles:
            shared.update(_check_entries(project, profile))
            heirs.update(_list_heirs(project, profile))

    changes = _plan_requirements(projects, team_path, _RESTRICTION_VERSION)
    return RestrictionPlan(changes, sorted(heirs), sorted(shared))


def plan_profile_key(session: Session, team_path: str) -> list[ManifestChange]:
    """Return the changes that make every project that uses a team file require `PROFILE_KEY_VERSION`."""
    return _plan_requirements(_list_projects(session, team_path), team_path, PROFILE_KEY_VERSION)


def _plan_requirements(projects: Sequence[Project], team_path: str, version: str) -> list[ManifestChange]:
    files = dict.fromkeys(_find_top_manifest(project, team_path) for project in projects)
    return [change for file in files if (change := _plan_requirement(file, version)) is not None]


def _list_projects(session: Session, team_path: str) -> list[Project]:
    """This folder's project, and every other one that reads the team file, each in its default profile."""
    projects: dict[str, Project] = {}
    members: Sequence[str] = ()
    with suppress(NotFoundError):  # the root of a monorepo need not have a manifest
        here = current.load_project(session, ())
        here.require_checked_out()
        projects[here.directory] = here
        members = here.list_apps()

    top = os.path.dirname(identify_path(team_path))
    paths = session.run(list_files_named(top, (MANIFEST_NAME, PYPROJECT), session.start_deadline()))
    for folder in dict.fromkeys([top, *members, *map(os.path.dirname, paths)]):
        try:
            if folder in projects or not _has_team_file(folder, team_path) or find_manifest_in(folder) is None:
                continue
            project = _load_project(folder, DEFAULT_PROFILE)
        except FactoryWagerError as error:  # no version runs with it, so none gives it the wrong values
            session.output.warning(f"skipped the manifest in {format_path(folder)}: {error.message}")
            continue
        if project.manifest.reads_team:
            projects[folder] = project
    return list(projects.values())


def _has_team_file(folder: str, team_path: str) -> bool:
    """Whether this team file is the nearest one to a folder."""
    name = os.path.basename(team_path)
    paths = (os.path.join(directory, name) for directory in list_search_path(folder))
    nearest = next(filter(os.path.lexists, paths), None)
    return nearest is not None and identify_path(nearest) == identify_path(team_path)


def _load_project(folder: str, profile: str) -> Project:
    return load_project(folder, [profile], os.environ, __version__)


def _check_entries(project: Project, profile: str) -> list[str]:
    """Reject a profile whose own entries would stay in the main file; return the variables that all profiles share."""
    if any(find_profile(service) == profile for service in project.manifest.services):
        raise ArgumentValueError(
            f"cannot restrict {profile}: the service of the default profile also ends in /{profile}",
            hint="change `service` under [project] in the manifest",
        )

    usual = _map_team_entries(project.manifest)
    entries = _map_team_entries(_load_project(project.directory, profile).manifest)
    outside = [variable for variable, ref in entries.items() if find_profile(ref.service) != profile]
    own = [variable for variable in outside if entries[variable] != usual.get(variable)]
    if own or (outside and len(outside) == len(entries)):
        variables = own or outside
        raise ArgumentValueError(
            f"cannot restrict {profile}: the team file has {join_first(variables)} in the service "
            f"{entries[variables[0]].service}, which does not end in /{profile}, so every member could still read it",
            hint=f"remove `service` from the team source in the manifest, and push the secrets of {profile} again",
        )
    return outside


def _map_team_entries(manifest: Manifest) -> dict[str, Ref]:
    """The strongest entry of each variable that is read from the team file."""
    refs_by_name = {name: list_team_refs(manifest, declaration) for name, declaration in manifest.declarations.items()}
    return {
        name: refs[0] for name, refs in refs_by_name.items() if refs and manifest.declarations[name].compose is None
    }


def _list_heirs(project: Project, profile: str) -> Iterator[str]:
    for name in project.profiles:
        if name != profile and profile in _load_project(project.directory, name).manifest.profiles:
            yield name


def _find_top_manifest(project: Project, team_path: str) -> ManifestFile:
    """The manifest that the project shares with the most others, without reaching those that have no such team file."""
    top = os.path.dirname(identify_path(team_path))
    folders = [folder for folder in reversed(list_search_path(project.directory)) if is_within(folder, project.root)]
    below = [folder for folder in folders if is_within(folder, top)]
    return next(filter(None, map(find_manifest_in, [*below, *reversed(folders)])))


def _plan_requirement(file: ManifestFile, version: str) -> ManifestChange | None:
    table = (*file.parent_tables, "project")
    keys = tomllib.loads(file.text)
    for name in table:
        keys = keys.get(name, {})
    required = parse_version(keys.get("requires", "").removeprefix(">=").strip())
    if required >= parse_version(version):
        return None
    try:
        return file.plan_change(set_keys(file.text, table, {"requires": f">={version}"}))
    except UneditableTomlError as error:
        hint = f'add `requires = ">={version}"` under [project], then try again'
        raise ConflictError(f"{file.display_path}: {error}", hint=hint) from None
