"""Lets a coding agent use the project's credentials without seeing them.

The agent starts this command, and talks to it on standard input and output (the Model Context Protocol).  It can list
the secrets' names, run commands, make requests, and ask you for a missing secret.  Commands and requests get
placeholders, as with `run --broker`, and their output is masked.
"""

from __future__ import annotations

import os
import sys
from typing import Final

from ...cli.options import ReadingOptions, optional
from ...cli.results import Result
from ...cli.session import Session
from ...errors import ArgumentValueError
from ...project.location import started_from

_RUNTIME: Final = "/run/user"  # has each user's XDG_RUNTIME_DIR (pam_systemd(8))


class Options(ReadingOptions):
    directory: str | None = optional("DIRECTORY", "the project's, for an agent that starts its servers elsewhere")


def run(session: Session, options: Options) -> Result[None]:
    if options.json:
        raise ArgumentValueError("standard output belongs to the agent's messages", hint="leave --json out")
    if options.directory is not None:
        os.chdir(started_from(options.directory))
    _find_session()
    from .mcp_server import server  # the SDK takes most of the time to start

    from .mcp_project import AgentProject  # isort: skip

    if session.at_terminal:
        keys = "Ctrl-Z and Enter end" if os.name == "nt" else "Ctrl-D ends"
        session.output.note(f"this waits for an agent's messages; {keys} it")
    server(AgentProject(session.output, options), debug=session.settings.debug).run()
    return Result()


def _find_session() -> None:
    """Find the keyring if the agent has passed on no variable that leads there, as the protocol's own SDKs do not."""
    if sys.platform == "win32":
        return
    directory = f"{_RUNTIME}/{os.getuid()}"
    if os.path.exists(f"{directory}/bus") and not {"DBUS_SESSION_BUS_ADDRESS", "XDG_RUNTIME_DIR"} & os.environ.keys():
        os.environ["XDG_RUNTIME_DIR"] = directory
