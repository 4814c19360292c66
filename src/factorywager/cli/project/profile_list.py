"""The profiles of the current project, as `fw status` lists them."""

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from factorywager.project.manifest.compiled import DEFAULT_PROFILE
from factorywager.stores.team import storage
from factorywager.stores.team.profiles import list_team_files

from . import current

if TYPE_CHECKING:
    from factorywager.cli.session import Session


class ProfileSummary(NamedTuple):
    """One profile.

    Attributes:
        is_restricted: whether it has its own team file.
    """

    name: str
    is_selected: bool
    is_restricted: bool


def list_profiles(session: Session) -> list[ProfileSummary]:
    """The profiles of this folder, in the manifest's order; none if the command does not use a project."""
    if not session.in_project or current.manifest(session) is None:
        return []
    selected = session.settings.profiles or [DEFAULT_PROFILE]
    restricted = list_team_files(storage.find("")) if current.team_manifest(session) else {}
    return [ProfileSummary(name, name in selected, name in restricted) for name in current.project(session).profiles]


def describe_profiles(profiles: Sequence[ProfileSummary]) -> list[str]:
    """The note that lists them, unless there is only the default one."""
    return [f"Profiles: {', '.join(map(_label_profile, profiles))}."] if len(profiles) > 1 else []


def _label_profile(profile: ProfileSummary) -> str:
    marks = {"selected": profile.is_selected, "restricted": profile.is_restricted}
    shown = ", ".join(mark for mark, applies in marks.items() if applies)
    return f"{profile.name} ({shown})" if shown else profile.name
