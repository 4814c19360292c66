"""Warn about the programs that read a file that `migrate` changes, or offer a credential helper."""

import os
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from factorywager.project.migrated.file_records import FileTreatment
lazy from factorywager.addons.integrations.migration_offer import is_tool_file, set_up_helper
lazy from factorywager.migration.importing.cautions import describe_mentions
lazy from factorywager.model.home import user_home
lazy from factorywager.project.survey.readers import RepositorySurvey
lazy from factorywager.system.repositories import find_worktree_root

if TYPE_CHECKING:
    from factorywager.cli.output import Output
    from factorywager.cli.session import Session
    from factorywager.project.value_files import ValueFile

# by the names of `formats.registry`
_TOOLS: Final = {
    "aws": "aws",
    "cargo": "cargo",
    "docker": "docker",
    "git-credentials": "git",
    "kube": "kubectl",
    "npmrc": "npm",
    "pip": "pip",
}


def find_helper_tool(source: ValueFile) -> str | None:
    """The tool that reads a file, if it can use a credential helper instead."""
    tool = None if source.format is None else _TOOLS.get(source.format.name)
    if tool is None:
        return None
    return tool if is_tool_file(tool, source.path) else None


def offer_credential_helpers(session: Session, sources: list[ValueFile]) -> list[ValueFile]:
    """Ask about each tool whose file is among these, and set up those that the user wants; returns the other files.

    Raises:
        ConflictError, PlatformError, LockedError: see `Integrations.integrate`.
    """
    remaining = []
    for source in sources:
        tool = find_helper_tool(source)
        question = (
            f"{tool} can use fw as a credential helper. "
            f"Set that up instead of writing references to {source.given_path}?"
        )
        if tool is None or not session.prompts.confirm(question):
            remaining.append(source)
            continue
        set_up_helper(session, tool)
    return remaining


def warn_of_readers(output: Output, sources: Sequence[ValueFile], treatment: FileTreatment) -> None:
    """Warn that the programs that read these files will take a reference for the value, before they are changed."""
    if treatment is not FileTreatment.REPLACE:
        return
    for source in sources:
        if source.format is not None and source.path is not None:
            problem = "will get the reference instead of the value"
            if tool := find_helper_tool(source):
                hint = f"run `fw integrate {tool}` to use the store instead"
                output.warning(f"{source.given_path}: {tool} {problem}; {hint}")
            else:
                output.warning(f"{source.given_path}: a program that reads this file itself {problem}")
            if source.format.name == "shell":
                _warn_of_direct_readers(output, source.path, str(source.given_path))


def _warn_of_direct_readers(output: Output, path: str, filename: str) -> None:
    """`fw run` cannot help a program that reads a project's script again, as make does with ``include .envrc``."""
    folder, name = os.path.split(path)
    top = find_worktree_root(folder) or (folder if name == ".envrc" else None)
    if top not in (None, user_home()) and (mentions := RepositorySurvey(top or folder).find_mentions(path)):
        output.warning(
            f"{describe_mentions(mentions)} {filename} directly, and will get the references even under `fw run`; "
            f"take the secrets from the environment there instead"
        )
