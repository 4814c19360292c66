"""Keep `fw push command` from replacing what another profile or app has sent through the same command.

A command cannot list its secrets, and a shell variable or the folder's own link may lead it elsewhere. So unlike with
the other hosts, ``--force`` sends the values anyway.
"""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from factorywager.model.paths import identify_path

from .hosts.command import NAME_PLACEHOLDER
from .plan import PushStep

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from factorywager.project.deployment.local_values import LocalValue
    from factorywager.records.pushes import PushRecord


def list_names_from_other_folder(record: PushRecord, other: PushRecord, values: Mapping[str, LocalValue]) -> list[str]:
    """Return the variables that the same command line has sent from another folder, with another value."""
    target = record.target
    if target.host != "command" or other.target.arguments != target.arguments or other.target.folder == target.folder:
        return []
    if _names_own_files(record.root, target.arguments, (target.folder, other.target.folder)):
        return []

    differing = [name for name in values if name in other.secrets]
    differing = [name for name in differing if other.secrets[name].fingerprint != values[name].fingerprint]
    # Once both folders have sent one of them, the user has said that the command leads to two places.
    return [] if any(name in record.secrets for name in differing) else differing


def skip_changes(steps: Sequence[PushStep], taken: Collection[str], owner: str) -> list[PushStep]:
    """Skip every change: if the destination is the wrong one, it must not get the other secrets either."""
    detail = f"this command has the values of {owner} (overwrite them with --force)"
    return [
        PushStep(step.name, "skip", "exists", detail) if step.is_change or step.name in taken else step
        for step in steps
    ]


def _names_own_files(root: str, arguments: Sequence[str], folders: Collection[str]) -> bool:
    """Whether a relative path, such as ``./deploy.sh``, makes it another command in each folder."""
    for word in filter(None, (argument.partition(NAME_PLACEHOLDER)[0] for argument in arguments)):
        paths = {identify_path(os.path.join(root, folder, word)) for folder in folders}
        if len(paths) == len(folders) and all(map(os.path.exists, paths)):
            return True
    return False
