"""Warn about the programs that read a file that `migrate` changes, or offer a credential helper."""

from __future__ import annotations

import os
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from ...project.migrated.file_records import FileTreatment

if TYPE_CHECKING:
    from ...cli.output import Output
    from ...cli.session import Session
    from ...project.value_files import ValueFile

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
    from ...addons.integrations.migration_offer import is_tool_file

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
        from ...addons.integrations.migration_offer import set_up_helper

        set_up_helper(session, tool)
    return remaining


class _ReaderWarnings(NamedTuple):
    """The warnings for one format: what its readers do with a reference, and with an empty value."""

    reference: str
    blank: str | None = None


_LOGIN: Final = "log in again, or use --keep"
_WARNINGS: Final = {
    "git-credentials": _ReaderWarnings(
        "git will send the reference as the password, and delete the line when the server rejects it",
        "git will send an empty password, and delete the line when the server rejects it",
    ),
    "netrc": _ReaderWarnings(
        "curl, git and other tools that read .netrc will send the reference as the password",
        "curl, git and other tools that read .netrc will send an empty password",
    ),
    "docker": _ReaderWarnings(
        f"docker will send the reference as the password ({_LOGIN})", f"docker will find no password ({_LOGIN})"
    ),
    "npmrc": _ReaderWarnings("npm will send the reference as the token", "npm will find no token"),
    "pypirc": _ReaderWarnings("twine will send the reference as the password", "twine will prompt for the password"),
    "aws": _ReaderWarnings(
        "AWS tools will use the reference as the key, so requests will fail", "AWS tools will find no key"
    ),
    "pgpass": _ReaderWarnings(
        "psql and other clients will send the reference as the password", "psql and other clients will find no password"
    ),
    "pg-service": _ReaderWarnings(
        "psql and other clients will send the reference as the password", "psql and other clients will find no password"
    ),
    "mysql": _ReaderWarnings(
        "MySQL clients will send the reference as the password", "MySQL clients will send no password"
    ),
    "kube": _ReaderWarnings(
        "kubectl cannot resolve references, so authentication will fail", "kubectl will find no credentials"
    ),
    "cargo": _ReaderWarnings("cargo will send the reference as the token", "cargo will find no token"),
    "gh": _ReaderWarnings("gh will send the reference as the token", f"gh will find no token ({_LOGIN})"),
    "bundler": _ReaderWarnings(
        "Bundler will send the reference as the credentials", "Bundler will find no credentials"
    ),
    "keyring": _ReaderWarnings(
        "python-keyring will return the reference as the password, unless you set "
        "PYTHON_KEYRING_BACKEND=factorywager.contrib.keyring.Keyring",
        "python-keyring will return an empty password",
    ),
    "pip": _ReaderWarnings("pip will use the reference as the URL or password", "pip will find no index URL"),
    "dotenv": _ReaderWarnings(
        "without `fw run`, docker compose, Node, Bun and python-dotenv will read the reference as the value",
    ),
    "shell": _ReaderWarnings(
        "commands will get the reference as the value unless you start them with `fw run`; to look the secret up in "
        'the script, write NAME="$(fw get SECRET)"',
        "commands started from this shell will get an empty value",
    ),
    "fish": _ReaderWarnings(
        "commands will get the reference as the value unless you start them with `fw run`",
        "commands started from this shell will get an empty value",
    ),
}
_DEFAULT_WARNINGS: Final = _ReaderWarnings("tools that read this file will get the reference instead of the value")


def warn_of_readers(output: Output, sources: Sequence[ValueFile], treatment: FileTreatment) -> None:
    """Warn how the programs that read these files will react, before the files are changed."""
    if treatment is FileTreatment.KEEP:
        return
    for source in sources:
        if source.format is not None and source.path is not None:
            readers = _WARNINGS.get(source.format.name, _DEFAULT_WARNINGS)
            message = readers.reference if treatment is FileTreatment.REPLACE else readers.blank
            if message is not None:
                tool = find_helper_tool(source)
                suggestion = f"; run `fw integrate {tool}` to use the store instead" if tool else ""
                output.warning(f"{source.given_path}: {message}{suggestion}")
            if source.format.name == "shell" and treatment is FileTreatment.REPLACE:
                _warn_of_direct_readers(output, source.path, source.given_path or "")


def _warn_of_direct_readers(output: Output, path: str, filename: str) -> None:
    """`fw run` cannot help a program that reads a project's script again, as make does with ``include .envrc``."""
    from ...model.home import user_home
    from ...system.repositories import find_worktree_root
    from ..importing.cautions import describe_mentions
    from ..importing.readers import RepositorySurvey

    folder, name = os.path.split(path)
    top = find_worktree_root(folder) or (folder if name == ".envrc" else None)
    if top not in (None, user_home()) and (mentions := RepositorySurvey(top or folder).find_mentions(path)):
        output.warning(
            f"{describe_mentions(mentions)} {filename} directly, and will get the references even under `fw run`; "
            f"take the secrets from the environment there instead"
        )
