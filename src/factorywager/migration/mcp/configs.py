"""`McpConfig`: a file that configures MCP servers, the agent that reads it, and its servers."""

import os
import re
from codecs import BOM_UTF8
from collections.abc import Callable, Iterator, Mapping
from functools import partial, reduce
from typing import Any, Final, NamedTuple

from factorywager.errors import ConflictError, CorruptError
from factorywager.formats.document import Document, KeyPath
from factorywager.formats.found import path_ends_with
from factorywager.formats.names import make_display_key
from factorywager.formats.structured import json_text, toml
from factorywager.formats.structured.json_editing import edit_values, load_json
from factorywager.formats.structured.toml_editing import UneditableTomlError
from factorywager.model.home import user_home
from factorywager.model.paths import identify_path
from factorywager.project.value_files import MAX_FILE_BYTES
from factorywager.system.files.reading import read_regular_file
from factorywager.system.repositories import find_worktree_root

OTHER_AGENT: Final = "agent"

# The agent that reads each file.  The last three exist only at user level.
_AGENTS: Final = {
    ".mcp.json": "claude",
    ".cursor/mcp.json": "cursor",
    ".vscode/mcp.json": "vscode",
    ".codex/config.toml": "codex",
    ".gemini/settings.json": "gemini",
    "opencode.json": "opencode",
    "opencode.jsonc": "opencode",
    ".opencode/opencode.json": "opencode",
    ".opencode/opencode.jsonc": "opencode",
    "User/mcp.json": "vscode",
    ".claude.json": "claude",
    "claude_desktop_config.json": "claude-desktop",
}
_TABLES: Final = (("mcpServers",), ("mcp_servers",), ("servers",), ("mcp", "servers"), ("mcp",))
_SERVERS_TABLE_PATTERN: Final = re.compile(rb'"mcpServers"\s*:\s*\{|^\s*\[mcp_servers[].]', re.MULTILINE)


class McpServerEntry(NamedTuple):
    """One server's entry.

    Attributes:
        name: its name, safe to print; in `~/.claude.json`, preceded by its project's.
        path: where the entry is in the document.
    """

    name: str
    path: KeyPath
    entry: Mapping[str, Any]

    def __repr__(self) -> str:
        return f"McpServerEntry({self.name!r})"

    @property
    def has_command_array(self) -> bool:
        """Whether the program and its arguments are one array, as in OpenCode's files."""
        return isinstance(self.entry.get("command"), list)

    @property
    def env_key(self) -> str:
        return "environment" if self.has_command_array else "env"

    @property
    def env(self) -> Mapping[str, Any]:
        env = self.entry.get(self.env_key)
        return env if isinstance(env, dict) else {}

    @property
    def argv(self) -> list[Any]:
        """The program and its arguments; empty for a remote server, or an entry that no agent could start."""
        command, args = self.entry.get("command"), self.entry.get("args", [])
        words = command if isinstance(command, list) else [command, *args] if isinstance(args, list) else []
        return words if words and words[0] and isinstance(words[0], str) else []

    def get_argv_path(self, index: int) -> KeyPath:
        """The key path of one element of `argv`."""
        if self.has_command_array:
            return (*self.path, "command", index)
        return (*self.path, "args", index - 1) if index else (*self.path, "command")


class McpConfig(NamedTuple):
    """A parsed file.

    Attributes:
        given_path: its path as the user named it.
        agent: the one that reads it.
        text: its content, without a byte order mark.
    """

    given_path: str
    agent: str
    text: str
    is_toml: bool
    root: Mapping[str, Any]

    def __repr__(self) -> str:
        return f"McpConfig({self.given_path!r})"

    @property
    def project(self) -> str | None:
        """The folder of the file's project; `None` for a user-level file."""
        path, (name, _) = os.path.abspath(self.given_path), _match_name(self.given_path)
        folder = identify_path(path[: -len(name)] if name else os.path.dirname(path))
        home = identify_path(user_home() or os.sep)
        if folder == home or name in (".claude.json", "claude_desktop_config.json", "User/mcp.json"):
            return None
        if find_worktree_root(folder) not in (None, home, os.path.join(home, ".config")):
            return folder
        inner = folder.removeprefix(home + os.sep)
        homes = [
            identify_path(directory)
            for directory in map(os.environ.get, ("CODEX_HOME", "XDG_CONFIG_HOME"))
            if directory
        ]
        is_settings = inner.startswith((".", f"Library{os.sep}Application Support", f"AppData{os.sep}"))
        return None if is_settings or folder in homes or os.path.dirname(folder) in homes else folder

    @property
    def servers(self) -> list[McpServerEntry]:
        servers = list(_list_servers(self.root, (), ""))
        projects = self.root.get("projects")
        if not isinstance(projects, dict):
            return servers
        for folder, table in projects.items():
            name = re.split(r"[/\\]", folder.rstrip("/\\"))[-1]
            servers += _list_servers(table, ("projects", folder), f"{name}/")
        return servers

    def encode(self, like: bytes) -> bytes:
        """The file's bytes, with a byte order mark if `like` has one."""
        return BOM_UTF8 * like.startswith(BOM_UTF8) + self.text.encode()

    def reparse(self, text: str) -> McpConfig:
        """The same file with other content."""
        if self.is_toml:
            return parse_config(text.encode(), self.given_path, is_toml=True)
        return self._replace(text=text, root=load_json(text))

    def edit_servers(self, edits: Mapping[KeyPath, Callable[[McpConfig], McpConfig]]) -> McpConfig:
        """Apply to each server's entry its function.  The rest of a JSON file, which can be large, is parsed once."""
        if self.is_toml or not edits:
            try:
                return reduce(lambda config, edit: edit(config), edits.values(), self)
            except UneditableTomlError as error:
                hint = "write each server's `env_vars` as `env_vars = […]`, then try again"
                raise ConflictError(f"{self.given_path}: {error}", hint=hint) from None

        def edit_entry(path: KeyPath, text: str) -> str:
            return edits[path](self.reparse(text)).text

        return self.reparse(edit_values(self.text, {path: partial(edit_entry, path) for path in edits}))


def is_mcp_file(path: str) -> bool:
    """Whether a file exists and configures MCP servers, judging by its name or else by its content."""
    if not (path.lower().endswith((".json", ".jsonc", ".toml")) and os.path.isfile(path)):
        return False
    if _match_name(path)[1]:
        return True
    try:
        raw = read_regular_file(path, MAX_FILE_BYTES)
    except OSError:
        return False
    is_vscode = path_ends_with(path, "mcp.json", ".vscode/settings.json", "User/settings.json") and b'"servers"' in raw
    return is_vscode or _SERVERS_TABLE_PATTERN.search(raw) is not None


def parse_config(raw: bytes, filename: str, *, is_toml: bool | None = None) -> McpConfig:
    """Parse a file.

    Raises:
        CorruptError: it is not valid JSON or TOML, or not an object.
    """
    document = Document(raw, filename)
    is_toml = toml.recognizes(filename) if is_toml is None else is_toml
    agent = "codex" if is_toml else _match_name(filename)[1] or _match_name(identify_path(filename))[1] or OTHER_AGENT
    if is_toml or not document.text.strip():
        return McpConfig(filename, agent, document.text, is_toml, toml.parse_document(document))
    if not isinstance(json_text.parse_json(document)[0], dict):  # also explains a syntax error
        raise CorruptError(f"{filename}: expected a JSON object", hint="fix the file, then try again")
    return McpConfig(filename, agent, document.text, False, load_json(document.text))


def list_project_configs(folder: str) -> list[str]:
    """The paths of the agents' files that exist in a folder."""
    return [path for name in _AGENTS if os.path.isfile(path := os.path.normpath(os.path.join(folder, name)))]


def _match_name(path: str) -> tuple[str, str | None]:
    """The longest known ending of a path, and its agent."""
    name = max((name for name in _AGENTS if path_ends_with(os.path.abspath(path), name)), key=len, default="")
    return name, _AGENTS.get(name)


def _list_servers(root: object, parent_path: KeyPath, prefix: str) -> Iterator[McpServerEntry]:
    for keys in _TABLES:
        table = root
        for key in keys:
            table = table.get(key) if isinstance(table, dict) else None
        if not isinstance(table, dict):
            continue
        for name, entry in table.items():
            if isinstance(entry, dict) and (*keys, name) not in _TABLES:
                yield McpServerEntry(make_display_key(prefix + name), (*parent_path, *keys, name), entry)
