"""The programs that read a file that `migrate` changes: warn of their reaction, or have them ask the store instead."""

from __future__ import annotations

import time
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from ...cli.output import shown
from ..plan import Treatment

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


def tool_of(source: ValueFile) -> str | None:
    """The tool that reads a file, if it can ask the store instead of this very file."""
    from ...model.home import user_home
    from ...tools.integrations.files import tool_paths

    tool = None if source.format is None else _TOOLS.get(source.format.name)
    return tool if tool is not None and user_home() is not None and source.path in tool_paths(tool) else None


def offer(session: Session, read: list[ValueFile]) -> list[ValueFile]:
    """Ask about each tool whose file is among these, and set up those that the user wants; returns the other files.

    Raises:
        ConflictError, PlatformError, LockedError: see `Integrations.integrate`.
    """
    left = []
    for source in read:
        tool = tool_of(source)
        question = f"{tool} can ask the store itself. Set that up, and put no references into {source.given}?"
        if tool is None or not session.prompts.confirm(question):
            left.append(source)
            continue
        from ...tools.commands.integrate import accepting, asked
        from ...tools.integrations.integrations import Integrations

        integrations = Integrations(
            session.operations, int(time.time()), store=session.other_store, accept=accepting(session, tool)
        )
        outcome = session.run(integrations.integrate(tool, ()))
        for changed in outcome.files:
            for line in (changed.path, *changed.difference()):
                session.output.note(shown(line))
        session.output.note(f"{tool} asks the store from now on; `fw integrate {tool} --undo` takes that back")
        for line in asked(tool, outcome):
            session.output.note(line)
        if outcome.advice:
            session.output.note(shown(outcome.advice))
        for warning in outcome.warnings:
            session.output.warning(shown(warning))
    return left


class _Readers(NamedTuple):
    """The readers of one format: their reaction to a reference, and to an empty value if that is unexpected."""

    reference: str
    blank: str | None = None


_LOGIN: Final = "log in again, or use --keep"
_READERS: Final = {
    "git-credentials": _Readers(
        "git sends a reference as the password, and erases the line when the server refuses it",
        "git sends an empty password, and erases the line when the server refuses it",
    ),
    "netrc": _Readers(
        "curl, git and other readers of .netrc send a reference as the password",
        "curl, git and other readers of .netrc send an empty password",
    ),
    "docker": _Readers(f"docker sends a reference as the password: {_LOGIN}", f"docker finds no password: {_LOGIN}"),
    "npmrc": _Readers("npm sends a reference as the token", "npm finds no token"),
    "pypirc": _Readers("twine sends a reference as the password", "twine finds no password, and asks for one"),
    "aws": _Readers("the AWS tools sign with a reference, and are refused", "the AWS tools find no key"),
    "pgpass": _Readers("psql and others send a reference as the password", "psql and others find no password"),
    "pg-service": _Readers("psql and others send a reference as the password", "psql and others find no password"),
    "mysql": _Readers("mysql and its tools send a reference as the password", "mysql and its tools send no password"),
    "kube": _Readers("kubectl does not follow references, and is refused", "kubectl finds no credentials"),
    "cargo": _Readers("cargo sends a reference as the token", "cargo finds no token"),
    "gh": _Readers("gh sends a reference as the token", f"gh finds no token: {_LOGIN}"),
    "bundler": _Readers("Bundler sends a reference as the login", "Bundler finds no login"),
    "keyring": _Readers(
        "python-keyring gives programs a reference as the password, unless it asks the store itself "
        "(PYTHON_KEYRING_BACKEND=factorywager.contrib.keyring.Keyring)",
        "python-keyring gives programs an empty password",
    ),
    "pip": _Readers("pip uses a reference as the address or password", "pip finds no address"),
    "dotenv": _Readers(
        "docker compose, Node, Bun and python-dotenv read a reference as the value",
    ),
    "shell": _Readers(
        'programs get a reference from the shell, unless `fw run` starts them; NAME="$(factorywager get '
        'ENTRY)" asks the store each time',
        "programs get no value from the shell",
    ),
}
_OTHERS: Final = _Readers("programs read a reference as the value")


def warn_of_readers(output: Output, sources: Sequence[ValueFile], treatment: Treatment) -> None:
    """Warn of the reactions of the files' programs, before the files are changed."""
    if treatment is Treatment.KEEP:
        return
    for source in sources:
        if source.format is not None and source.path is not None:
            readers = _READERS.get(source.format.name, _OTHERS)
            what = readers.reference if treatment is Treatment.REPLACE else readers.blank
            if what is not None:
                tool = tool_of(source)
                instead = f"; `fw integrate {tool}` makes it ask the store instead" if tool else ""
                output.warning(f"{source.given}: {what}{instead}")
