"""Start an MCP server that lets a coding agent use secrets without seeing them.

The agent starts this command and talks to it over standard input and output, using the Model Context Protocol. To set
that up, run `fw agent install claude` (or `codex`, `cursor`, `gemini`, `opencode`).

The agent can list secret names, run commands, send HTTPS requests, and ask you to store a missing secret. Commands and
requests get placeholders, as with `fw agent run`, and secrets in their output are masked.
"""

import os
import signal
import sys
from importlib.util import find_spec

from factorywager.cli.options import ReadingOptions, optional
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.errors import ArgumentValueError, UnavailableError
from factorywager.project.location import resolve_start_directory
lazy from factorywager.model.installation import format_extra_hint
lazy from factorywager.running.agent_variables import read_agent_environment, restore_variables

lazy from .mcp_server import build_server


class Options(ReadingOptions):
    directory: str | None = optional("DIRECTORY", "project directory, if the agent starts its servers somewhere else")


def run(session: Session, options: Options) -> Result[None]:
    if options.json:
        raise ArgumentValueError(
            "--json cannot be used with `fw agent mcp`, which needs standard output for MCP messages",
            hint="remove --json",
        )
    if find_spec("h11") is None:
        raise UnavailableError("the MCP server requires the `agents` extra", hint=format_extra_hint("agents"))
    if options.directory is not None:
        os.chdir(resolve_start_directory(options.directory))
    if session.can_prompt_at_terminal:
        keys = "Ctrl-Z and Enter" if os.name == "nt" else "Ctrl-D"
        session.output.note(f"Waiting for MCP messages on standard input; press {keys} to exit.")
    agent = {} if session.can_prompt_at_terminal else read_agent_environment(session.parent_pid)
    restore_variables(agent)
    server = build_server(
        session.output, options, _write_message, debug=session.settings.debug, is_restored=bool(agent)
    )
    previous = signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that running commands are stopped
    try:
        server.serve(sys.stdin.buffer)
    finally:
        signal.signal(signal.SIGTERM, previous)
    return Result()


def _write_message(line: bytes) -> None:
    sys.stdout.buffer.write(line)
    sys.stdout.buffer.flush()
