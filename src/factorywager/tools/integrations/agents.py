"""Coding agents: a server in the project's own file, which they start (`factorywager mcp`).

Everything else in the file stays as it is, byte for byte.
"""

from __future__ import annotations

import json
import os
import re
import tomllib
from collections.abc import Mapping, Sequence
from typing import Any, Final

from ...errors import ArgumentValueError, CorruptError, PlatformError, UnavailableError
from ...flow import Deadline, Flow
from ...transports.processes import Command, Finished, Run
from .change import Exists, LoginCall, ToolChange, ToolLogin, appended, json_object, taken
from .files import startable

# Claude Code's, also read by VS Code and Copilot; Codex's, for projects that it trusts; Cursor's.
_FILES: Final = {"claude": ".mcp.json", "codex": ".codex/config.toml", "cursor": ".cursor/mcp.json"}

_NAME: Final = "factorywager"
_SERVER: Final = {"command": "factorywager", "args": ["mcp"]}
# Cursor may start a server in the home directory, and puts the project's into its arguments.
_OF_CURSOR: Final = {**_SERVER, "args": ["mcp", "${workspaceFolder}"]}
# Codex waits for ten seconds, and passes on few variables: openai/codex, codex-rs/rmcp-client/src/utils.rs
_TABLE: Final = """\
[mcp_servers.factorywager]
command = "factorywager"
args = ["mcp"]
startup_timeout_sec = 30
env_vars = [
  "DBUS_SESSION_BUS_ADDRESS", "XDG_RUNTIME_DIR", "FACTORYWAGER_HOME", "FACTORYWAGER_STORE",
  "SYSTEMROOT", "APPDATA", "LOCALAPPDATA",
]
"""
_PATIENCE: Final = 60.0  # seconds for the server's first start, which may have to compile its modules


class Agent:
    """One of them; see `registry.Integrable`."""

    # Agents start a server without a shell, which on Windows finds no batch file, such as a shim of pyenv-win.
    PROGRAM: Final = "factorywager.exe" if os.name == "nt" else "factorywager"

    def __init__(self, name: str) -> None:
        self._name = name

    def paths(self, environment: Mapping[str, str], home: str, exists: Exists) -> Sequence[str]:
        return (f"{home}/{_FILES[self._name]}",)

    def plan_change(
        self,
        paths: Sequence[str],
        texts: Sequence[str | None],
        places: Sequence[str],
        program: str,
        environment: Mapping[str, str],
    ) -> Flow[ToolChange]:
        """The change, if the server starts; see `check_server`."""
        change = self.change(paths, texts, places, program)
        yield from check_server(environment)
        return change

    def change(
        self, paths: Sequence[str], texts: Sequence[str | None], places: Sequence[str], program: str
    ) -> ToolChange:
        if places:
            raise ArgumentValueError(
                f"{self._name} is set up for the whole project, not for individual hosts",
                hint=f"run `fw integrate {self._name}` without further arguments",
            )
        path, text = paths[0], texts[0]
        is_toml = path.endswith(".toml")
        key = "mcp_servers" if is_toml else "mcpServers"
        document = _toml(text or "", path) if is_toml else json_object(text, path)
        servers = document.get(key, {})
        if not isinstance(servers, dict):
            raise taken(path, f"`{key}` has an unexpected format")
        if _NAME in servers:
            _check_entry(servers[_NAME], path)
            return ToolChange(texts)
        if is_toml:
            new = appended(text, f"\n{_TABLE}" if text and text.strip() else _TABLE)
            try:
                tomllib.loads(new)
            except tomllib.TOMLDecodeError:
                raise taken(path, f"servers are not defined as [{key}.NAME] tables") from None
        else:
            new = _with_server(text, document, key, _OF_CURSOR if self._name == "cursor" else _SERVER)
        return ToolChange((new,), advice=f"restart {self._name} in this project and approve the new MCP server")

    def calls(self, login: ToolLogin, paths: Sequence[str], texts: Sequence[str | None]) -> Sequence[LoginCall]:
        return ()  # no login leaves their files


def check_server(environment: Mapping[str, str]) -> Flow[None]:
    """Start the server that agents find in ``PATH``, which may belong to another installation than this program.

    Its input is empty, so it ends as soon as it is ready, and reads no secret.

    Raises:
        UnavailableError: it lacks the extra `agents`.
        PlatformError: it is not in ``PATH``, or fails for another reason.
        DeadlineError: it does not end.
    """
    program = startable(Agent.PROGRAM, environment)
    finished: Finished = yield Run(Command([program, "mcp"], {**environment, "NO_COLOR": "1"}), Deadline(_PATIENCE))
    if finished.status == 0:
        return
    hint = re.search(r"^hint: (run: [^\r\n]+|install [^\r\n]+)", finished.errors, re.MULTILINE)
    if finished.status == UnavailableError.exit_status and hint:
        raise UnavailableError(
            f"the MCP server does not start: {program} was installed without the `agents` extra", hint=hint[1]
        )
    raise PlatformError(
        f"the MCP server does not start: `{program} mcp` exited with status {finished.status}",
        hint="run `fw mcp` to see the reason",
    )


def _check_entry(server: object, path: str) -> None:
    """Reject an existing entry that does not start our server.  Its arguments are the project's, and are never run."""
    entry = server if isinstance(server, dict) else {}
    arguments = entry.get("args")
    if entry.get("command") != _SERVER["command"] or not isinstance(arguments, list) or "mcp" not in arguments:
        raise taken(path, f"a different server named {_NAME} is already configured")
    if entry.get("enabled") is False:
        raise taken(path, f"the server {_NAME} has `enabled = false`")


def _toml(text: str, path: str) -> dict[str, Any]:
    try:
        return tomllib.loads(text)
    except tomllib.TOMLDecodeError:
        raise CorruptError(f"{path} is not valid TOML", hint="fix the file, then try again") from None


def _with_server(text: str | None, document: Mapping[str, Any], key: str, server: Mapping[str, Any]) -> str:
    """JSON with our server before the others."""
    member: Mapping[str, Any] = {key: {_NAME: server}}
    if text is None or not text.strip():
        return json.dumps(member, indent=2) + "\n"
    at, depth, members = text.index("{") + 1, 1, document
    if key in document:
        at, depth, members, member = _value_of(text, key) + 1, 2, document[key], member[key]
    line = "\r\n" if "\r\n" in text else "\n"
    found = re.search(r"\n([ \t]+)", text)
    indent = found[1] if found else "  "
    written = json.dumps(member, indent=indent)[1:-2].replace("\n", line + indent * (depth - 1))
    return f"{text[:at]}{written}{',' if members else line + indent * (depth - 1)}{text[at:]}"


def _value_of(text: str, key: str) -> int:
    """The place of a member's value in a JSON object; of several with this name the last, which readers take."""
    decoder, space = json.JSONDecoder(), re.compile(r"[\s,:]*")
    at, place = text.index("{") + 1, 0

    def after_space(at: int) -> int:
        found = space.match(text, at)
        return at if found is None else found.end()

    while text[at := after_space(at)] != "}":
        name, at = decoder.raw_decode(text, at)
        at = after_space(at)
        if name == key:
            place = at
        _, at = decoder.raw_decode(text, at)
    return place
