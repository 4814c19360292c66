"""Add the MCP server (`factorywager mcp`) to a coding agent's configuration file in the project.

Everything else in the file stays as it is, byte for byte.
"""

import os
import re
from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple

from factorywager.errors import ArgumentValueError, ConflictError, CorruptError, PlatformError, UnavailableError
from factorywager.flow import Deadline, Flow
from factorywager.formats.structured.json_editing import delete_value, load_json, set_value
from factorywager.formats.structured.json_text import blank_comments
from factorywager.system.processes import Command, ProcessResult, RunProcess, require_in_path

from . import codex
from .change import Exists, LoginCall, ToolChange, ToolLogin, parse_json_object, setting_conflict_error
from .logins import StoredLogins

_NAME: Final = "factorywager"
_SERVER: Final = {"command": "factorywager", "args": ["mcp"]}
_TIMEOUT: Final = {"timeout": codex.TOOL_TIMEOUT * 1000}
_START_TIMEOUT: Final = 60.0  # seconds for the server's first start, which may have to compile its modules


class _Layout(NamedTuple):
    """Where and how an agent's configuration lists its MCP servers.

    Attributes:
        files: the project's files that the agent reads; the first is created if none exists.
        key: of the object with the servers.
        entry: our server.
        empty: the text of a new file, before the entry is added.
    """

    files: Sequence[str]
    key: str
    entry: Mapping[str, Any]
    empty: str = "{}\n"


_LAYOUTS: Final = {
    "claude": _Layout((".mcp.json",), "mcpServers", _SERVER),  # VS Code and Copilot read it too
    "codex": _Layout((".codex/config.toml",), "mcp_servers", _SERVER),
    # Cursor may start a server in the home directory, and puts the project's into its arguments.
    "cursor": _Layout((".cursor/mcp.json",), "mcpServers", {**_SERVER, "args": ["mcp", "${workspaceFolder}"]}),
    "gemini": _Layout((".gemini/settings.json",), "mcpServers", {**_SERVER, **_TIMEOUT}),
    "opencode": _Layout(
        ("opencode.json", "opencode.jsonc", ".opencode/opencode.json", ".opencode/opencode.jsonc"),
        "mcp",
        {"type": "local", "command": ["factorywager", "mcp"], **_TIMEOUT},
        '{\n  "$schema": "https://opencode.ai/config.json"\n}\n',  # OpenCode would add it to the file
    ),
}


class AgentIntegration:
    """The integration for one coding agent; see `interfaces.Integrable`."""

    # Agents start a server without a shell, which on Windows finds no batch file, such as a shim of pyenv-win.
    PROGRAM: Final = "factorywager.exe" if os.name == "nt" else "factorywager"

    def __init__(self, name: str) -> None:
        self._name = name
        self._layout = _LAYOUTS[name]

    def paths(self, environment: Mapping[str, str], home: str, exists: Exists) -> Sequence[str]:
        paths = [f"{home}/{file}" for file in self._layout.files]
        return [*filter(exists, paths)] or paths[:1]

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

        servers_by_path = {path: self._read_servers(text, path) for path, text in zip(paths, texts, strict=True)}
        entries = {path: servers[_NAME] for path, servers in servers_by_path.items() if _NAME in servers}
        for path, entry in entries.items():
            _check_entry(entry, path)

        path, text = paths[0], texts[0] or ""
        if entries:
            return codex.update_entry(text, entries[path], path) if self._name == "codex" else ToolChange(texts)
        if self._name == "codex":
            new = codex.add_entry(text, path)
        else:
            text = text if text.strip("\ufeff \t\r\n") else self._layout.empty
            new = set_value(text, (self._layout.key, _NAME), self._layout.entry)
        trust = ", trust the project," if self._name in ("codex", "gemini") else ""
        return ToolChange(
            (new, *texts[1:]), advice=f"Restart {self._name} in this project{trust} and approve the new MCP server."
        )

    def revert(
        self, paths: Sequence[str], texts: Sequence[str | None], logins: StoredLogins
    ) -> Flow[Sequence[str | None]]:
        yield from ()
        return [self._remove_entry(text, path) if text else text for path, text in zip(paths, texts, strict=True)]

    def find_setting(self, paths: Sequence[str], texts: Sequence[str | None]) -> str | None:
        return next((path for path, text in zip(paths, texts, strict=True) if self.has_entry(text or "", path)), None)

    def calls(self, login: ToolLogin, paths: Sequence[str], texts: Sequence[str | None]) -> Sequence[LoginCall]:
        return ()  # no login leaves their files

    def has_entry(self, text: str, path: str) -> bool:
        """Whether the file defines our server, and not only others that are started with `factorywager run`."""
        try:
            return _NAME in self._read_servers(text, path)
        except CorruptError, ConflictError:
            return False

    def _remove_entry(self, text: str, path: str) -> str:
        servers, key = self._read_servers(text, path), self._layout.key
        if _NAME not in servers:
            return text
        if self._name == "codex":
            return codex.remove_entry(text)
        text = delete_value(text, (key, _NAME) if len(servers) > 1 else (key,))
        is_bare = load_json(text) == load_json(self._layout.empty) and blank_comments(text) == text
        return "{}\n" if is_bare else text

    def _read_servers(self, text: str | None, path: str) -> Mapping[str, Any]:
        text = (text or "").removeprefix("\ufeff")
        if self._name == "codex":
            document = codex.load_toml(text, path)
        else:  # Claude Code does not accept comments
            document = parse_json_object(text if self._name == "claude" else blank_comments(text), path)
            if text.strip() and not blank_comments(text).strip():
                raise CorruptError(f"{path} has only comments", hint="add {} to the file, then try again")
        servers = document.get(self._layout.key, {})
        if not isinstance(servers, dict):
            raise setting_conflict_error(path, f"`{self._layout.key}` has an unexpected format")
        return servers


def check_server(environment: Mapping[str, str]) -> Flow[None]:
    """Start the server that agents find in ``PATH``, which may belong to another installation than this program.

    Its input is empty, so it ends as soon as it is ready, and reads no secret.

    Raises:
        UnavailableError: it lacks the extra `agents`.
        PlatformError: it is not in ``PATH``, or fails for another reason.
        DeadlineError: it does not end.
    """
    program = require_in_path(AgentIntegration.PROGRAM, environment)
    finished: ProcessResult = yield RunProcess(
        Command([program, "mcp"], {**environment, "NO_COLOR": "1"}), Deadline(_START_TIMEOUT)
    )
    if finished.status == 0:
        return

    hint = re.search(r"^hint: (run: [^\r\n]+|install [^\r\n]+)", finished.errors, re.MULTILINE)
    if finished.status == UnavailableError.exit_status and hint:
        raise UnavailableError(
            f"the MCP server does not start: {program} was installed without the `agents` extra", hint=hint[1]
        )
    raise PlatformError(
        f"the MCP server does not start: `{program} mcp` exited with status {finished.status}",
        hint="run `fw agent mcp` to see the reason",
    )


def _check_entry(server: object, path: str) -> None:
    """Reject an existing entry that does not start our server.  Its arguments are the project's, and are never run."""
    entry = server if isinstance(server, dict) else {}
    command, arguments = entry.get("command"), entry.get("args")
    if isinstance(command, list) and command:  # OpenCode's
        command, *arguments = command
    if entry.get("enabled") is False:
        raise setting_conflict_error(path, f"the server {_NAME} is disabled (`enabled` is false)")
    if command not in ("factorywager", "fw") or not isinstance(arguments, list) or "mcp" not in arguments:
        raise setting_conflict_error(path, f"a different server named {_NAME} is already configured")
