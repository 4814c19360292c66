"""What a list of profiles under ``required`` means.  No I/O."""

from collections.abc import Mapping, Sequence
from typing import Any

from factorywager.project.dotenv.syntax.file_names import find_file_mode

from .compiled import DEFAULT_PROFILE, DotenvTable, Manifest
from .deployed_profiles import is_deployed_profile


def list_imported_deployments(table: DotenvTable) -> list[str]:
    """Return the profiles of deployments that have one of a ``[dotenv]`` table's files."""
    modes = dict.fromkeys(find_file_mode(table, file) for file in table.files)
    return [mode for mode in modes if mode is not None and is_deployed_profile(mode)]


def apply_required_lists(
    secrets: Mapping[str, dict[str, Any]], active: Sequence[str], dotenvs: Sequence[Mapping[str, Any]]
) -> list[str]:
    """Replace each list with whether the active profiles require the variable.

    ``default`` stands for the profiles that inherit from it too, except for a deployment whose own file was imported.

    Returns:
        The imported variables whose list has ``default``; see `is_required_explicitly`.
    """
    by_variable = {name: DotenvTable(**table) for table in dotenvs for name in table["variables"]}
    narrowed = []
    for name, table in secrets.items():
        listed = table["required"]
        if not isinstance(listed, list):
            continue
        deployments = list_imported_deployments(by_variable[name]) if name in by_variable else []
        if deployments and DEFAULT_PROFILE in listed:
            narrowed.append(name)
        table["required"] = _is_required(listed, active, deployments)
    return narrowed


def _is_required(listed: Sequence[str], active: Sequence[str], deployments: Sequence[str]) -> bool:
    # `default` does not stand for a deployment whose own file was imported.
    if any(profile in deployments for profile in active):
        listed = [profile for profile in listed if profile != DEFAULT_PROFILE]
    return any(profile in listed for profile in active)


def is_required_explicitly(manifest: Manifest, name: str) -> bool:
    """Whether ``required`` holds against a user's dotenv file. A list that only spares a deployment does not."""
    return bool(manifest.origin(name, "required")) and name not in manifest.document.get("narrowed", ())
