"""Start an MCP server that lets a coding agent use secrets without seeing them.

The agent starts this command and talks to it over standard input and output, using the Model Context Protocol. To set
that up, run `fw integrate claude` (or `codex`, `cursor`).

The agent can list secret names, run commands, send HTTPS requests, and ask you to store a missing secret. Commands and
requests get placeholders, as with `fw run --broker`, and secrets in their output are masked.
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
    directory: str | None = optional("DIRECTORY", "project directory, if the agent starts its servers somewhere else")


def run(session: Session, options: Options) -> Result[None]:
    if options.json:
        raise ArgumentValueError(
            "--json cannot be used with `fw mcp`, which needs standard output for MCP messages", hint="remove --json"
        )
    if options.directory is not None:
        os.chdir(started_from(options.directory))
    _find_session()
    from .mcp_server import server  # the SDK takes most of the time to start

    from .mcp_project import AgentProject  # isort: skip

    if session.at_terminal:
        keys = "Ctrl-Z and Enter" if os.name == "nt" else "Ctrl-D"
        session.output.note(f"waiting for MCP messages on standard input; press {keys} to exit")
    server(AgentProject(session.output, options), debug=session.settings.debug).run()
    return Result()


def _find_session() -> None:
    """Find the keyring if the agent has passed on no variable that leads there, as the protocol's own SDKs do not."""
    if sys.platform == "win32":
        return
    directory = f"{_RUNTIME}/{os.getuid()}"
    if os.path.exists(f"{directory}/bus") and not {"DBUS_SESSION_BUS_ADDRESS", "XDG_RUNTIME_DIR"} & os.environ.keys():
        os.environ["XDG_RUNTIME_DIR"] = directory
