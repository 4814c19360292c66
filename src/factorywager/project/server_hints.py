"""Say how a server gets a value that it lacks, in a team."""

from typing import TYPE_CHECKING

from .hints import format_project_command
from .manifest.deployed_profiles import is_deployed_profile
from .team.entries import find_source

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .resolver import Resolver


def advise_sharing(resolver: Resolver, names: Sequence[str]) -> str | None:
    """Say how a server gets a deployment's values from the team; ``None`` if they are to be stored here.

    A value that is stored on a server hides the team's, and its line in a committed file stops the next pull.
    """
    manifest = resolver.manifest
    if not names or not is_deployed_profile(manifest.profiles[-1]):
        return None
    if any(find_source(manifest, manifest.declarations[name], "team") is None for name in names):
        return None

    name = names[0] if len(names) == 1 else "NAME"
    store = format_project_command(resolver, "set", name)
    share = format_project_command(resolver, "team push", name)
    return f"on a developer's computer, run `{store}` and `{share}`, then commit, and pull on the server"
